//! A whole group, and its clients.

use std::ops::Range;

use contract::oracle::Oracle;
use oracles::vr::VrOracle;
use replication::group::LeaderFinder;
use replication::service::kv::{Answer, Op};
use replication::session::{ClientTimeouts, Retry};
use replication::{ClientId, NodeId};
use systems::Slot;
use systems::vr::{Beginning, Config, Flaw, Role, View};

use super::{Node, Vr};
use crate::cluster::Cluster;
use crate::kv::token;
use crate::world::{World, ms, n};

/// The default configuration of `nodes` replicas.
pub(super) fn config(nodes: usize, flaw: Option<Flaw>) -> Config {
    let config = Config::new((1..=nodes).map(n).collect());
    Config { flaw, ..config }
}

/// The same group with `reserve` further nodes that are not members yet.
pub(super) fn with_reserve(config: Config, reserve: usize) -> Config {
    let members = config.members.len();
    Config { reserve: (members + 1..=members + reserve).map(n).collect(), ..config }
}

impl World<Vr> {
    /// A group of `config` with all replicas started and in the first view.
    pub(super) fn gathered(config: Config) -> Self {
        let mut world = Self::started(1, config);
        world.run(ms(200));
        assert!(world.observer.formed(), "{world:?}");
        world
    }

    /// A client that asks `first` first, and then the others in turn.
    pub(super) fn client_of(&mut self, first: NodeId, timeouts: ClientTimeouts) -> ClientId {
        let mut replicas = self.config.members.clone();
        let index = replicas.iter().position(|&node| node == first).unwrap();
        replicas.rotate_left(index);
        self.add_client(Retry::new(LeaderFinder::new(replicas), timeouts))
    }

    /// Such a client begins `op`.
    pub(super) fn begin_at(&mut self, first: NodeId, timeouts: ClientTimeouts, op: Op) -> ClientId {
        let client = self.client_of(first, timeouts);
        self.invoke(client, op);
        client
    }

    pub(super) fn replica(&self, node: NodeId) -> &Node {
        self.node(node).expect("the replica runs")
    }

    /// Whether `node` is normal in `view`.
    pub(super) fn is_in(&self, node: NodeId, view: u64) -> bool {
        self.is_in_view(node, View::in_first_epoch(view))
    }

    pub(super) fn is_in_view(&self, node: NodeId, view: View) -> bool {
        let replica = self.node(node);
        replica.is_some_and(|replica| replica.normal().is_some() && replica.view() == view)
    }

    pub(super) fn wait_in(&mut self, node: NodeId, view: u64) {
        self.wait(&format!("{node} is in view {view}"), |world| world.is_in(node, view));
    }

    /// The primary of the latest view among the running replicas.
    pub(super) fn primary(&self) -> Option<NodeId> {
        let normal = self.running().into_iter().map(|node| (node, self.replica(node)));
        let primaries = normal.filter(|(_, replica)| replica.normal() == Some(Role::Primary));
        primaries.max_by_key(|(_, replica)| replica.view()).map(|(node, _)| node)
    }

    pub(super) fn wait_for_primary(&mut self) -> NodeId {
        self.wait("there is a primary", |world| world.primary().is_some());
        self.primary().unwrap()
    }

    pub(super) fn op(&self, node: NodeId) -> Slot {
        self.replica(node).log().op()
    }

    /// The value of `key` in the state of `node`.
    pub(super) fn value_at(&self, node: NodeId, key: &str) -> Option<String> {
        self.replica(node).machine().service().get(key).map(str::to_owned)
    }

    /// The beginning of the newest epoch that any running replica has entered.
    pub(super) fn newest(&self) -> Option<&Beginning> {
        let running = self.running().into_iter();
        let beginnings = running.map(|node| self.replica(node).beginning());
        beginnings.max_by_key(|beginning| beginning.epoch)
    }

    fn are_equal(&self, nodes: &[NodeId]) -> bool {
        let states = nodes.iter().map(|&node| {
            let replica = self.replica(node);
            let op = replica.log().op();
            let commit = replica.commit();
            let digest = replica.machine().digest();
            (replica.normal().is_some(), replica.view(), op, commit, digest)
        });
        let states: Vec<_> = states.collect();
        let settled = states.iter().all(|(normal, _, op, commit, _)| *normal && op == commit);
        settled && states.windows(2).all(|pair| pair[0] == pair[1])
    }
}

impl Cluster for Vr {
    fn oracle(world: &World<Self>) -> impl Oracle<Node> {
        VrOracle::new(&world.config)
    }

    fn session(world: &World<Self>, timeouts: ClientTimeouts) -> Self::Session {
        Retry::new(LeaderFinder::new(world.config.members.clone()), timeouts)
    }

    /// Whether all running members are normal in one view and have executed the same complete log, and no other replica takes part.
    fn agrees(world: &World<Self>) -> bool {
        let Some(members) = world.newest().map(|newest| &newest.members) else {
            return false;
        };
        let is_member = |node: &NodeId| members.contains(*node);
        let (inside, outside): (Vec<NodeId>, Vec<NodeId>) = world.running().into_iter().partition(is_member);
        let is_normal = |node: NodeId| world.replica(node).normal().is_some();
        world.are_equal(&inside) && !outside.into_iter().any(is_normal)
    }
}

/// `client` appends the tokens with these numbers, one after another.
pub(super) fn append_all(world: &mut World<Vr>, client: ClientId, numbers: Range<usize>) {
    for number in numbers {
        assert_eq!(world.ask(client, token(number)), Answer::Done);
    }
}
