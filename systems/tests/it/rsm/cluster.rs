//! A whole cluster, and its clients.

use std::collections::BTreeMap;

use contract::oracle::Oracle;
use oracles::rsm::RsmOracle;
use replication::service::kv::KeyValue;
use replication::session::ClientTimeouts;
use replication::{NodeId, Session};
use systems::rsm::{Client, Config, Event, Flaw, Node, View, ViewNumber};

use super::Rsm;
use crate::cluster::Cluster;
use crate::world::{System, World, n};

/// The default configuration of `nodes` nodes.
pub(super) fn config(nodes: usize, flaw: Option<Flaw>) -> Config {
    let config = Config::new((1..=nodes).map(n).collect());
    Config { flaw, ..config }
}

impl<S: Session<Replica = Node<KeyValue>> + 'static> World<Rsm<S>> {
    /// A cluster that all its nodes have joined.
    pub(super) fn formed(seed: u64, config: Config) -> Self {
        let mut world = Self::started(seed, config);
        world.wait("all have joined", |world| world.serves(world.config.nodes.len()));
        world
    }

    /// The latest view.
    pub(super) fn view(&self) -> &View {
        self.observer.view().expect("a node has started")
    }

    /// Whether the latest view has `members` members and serves clients.
    pub(super) fn serves(&self, members: usize) -> bool {
        self.primary().is_some() && self.view().members.len() == members
    }

    /// The primary of the latest view, if it serves clients.
    pub(super) fn primary(&self) -> Option<NodeId> {
        let View { number, primary, .. } = self.observer.view()?;
        let serves = self.observer.serving().get(primary) == Some(number);
        Some(*primary).filter(|primary| serves && self.running().contains(primary))
    }

    /// Waits for a view of exactly these members that serves clients.
    pub(super) fn wait_for_view(&mut self, members: &[usize]) {
        let members: Vec<NodeId> = members.iter().map(|&node| n(node)).collect();
        self.wait("the view is formed", |world| world.primary().is_some() && world.view().members == members);
    }
}

/// The views of a run, in order, as the numbers of their members.
pub(super) fn views<S: System<Replica = Node<KeyValue>>>(world: &World<S>) -> Vec<Vec<usize>> {
    let number = |node: &NodeId| (1..=9).find(|&number| n(number) == *node).expect("a replica");
    let mut views = BTreeMap::from([(ViewNumber(1), vec![1])]);
    for event in world.events() {
        if let Event::Installed { view } = event {
            views.entry(view.number).or_insert_with(|| view.members.iter().map(number).collect());
        }
    }
    views.into_values().collect()
}

impl Cluster for Rsm {
    fn oracle(world: &World<Self>) -> impl Oracle<Node<KeyValue>> {
        RsmOracle::new(&world.config)
    }

    fn session(world: &World<Self>, timeouts: ClientTimeouts) -> Self::Session {
        Client::new(world.config.nodes.clone(), timeouts, world.config.flaw)
    }

    /// Whether all nodes that run are members in the same state.
    fn agrees(world: &World<Self>) -> bool {
        let running = world.running();
        let states = running.iter().map(|&node| world.node(node).expect("it runs").state());
        let states: Vec<_> = states.collect();
        world.primary().is_some()
            && running.iter().all(|&node| world.view().has(node))
            && states.windows(2).all(|pair| pair[0] == pair[1])
    }
}
