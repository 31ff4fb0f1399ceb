//! Whether every client was answered.
//!
//! A system can answer most clients and never answer one of them. The outcome of that client's operation is unknown, and a new client takes
//! its place, so the downtimes of the whole system do not show it. An operation counts as starved if its client waited for a long time
//! without an answer after the last fault, and operations of the same kind by other clients were answered during that time.

use std::time::Duration;

use contract::client::node_of;
use histories::checker::progress::Window;
use histories::history::{Ending, Operation, Time};
use histories::{Function, History};
use nemesis_policy::{Crashes, Roster};
use record::fault::FaultRecord;
use record::results::Cause;
use record::text::duration::nanos;
use report::wording::Violation;

use super::{Check, Facts, busy};
use crate::generator::is_read;
use crate::workload::mix::Mix;

/// A client that gives up earlier may just have had bad luck.
const WAIT_MIN: Duration = Duration::from_secs(2);

/// Time after a fault in which connections may still recover from it.
const SETTLING_MIN: Duration = Duration::from_secs(2);

/// A node that is back may need so many timeouts of the failure detector to find its primary, and may drop requests until then.
const SETTLING_DETECTORS: u32 = 2;

/// The wait is divided into this many parts. The other clients count as answered if one of them was answered in each part.
const PARTS: u64 = 4;

/// Kinds of operations. A system may answer one kind and not the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Any,
    Read,
    Write,
}

impl Kind {
    const fn of(f: Function) -> Self {
        if is_read(f) { Self::Read } else { Self::Write }
    }

    pub(super) fn includes(self, f: Function) -> bool {
        self == Self::Any || self == Self::of(f)
    }

    pub(super) const fn noun(self) -> &'static str {
        match self {
            Self::Any => "operation",
            Self::Read => "read",
            Self::Write => "write",
        }
    }
}

/// No client waits without an answer while others are answered.
pub(super) fn clients(Facts { test, history, observations }: Facts<'_>) -> Check {
    if observations.was_cut_short() {
        return Check::found(Cause::Unavailable, []);
    }
    let conditions = test.conditions.unwrap_or_default();
    let settling = test.system.detector.saturating_mul(SETTLING_DETECTORS).max(SETTLING_MIN);
    let roster = &test.system.roster;
    let permanent = observations.faults.iter().filter(|fault| is_permanent(fault, roster));
    let lost = Vec::from_iter(permanent.flat_map(|fault| fault.nodes.iter().copied()));
    let forgotten = history.operations().iter().filter_map(|operation| {
        let Ending::Info { .. } = operation.ending else { return None };
        // A client program may retry its own node for ever.
        if lost.contains(&node_of(&roster.replicas, test.concurrency.get(), operation.process)) {
            return None;
        }
        let end = operation.completed?;
        let quiet = quiet_since(&observations.faults, roster, end, settling).max(operation.call);
        let is_forgotten = quiet < end
            && WAIT_MIN + conditions.stall()
                <= busy::time_left(&observations.starvations, &busy::period(quiet, end))
            && others_were_answered(history, test.mix(), &operation, Window { from: quiet, to: end });
        is_forgotten
            .then(|| Violation::StarvedClient { operation, quiet_since: quiet, gave_up: end }.anomaly(None))
    });
    Check::found(Cause::Unavailable, forgotten)
}

/// Since when connections have had the time to recover from every fault before `end`. TCP retransmits with exponential backoff, so a
/// connection may be silent for as long as the fault lasted.
fn quiet_since(faults: &[FaultRecord], roster: &Roster, end: Time, settling: Duration) -> Time {
    let before = faults.iter().filter(|fault| fault.skipped.is_none() && fault.begin_ns <= end.0);
    let reconnected = before.map(|fault| {
        if is_permanent(fault, roster) {
            fault.begin_ns
        } else {
            fault.end_ns + fault.end_ns.saturating_sub(fault.begin_ns)
        }
    });
    Time(reconnected.max().map_or(0, |time| time.saturating_add(nanos(settling))))
}

/// Whether the nodes of `fault` have crashed, and never return.
fn is_permanent(fault: &FaultRecord, roster: &Roster) -> bool {
    let is_crash = fault.skipped.is_none() && fault.is_kill() && !fault.is_upgrade() && !fault.is_final();
    is_crash && fault.nodes.iter().all(|node| roster.crashes_of(*node) == Crashes::Permanent)
}

