//! The name of a node or host: `n1`, `n2`, .. for replicas, `vs` for a view service, `clients` for the clients' host.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A node's name: 1 to [`NodeId::LENGTH_MAX`] lower-case ASCII letters and digits, starting with a letter.
///
/// Its bytes are at the end of the array, after zeros, and are compared as one number. So `n2` comes before `n10`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct NodeId([u8; NodeId::LENGTH_MAX]);

/// The error for an invalid name of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeIdError(String);

impl NodeId {
    /// The longest name, in bytes.
    pub const LENGTH_MAX: usize = 8;

    /// The `number`-th replica, counted from 1: `n1`, `n2`, ...
    ///
    /// # Panics
    /// When `number` has more than seven digits; no cluster is that large.
    pub fn replica(number: usize) -> Self {
        format!("n{number}").parse().expect("a cluster has fewer than ten million nodes")
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        let zeros = (self.number().leading_zeros() / u8::BITS) as usize;
        std::str::from_utf8(&self.0[zeros..]).expect("a name is ASCII by construction")
    }

    const fn number(self) -> u64 {
        u64::from_be_bytes(self.0)
    }
}

impl Ord for NodeId {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.number().cmp(&other.number())
    }
}

impl PartialOrd for NodeId {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for NodeId {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.number().hash(state);
    }
}

impl FromStr for NodeId {
    type Err = NodeIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bytes = text.as_bytes();
        let well_formed = (1..=Self::LENGTH_MAX).contains(&bytes.len())
            && bytes[0].is_ascii_lowercase()
            && bytes.iter().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
        if !well_formed {
            return Err(NodeIdError(text.to_owned()));
        }
        let mut name = [0; Self::LENGTH_MAX];
        name[Self::LENGTH_MAX - bytes.len()..].copy_from_slice(bytes);
        Ok(Self(name))
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for NodeId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

impl fmt::Display for NodeIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} is not a node's name: 1 to {} lower-case letters and digits, a letter first",
            self.0,
            NodeId::LENGTH_MAX
        )
    }
}

impl std::error::Error for NodeIdError {}

#[cfg(test)]
mod tests {
    use super::NodeId;

    #[test]
    fn names_are_ordered_as_people_count() {
        let mut nodes = [NodeId::replica(10), NodeId::replica(2), "vs".parse().unwrap()];
        nodes.sort();
        assert_eq!(nodes.map(|node| node.to_string()), ["n2", "vs", "n10"]);
    }

    #[test]
    fn an_invalid_name_is_refused() {
        for text in ["", "N1", "1n", "n-1", "ninechars"] {
            assert!(text.parse::<NodeId>().is_err(), "{text:?} was accepted");
        }
    }
}
