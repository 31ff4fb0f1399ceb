//! Finds the names in `--nemesis` that injected no fault in a real run.

use nemesis_policy::{Nemesis, catalogue};
use record::fault::FaultRecord;
use record::results::Gap;
use report::wording::CoverageGap;

use super::Facts;

/// A gap for each. Simulated runs of built-in systems have none, because each of them draws only some of the names on purpose.
pub(super) fn without_faults(Facts { test, observations, .. }: Facts<'_>) -> Vec<Gap> {
    if !test.had_processes() || test.shrunk {
        return Vec::new();
    }
    let happened = || observations.faults.iter().filter(|fault| fault.skipped.is_none() && !fault.is_final());
    let requested = catalogue().iter().filter(|nemesis| test.nemesis.iter().any(|name| name == nemesis.name));
    let missing = requested.filter(|nemesis| !happened().any(|fault| belongs_to(fault, nemesis)));
    missing.map(|nemesis| CoverageGap::UnusedNemesis(nemesis.name).minor()).collect()
}

fn belongs_to(fault: &FaultRecord, nemesis: &Nemesis) -> bool {
    if nemesis.is_family() {
        fault.is_of(nemesis.family)
    } else {
        nemesis.attacks.iter().any(|attack| attack.fault.name() == fault.fault)
    }
}

#[cfg(test)]
mod tests {
    use contract::observations::Observations;
    use histories::History;

    use super::*;
    use crate::Test;
    use crate::config::test::WorldKind;

    #[test]
    fn a_name_without_a_fault_is_a_gap() {
        let fault = |family: &str, fault: &str, skipped: Option<&str>| FaultRecord {
            family: family.to_owned(),
            fault: fault.to_owned(),
            skipped: skipped.map(str::to_owned),
            ..FaultRecord::default()
        };
        let faults = vec![
            fault("partition", "one", None),
            fault("pause", "pause", Some("late")),
            fault("kill", "final-kill", None),
        ];
        let nemesis = ["partition", "pause", "kill", "one", "bridge"].map(str::to_owned).into();
        let test = &Test { nemesis, world: WorldKind::Real, ..crate::fixtures::judged("pb") };
        let history = &History::builder().finish();
        let observations = &Observations { faults, ..Observations::default() };
        let gaps = without_faults(Facts { test, history, observations });
        assert_eq!(
            Gap::list(&gaps).unwrap(),
            "the nemesis `pause`; the nemesis `kill`; the nemesis `bridge`"
        );
    }
}
