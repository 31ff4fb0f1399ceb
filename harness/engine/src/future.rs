//! Other futures of a simulated run of processes that has ended.

use std::time::Duration;

use nemesis_policy::FaultId;
use nemesis_policy::schedule::Branch;
use record::fault::FaultRecord;

/// The branch `at` which a run with these `faults` takes another `seed`. Its active faults end when they did, and no other begins. The
/// load goes on `until` the given time.
pub fn without_new_faults(faults: &[FaultRecord], at: Duration, seed: u64, until: Duration) -> Branch {
    let end = |fault: &FaultRecord| Duration::from_nanos(fault.repaired_ns.unwrap_or(fault.end_ns));
    let is_active = |fault: &&FaultRecord| Duration::from_nanos(fault.begin_ns) < at && at < end(fault);
    let ends = faults.iter().filter(is_active).map(|fault| (FaultId(fault.id), end(fault)));
    Branch::without_new_faults(at, seed, ends.collect(), until)
}
