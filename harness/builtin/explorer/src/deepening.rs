//! Iterative deepening: searches for a flaw within small bounds first, then within larger ones.

use systems::flaw::UnknownFlaw;

use crate::bounds::Bounds;
use crate::explored::Explored;
use crate::initial_state::StartingPoint;
use crate::plan::{Plan, SearchGoal};
use crate::search::{End, Found};

/// The searches for a flaw, in this order. Each looks at other faults.
const STAGES: [Stage; 10] = [
    Stage { operations: 1, past: StartingPoint::Started, timeouts: 1, crashes: 0, resends: 0, copies: 0 },
    Stage { operations: 2, past: StartingPoint::Started, timeouts: 0, crashes: 0, resends: 0, copies: 1 },
    Stage { operations: 2, past: StartingPoint::Started, timeouts: 1, crashes: 1, resends: 0, copies: 0 },
    Stage { operations: 1, past: StartingPoint::Started, timeouts: 1, crashes: 1, resends: 1, copies: 0 },
    Stage { operations: 1, past: StartingPoint::Succeeded, timeouts: 1, crashes: 1, resends: 0, copies: 1 },
    Stage { operations: 1, past: StartingPoint::Started, timeouts: 4, crashes: 0, resends: 0, copies: 0 },
    Stage { operations: 1, past: StartingPoint::Started, timeouts: 3, crashes: 1, resends: 0, copies: 0 },
    Stage { operations: 1, past: StartingPoint::Started, timeouts: 4, crashes: 0, resends: 1, copies: 0 },
    Stage { operations: 2, past: StartingPoint::Succeeded, timeouts: 2, crashes: 0, resends: 0, copies: 1 },
    Stage { operations: 2, past: StartingPoint::Succeeded, timeouts: 4, crashes: 1, resends: 0, copies: 0 },
];

/// One search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Stage {
    operations: u64,
    past: StartingPoint,
    timeouts: u32,
    crashes: u32,
    resends: u32,
    copies: u32,
}

/// Searches the system `S` with `flaw` until it is found. Each search examines at most `states` states. The result is that of the last
/// search, with the number of states in all of them.
pub fn detect<S: Explored>(flaw: &str, states: usize) -> Result<Option<Found>, UnknownFlaw> {
    let flaw = Some(flaw);
    let mut examined = 0;
    for Stage { operations, past, timeouts, crashes, resends, copies } in STAGES {
        let bounds = Bounds { timeouts, crashes, resends, copies, states };
        let plan =
            Plan { nodes: 3, operations, flaw, past, late: None, question: SearchGoal::Safety, bounds };
        let found = plan.search::<S>()?;
        examined += found.states;
        if let End::Violation { .. } = found.end {
            return Ok(Some(Found { states: examined, ..found }));
        }
    }
    Ok(None)
}
