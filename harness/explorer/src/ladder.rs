//! Searches for a known bug: first the small ones, then larger ones.

use systems::flaw::UnknownFlaw;

use crate::bounds::Bounds;
use crate::explored::Explored;
use crate::opening::Past;
use crate::plan::{Plan, Question};
use crate::search::{End, Found};

/// The searches for a bug, in this order. Each looks at other faults.
const RUNGS: [Rung; 10] = [
    Rung { operations: 1, past: Past::Started, timeouts: 1, crashes: 0, resends: 0, copies: 0 },
    Rung { operations: 2, past: Past::Started, timeouts: 0, crashes: 0, resends: 0, copies: 1 },
    Rung { operations: 2, past: Past::Started, timeouts: 1, crashes: 1, resends: 0, copies: 0 },
    Rung { operations: 1, past: Past::Started, timeouts: 1, crashes: 1, resends: 1, copies: 0 },
    Rung { operations: 1, past: Past::Succeeded, timeouts: 1, crashes: 1, resends: 0, copies: 1 },
    Rung { operations: 1, past: Past::Started, timeouts: 4, crashes: 0, resends: 0, copies: 0 },
    Rung { operations: 1, past: Past::Started, timeouts: 3, crashes: 1, resends: 0, copies: 0 },
    Rung { operations: 1, past: Past::Started, timeouts: 4, crashes: 0, resends: 1, copies: 0 },
    Rung { operations: 2, past: Past::Succeeded, timeouts: 2, crashes: 0, resends: 0, copies: 1 },
    Rung { operations: 2, past: Past::Succeeded, timeouts: 4, crashes: 1, resends: 0, copies: 0 },
];

/// One search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Rung {
    operations: u64,
    past: Past,
    timeouts: u32,
    crashes: u32,
    resends: u32,
    copies: u32,
}

/// Searches the system `S` with the bug `flaw` until it is found. Each search examines at most `states` states. The result is that of the
/// last search, with the number of states in all of them.
///
/// # Errors
/// If the system has no such bug.
pub fn detect<S: Explored>(flaw: &str, states: usize) -> Result<Option<Found>, UnknownFlaw> {
    let (flaw, mut examined) = (Some(flaw), 0);
    for Rung { operations, past, timeouts, crashes, resends, copies } in RUNGS {
        let bounds = Bounds { timeouts, crashes, resends, copies, states };
        let plan = Plan { nodes: 3, operations, flaw, past, late: None, question: Question::Safety, bounds };
        let found = plan.search::<S>()?;
        examined += found.states;
        if let End::Violation { .. } = found.end {
            return Ok(Some(Found { states: examined, ..found }));
        }
    }
    Ok(None)
}
