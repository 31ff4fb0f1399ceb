//! Runs each test command of a tried system, and says how it ended.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::test_commands::{CommandEnd, CommandRun};
use engine::Test;
use engine::commands::TestCommands;
use engine::config::test::{SystemUnderTest, WorldKind};
use engine::workload::Workload;
use engine::workload::custom::CustomWorkload;
use histories::plain;
use real_world::world::RealWorld;

use super::row;

/// A command that runs longer has shown that it can start.
const COMMAND_TIME_MAX: Duration = Duration::from_secs(20);

/// How the commands of one template ended.
#[derive(Debug, Default)]
pub(super) struct TriedCommands {
    runs: Vec<CommandRun>,
    other_templates: BTreeSet<String>,
}

impl TriedCommands {
    /// Has no runs if the system has no test commands.
    pub(super) fn of(system: &SystemUnderTest, world: &mut RealWorld) -> io::Result<Self> {
        let own = Some(CustomWorkload::of_commands());
        let test = Test { own, ..Test::new(system.clone(), Workload::Own, WorldKind::Real) };
        let Some(commands) = TestCommands::set_up(&test, world)? else { return Ok(Self::default()) };
        let other_templates = commands.other_templates();
        let runs = commands.run_each_once(world, COMMAND_TIME_MAX)?;
        world.check_running()?;
        Ok(Self { runs, other_templates })
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    pub(super) fn has_failure(&self) -> bool {
        self.runs.iter().any(|run| matches!(run.outcome, CommandEnd::Failed(_) | CommandEnd::NotStarted(_)))
    }

    /// Says why the system cannot be tested, if [`Self::has_failure`].
    pub(super) fn failure(&self) -> &'static str {
        let is_second = |[first, second]: &[CommandRun; 2]| {
            first.command == second.command && first.outcome != second.outcome
        };
        if self.runs.array_windows().any(is_second) {
            "a test command failed when it ran again; let it use new data each time, or give it kind = \"singleton-driver\""
        } else {
            "a test command failed without any fault"
        }
    }

    pub(super) fn rows(&self) -> String {
        let mut runs = Vec::from_iter(&self.runs);
        runs.dedup_by(|second, first| first.command == second.command && first.outcome == second.outcome);
        let mut text: String = runs.into_iter().map(|run| row("command", &plain(&describe(run)))).collect();
        if !self.other_templates.is_empty() {
            let names = Vec::from_iter(self.other_templates.iter().map(String::as_str)).join(", ");
            text += &row("not tried", &plain(&format!("{names}; choose one with `only-templates`")));
        }
        text
    }
}

fn describe(CommandRun { command, node, begin, end, outcome }: &CommandRun) -> String {
    let took = end.minus(begin.0);
    let outcome = match outcome {
        CommandEnd::Succeeded => format!("succeeded in {took}"),
        CommandEnd::Failed(failure) => match failure.output.last() {
            Some(line) => format!("{}: {line}", failure.status),
            None => failure.status.clone(),
        },
        CommandEnd::Inconclusive => "was inconclusive".to_owned(),
        CommandEnd::NotStarted(reason) => format!("cannot be started: {reason}"),
        CommandEnd::Killed => format!("was still running after {took}"),
        CommandEnd::Lost => "ended with its node".to_owned(),
    };
    format!("{command} on {node} {outcome}")
}
