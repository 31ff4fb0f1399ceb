//! Prints the summary of a run. `report` has its text, and this module gives it the settings of the test.

use std::io;

use engine::Test;
use engine::config::test::Execution;
use engine::generator::Load;
use nemesis_policy::Pacing;
use record::results::Results;
use record::store::RunDirectory;
use report::summary::{self, Clock, FlawHint, Pace, TestFacts};
use report::terminal::print;

/// Prints the verdict on a run of `test` and its evidence. `directory` has its files, if they could be written; `next` is the proposed
/// command.
pub fn verdict(
    test: &Test,
    results: &Results,
    directory: Option<&RunDirectory>,
    next: Option<&str>,
) -> io::Result<()> {
    print(&summary::text(&facts(test), results, directory, next))
}

/// What reports say about `test`.
pub(crate) fn facts(test: &Test) -> TestFacts {
    TestFacts {
        system: test.system.to_string(),
        system_commit: test.system_commit.clone(),
        replicas: test.nodes.get(),
        reads: test.reads.clone(),
        flaw: test.flaw.clone(),
        flaw_hint: flaw_hint(test),
        workload: test.workload_name(),
        clients: test.concurrency.get(),
        keys: test.keys.get(),
        rate: test.rate,
        pace: match test.load {
            _ if !test.has_clients() => Pace::Commands,
            Load::Steady if matches!(test.choices.load, Pacing::Sparse | Pacing::AroundFailovers) => {
                Pace::Varied
            }
            Load::Steady => Pace::Steady,
            Load::Varied => Pace::Varied,
            Load::Idle => Pace::Idle,
        },
        clock: match test.execution() {
            Execution::Lab => Clock::Real,
            Execution::InProcess => Clock::Simulated,
            Execution::Traced => Clock::Traced,
        },
        seed: test.seed,
    }
}

fn flaw_hint(test: &Test) -> Option<FlawHint> {
    let name = test.flaw.as_ref()?;
    let settings = test.system.flaws().into_iter().find(|flaw| flaw.name == name)?.settings?;
    (settings.workload != test.workload.name())
        .then(|| FlawHint { workload: settings.workload, options: settings.to_string() })
}
