//! Ends the load of a run early.

use contract::World;
use contract::observations::UnexpectedExit;
use record::fault::FaultRecord;

/// Tells the interpreter when to stop.
pub trait StopCondition {
    /// Whether the run should stop now, after these `unexpected_exits` and `faults`.
    fn says_stop(
        &mut self,
        world: &dyn World,
        unexpected_exits: &[UnexpectedExit],
        faults: &[FaultRecord],
    ) -> bool;
}
