//! The steps of every run, in every world: [`execute`] the case, then [`finish`] by judging what was recorded.

#[cfg(feature = "processes")]
pub(crate) mod anomaly_watch;
pub(crate) mod artifacts;
#[cfg(feature = "processes")]
mod before_recovery;
#[cfg(feature = "processes")]
mod engine;
#[cfg(feature = "processes")]
pub mod entry;
#[cfg(feature = "processes")]
pub mod interrupt;
#[cfg(feature = "processes")]
pub mod node_command;
#[cfg(feature = "processes")]
mod processes;
pub mod progress;
#[cfg(feature = "processes")]
pub mod real;
pub mod sim;
mod size_limit;
pub(crate) mod stop_condition;
#[cfg(feature = "processes")]
pub(crate) mod stored_run;
#[cfg(feature = "processes")]
pub mod traced;

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use contract::observations::Observations;

use crate::generator::Generator;
use crate::interpreter::Interpreter;
use crate::interpreter::faults::FaultContext;
use crate::judge::analyzed_run::RunRecord;
use crate::judge::run_log::RunLog;
use crate::judge::{Checking, Recorded, analyze};
use crate::runner::artifacts::NodeArtifacts;
use crate::runner::progress::Progress;
use crate::runner::stop_condition::StopCondition;
use crate::{AnalyzedRun, Case};

/// Lets clients work while the faults happen, heals everything, and reads every object. The watch for `anomalies` may end that early.
pub(crate) fn execute<'a>(
    case: &'a Case,
    load: &mut dyn Generator,
    context: FaultContext<'a>,
    progress: &'a mut dyn Progress,
    anomalies: Option<&'a mut dyn StopCondition>,
) -> io::Result<Observations> {
    Interpreter::new(case, context, progress).stopped_by(anomalies).run(load)
}

/// Judges the run, and explains what went wrong.
pub(crate) fn finish(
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
