//! Describes how the values of two replicas differ.

use std::collections::BTreeSet;

use replication::NodeId;
use serde_json::Value;

/// The longest value that is shown completely, in characters.
const SHOWN_MAX: usize = 80;

/// Maximum number of items that are named.
const ITEMS_MAX: usize = 5;

/// What one replica holds for a key.
#[derive(Debug, Clone, Copy)]
pub struct ReplicaValue<'a> {
    pub node: NodeId,
    pub value: &'a Value,
}

#[derive(Clone, Copy)]
struct ReplicaList<'a> {
    node: NodeId,
    items: &'a [Value],
}

pub(super) fn describe(first: ReplicaValue<'_>, second: ReplicaValue<'_>) -> String {
    match (first.value, second.value) {
        (Value::Array(one), Value::Array(other)) if ITEMS_MAX < one.len().max(other.len()) => describe_lists(
            ReplicaList { node: first.node, items: one },
            ReplicaList { node: second.node, items: other },
        ),
        (one, other) => {
            format!("{} held {} and {} held {}", first.node, shown(one), second.node, shown(other))
        }
    }
}

/// The items that one of two long lists lacks, or else where the lists differ.
fn describe_lists(first: ReplicaList<'_>, second: ReplicaList<'_>) -> String {
    let missing: Vec<String> =
        [missing_items(first, second), missing_items(second, first)].into_iter().flatten().collect();
    if !missing.is_empty() {
        return missing.join(", and ");
    }
    match first.items.iter().zip(second.items).position(|(one, other)| one != other) {
        Some(index) => format!(
            "{} and {} held the same items in different orders: number {} was {} and {}",
            first.node,
            second.node,
            index + 1,
            first.items[index],
            second.items[index]
        ),
        None => format!(
            "{} held {} items and {} {}, some of them twice",
            first.node,
            first.items.len(),
            second.node,
            second.items.len()
        ),
    }
}

/// The items of `other` that `list` lacks.
fn missing_items(list: ReplicaList<'_>, other: ReplicaList<'_>) -> Option<String> {
    let present: BTreeSet<String> = list.items.iter().map(Value::to_string).collect();
    let missing: Vec<String> =
        other.items.iter().map(Value::to_string).filter(|item| !present.contains(item)).collect();
    if missing.is_empty() {
        return None;
    }
    let (named, rest) = missing.split_at(missing.len().min(ITEMS_MAX));
    let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
    Some(format!(
        "{} lacked {}{more} of the {} items that {} held",
        list.node,
        named.join(", "),
        other.items.len(),
        other.node
    ))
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
        Value::Array(items) => {
            format!("a list of {} that ends with {end}", record::counted(items.len() as u64, "item"))
        }
        _ => format!("...{end}"),
    }
}
