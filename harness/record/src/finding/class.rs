//! Orders faults by how much they do to a node. The order follows from the table of effects.

use nemesis_policy::fault::{ConnectionFault, DataLoss, ProcessEffect};
use nemesis_policy::{Fault, FaultFamily};

/// Faults with similar effects, the mildest class first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultClass {
    /// A node or its messages are late: partitions, pauses, disturbed packets, and slow disks and CPUs.
    Delay,
    Stall,
    Connection,
    Clock,
    Kill,
    Power,
    /// System calls fail or return wrong data: a disk is broken, or memory or descriptors have run out.
    Disk,
    NewAddress,
    Membership,
    Upgrade,
    Action,
}

impl FaultClass {
    pub fn of(fault: Fault) -> Self {
        let effects = fault.effects();
        match (fault.family(), effects.process) {
            // The table of effects does not describe what these families change.
            _ if fault == Fault::NewAddress => Self::NewAddress,
            _ if fault == Fault::Connection(ConnectionFault::Hold) => Self::Delay,
            (FaultFamily::Connection, _) => Self::Connection,
            (FaultFamily::Clock, _) => Self::Clock,
            (FaultFamily::Membership, _) => Self::Membership,
            (FaultFamily::Upgrade, _) => Self::Upgrade,
            (FaultFamily::Action, _) => Self::Action,
            (_, ProcessEffect::Runs | ProcessEffect::Paused) => Self::Delay,
            (_, ProcessEffect::ThreadStalled) => Self::Stall,
            (_, ProcessEffect::Down) if effects.loss == DataLoss::Nothing => Self::Kill,
            (_, ProcessEffect::Down) => Self::Power,
            (_, ProcessEffect::MayExit | ProcessEffect::RestartedAtEnd) => Self::Disk,
        }
    }
}

/// A fault that has only a part of the effects of `fault`. For example, a full disk ends with a power loss, a
/// power loss includes a kill, and a kill delays requests as a pause does.
pub fn milder_fault(fault: Fault) -> Option<Fault> {
    let reset = Fault::Connection(ConnectionFault::Reset);
    match FaultClass::of(fault) {
        FaultClass::Disk if fault.effects().ends_with_power_loss() => Some(Fault::Power),
        FaultClass::Disk | FaultClass::Power | FaultClass::NewAddress | FaultClass::Upgrade => {
            Some(Fault::Kill)
        }
        FaultClass::Connection if fault != reset => Some(reset),
        FaultClass::Kill | FaultClass::Stall | FaultClass::Membership | FaultClass::Connection => {
            Some(Fault::Pause)
        }
        FaultClass::Delay | FaultClass::Clock | FaultClass::Action => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_that_restarts_its_node_includes_a_kill() {
        for fault in Fault::all().into_iter().filter(|fault| fault.effects().restarts_node()) {
            let mut parts = std::iter::successors(Some(fault), |part| milder_fault(*part));
            assert!(parts.any(|part| FaultClass::of(part) == FaultClass::Kill), "{fault}");
        }
    }
}
