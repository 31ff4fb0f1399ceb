//! The local state of each replica, read from each replica separately.

use std::collections::{BTreeMap, BTreeSet};

use histories::{Key, plain};
use replication::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The local states of all replicas.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ReplicaStates {
    values: BTreeMap<Key, BTreeMap<NodeId, Value>>,
    #[serde(default)]
    unread: Vec<String>,
}

/// The name of the event in the journal that records these states.
pub const REPLICA_STATES_EVENT: &str = "copies";

impl ReplicaStates {
    /// Records what `node` holds for `key`.
    pub fn note(&mut self, node: NodeId, key: &Key, value: Value) {
        self.values.entry(key.clone()).or_default().insert(node, value);
    }

    /// Records that `node` could not be asked for `key`.
    pub fn note_unread(&mut self, node: NodeId, key: &Key, error: String) {
        self.unread.push(format!("{} of {node}: {}", plain(&key.0), plain(&error)));
    }

    /// Whether every replica could be read, and all hold the same values.
    pub fn agree(&self) -> bool {
        self.unread.is_empty() && self.differing().next().is_none()
    }

    /// Only the keys for which two replicas hold different values. They are all that a verdict needs.
    pub fn only_differing(&self) -> Self {
        let keys: BTreeSet<&Key> = self.differing().map(|(key, _)| key).collect();
        let values = self.values.iter().filter(|(key, _)| keys.contains(key));
        let values = values.map(|(key, values)| (key.clone(), values.clone())).collect();
        Self { values, unread: self.unread.clone() }
    }

    /// The first replica that could not be read, and why.
    pub fn first_unread(&self) -> Option<&str> {
        self.unread.first().map(String::as_str)
    }

    /// Keys of which two replicas hold different values, each with the values of two such replicas.
    pub fn differing(&self) -> impl Iterator<Item = (&Key, [(NodeId, &Value); 2])> {
        self.values.iter().filter_map(|(key, values)| {
            let mut values = values.iter().map(|(node, value)| (*node, value));
            let first = values.next()?;
            let other = values.find(|(_, value)| *value != first.1)?;
            Some((key, [first, other]))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn copies_agree_when_all_were_read_and_are_the_same() {
        let one = NodeId::replica(1);
        let two = NodeId::replica(2);
        let key = Key::from("k");
        let mut copies = ReplicaStates::default();
        copies.note(one, &key, json!([1]));
        copies.note(two, &key, json!([1]));
        assert!(copies.agree());
        copies.note(two, &key, json!([]));
        let differing: Vec<_> = copies.differing().collect();
        assert_eq!(differing, [(&key, [(one, &json!([1])), (two, &json!([]))])]);
        copies.note(two, &key, json!([1]));
        copies.note_unread(two, &key, "gone".to_owned());
        assert!(!copies.agree() && copies.first_unread() == Some("k of n2: gone"));
    }
}
