//! Public names of earlier versions. Each module here is re-exported where its names were.
#![expect(deprecated, reason = "these aliases refer to each other")]

/// The earlier name of [`crate::state_transfer`].
#[doc(hidden)]
#[deprecated(note = "use `state_transfer`")]
pub mod transfer {
    pub use crate::state_transfer::{
        Arrival, Incoming, Outgoing, Pace, Piece, Received, WHOLE_BYTES_MAX, Whole,
    };
}

/// In `pb`, `vr`, `paxos` and `rsm`.
pub(crate) mod protocol {
    /// The size of a table of clients.
    #[doc(hidden)]
    #[deprecated(note = "use `service::CLIENTS_MAX`")]
    pub const CLIENTS_MAX: usize = crate::service::CLIENTS_MAX;
}

/// In `paxos`.
pub(crate) mod paxos {
    #[doc(hidden)]
    #[deprecated(note = "use `ELECTION_TIMEOUT`")]
    pub use crate::paxos::ELECTION_TIMEOUT as PATIENCE;
    #[doc(hidden)]
    #[deprecated(note = "use `ELECTION_TIMEOUT_MAX`")]
    pub use crate::paxos::ELECTION_TIMEOUT_MAX as PATIENCE_MAX;

    /// What a node asks for when it catches up.
    #[doc(hidden)]
    #[deprecated(note = "use `state_transfer::Wanted`")]
    pub type Wanted = crate::state_transfer::Wanted;
}

pub(crate) mod claims {
    use crate::claims::{Claims, PAXOS, PB, RSM, VR};

    /// The claims of all built-in systems.
    #[doc(hidden)]
    #[deprecated(note = "use `System::claims` of the systems in a registry")]
    pub const ALL: [&Claims; 4] = [&PB, &VR, &PAXOS, &RSM];

    /// The claims of the built-in system called `name`.
    #[doc(hidden)]
    #[deprecated(note = "use `System::claims` of the systems in a registry")]
    pub fn find(name: &str) -> Option<&'static Claims> {
        ALL.into_iter().find(|claims| claims.system == name)
    }
}

pub(crate) mod rsm {
    #[doc(hidden)]
    #[deprecated(note = "use `FAILURE_TIMEOUT`")]
    pub use crate::rsm::FAILURE_TIMEOUT as PATIENCE;
}

pub(crate) mod vr {
    #[doc(hidden)]
    #[deprecated(note = "use `TIMEOUT_DOUBLINGS_MAX`")]
    pub use crate::vr::TIMEOUT_DOUBLINGS_MAX as PATIENCE_DOUBLINGS_MAX;
}

#[doc(hidden)]
#[deprecated(note = "use `state_transfer`")]
pub use crate::state_transfer as copying;
