//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `contract`.
pub(crate) mod in_root {
    /// The former name of [`crate::ClusterConfig`].
    #[doc(hidden)]
    #[deprecated(note = "use `contract::ClusterConfig`")]
    pub type Setting = crate::ClusterConfig;

    /// The former name of [`crate::ReplicaStates`].
    #[doc(hidden)]
    #[deprecated(note = "use `contract::ReplicaStates`")]
    pub type Copies = crate::ReplicaStates;

    #[doc(hidden)]
    #[deprecated(note = "use `contract::LogObserver`")]
    pub use crate::LogObserver as LogWitness;

    #[doc(hidden)]
    #[deprecated(note = "use `contract::EventObserver`")]
    pub use crate::EventObserver as Observing;

    /// The former name of [`crate::NodeConfig`].
    #[doc(hidden)]
    #[deprecated(note = "use `contract::NodeConfig`")]
    pub type Place = crate::NodeConfig;

    #[doc(hidden)]
    #[deprecated(note = "use `contract::ClusterObserver`")]
    pub use crate::ClusterObserver as Witness;

    #[doc(hidden)]
    #[deprecated(note = "use `contract::rng`")]
    pub mod chance {
        pub use crate::rng::{Purpose, stream};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `contract::replica_states`")]
    pub mod copies {

        #[doc(hidden)]
        #[deprecated(note = "use `contract::replica_states::REPLICA_STATES_EVENT`")]
        pub use crate::replica_states::REPLICA_STATES_EVENT as COPIES;

        /// The former name of [`crate::replica_states::ReplicaStates`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::replica_states::ReplicaStates`")]
        pub type Copies = crate::replica_states::ReplicaStates;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `contract::log_checker`")]
    pub mod examination {
        pub use crate::log_checker::{RunFacts, Traffic};

        /// The former name of [`crate::log_checker::LogReport`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::log_checker::LogReport`")]
        pub type Examination = crate::log_checker::LogReport;

        #[doc(hidden)]
        #[deprecated(note = "use `contract::log_checker::LogChecker`")]
        pub use crate::log_checker::LogChecker as Examiner;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `contract::node_config`")]
    pub mod place {
        pub use crate::node_config::NodeOptions;

        /// The former name of [`crate::node_config::NodeConfig`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::node_config::NodeConfig`")]
        pub type Place = crate::node_config::NodeConfig;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `contract::observations`")]
    pub mod testimony {
        pub use crate::observations::{PrimaryKill, Starvation};

        /// The text of [`crate::observations::ExitReason::OutOfMemory`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::ExitReason::OutOfMemory`")]
        pub const OUT_OF_MEMORY: &str = "killed by the kernel for lack of memory";

        /// The former name of [`crate::observations::FinalPhase`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::FinalPhase`")]
        pub type Aftermath = crate::observations::FinalPhase;

        /// The former name of [`crate::observations::UnexpectedExit`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::UnexpectedExit`")]
        pub type Departure = crate::observations::UnexpectedExit;

        /// The former name of [`crate::observations::FinalReads`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::FinalReads`")]
        pub type LastReads = crate::observations::FinalReads;

        /// The former name of [`crate::observations::FinalWrite`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::FinalWrite`")]
        pub type LastWrite = crate::observations::FinalWrite;

        /// The former name of [`crate::observations::AppliedIndexes`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::AppliedIndexes`")]
        pub type Level = crate::observations::AppliedIndexes;

        /// The former name of [`crate::observations::Observations`].
        #[doc(hidden)]
        #[deprecated(note = "use `contract::observations::Observations`")]
        pub type Testimony = crate::observations::Observations;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `contract::observer`")]
    pub mod witness {
        pub use crate::observer::Health;

        #[doc(hidden)]
        #[deprecated(note = "use `contract::observer::LogObserver`")]
        pub use crate::observer::LogObserver as LogWitness;

        #[doc(hidden)]
        #[deprecated(note = "use `contract::observer::EventObserver`")]
        pub use crate::observer::EventObserver as Observing;

        #[doc(hidden)]
        #[deprecated(note = "use `contract::observer::ClusterObserver`")]
        pub use crate::observer::ClusterObserver as Witness;
    }
}

impl crate::observations::AppliedIndexes {
    /// The former name of [`Self::converged`].
    #[doc(hidden)]
    #[deprecated(note = "use `converged`")]
    pub fn is_even(&self) -> bool {
        self.converged()
    }
}

impl crate::Conditions {
    /// The former name of [`Self::client_timeout`].
    #[doc(hidden)]
    #[deprecated(note = "use `client_timeout`")]
    pub fn patience(&self, span: std::time::Duration) -> std::time::Duration {
        self.client_timeout(span)
    }
}
