//! Checks that all replicas have converged at the end, by reading each separately.

use contract::ReplicaStates;
use contract::observations::Observations;
use contract::replica_states::REPLICA_STATES_EVENT;
use histories::{Anomaly, History, Key, Verdict};
use record::results::Cause;
use replication::NodeId;
use report::wording::{Inconclusive, ReplicaValue, Violation};
use serde::Deserialize;
use serde_json::Value;

use super::Check;

/// All replicas hold the same data after the last fault has ended. If a replica could not be read, the verdict is unknown.
pub(super) fn agree(observations: &Observations) -> Option<Check> {
    if observations.interrupted {
        return None;
    }
    let copies = observations.final_phase.copies.as_ref()?;
    Some(check(judge(copies)))
}

/// The `verdict` on the copies with its cause.
pub(super) fn check(verdict: Verdict) -> Check {
    let cause = if matches!(verdict, Verdict::Invalid(_)) { Cause::Violation } else { Cause::Unavailable };
    Check { verdict, cause }
}

/// The verdict on the copies that the journal of a run records.
pub fn of_recorded_copies(history: &History) -> Verdict {
    let recorded = history.nemesis().filter(|(_, _, event)| event.f == REPLICA_STATES_EVENT);
    let copies =
        recorded.filter_map(|(_, _, event)| ReplicaStates::deserialize(event.fields.get("value")?).ok());
    copies.map(|copies| judge(&copies)).fold(Verdict::Valid, Verdict::and)
}

fn judge(copies: &ReplicaStates) -> Verdict {
    let differences: Vec<Anomaly> = copies.differing().map(|(key, values)| differ(key, values)).collect();
    if !differences.is_empty() {
        return Verdict::Invalid(differences);
    }
    match copies.first_unread() {
        Some(error) => Verdict::Unknown(Inconclusive::UnreadableReplica { error }.to_string()),
        None => Verdict::Valid,
    }
}

fn differ(key: &Key, values: [(NodeId, &Value); 2]) -> Anomaly {
    let replicas = values.map(|(node, value)| ReplicaValue { node, value });
    Violation::Divergent { key, replicas }.anomaly(None)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(first: Value, second: Value, expected: &str) {
        let one = NodeId::replica(1);
        let two = NodeId::replica(2);
        let found = differ(&"k".into(), [(one, &first), (two, &second)]).sentence;
        assert_eq!(found, format!("after everything had been healed, {expected}"));
    }

    #[test]
    fn a_copy_that_was_not_read_leaves_the_verdict_open() {
        let one = NodeId::replica(1);
        let two = NodeId::replica(2);
        let key = Key::from("k");
        let mut copies = ReplicaStates::default();
        copies.note(one, &key, json!([1]));
        assert_eq!(judge(&copies), Verdict::Valid);
        copies.note_unread(two, &key, "gone".to_owned());
        assert_eq!(judge(&copies).name(), "unknown");
        copies.note(two, &key, json!([2]));
        assert_eq!(judge(&copies).name(), "invalid");
    }

    #[test]
    fn the_missing_items_are_named() {
        let all: Vec<u32> = (1..=9).collect();
        let some: Vec<u32> = (1..=9).filter(|item| *item != 4).collect();
        check(json!(all), json!(some), "n2 lacked 4 of the 9 items that n1 held");
        check(json!([1]), json!([2]), "n1 held [1] and n2 held [2]");
        let swapped = [1, 2, 3, 5, 4, 6, 7, 8, 9];
        let orders = "n1 and n2 held the same items in different orders: number 4 was 4 and 5";
        check(json!(all), json!(swapped), orders);
    }
}
