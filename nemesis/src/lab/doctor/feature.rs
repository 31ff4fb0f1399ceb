//! The features of the machine that the lab needs.

/// What needs a feature of the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FeatureUse {
    /// The faults with these names.
    SomeFaults(&'static str),
    /// Every run, but this can take its place.
    Replaceable(&'static str),
    /// Every run on a machine that lacks this.
    Without(&'static str),
    /// This option.
    Option(&'static str),
}

/// A feature of the machine that the lab needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    /// A user namespace with its ids mapped.
    Users,
    /// Namespaces of processes, mounts, networks and host names.
    Namespaces,
    /// Private mounts and a new /proc.
    Mounts,
    /// TUN devices, which are the hosts' network interfaces. veth pairs are the fallback.
    Tun,
    /// FUSE file systems, which are the disks that lose power and fail.
    Disks,
    /// Programs with separate clocks.
    Clocks,
    /// A cap on TCP's retransmission timeout. It needs the namespaces.
    TcpWaits,
    /// seccomp user notifications, with which connections are redirected. They are the fallback for the first three features.
    Calls,
}

const SHARED: &str = "the nodes share this machine's network, and fewer faults are possible";

impl Feature {
    /// Every feature. Each of the first three needs those before it. The others need these three, except for calls.
    pub const ALL: [Self; 8] = [
        Self::Users,
        Self::Namespaces,
        Self::Mounts,
        Self::Tun,
        Self::Disks,
        Self::Clocks,
        Self::TcpWaits,
        Self::Calls,
    ];

    /// Whether it separates the nodes from the machine.
    pub(crate) fn is_for_separation(self) -> bool {
        matches!(self, Self::Users | Self::Namespaces | Self::Mounts)
    }

    /// Its name in the output of `tribunal doctor`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Users => "user namespaces",
            Self::Namespaces => "namespaces of processes, mounts and networks",
            Self::Mounts => "private mounts",
            Self::Tun => "TUN devices",
            Self::Disks => "FUSE file systems",
            Self::Clocks => "separate clocks",
            Self::TcpWaits => "a limit for TCP's retransmission timeout",
            Self::Calls => "redirected connections",
        }
    }

    pub fn needed_for(self) -> FeatureUse {
        match self {
            Self::Users | Self::Namespaces | Self::Mounts => FeatureUse::Replaceable(SHARED),
            Self::Tun => FeatureUse::Replaceable("the hosts use veth pairs"),
            Self::Calls => FeatureUse::Without("namespaces"),
            Self::Disks => FeatureUse::SomeFaults("power,disk"),
            Self::Clocks => FeatureUse::SomeFaults("clock"),
            Self::TcpWaits => FeatureUse::Option("--tcp-rto-max"),
        }
    }
}
