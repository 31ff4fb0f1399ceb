//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `nemesis`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "it has no effect")]
    pub use super::Overlap;

    /// The former name of [`crate::TomlError`].
    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::TomlError`")]
    pub type Mistake = crate::TomlError;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::Visibility`")]
    pub use crate::Visibility as Sight;

    /// The former name of [`crate::ClusterState`].
    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::ClusterState`")]
    pub type Standing = crate::ClusterState;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::toml_error`")]
    pub mod mistake {
        pub use crate::toml_error::read;

        /// The former name of [`crate::toml_error::TomlError`].
        #[doc(hidden)]
        #[deprecated(note = "use `nemesis::toml_error::TomlError`")]
        pub type Mistake = crate::toml_error::TomlError;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::cluster_state`")]
    pub mod standing {

        /// The former name of [`crate::cluster_state::ClusterState`].
        #[doc(hidden)]
        #[deprecated(note = "use `nemesis::cluster_state::ClusterState`")]
        pub type Standing = crate::cluster_state::ClusterState;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::unknown_name`")]
    pub mod unknown {
        pub use crate::unknown_name::UnknownName;
    }
}

/// Re-exported by `nemesis::profile`.
pub(crate) mod in_profile {
    #[doc(hidden)]
    #[deprecated(note = "it has no effect")]
    pub use super::Overlap;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::profile::Cadence`")]
    pub use crate::profile::Cadence as Rhythm;
}

/// Re-exported by `nemesis::trigger`.
pub(crate) mod in_trigger {
    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::trigger::Visibility`")]
    pub use crate::trigger::Visibility as Sight;
}

/// How often faults overlap. It has no effect: the nemesis of a real run [measures](crate::reactive) how long the system needs to recover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overlap {
    /// By chance and on purpose.
    Usual,
    /// Seldom: the system needs seconds to recover from a fault, and would hardly answer if they overlapped.
    Rare,
}

impl crate::Profile {
    /// The same profile with another overlap.
    #[doc(hidden)]
    #[deprecated(note = "it has no effect")]
    pub fn with_overlap(mut self, overlap: Overlap) -> Self {
        self.overlap = overlap;
        self
    }

    /// The overlap that was set.
    #[doc(hidden)]
    #[deprecated(note = "it has no effect")]
    pub fn overlap(&self) -> Overlap {
        self.overlap
    }
}

impl crate::Episode {
    /// The former name of [`Self::visibility`].
    #[doc(hidden)]
    #[deprecated(note = "use `visibility`")]
    pub fn sight(&self) -> crate::Visibility {
        self.visibility()
    }
}

impl crate::Fault {
    /// The former name of [`Self::visibility`].
    #[doc(hidden)]
    #[deprecated(note = "use `visibility`")]
    pub fn sight(self) -> crate::Visibility {
        self.visibility()
    }
}

impl crate::Profile {
    /// The former name of [`Self::visibility`].
    #[doc(hidden)]
    #[deprecated(note = "use `visibility`")]
    pub fn sight(&self) -> crate::Visibility {
        self.visibility()
    }
}

impl crate::Event {
    /// The former name of [`Self::visibility`].
    #[doc(hidden)]
    #[deprecated(note = "use `visibility`")]
    pub const fn sight(self) -> crate::Visibility {
        self.visibility()
    }
}

impl crate::Failure {
    /// The former name of `corrupt`.
    #[doc(hidden)]
    #[deprecated(note = "use `corrupt`")]
    pub fn spoil(self, file: u64, offset: u64, bytes: &mut [u8]) {
        self.corrupt(file, offset, bytes)
    }
}

impl crate::reactive::Reactive {
    #[doc(hidden)]
    #[deprecated(note = "use `offer_if`")]
    pub fn offer(
        &mut self,
        occurrences: &[crate::Occurrence],
        now: std::time::Duration,
    ) -> Option<crate::schedule::Interruption> {
        self.offer_if(occurrences, now, |_| true)
    }
}

impl crate::reactive::Focus {
    #[doc(hidden)]
    #[deprecated(note = "use `RunChoices::resolve`")]
    pub const fn of(seed: u64) -> Option<Self> {
        match seed % 4 {
            1 => Some(Self::BareQuorum),
            3 => Some(Self::Any),
            _ => None,
        }
    }
}
