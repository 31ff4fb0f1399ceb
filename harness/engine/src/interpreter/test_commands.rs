//! What the interpreter does for test commands: it starts them during the load, grants their quiet periods, and runs the last one.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::test_commands::{CommandEnd, CommandKind, CommandRun};
use histories::{AnomalyKind, Function};

use super::Interpreter;
use crate::commands::FirstFault;
use crate::commands::{News, POLL_INTERVAL, TestCommands, confirm_quiet_period};
use crate::judge::commands::is_blamed;
use crate::runner::progress::Phase;

/// The last command may take this many times as long as the system may take to recover.
const LAST_COMMAND_RECOVERIES: u32 = 6;

impl Interpreter<'_> {
    /// Reads what became of the commands, and reacts to it. This comes before the next fault, which must not excuse an earlier failure.
    pub(super) fn poll_commands(&mut self) -> io::Result<()> {
        let now = self.now();
        let Some(commands) = &mut self.commands else { return Ok(()) };
        if self.test.has_outage() && self.faults.active_count() > 0 {
            commands.note_outage(self.context.world);
        }
        commands.poll(self.context.world);
        let News { ended, quiet_periods, has_failed_assertion } = commands.take_news();
        for (node, length) in quiet_periods {
            self.faults.stop_until(now + length, &mut self.context)?;
            confirm_quiet_period(self.context.world, node)?;
        }
        if !self.test.has_clients() {
            ended.iter().for_each(|run| self.count_command(run));
        }
        let has_failed = has_failed_assertion || ended.iter().any(|run| is_blamed(run, self.faults.so_far()));
        if has_failed && self.test.fail_fast.stops_at(&BTreeSet::from([AnomalyKind::FailedAssertion])) {
            self.observations.stopped_early.get_or_insert(now);
        }
        Ok(())
    }

    pub(super) fn start_commands(&mut self) -> io::Result<()> {
        let now = self.now();
        let Some(commands) = &mut self.commands else { return Ok(()) };
        let due = self.sparse_commands.as_mut().map(|sparse| sparse.due(now, self.faults.active_count()));
        if self.test.time_limit <= now || due.is_some_and(|due| now < due) {
            return Ok(());
        }
        let awaits_fault = self.faults.is_first_to_come() && now < self.test.time_limit / 2;
        let first_fault = if awaits_fault { FirstFault::Awaited } else { FirstFault::NotAwaited };
        let started_before = commands.started();
        commands.start_due(self.context.world, first_fault)?;
        if let Some(sparse) = &mut self.sparse_commands
            && started_before < commands.started()
        {
            sparse.note_invocation(now);
        }
        Ok(())
    }

    /// When the commands need attention again.
    pub(super) fn commands_due(&self) -> Option<Duration> {
        let commands = self.commands.as_ref()?;
        let is_resting = self.sparse_commands.is_some() && commands.is_idle();
        (commands.has_template() && !is_resting).then(|| self.now() + POLL_INTERVAL)
    }

    /// After the load and its faults: ends the running commands, and runs an `eventually` or a `finally` command.
    pub(super) fn finish_commands(&mut self) -> io::Result<()> {
        let recovery = self.test.recovery;
        let Some(commands) = &mut self.commands else { return Ok(()) };
        self.phase = Phase::LastReads;
        let waits = commands.choose_to_wait();
        if waits {
            self.await_commands(recovery, TestCommands::is_idle)?;
        }
        self.kill_commands()?;
        let nodes = self.commands.as_ref().map(TestCommands::initial_nodes).unwrap_or_default();
        self.await_commands(recovery, |commands| commands.ready_nodes().is_superset(&nodes))?;
        if self.is_interrupted() {
            return Ok(());
        }
        self.commands.iter_mut().for_each(TestCommands::note_unready_nodes);
        if let Some(commands) = &mut self.commands
            && let Some(kind) =
                if waits { commands.ending_after_wait() } else { commands.ending_without_wait() }
        {
            commands.start_ending(kind, self.context.world)?;
        }
        self.await_commands(LAST_COMMAND_RECOVERIES * recovery, TestCommands::is_idle)?;
        self.kill_commands()
    }

    fn kill_commands(&mut self) -> io::Result<()> {
        if let Some(commands) = &self.commands {
            commands.kill_all(self.context.world)?;
        }
        self.await_commands(self.test.recovery, TestCommands::is_idle)
    }

    /// Waits until `is_done`, at most for the time `limit`.
    fn await_commands(&mut self, limit: Duration, is_done: impl Fn(&TestCommands) -> bool) -> io::Result<()> {
        let deadline = self.now() + limit;
        loop {
            self.poll_commands()?;
            if self.commands.as_ref().is_none_or(&is_done) || deadline <= self.now() || self.is_interrupted()
            {
                return Ok(());
            }
            self.wait(deadline, |_, _| {})?;
        }
    }

    /// Without clients, the progress line and the nemesis see how the system is doing by its commands.
    fn count_command(&mut self, run: &CommandRun) {
        self.tally.invoked += 1;
        match run.outcome {
            CommandEnd::Succeeded => {
                self.tally.ok += 1;
                // After a singleton driver, the nemesis would wait in vain for the next success.
                if run.command.kind != CommandKind::SingletonDriver {
                    self.faults.acknowledged(Function::Txn, self.now());
                }
            }
            CommandEnd::Failed(_) | CommandEnd::NotStarted(_) => self.tally.fail += 1,
            CommandEnd::Inconclusive | CommandEnd::Killed | CommandEnd::Lost => self.tally.info += 1,
        }
    }
}
