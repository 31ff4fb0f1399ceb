//! Merges a Compose file into an earlier one, and a service into the one that it extends.
//!
//! Maps are merged and lists are appended. The exceptions are those of the Compose specification.

use std::collections::BTreeMap;
use std::path::Path;

use contract::user_file::ManifestError;

use super::volumes::{FILE_KEYS, absolute};
use super::yaml::{Entry, Merging, Node, Value};

/// Gives the keys of `service` that have two forms the one that can be merged.
pub(super) fn normalize(service: &mut Node) -> Result<(), ManifestError> {
    for Entry { key, node, .. } in service.entries_mut() {
        let to_entry = match (key.as_str(), &node.value) {
            ("environment", Value::List(_)) => assignment,
            ("depends_on", Value::List(_)) => dependency,
            ("networks", Value::List(_)) => network,
            ("extra_hosts", Value::Map(entries)) => {
                let item = |entry: &Entry| {
                    Ok(Node::new(
                        &entry.node.origin,
                        Value::Text(format!("{}={}", entry.key, entry.node.text()?)),
                    ))
                };
                node.value = Value::List(entries.iter().map(item).collect::<Result<_, ManifestError>>()?);
                continue;
            }
            ("env_file" | "tmpfs", Value::Text(_)) => {
                node.value = Value::List(vec![Node::new(&node.origin, node.value.clone())]);
                continue;
            }
            _ => continue,
        };
        let entries = node.items()?.iter().map(to_entry).collect::<Result<Vec<_>, _>>()?;
        node.value = Value::Map(last_of_each(entries, |entry| entry.key.clone()));
    }
    Ok(())
}

/// Merges the top levels of two files.
pub(super) fn project(base: &mut Node, other: Node) {
    merge_maps(base, other, |key, base, other| match key {
        "services" => merge_maps(base, other, |_, base, other| service(base, other)),
        _ => any(base, other),
    });
}

pub(super) fn service(base: &mut Node, other: Node) {
    merge_maps(base, other, |key, base, other| match key {
        "command" | "entrypoint" => *base = other,
        "environment" => merge_maps(base, other, |_, base, other| *base = other),
        "healthcheck" => merge_maps(base, other, |_, base, other| *base = other),
        "volumes" | "secrets" | "configs" | "tmpfs" | "env_file" => {
            any(base, other);
            if let Value::List(items) = &mut base.value {
                *items = last_of_each(std::mem::take(items), |item| target(key, item));
            }
        }
        _ => any(base, other),
    });
}

/// Removes the keys with the tag `!reset` that had nothing to remove.
pub(super) fn finish(node: &mut Node) {
    if let Value::Map(entries) = &mut node.value {
        entries.retain(|entry| entry.node.merging != Merging::Remove);
        entries.iter_mut().for_each(|entry| finish(&mut entry.node));
    }
}

fn any(base: &mut Node, other: Node) {
    match (&mut base.value, other) {
        (Value::List(items), Node { value: Value::List(more), .. }) => items.extend(more),
        (_, other) => merge_maps(base, other, |_, base, other| any(base, other)),
    }
}

/// `merge_values` gets each key that both have. What is not a map replaces `base`, unless it is null.
fn merge_maps(base: &mut Node, other: Node, merge_values: impl Fn(&str, &mut Node, Node)) {
    let (entries, others) = match (&mut base.value, other) {
        (Value::Map(entries), Node { value: Value::Map(others), .. }) => (entries, others),
        (_, Node { value: Value::Null, .. }) => return,
        (_, other) => return *base = other,
    };
    let positions: BTreeMap<String, usize> = entries.iter().map(|entry| entry.key.clone()).zip(0..).collect();
    for other in others {
        let Some(&position) = positions.get(&other.key) else {
            entries.push(other);
            continue;
        };
        let entry = &mut entries[position];
        if other.node.merging == Merging::Add && entry.node.merging != Merging::Remove {
            merge_values(&other.key, &mut entry.node, other.node);
        } else {
            *entry = other;
        }
    }
}

/// Of the items with the same key, the last takes the place of the first.
fn last_of_each<T>(items: Vec<T>, key: impl Fn(&T) -> String) -> Vec<T> {
    let mut positions = BTreeMap::new();
    let mut kept = Vec::new();
    for item in items {
        let position = *positions.entry(key(&item)).or_insert(kept.len());
        if position < kept.len() {
            kept[position] = item;
        } else {
            kept.push(item);
        }
    }
    kept
}

/// What identifies an `item` of the list with this `key`: the path of an `env_file`, or else where the item is mounted.
fn target(key: &str, item: &Node) -> String {
    let named = ["target", "source", "path"].into_iter().find_map(|name| item.get(name));
    let text = named.unwrap_or(item).text().unwrap_or_default();
    if key == "env_file" {
        return item.origin.directory.join(text.trim_start_matches("./")).display().to_string();
    }
    if let Some((_, directory)) = FILE_KEYS.iter().find(|(name, _)| *name == key) {
        return absolute(&Path::new(directory).join(text).display().to_string());
    }
    let position = usize::from(key == "volumes" && text.contains(':'));
    absolute(text.split(':').nth(position).unwrap_or_default())
}

/// `NAME=value`, or a name alone.
fn assignment(item: &Node) -> Result<Entry, ManifestError> {
    let text = item.text()?;
    Ok(match text.split_once('=') {
        Some((name, value)) => Entry::new(name, &item.origin, Value::Text(value.to_owned())),
        None => Entry::new(&text, &item.origin, Value::Null),
    })
}

fn dependency(item: &Node) -> Result<Entry, ManifestError> {
    let condition = Entry::new("condition", &item.origin, Value::Text("service_started".to_owned()));
    Ok(Entry::new(&item.text()?, &item.origin, Value::Map(vec![condition])))
}

fn network(item: &Node) -> Result<Entry, ManifestError> {
    Ok(Entry::new(&item.text()?, &item.origin, Value::Null))
}
