//! Views: a numbered view names one primary and at most one backup.
//!
//! A view names *incarnations* of nodes. A restarted process has none of its predecessor's data, so it is another member, and not the one
//! that the view names.

use std::fmt;

use replication::node_id::NodeId;
use replication::replica::Incarnation;
use serde::{Deserialize, Serialize};

/// The number of a view, from 1; [`ViewNumber::NONE`] stands for no view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct ViewNumber(pub u64);

/// One incarnation of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Member {
    pub node: NodeId,
    pub incarnation: Incarnation,
}

/// A primary and perhaps a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    pub number: ViewNumber,
    /// Orders the operations and answers clients.
    pub primary: Member,
    /// Has a copy of every operation that the primary has answered.
    pub backup: Option<Member>,
}

/// The role of a server in a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Orders the operations and answers clients.
    Primary,
    /// Has a copy.
    Backup,
    /// None.
    Idle,
}

impl ViewNumber {
    /// The number in the pings of a server that has acknowledged no view yet.
    pub const NONE: Self = Self(0);
    /// The only view whose primary may start with an empty store.
    pub const FIRST: Self = Self(1);

    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl View {
    pub fn role_of(&self, member: Member) -> Role {
        if self.primary == member {
            Role::Primary
        } else if self.backup == Some(member) {
            Role::Backup
        } else {
            Role::Idle
        }
    }

    /// Its one or two members.
    pub fn members(&self) -> impl Iterator<Item = Member> {
        std::iter::once(self.primary).chain(self.backup)
    }
}

impl fmt::Display for ViewNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({}, ", self.number, self.primary.node)?;
        match self.backup {
            Some(backup) => write!(f, "{})", backup.node),
            None => f.write_str("-)"),
        }
    }
}