/// Whether operations of the same kind, and of the same workload of a `mix`, were called and answered in each part of the wait.
fn others_were_answered(
    history: &History,
    mix: Option<&Mix>,
    forgotten: &Operation<'_>,
    Window { from: call, to: end }: Window,
) -> bool {
    let kind = Kind::of(forgotten.f);
    let workload = mix.and_then(|mix| mix.parts().iter().find(|part| part.has(forgotten)));
    let part_ns = (end.0 - call.0).div_ceil(PARTS).max(1);
    let mut answered = [false; PARTS as usize];
    let operations = history.operations();
    let during = operations.iter().skip(operations.called_until(call));
    for operation in during.take_while(|operation| operation.call < end) {
        let ret = operation.ret.filter(|ret| *ret < end && matches!(operation.ending, Ending::Ok(_)));
        if let Some(ret) = ret
            && kind.includes(operation.f)
            && workload.is_none_or(|workload| workload.has(&operation))
        {
            answered[((ret.0 - call.0) / part_ns) as usize] = true;
        }
    }
    answered.into_iter().all(|answered| answered)
}

#[cfg(test)]
mod tests {
    use contract::observations::Observations;
    use histories::{Outcome, Verdict};
    use serde_json::json;

    use super::*;
    use crate::config::test::Test;
    use crate::fixtures::{self, MS, timeout};
    use crate::judge::run_log::SystemFacts;

    /// Client 9 calls an append at 5 s and gives up at 8 s. Client 1 reads every 100 ms, and client 2 appends as often until `others_until_ms`.
    /// The `pause` of a node is in milliseconds, too.
    fn check(others_until_ms: u64, pause: Option<[u64; 2]>) -> Verdict {
        check_with(&fixtures::judged("pb"), others_until_ms, pause)
    }

    fn check_with(test: &Test<SystemFacts>, others_until_ms: u64, pause: Option<[u64; 2]>) -> Verdict {
        let read = |ms| ([ms, ms + 1], 1, Function::Read, "k", json!(null), Outcome::Ok(json!([])));
        let append = |ms| ([ms, ms + 1], 2, Function::Append, "k", json!(ms), Outcome::Ok(json!(ms)));
        let others = (0..12_000).step_by(100).map(read).chain((0..others_until_ms).step_by(100).map(append));
        let history = &fixtures::history(others.chain([(
            [5_000, 8_000],
            9,
            Function::Append,
            "k",
            json!("t"),
            timeout(),
        )]));
        let fault = |[from, to]: [u64; 2]| FaultRecord {
            begin_ns: from * MS,
            end_ns: to * MS,
            ..FaultRecord::default()
        };
        let observations =
            &Observations { faults: Vec::from_iter(pause.map(fault)), ..Observations::default() };
        clients(Facts { test, history, observations }).verdict
    }

    #[test]
    fn a_client_that_is_never_answered_again_is_reported() {
        let Verdict::Invalid(found) = check(12_000, None) else { panic!("it went unnoticed") };
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].sentence.contains("client 9 called at 5.000 s"), "{found:?}");
    }

    #[test]
    #[ignore = "long"]
    fn a_client_is_not_forgotten_under_a_fault_or_when_no_write_is_answered() {
        for pause in [[6_000, 7_000], [2_000, 4_000], [7_900, 9_000]] {
            assert_eq!(check(12_000, Some(pause)), Verdict::Valid);
        }
        let called_during_a_fault = check(12_000, Some([2_000, 2_500]));
        assert!(matches!(called_during_a_fault, Verdict::Invalid(_)), "it waited long after the fault");
        assert_eq!(check(6_000, None), Verdict::Valid, "reads alone are not enough");
    }

    #[test]
    fn a_system_with_slow_elections_has_longer_to_settle_after_a_fault() {
        let mut test = fixtures::judged("pb");
        test.system.detector = Duration::from_secs(5);
        assert_eq!(check_with(&test, 12_000, Some([2_000, 2_500])), Verdict::Valid);
        assert!(matches!(check_with(&test, 12_000, None), Verdict::Invalid(_)), "there was no fault");
    }
}
