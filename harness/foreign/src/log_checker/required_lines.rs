//! Which of the lines of `must-log` the nodes have printed.

use std::collections::{BTreeMap, BTreeSet};

use histories::plain;
use record::results::{Property, PropertyKind, PropertyStatus, Unobserved};
use replication::NodeId;

use crate::Manifest;

/// The nodes that have printed a line for each pattern.
#[derive(Debug)]
pub(super) struct RequiredLines(BTreeMap<String, BTreeSet<NodeId>>);

impl RequiredLines {
    pub(super) fn of(manifest: &Manifest) -> Self {
        let patterns = manifest.services.iter().flat_map(|service| &service.must_log);
        Self(patterns.map(|pattern| (pattern.0.to_string(), BTreeSet::new())).collect())
    }

    pub(super) fn note(&mut self, node: NodeId, pattern: &str) {
        if let Some(nodes) = self.0.get_mut(pattern) {
            nodes.insert(node);
        }
    }

    pub(super) fn properties(&self) -> impl Iterator<Item = Property> {
        self.0.iter().map(|(pattern, nodes)| {
            let (status, detail) = if nodes.is_empty() {
                (PropertyStatus::NotExercised, "no node printed it".to_owned())
            } else {
                let names = Vec::from_iter(nodes.iter().map(NodeId::as_str));
                (PropertyStatus::Held, format!("printed by {}", names.join(", ")))
            };
            Property {
                kind: PropertyKind::LogLine,
                name: plain(pattern),
                status,
                detail,
                unobserved: Unobserved::No,
            }
        })
    }
}
