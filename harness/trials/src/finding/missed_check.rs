//! A failed invariant, assertion or test command is gone only if it is still evaluated. A reworded log line, or an assertion that is no
//! longer reached, makes every attempt pass.

use histories::AnomalyKind;
use record::aggregate::identity::{Identity, split_place};
use record::results::{Property, PropertyStatus, Results, Unobserved};

/// A fix may make these kinds of assertions unreachable. An SDK without a catalog then does not mention them at all.
const MAY_BE_UNREACHED: [&str; 2] = ["unreachable: ", "always or unreachable: "];

/// Why a run with these `results` could not have shown `symptom`. `None` if it could, or if that is another kind of failure.
pub(super) fn missed_check(symptom: &Identity, results: &Results) -> Option<String> {
    let (name, _) = split_place(symptom.detail.as_deref()?);
    let is_evaluated = match kind_of(symptom)? {
        // After a fix there may be no second primary to compare with the first.
        AnomalyKind::TwoPrimaries => is_observed,
        AnomalyKind::FailedAssertion if MAY_BE_UNREACHED.iter().any(|kind| name.starts_with(kind)) => {
            return None;
        }
        _ => is_exercised,
    };
    match results.properties.iter().find(|property| property.name == name) {
        Some(property) if is_evaluated(property) => None,
        Some(property) => Some(format!("{} was not exercised: {}", property.situation(), property.detail)),
        None => Some(format!("`{name}` was not evaluated")),
    }
}

/// `None` unless an invariant, an assertion or a test command can have this `symptom`.
fn kind_of(symptom: &Identity) -> Option<AnomalyKind> {
    use AnomalyKind::{FailedAssertion, TwoPrimaries, ValueChanged, ValueDecreased, ValuesDiffer};
    [TwoPrimaries, ValuesDiffer, ValueDecreased, ValueChanged, FailedAssertion]
        .into_iter()
        .find(|kind| kind.name() == symptom.signature.failure())
}

fn is_observed(property: &Property) -> bool {
    property.unobserved == Unobserved::No
}

fn is_exercised(property: &Property) -> bool {
    property.status != PropertyStatus::NotExercised
}

#[cfg(test)]
mod tests {
    use record::aggregate::signature::Signature;
    use record::results::PropertyKind;

    use super::*;

    /// Whether a run counts for a failure of this `kind` and `name`, if it has a property of that name in this `state`.
    fn counts(kind: &str, name: &str, state: Option<(PropertyStatus, Unobserved)>) -> bool {
        let symptom = Identity { signature: Signature::new("kv", kind), detail: Some(name.to_owned()) };
        let properties = Vec::from_iter(state.map(|(status, unobserved)| Property {
            kind: PropertyKind::Invariant,
            name: name.to_owned(),
            status,
            detail: String::new(),
            unobserved,
        }));
        missed_check(&symptom, &Results { properties, ..Results::default() }).is_none()
    }

    #[test]
    fn an_attempt_counts_only_if_the_check_that_failed_is_evaluated() {
        let states = [
            Some((PropertyStatus::Held, Unobserved::No)),
            Some((PropertyStatus::NotExercised, Unobserved::No)),
            Some((PropertyStatus::NotExercised, Unobserved::Allowed)),
            None,
        ];
        let check = |kind, name| states.map(|state| counts(kind, name, state));
        assert_eq!(check("value-decreased", "term never decreases"), [true, false, false, false]);
        assert_eq!(check("two-primaries", "one primary per term"), [true, true, false, false]);
        assert_eq!(check("failed-assertion", "always: sorted"), [true, false, false, false]);
        assert_eq!(check("failed-assertion", "unreachable: gap"), [true; 4]);
        assert_eq!(check("failed-assertion", "suite"), [true, false, false, false]);
        assert_eq!(check("alarm", "corrupt"), [true; 4]);
    }
}
