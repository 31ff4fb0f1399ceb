//! Counts messages as Maelstrom does: each one that is sent, whether it arrives or not. A message to a service and its reply count as
//! messages between servers.

use std::io;
use std::path::Path;

use contract::MessageTotals;
use replication::NodeId;
use serde::{Deserialize, Serialize};

use super::message::Message;
use super::names::is_client;
use crate::state_file::StateFile;

/// The file in a node's home with its [`Counts`].
const FILE: &str = "message-counts.json";

/// Counts the messages that a node sends, and those that clients and services send to it, over all its incarnations.
#[derive(Debug)]
pub(super) struct Counter {
    counts: Counts,
    file: StateFile,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Counts {
    servers: u64,
    clients: u64,
    /// Messages to clients that do not say which request they answer.
    unaddressed: u64,
}

impl Counter {
    pub(super) fn open(home: &Path) -> io::Result<Self> {
        let path = home.join(FILE);
        Ok(Self { counts: StateFile::read(&path).unwrap_or_default(), file: StateFile::open(&path)? })
    }

    pub(super) fn count(&mut self, message: &Message) {
        if is_client(&message.src) || is_client(&message.dest) {
            self.counts.clients += 1;
        } else {
            self.counts.servers += 1;
        }
        if is_client(&message.dest) && message.in_reply_to.is_none() && message.kind != "init_ok" {
            self.counts.unaddressed += 1;
        }
        // The next write makes up for one that fails.
        let _ = self.file.write(&self.counts);
    }
}

/// The sum of what `nodes` have counted in the run in `directory`.
pub(crate) fn totals(nodes: &[NodeId], directory: &Path) -> MessageTotals {
    let mut totals = MessageTotals::default();
    for node in nodes {
        let Some(counts) = StateFile::read::<Counts>(&directory.join(node.as_str()).join(FILE)) else {
            totals
                .warnings
                .push(format!("the messages of {node} were not counted: {node}/{FILE} cannot be read"));
            continue;
        };
        totals.servers = totals.servers.saturating_add(counts.servers);
        totals.clients = totals.clients.saturating_add(counts.clients);
        if 0 < counts.unaddressed {
            totals.warnings.push(format!(
                "clients ignored {} of the messages of {node}: a reply needs the request's `msg_id` as a number in `in_reply_to`",
                counts.unaddressed
            ));
        }
    }
    totals
}
