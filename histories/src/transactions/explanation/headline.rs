//! What happened, in one line. Cycles of one class can show different things, so their edges choose the words.

use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::phenomenon::{Phenomenon, Reach};

pub(super) fn of(finding: &Finding) -> String {
    let special = match &finding.proof {
        Proof::Cycle(steps) => of_cycle(finding.phenomenon, steps),
        Proof::NoOrder(_) if finding.phenomenon == Phenomenon::GNonadjacent => {
            return format!("no snapshots explain what these transactions read{}", given(finding.reach));
        }
        Proof::NoOrder(_) => {
            return format!("no serial order explains what these transactions read{}", given(finding.reach));
        }
        Proof::Either(_) | Proof::Read { .. } => None,
    };
    special.map_or_else(|| format!("{}{}", finding.phenomenon.meaning(), given(finding.reach)), str::to_owned)
}

const fn given(reach: Reach) -> &'static str {
    match reach {
        Reach::Data => "",
        Reach::Sessions => ", given the order of each client",
        Reach::Time => ", given the times",
    }
}

/// `None` if the usual meaning of `phenomenon` describes the cycle.
fn of_cycle(phenomenon: Phenomenon, steps: &[Step]) -> Option<&'static str> {
    let has_time = steps.iter().any(|step| step.because == Dependency::Time);
    let has_session = steps.iter().any(|step| step.because == Dependency::Session);
    let has_wr = steps.iter().any(|step| step.because.is_wr());
    let has_ww = steps.iter().any(|step| step.because.is_ww());
    Some(match phenomenon {
        Phenomenon::G0 if has_time => "a write took effect before one that had ended before it was called",
        Phenomenon::G0 if has_session => "the writes of one client took effect in another order",
        Phenomenon::G1c if has_time && !has_ww => {
            "a transaction read a write that was called only after it had ended"
        }
        Phenomenon::G1c if has_session && !has_ww => {
            "a transaction read a write that came after it in a client's order"
        }
        Phenomenon::G1c if has_ww => "transactions read from and overwrote each other in a cycle",
        Phenomenon::GSingle if has_time && !has_wr && !has_ww => {
            "stale read: a transaction missed a write that had ended before it was called"
        }
        Phenomenon::GSingle if has_time => {
            "stale read: a transaction missed a write that had taken effect before it was called"
        }
        Phenomenon::GSingle | Phenomenon::Causal | Phenomenon::Fractured
            if has_session && !has_wr && !has_ww =>
        {
            "a client missed its own earlier write"
        }
        Phenomenon::GSingle if has_session => {
            "a transaction missed a write that came before an earlier one of its client"
        }
        Phenomenon::GSingle if !has_wr => "a transaction missed one write of another one, and wrote after it",
        Phenomenon::GNonadjacent if !has_wr || has_time || has_session => {
            "several transactions missed writes in a way that no snapshots explain"
        }
        _ => return None,
    })
}
