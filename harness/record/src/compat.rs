//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `record`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `record::OperationNaming`")]
    pub use crate::OperationNaming as Naming;

    /// The former name of [`crate::NodeOutput`].
    #[doc(hidden)]
    #[deprecated(note = "use `record::NodeOutput`")]
    pub type Traces = crate::NodeOutput;

    #[doc(hidden)]
    #[deprecated(note = "use `record::results::cycle`")]
    pub mod cycle {
        pub use crate::results::cycle::{Cycle, Transaction};

        /// The former name of [`crate::results::cycle::MicroOp`].
        #[doc(hidden)]
        #[deprecated(note = "use `record::results::cycle::MicroOp`")]
        pub type Told = crate::results::cycle::MicroOp;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::text::duration`")]
    pub mod duration {
        pub use crate::text::duration::{milliseconds, nanos, parse};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::aggregate::failure`")]
    pub mod failure {
        pub use crate::aggregate::failure::Failure;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::store::files`")]
    pub mod files {
        pub use crate::store::files::{json, optional, point, read_json, write, write_with};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::results::latency`")]
    pub mod latency {
        pub use crate::results::latency::{Latency, Speed};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::aggregate::outcome`")]
    pub mod outcome {
        pub use crate::aggregate::outcome::{Outcome, digest_of};

        /// The former name of [`crate::aggregate::outcome::FailureInfo`].
        #[doc(hidden)]
        #[deprecated(note = "use `record::aggregate::outcome::FailureInfo`")]
        pub type Red = crate::aggregate::outcome::FailureInfo;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::text::quantity`")]
    pub mod quantity {
        pub use crate::text::quantity::{Count, DURATION_MAX, OutOfBounds, Rate, weight};

        #[doc(hidden)]
        #[deprecated(note = "use `record::text::quantity::optional_seconds`")]
        pub mod optional_seconds {
            pub use crate::text::quantity::optional_seconds::{deserialize, serialize};
        }

        #[doc(hidden)]
        #[deprecated(note = "use `record::text::quantity::seconds`")]
        pub mod seconds {
            pub use crate::text::quantity::seconds::{deserialize, serialize};
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::text::quoting`")]
    pub mod quoting {
        pub use crate::text::quoting::{annotation, code, html, markdown, path, plain, shell, xml};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::aggregate::shard`")]
    pub mod shard {
        pub use crate::aggregate::shard::{Counts, Finding, Group, Shard, Shrunk};

        /// The former name of [`crate::aggregate::shard::FailingRun`].
        #[doc(hidden)]
        #[deprecated(note = "use `record::aggregate::shard::FailingRun`")]
        pub type Found = crate::aggregate::shard::FailingRun;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::aggregate::signature`")]
    pub mod signature {
        pub use crate::aggregate::signature::Signature;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::store::tidy`")]
    pub mod tidy {
        pub use crate::store::tidy::{DATA_BYTES_MAX, Extent, Tidied, drop_data, tidy};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::store::node_output`")]
    pub mod traces {

        /// The former name of [`crate::store::node_output::NodeOutput`].
        #[doc(hidden)]
        #[deprecated(note = "use `record::store::node_output::NodeOutput`")]
        pub type Traces = crate::store::node_output::NodeOutput;
    }
}

/// Re-exported by `record::results`.
pub(crate) mod in_results {
    #[doc(hidden)]
    #[deprecated(note = "use `record::results::VerdictKind`")]
    pub use crate::results::VerdictKind as Decision;

    /// The former name of [`crate::results::PartialOutage`].
    #[doc(hidden)]
    #[deprecated(note = "use `record::results::PartialOutage`")]
    pub type OutageAlone = crate::results::PartialOutage;
}

/// Re-exported by `record::story`.
pub(crate) mod in_story {
    #[doc(hidden)]
    #[deprecated(note = "use `record::story::EvidenceSource`")]
    pub use crate::story::EvidenceSource as Seen;
}

/// Re-exported by `record::store`.
pub(crate) mod in_store {
    /// The former name of [`crate::store::RunDirectory`].
    #[doc(hidden)]
    #[deprecated(note = "use `record::store::RunDirectory`")]
    pub type RunFolder = crate::store::RunDirectory;
}

impl crate::finding::Finding {
    #[doc(hidden)]
    #[deprecated(note = "use `record::finding::Relation`")]
    pub fn has_same_cause(&self, other: &Self) -> bool {
        crate::finding::Relation::between(self, other).may_be_same()
    }
}

impl crate::finding::Needs {
    #[doc(hidden)]
    #[deprecated(note = "use `record::finding::Relation`")]
    pub fn differ_from(&self, other: &Self) -> bool {
        let symptom = crate::aggregate::signature::Signature::new("", "").into();
        let [first, second] = [self, other].map(|needs| crate::finding::Description::of_run(&symptom, needs));
        !crate::finding::Relation::between(first, second).may_be_same()
    }
}

impl crate::finding::FaultClass {
    #[doc(hidden)]
    #[deprecated(note = "use `record::finding::milder_fault`")]
    pub const fn milder(self) -> Option<Self> {
        match self {
            Self::Disk => Some(Self::Power),
            Self::Power | Self::NewAddress | Self::Upgrade => Some(Self::Kill),
            Self::Kill | Self::Stall | Self::Membership | Self::Connection => Some(Self::Delay),
            Self::Delay | Self::Clock | Self::Action => None,
        }
    }
}
