//! The steps of every run, in every world: [`execute`] the case, then [`finish`] by judging what was recorded.

pub mod artifacts;
mod event_order;
pub mod progress;
pub mod sim;
pub mod size_limit;
pub mod stop_condition;

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use contract::observations::Observations;

use crate::commands::TestCommands;
use crate::generator::Generator;
use crate::interpreter::Interpreter;
use crate::interpreter::faults::FaultContext;
use crate::judge::analyzed_run::RunRecord;
use crate::judge::run_log::RunLog;
use crate::judge::{Checking, Recorded, analyze};
use crate::runner::artifacts::NodeArtifacts;
use crate::runner::event_order::Ordered;
use crate::runner::progress::Progress;
use crate::runner::stop_condition::StopCondition;
use crate::{AnalyzedRun, Case};

/// A run that an error has ended.
#[derive(Debug)]
pub struct Aborted {
    pub error: io::Error,
    /// What was observed until then.
    pub observations: Box<Observations>,
}

impl From<io::Error> for Aborted {
    fn from(error: io::Error) -> Self {
        Self { error, observations: Box::default() }
    }
}

impl From<Aborted> for io::Error {
    fn from(aborted: Aborted) -> Self {
        aborted.error
    }
}

/// Executes a run in the world of `context`. An [`Executor`](crate::Executor) does the first and the last step:
///
/// 1. Start the nodes, and wait until the cluster has formed.
/// 2. Let the clients invoke the operations of `load`, and record each invocation and completion.
/// 3. Meanwhile inject each fault when it is due, verify it, and heal it at its end.
/// 4. At the time limit, or when the watch for `anomalies` has seen one, heal what is left.
/// 5. Read every object, kill the primary, and read every object again.
/// 6. Stop the nodes, and [`finish`]: judge the history and the nodes' logs, and explain a failure.
pub fn execute<'a>(
    case: &'a Case,
    load: &mut dyn Generator,
    context: FaultContext<'a>,
    progress: &'a mut dyn Progress,
    anomalies: Option<&'a mut dyn StopCondition>,
) -> Result<Observations, Aborted> {
    execute_with_commands(case, load, None, context, progress, anomalies)
}

/// The same with test `commands`, which run beside the clients or instead of them, and end between steps 4 and 5.
pub fn execute_with_commands<'a>(
    case: &'a Case,
    load: &mut dyn Generator,
    commands: Option<TestCommands>,
    context: FaultContext<'a>,
    progress: &'a mut dyn Progress,
    anomalies: Option<&'a mut dyn StopCondition>,
) -> Result<Observations, Aborted> {
    let FaultContext { world, recorder } = context;
    world.cluster().set_file_system(case.test.choices.file_system);
    let recorder = &mut Ordered::new(recorder);
    // It may now be borrowed only for as long as that recorder.
    let anomalies = anomalies.map(|anomalies| anomalies as &mut dyn StopCondition);
    Interpreter::new(case, FaultContext { world, recorder }, progress)
        .stopped_by(anomalies)
        .with_commands(commands)
        .run_or_abort(load)
}

/// Judges the run, and explains what went wrong.
pub fn finish(
    case: &Case,
    observations: Observations,
    record: RunRecord,
    artifacts: &mut impl NodeArtifacts,
    interrupted: &Arc<AtomicBool>,
) -> AnalyzedRun {
    let log = RunLog::of(&case.test, &record.history, observations, artifacts);
    let recorded = Recorded::Run { test: &case.test.named(), log: &log };
    let mut results = analyze(recorded, &record.history, &Checking::after_run(interrupted));
    artifacts.add_measurements(&record.history, &mut results);
    let mut analyzed = AnalyzedRun::new(case, record, results).interrupted_by(interrupted);
    analyzed.log = Some(log);
    if let Some(traces) = artifacts.traces() {
        analyzed.explain(traces, |times| artifacts.messages(times));
    }
    analyzed
}
