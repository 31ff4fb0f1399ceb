//! Public names of earlier versions. Each module here is re-exported where its names were.
#![expect(deprecated, reason = "these aliases refer to each other")]

/// The earlier name of [`crate::copying`].
#[doc(hidden)]
#[deprecated(note = "use `copying`")]
pub mod transfer {
    pub use crate::copying::{Arrival, Incoming, Outgoing, Pace, Piece, Received, WHOLE_BYTES_MAX, Whole};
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
    /// What a node asks for when it catches up.
    #[doc(hidden)]
    #[deprecated(note = "use `copying::Wanted`")]
    pub type Wanted = crate::copying::Wanted;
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
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Claims> {
        ALL.into_iter().find(|claims| claims.system == name)
    }
}
