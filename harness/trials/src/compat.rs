//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `trials`.
pub(crate) mod in_root {
    /// The former name of [`crate::AnalyzedRun`].
    #[doc(hidden)]
    #[deprecated(note = "use `trials::AnalyzedRun`")]
    pub type Judgement = crate::AnalyzedRun;

    /// The former name of [`crate::StoredRun`].
    #[doc(hidden)]
    #[deprecated(note = "use `trials::StoredRun`")]
    pub type Kept = crate::StoredRun;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::config::case`")]
    pub mod case {
        pub use crate::config::case::Case;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::config::consistency`")]
    pub mod consistency {
        pub use crate::config::consistency::{Consistency, queue_checker};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::counted`")]
    pub use record::counted;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::flaw_search`")]
    pub mod detection {
        pub use crate::flaw_search::{noticed_by, templates};

        #[doc(hidden)]
        #[deprecated(note = "use `trials::flaw_search::FlawSearch`")]
        pub use crate::flaw_search::FlawSearch as Search;

        #[doc(hidden)]
        #[deprecated(note = "use `trials::flaw_search::DetectedBy`")]
        pub use crate::flaw_search::DetectedBy as Witness;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::text::duration`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use record::duration;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::runner::entry`")]
    pub mod entry {
        #[cfg(feature = "builtin")]
        pub use crate::builtin::entry;
        pub use crate::runner::entry::{node, refuse};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::exit_code`")]
    pub use record::exit_code;

    #[doc(hidden)]
    #[deprecated(note = "use `record::aggregate::failure`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use record::failure;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::interpreter::faults`")]
    pub mod faults {
        pub use crate::interpreter::faults::Faults;

        #[doc(hidden)]
        #[deprecated(note = "use `trials::interpreter::faults::FaultContext`")]
        pub use crate::interpreter::faults::FaultContext as Stage;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::store::files`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use record::files;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::runner::interrupt`")]
    pub mod interrupt {
        pub use crate::runner::interrupt::flag;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::judge::analyzed_run`")]
    pub mod judgement {
        pub use crate::judge::analyzed_run::rewrite_page;

        /// The former name of [`crate::judge::analyzed_run::AnalyzedRun`].
        #[doc(hidden)]
        #[deprecated(note = "use `trials::judge::analyzed_run::AnalyzedRun`")]
        pub type Judgement = crate::judge::analyzed_run::AnalyzedRun;

        /// The former name of [`crate::judge::analyzed_run::RunRecord`].
        #[doc(hidden)]
        #[deprecated(note = "use `trials::judge::analyzed_run::RunRecord`")]
        pub type Record = crate::judge::analyzed_run::RunRecord;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::runner::real`")]
    pub mod lab {
        pub use crate::check;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::toml_error`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use nemesis::mistake;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::workload::custom`")]
    pub mod own {
        pub use crate::workload::custom::{File, NoWorkload, Rules, SHIPPED, Shipped, Step};

        #[doc(hidden)]
        #[deprecated(note = "use `trials::workload::custom::WorkloadChoice`")]
        pub use crate::workload::custom::WorkloadChoice as Chosen;

        /// The former name of [`crate::workload::custom::CustomGenerator`].
        #[doc(hidden)]
        #[deprecated(note = "use `trials::workload::custom::CustomGenerator`")]
        pub type OwnLoad = crate::workload::custom::CustomGenerator;

        #[doc(hidden)]
        #[deprecated(note = "use `trials::workload::custom::CustomWorkload`")]
        pub use crate::workload::custom::CustomWorkload as OwnWorkload;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::runner::progress`")]
    pub mod progress {
        pub use crate::runner::progress::{NoProgress, Phase, Progress, ProgressLine};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::text::quantity`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use record::quantity;

    #[doc(hidden)]
    #[deprecated(note = "use `record::text::quoting`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use record::quoting;

    #[doc(hidden)]
    #[deprecated(note = "use `record::results`")]
    pub use record::results;

    #[doc(hidden)]
    #[deprecated(note = "use `record::store`")]
    pub use record::store;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::config::swarm`")]
    pub mod swarm {
        pub use crate::config::swarm::{Choice, draw, reserve};

        /// The former name of [`crate::config::swarm::Randomized`].
        #[doc(hidden)]
        #[deprecated(note = "use `trials::config::swarm::Randomized`")]
        pub type Free = crate::config::swarm::Randomized;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::config::template`")]
    pub mod template {
        pub use crate::config::template::{CaseTemplate, SeedRun, TemplateError};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::config::test`")]
    pub mod test {
        pub use crate::config::test::{
            CLIENTS_MAX, COMMIT, KEYS_MAX, NODES_MAX, OPS_PER_KEY_MAX, RECOVERY_MIN, RESERVE, SystemError,
            Test, TestError, VERSION, VERSION_AND_COMMIT, WorldKind, families,
        };

        #[doc(hidden)]
        #[deprecated(note = "use `trials::config::test::SystemUnderTest`")]
        pub use crate::config::test::SystemUnderTest as SystemOnTrial;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `record::store::tidy`")]
    #[expect(deprecated, reason = "the old module has the old names of its items")]
    pub use record::tidy;

    #[doc(hidden)]
    #[deprecated(note = "use `trials::judge::operation_json`")]
    pub mod told {

        #[doc(hidden)]
        #[deprecated(note = "use `trials::judge::operation_json::operation_json`")]
        pub use crate::judge::operation_json::operation_json as told;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::judge::transactions`")]
    pub mod transactions {
        pub use crate::judge::transactions::{
            Transactions, certificate, certificate_of, cycles, cycles_in, decided, notable, of_history,
        };
    }

    #[doc(hidden)]
    #[deprecated(note = "use `trials::runner::sim`")]
    pub mod trial {

        /// The former name of [`crate::runner::sim::SimRun`].
        #[doc(hidden)]
        #[deprecated(note = "use `trials::runner::sim::SimRun`")]
        pub type Trial = crate::runner::sim::SimRun;

        /// The former name of [`crate::runner::sim::SimRunOptions`].
        #[doc(hidden)]
        #[deprecated(note = "use `trials::runner::sim::SimRunOptions`")]
        pub type TrialOptions = crate::runner::sim::SimRunOptions;
    }
}

/// Re-exported by `trials::shrink`.
pub(crate) mod in_shrink {
    /// The former name of [`crate::shrink::Attempts`].
    #[doc(hidden)]
    #[deprecated(note = "use `trials::shrink::Attempts`")]
    pub type Tries = crate::shrink::Attempts;
}

inventory::submit!(engine::DefaultSystems {
    builtin: || crate::Registry::standard().systems(),
    look_up: |name| crate::Registry::standard().look_up(name),
    of_manifest: crate::config::registry::of_manifest,
});

impl crate::finding::Moments {
    #[doc(hidden)]
    #[deprecated(note = "pass the other findings to `Retest::run_beside`")]
    pub fn beside(
        subject: &crate::finding::Subject,
        symptoms: &std::collections::BTreeSet<record::aggregate::identity::Identity>,
    ) -> Self {
        let is_shared = subject.finding().is_some_and(|finding| symptoms.contains(&finding.symptom));
        if is_shared { Self::Same } else { Self::Any }
    }
}
