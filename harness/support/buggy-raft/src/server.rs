//! The event loop of a node: it handles all waiting inputs, syncs once, and then sends what follows from them.

use std::io;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use crate::disk::{Disk, Record};
use crate::network::{Input, Network, listen_for_clients};
use crate::node::{Config, Node, Output};
use crate::version::Version;
use crate::{Bug, identity};

/// How long [`Bug::AckBeforeSync`] puts off a sync.
const SYNC_DELAY: Duration = Duration::from_millis(100);

/// Runs a founding member of the cluster of `names`.
pub(crate) fn run_founder(version: Version, bug: Option<Bug>, name: &str, names: &[&str]) -> io::Result<()> {
    let founders = names.iter().map(|name| identity::of_founder(name)).collect::<io::Result<_>>()?;
    run(Config { id: identity::of_founder(name)?, founders, version, bug }, names)
}

/// The same, unless the node has joined later.
pub(crate) fn run_member(version: Version, bug: Option<Bug>, name: &str, names: &[&str]) -> io::Result<()> {
    match identity::stored()? {
        Some(id) => run(Config { id, founders: Vec::new(), version, bug }, names),
        None => run_founder(version, bug, name, names),
    }
}

fn run(config: Config, names: &[&str]) -> io::Result<()> {
    let bug = config.bug;
    let (mut disk, records) = Disk::open()?;
    let mut node = Node::recover(config, records);
    let (sender, inputs) = channel();
    let open = if std::env::var_os(crate::DIALS).is_some() {
        Network::dialling
    } else if bug.is_some_and(Bug::needs_datagrams) {
        Network::udp
    } else {
        Network::tcp
    };
    let mut network = open(names, &sender)?;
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
