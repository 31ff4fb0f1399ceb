//! The anomalies at which a real run stops.

use std::collections::BTreeSet;

use histories::AnomalyKind;
use serde::{Deserialize, Serialize};

/// When a real run stops before its time limit. A simulated run takes milliseconds, and always goes to its end.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailFast {
    #[default]
    Never,
    /// At the first anomaly.
    Any,
    /// At the first anomaly of one of these kinds.
    AnyOf(BTreeSet<AnomalyKind>),
    /// When each of these kinds has been found.
    AllOf(BTreeSet<AnomalyKind>),
}

impl FailFast {
    /// Whether a run stops once these kinds have been `found`.
    pub fn stops_at(&self, found: &BTreeSet<AnomalyKind>) -> bool {
        match self {
            Self::Never => false,
            Self::Any => !found.is_empty(),
            Self::AnyOf(kinds) => !kinds.is_disjoint(found),
            Self::AllOf(kinds) => !found.is_empty() && kinds.is_subset(found),
        }
    }

    /// Whether runs go to their end. Files leave this setting out.
    pub fn is_never(&self) -> bool {
        *self == Self::Never
    }
}

#[cfg(test)]
mod tests {
    use AnomalyKind::{Alarm, Departed, StaleRead};

    use super::*;

    #[test]
    fn a_run_stops_only_at_the_kinds_that_it_waits_for() {
        let found = [&[][..], &[Alarm], &[Departed], &[Departed, StaleRead]];
        let check = |setting: FailFast, expected: [bool; 4]| {
            assert_eq!(found.map(|kinds| setting.stops_at(&kinds.iter().copied().collect())), expected);
        };
        check(FailFast::Never, [false; 4]);
        check(FailFast::Any, [false, true, true, true]);
        check(FailFast::AnyOf([Departed, StaleRead].into()), [false, false, true, true]);
        check(FailFast::AllOf([Departed, StaleRead].into()), [false, false, false, true]);
        check(FailFast::AllOf([].into()), [false, true, true, true]);
    }
}
