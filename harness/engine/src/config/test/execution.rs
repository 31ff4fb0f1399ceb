//! How the nodes of a test are executed, which follows from its world and its system.

use contract::System;
use nemesis_policy::{FaultFamily, Visibility};

use super::WorldKind;

/// How the nodes of a test are executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Execution {
    /// As processes in real time.
    Lab,
    /// As processes in virtual time. This is the simulated world of a system with a manifest.
    Traced,
    /// As values in one thread of this program. This is the simulated world of a system that is compiled into it.
    InProcess,
}

impl Execution {
    /// How the nodes of `system` are executed in `world`.
    pub fn of(world: WorldKind, system: &dyn System) -> Self {
        let has_only_processes = system.as_processes().is_some() && system.as_simulated().is_none();
        match (world, system.is_external() || has_only_processes) {
            (WorldKind::Real, _) => Self::Lab,
            (WorldKind::Sim, true) => Self::Traced,
            (WorldKind::Sim, false) => Self::InProcess,
        }
    }

    /// Whether the nodes are processes. They are then known only by their logs, and faults are drawn while they run.
    pub const fn has_processes(self) -> bool {
        matches!(self, Self::Lab | Self::Traced)
    }

    /// Whether a case gives the same run every time.
    pub const fn is_deterministic(self) -> bool {
        matches!(self, Self::Traced | Self::InProcess)
    }

    /// Whether a run can be copied while it goes on. The nemesis then offers branches, and the system calls are recorded.
    pub const fn has_snapshots(self) -> bool {
        matches!(self, Self::Traced)
    }

    /// How much of the system's internals a nemesis can observe.
    pub(crate) const fn visibility(self) -> Visibility {
        if self.has_processes() { Visibility::BlackBox } else { Visibility::WhiteBox }
    }

    /// The families that `all` means for `system` with its usual number of nodes: those that it promises to survive, and that can show
    /// anything.
    pub fn promised_families(self, system: &dyn System) -> Vec<FaultFamily> {
        let roster = system.roster(system.claims().servers_default);
        let mut families = self.fault_families(system);
        families.retain(|family| roster.is_sensitive_to(*family));
        families
    }

    /// The families of faults that can be injected into `system`.
    pub fn fault_families(self, system: &dyn System) -> Vec<FaultFamily> {
        let runbook = system.roster(system.claims().servers_default).runbook;
        let is_possible = |family: &FaultFamily| match family {
            FaultFamily::Partition
            | FaultFamily::Pause
            | FaultFamily::Kill
            | FaultFamily::Packet
            | FaultFamily::Power
            | FaultFamily::Disk
            | FaultFamily::Clock => true,
            FaultFamily::Membership => system.can_change_members(),
            FaultFamily::Resource => self != Self::Traced,
            FaultFamily::Action => !runbook.actions.is_empty(),
            FaultFamily::Upgrade => runbook.upgrade.is_some(),
            FaultFamily::Stall => self == Self::Traced && system.is_external(),
            FaultFamily::Connection => system.has_connections(),
        };
        FaultFamily::ALL.iter().copied().filter(is_possible).collect()
    }
}
