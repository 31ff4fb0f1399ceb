//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `foreign`.
pub(crate) mod in_root {
    /// The former name of [`crate::ExternalSystem`].
    #[doc(hidden)]
    #[deprecated(note = "use `foreign::ExternalSystem`")]
    pub type Foreign = crate::ExternalSystem;

    #[doc(hidden)]
    #[deprecated(note = "use `foreign::line_protocol`")]
    pub mod dialogue {

        /// The former name of [`crate::line_protocol::LineProtocol`].
        #[doc(hidden)]
        #[deprecated(note = "use `foreign::line_protocol::LineProtocol`")]
        pub type Dialogue = crate::line_protocol::LineProtocol;

        #[doc(hidden)]
        #[deprecated(note = "use `foreign::line_protocol::stdout_of`")]
        pub use crate::line_protocol::stdout_of as print_of;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `foreign::scaffold`")]
    pub mod starter {
        pub use crate::scaffold::{Answers, Files, Language, files};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `foreign::observer`")]
    pub mod witness {
        pub use crate::observer::{Durability, Leadership};

        /// The former name of [`crate::observer::ExternalObserver`].
        #[doc(hidden)]
        #[deprecated(note = "use `foreign::observer::ExternalObserver`")]
        pub type ForeignWitness = crate::observer::ExternalObserver;
    }
}

/// Re-exported by `foreign::client`.
pub(crate) mod in_client {
    #[doc(hidden)]
    #[deprecated(note = "use `foreign::client::is_client_bug`")]
    pub use crate::client::is_client_bug as is_mistake;
}

/// Re-exported by `foreign::system`.
pub(crate) mod in_system {
    /// The former name of [`crate::system::ExternalSystem`].
    #[doc(hidden)]
    #[deprecated(note = "use `foreign::system::ExternalSystem`")]
    pub type Foreign = crate::system::ExternalSystem;
}

/// Re-exported by `foreign::manifest`.
pub(crate) mod in_manifest {
    /// The former name of [`crate::manifest::ValueProbe`].
    #[doc(hidden)]
    #[deprecated(note = "use `foreign::manifest::ValueProbe`")]
    pub type ValueCommand = crate::manifest::ValueProbe;
}
