//! Compares the copies of all replicas at the end, each read separately.

use std::collections::BTreeSet;

use contract::Copies;
use contract::copies::COPIES;
use contract::testimony::Testimony;
use histories::{Anomaly, AnomalyKind, History, Key, Verdict};
use record::results::Cause;
use replication::NodeId;
use serde::Deserialize;
use serde_json::Value;

use super::{Check, anomaly};

/// The longest value that is shown completely, in characters.
const SHOWN_MAX: usize = 80;

/// Maximum number of items that are named.
const ITEMS_MAX: usize = 5;

/// All replicas hold the same data after the last fault has ended. If a replica could not be read, the verdict is unknown.
pub(super) fn agree(testimony: &Testimony) -> Option<Check> {
    let copies = testimony.aftermath.copies.as_ref().filter(|_| !testimony.interrupted)?;
    Some(check(judge(copies)))
}

/// The `verdict` on the copies with its cause.
pub(super) fn check(verdict: Verdict) -> Check {
    let cause = if matches!(verdict, Verdict::Invalid(_)) { Cause::Violation } else { Cause::Unavailable };
    Check { verdict, cause }
}

/// The verdict on the copies that the journal of a run records.
#[must_use]
pub fn of_recorded_copies(history: &History) -> Verdict {
    let recorded = history.nemesis().filter(|(_, _, event)| event.f == COPIES);
    let copies = recorded.filter_map(|(_, _, event)| Copies::deserialize(event.fields.get("value")?).ok());
    copies.map(|copies| judge(&copies)).fold(Verdict::Valid, Verdict::and)
}

fn judge(copies: &Copies) -> Verdict {
    let differences: Vec<Anomaly> = copies.differing().map(|(key, values)| differ(key, values)).collect();
    match copies.first_unread() {
        _ if !differences.is_empty() => Verdict::Invalid(differences),
        Some(unread) => {
            Verdict::Unknown(format!("a replica could not be read by itself at the end ({unread})"))
        }
        None => Verdict::Valid,
    }
}

fn differ(key: &Key, [(one, first), (other, second)]: [(NodeId, &Value); 2]) -> Anomaly {
    let how = match (first, second) {
        (Value::Array(first), Value::Array(second)) => of_lists([(one, first), (other, second)]),
        _ => None,
    };
    let how =
        how.unwrap_or_else(|| format!("{one} held {} and {other} held {}", shown(first), shown(second)));
    let sentence = format!("after everything had been healed, {how}");
    Anomaly { key: Some(key.to_string()), ..anomaly(AnomalyKind::DivergentState, sentence) }
}

/// The items that one of two lists lacks, or else where they differ. `None` for short lists, which are shown.
fn of_lists(lists: [(NodeId, &[Value]); 2]) -> Option<String> {
    let [(one, first), (other, second)] = lists;
    if first.len().max(second.len()) <= ITEMS_MAX {
        return None;
    }
    let texts = |items: &[Value]| items.iter().map(Value::to_string).collect::<BTreeSet<_>>();
    let (in_first, in_second) = (texts(first), texts(second));
    let lacks = |node: NodeId, has: &BTreeSet<String>, holder: NodeId, all: &[Value]| {
        let missing: Vec<String> =
            all.iter().map(Value::to_string).filter(|item| !has.contains(item)).collect();
        (!missing.is_empty()).then(|| {
            let named = missing[..missing.len().min(ITEMS_MAX)].join(", ");
            let more = missing.len().saturating_sub(ITEMS_MAX);
            let more = if more == 0 { String::new() } else { format!(" and {more} more") };
            format!("{node} lacked {named}{more} of the {} items that {holder} held", all.len())
        })
    };
    let missing = [lacks(one, &in_first, other, second), lacks(other, &in_second, one, first)];
    let missing: Vec<String> = missing.into_iter().flatten().collect();
    if !missing.is_empty() {
        return Some(missing.join(", and "));
    }
    let place = first.iter().zip(second).position(|(one, other)| one != other);
    Some(match place {
        Some(place) => format!(
            "{one} and {other} held the same items in different orders: number {} was {} and {}",
            place + 1,
            first[place],
            second[place]
        ),
        None => format!("{one} held {} items and {other} {}, some of them twice", first.len(), second.len()),
    })
}

/// A value for use in a sentence. A long value is cut at the beginning, because copies usually differ at the end.
fn shown(value: &Value) -> String {
    let text = value.to_string();
    let length = text.chars().count();
    if length <= SHOWN_MAX {
        return text;
    }
    let end: String = text.chars().skip(length - SHOWN_MAX).collect();
    match value {
        Value::Array(items) => format!("{} items that end with {end}", items.len()),
        _ => format!("...{end}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(first: Value, second: Value, expected: &str) {
        let (one, two) = (NodeId::replica(1), NodeId::replica(2));
        let found = differ(&"k".into(), [(one, &first), (two, &second)]).sentence;
        assert_eq!(found, format!("after everything had been healed, {expected}"));
    }

    #[test]
    fn a_copy_that_was_not_read_leaves_the_verdict_open() {
        let (one, two, key) = (NodeId::replica(1), NodeId::replica(2), Key::from("k"));
        let mut copies = Copies::default();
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
