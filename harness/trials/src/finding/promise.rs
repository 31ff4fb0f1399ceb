//! The settings of a test that come from what its manifest promises. A retest follows today's manifest.
//!
//! If `recovers-within` was 10 s when a finding was made, and is 30 s now, the retest allows 30 s. A value that
//! differs from the promise was given as an option, such as `--recovery 3s`, and stays.

use std::time::Duration;

use contract::Delivery;
use engine::Test;
use engine::config::test::{RECOVERY_MIN, SystemUnderTest};
use histories::promise::Consistency;
use record::text::quantity::seconds;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Promise {
    #[serde(rename = "recovery-s", with = "seconds")]
    recovery: Duration,
    consistency: Consistency,
    delivery: Delivery,
}

impl Promise {
    /// What the system of `test` promises for its workload.
    pub(super) fn of_system(test: &Test) -> Self {
        let defaults = Test::new(test.system.clone(), test.workload, test.world);
        let consistency = test.system.consistency_for(test.workload).unwrap_or(test.consistency);
        Self { consistency, ..Self::of_test(&defaults) }
    }

    /// What `test` demands.
    pub(super) const fn of_test<S, W>(test: &Test<S, W>) -> Self {
        Self { recovery: test.recovery, consistency: test.consistency, delivery: test.delivery }
    }

    /// For a finding that does not say what was promised. Only a longer time to recover is taken from the manifest,
    /// and no manifest gives less than [`RECOVERY_MIN`].
    pub(super) fn assumed_for(test: &Test) -> Self {
        let today = Self::of_system(test);
        Self { recovery: test.recovery.clamp(RECOVERY_MIN, today.recovery), ..today }
    }

    /// Replaces the settings of `test` that are this earlier promise by what its system promises today.
    pub(super) fn update(self, test: &mut Test) {
        let today = Self::of_system(test);
        if test.recovery == self.recovery {
            test.recovery = today.recovery;
        }
        if test.consistency == self.consistency {
            test.consistency = today.consistency;
        }
        if test.delivery == self.delivery {
            test.delivery = today.delivery;
        }
    }

    /// How it differs from an `earlier` promise, in a sentence.
    pub(super) fn change_since(self, earlier: Self) -> Option<String> {
        let mut changes = Vec::new();
        if self.recovery != earlier.recovery {
            changes.push(format!("a recovery within {:?} instead of {:?}", self.recovery, earlier.recovery));
        }
        if self.consistency != earlier.consistency {
            changes.push(format!("{} instead of {} consistency", self.consistency, earlier.consistency));
        }
        if self.delivery != earlier.delivery {
            changes.push("another `delivery`".to_owned());
        }
        (!changes.is_empty()).then(|| format!("the manifest now promises {}", changes.join(" and ")))
    }
}

/// Replaces the system of `test` by another build, and follows what the manifest of that build promises.
pub fn take_build(test: &mut Test, build: SystemUnderTest) {
    let earlier = Promise::of_system(test);
    test.take_system(build);
    earlier.update(test);
}
