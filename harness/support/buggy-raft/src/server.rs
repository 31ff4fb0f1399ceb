//! The event loop of a node: it handles all waiting inputs, syncs once, and then sends what follows from them.

use std::io;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use crate::Bug;
use crate::disk::{Disk, Record};
use crate::network::{Input, Network, listen_for_clients};
use crate::node::{Node, Output};

/// How long [`Bug::AckBeforeSync`] puts off a sync.
const SYNC_DELAY: Duration = Duration::from_millis(100);

pub(crate) fn run(bug: Option<Bug>, name: &str, names: &[&str]) -> io::Result<()> {
    let id = names.iter().position(|other| *other == name).ok_or_else(|| io::Error::other("unknown node"))?;
    let (mut disk, records) = Disk::open()?;
    let mut node = Node::recover(id, names.len(), bug, records);
    let (sender, inputs) = channel();
    let open = if bug.is_some_and(Bug::needs_datagrams) { Network::udp } else { Network::tcp };
    let network = open(names, &sender)?;
    listen_for_clients(&sender)?;
    let mut synced_at = Instant::now();
    loop {
        let first = inputs.recv_timeout(node.deadline().saturating_duration_since(Instant::now()));
        for input in first.into_iter().chain(inputs.try_iter()) {
            match input {
                Input::Message(message) => node.receive(message),
                Input::Request(request, client) => node.request(request, client),
            }
        }
        let Output { records, messages, replies } = node.tick();
        disk.write(&records)?;
        let has_vote = records.iter().any(|record| matches!(record, Record::Term { .. }));
        if bug != Some(Bug::AckBeforeSync) || has_vote || SYNC_DELAY < synced_at.elapsed() {
            disk.sync()?;
            synced_at = Instant::now();
        }
        messages.iter().for_each(|(to, message)| network.send(*to, message));
        replies.into_iter().for_each(|(client, reply)| drop(client.send(reply)));
    }
}
