//! What a run with `churn` must show. Most of its turns end before any write, so no single fault needs one.

use std::collections::BTreeSet;

use histories::history::Ending;
use histories::{Function, History};
use nemesis_policy::{Action, Disturbance, Fate};
use record::fault::FaultRecord;
use record::results::Gap;
use report::wording::CoverageGap;

use super::Facts;

/// With fewer, the system has never worked with what an earlier turn left behind.
const SERVED_TURNS_MIN: usize = 2;

pub(super) fn gap(Facts { test, history, observations }: Facts<'_>) -> Option<Gap> {
    if !test.has_churn() || test.shrunk || !test.has_clients() {
        return None;
    }
    let succeeded = history.operations().iter().filter(|it| matches!(it.ending, Ending::Ok(_)));
    let completions_ns = BTreeSet::from_iter(succeeded.filter_map(|it| Some(it.completed?.0)));
    let is_served = |fault: &&FaultRecord| {
        fault.begin_ns < fault.end_ns
            && completions_ns.range(fault.begin_ns + 1..=fault.end_ns).next().is_some()
    };
    // One turn can have a fault for each link.
    let served = observations.faults.iter().filter(|fault| removes_nodes(fault)).filter(is_served);
    let turns =
        BTreeSet::from_iter(served.filter_map(|fault| completions_ns.range(fault.begin_ns + 1..).next()));
    if turns.len() < SERVED_TURNS_MIN {
        return Some(CoverageGap::TooFewTurns(turns.len() as u64).essential());
    }
    only_primary(history).map(|node| CoverageGap::OnlyPrimary(node).minor())
}

/// The node that has acknowledged all writes, although clients asked others too. The turns with writes have then removed only backups.
fn only_primary(history: &History) -> Option<&str> {
    let writes = history.operations().iter().filter(|it| it.f != Function::Read);
    let mut servers = writes.filter(|it| matches!(it.ending, Ending::Ok(_))).map(|it| it.node);
    let first = servers.next()??;
    let were_others_asked = history.operations().iter().any(|it| it.node != Some(first));
    (were_others_asked && servers.all(|server| server == Some(first))).then_some(first)
}

const fn removes_nodes(fault: &FaultRecord) -> bool {
    matches!(
        fault.action,
        Some(Action::Cut(_) | Action::Disturb(Disturbance { fate: Fate::Held { .. }, .. }))
    )
}
