//! What the interpreter does for the operator of an external system: its clients follow the members, and the final checks wait for it.

use std::io;
use std::time::Duration;

use contract::observations::StuckTask;

use super::Interpreter;

/// A task may take this many times as long as the system may take to recover: first the system recovers, and then it does the work.
const TASK_RECOVERIES: u32 = 2;

/// Time between two looks at the operator's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Interpreter<'_> {
    /// Spreads the clients over the members, if those have changed.
    pub(super) fn follow_members(&mut self) {
        let have_changed = self.faults.take_change_of_members();
        if have_changed && let Some(displaced) = &mut self.displaced {
            displaced.recall_all(self.processes.size());
        }
    }

    /// After the last fault has ended: waits until actions are undone, upgraded nodes are ready, and the members are the first ones.
    pub(super) fn await_operator(&mut self) -> io::Result<()> {
        let mut awaited = None;
        let mut begin = self.now();
        loop {
            self.faults.operate(&mut self.context)?;
            let Some(task) = self.faults.unfinished_task().cloned() else { break };
            if awaited != Some((task.node, task.task)) {
                awaited = Some((task.node, task.task));
                begin = self.now();
            }
            let waited = self.since(begin);
            let has_exited = self.observations.unexpected_exits.iter().any(|exit| exit.node == task.node);
            if has_exited || self.must_stop() || TASK_RECOVERIES * self.test.recovery <= waited {
                self.observations.stuck_task = Some(StuckTask { task, begin, waited });
                break;
            }
            self.wait(self.now() + POLL_INTERVAL, |_, _| {})?;
        }
        Ok(())
    }
}
