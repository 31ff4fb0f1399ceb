//! The course of every run, in both worlds: [`play`] the case, then [`conclude`] from what is left.

use std::io;
use std::sync::atomic::AtomicBool;

use contract::testimony::Testimony;

use crate::anomaly_watch::AnomalyWatch;
use crate::faults::Stage;
use crate::generator::Generator;
use crate::interpreter::Interpreter;
use crate::judge::{Checking, Recorded, analyze};
use crate::judgement::Record;
use crate::progress::Progress;
use crate::remains::Remains;
use crate::run_log::RunLog;
use crate::{Case, Judgement};

/// Lets clients work while the faults happen, heals everything, and reads every object. The watch for `anomalies` may end that early.
pub(crate) fn play<'a>(
    case: &'a Case,
    load: &mut dyn Generator,
    stage: Stage<'a>,
    progress: &'a mut dyn Progress,
    anomalies: Option<AnomalyWatch>,
) -> io::Result<Testimony> {
    Interpreter::new(case, stage, progress).stopped_by(anomalies).run(load)
}

/// Judges the run, and explains what went wrong.
pub(crate) fn conclude(
    case: &Case,
    testimony: Testimony,
    record: Record,
    remains: &mut impl Remains,
    interrupted: &AtomicBool,
) -> Judgement {
    let log = RunLog::of(&case.test, &record.history, testimony, remains);
    let recorded = Recorded::Run { test: &case.test.named(), log: &log };
    let mut results = analyze(recorded, &record.history, &Checking::after_run(interrupted));
    remains.add_measurements(&record.history, &mut results);
    let mut judgement = Judgement::new(case, record, results);
    judgement.log = Some(log);
    if let Some(traces) = remains.traces() {
        judgement.explain(traces, |times| remains.messages(times));
    }
    judgement
}
