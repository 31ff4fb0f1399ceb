//! The target of a fault: written into the schedule, and resolved to nodes when the fault is due.

use std::fmt;

use replication::NodeId;
use strum::{EnumIter, EnumString, IntoEnumIterator, IntoStaticStr};

use crate::roster::Roster;
use crate::unknown_name::UnknownName;

mod choice;

pub(crate) use choice::{Choice, ChoiceContext, Pool, one_of, sample};

/// Which nodes a fault hits.
#[derive(Debug, Clone, PartialEq, Eq, EnumIter, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Target {
    /// A random node.
    One,
    /// As many random nodes as can fail while a majority remains.
    Minority,
    /// The smallest number of random nodes that is more than half.
    Majority,
    /// The greatest number of random nodes that is fewer than a third.
    MinorityThird,
    /// Every node that believes it is a primary.
    Primaries,
    /// Every replica that does not believe it is a primary, as long as another one does.
    Backups,
    All,
    /// Every node that holds no replica itself, such as a view service.
    Services,
    /// Every second client.
    Clients,
    /// The node where the event happened at which the fault begins.
    ThatNode,
    /// These nodes, in this order.
    #[strum(disabled)]
    Named(Vec<NodeId>),
    /// These nodes if `primary` was the last node to become primary. Otherwise the nodes that have their roles: see [`crate::Renaming`].
    #[strum(disabled)]
    Relative {
        nodes: Vec<NodeId>,
        primary: NodeId,
    },
}

/// The most nodes of `count` that can fail while more than half remain.
pub const fn minority(count: usize) -> usize {
    count.div_ceil(2).saturating_sub(1)
}

/// The fewest nodes of `count` that are more than half.
pub const fn majority(count: usize) -> usize {
    count / 2 + 1
}

/// The most nodes of `count` that are fewer than a third.
pub const fn minority_third(count: usize) -> usize {
    count.saturating_sub(1) / 3
}

impl Target {
    /// Its nodes, if it names them.
    pub fn nodes(&self) -> Option<&[NodeId]> {
        match self {
            Self::Named(nodes) | Self::Relative { nodes, .. } => Some(nodes),
            _ => None,
        }
    }

    /// Reads a target's word, or the name of a single node or of a role of `roster`.
    pub fn parse(text: &str, roster: &Roster) -> Result<Self, UnknownName> {
        let node = || roster.all_nodes().into_iter().find(|node| node.as_str() == text);
        let role =
            || roster.layout.roles.iter().find(|role| role.name == text).map(|role| role.nodes.clone());
        let named = || node().map(|node| vec![node]).or_else(role).map(Self::Named);
        text.parse().ok().or_else(named).ok_or_else(|| {
            let roles = roster.layout.roles.iter().map(|role| role.name.clone());
            let words = Self::iter().map(|word| word.to_string()).chain(roles);
            UnknownName::new("target", text, words.chain(roster.all_nodes().iter().map(NodeId::to_string)))
        })
    }

    /// Reads a list of nodes of `roster`.
    pub fn parse_nodes(names: &[String], roster: &Roster) -> Result<Self, UnknownName> {
        let nodes = roster.all_nodes();
        let find = |name: &String| {
            let found = nodes.iter().copied().find(|node| node.as_str() == name);
            found.ok_or_else(|| UnknownName::new("node", name, nodes.iter().map(NodeId::to_string)))
        };
        names.iter().map(find).collect::<Result<_, _>>().map(Self::Named)
    }
}

/// `n1, n2, n3`.
pub(crate) fn list(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Target {
    /// The word, or the names of the nodes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(nodes) | Self::Relative { nodes, .. } => f.write_str(&list(nodes)),
            word => f.write_str(word.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{majority, minority, minority_third};

    #[test]
    fn shares_are_counted_as_the_field_counts_them() {
        let counts = [0, 1, 2, 3, 4, 5, 6, 7];
        assert_eq!(counts.map(minority), [0, 0, 0, 1, 1, 2, 2, 3]);
        assert_eq!(counts.map(majority), [1, 1, 2, 2, 3, 3, 4, 4]);
        assert_eq!(counts.map(minority_third), [0, 0, 0, 0, 1, 1, 1, 2]);
    }
}
