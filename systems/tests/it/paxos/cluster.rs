//! A whole cluster, and its clients.

use contract::oracle::Oracle;
use oracles::paxos::PaxosOracle;
use replication::NodeId;
use replication::group::LeaderFinder;
use replication::session::{ClientTimeouts, Retry};
use systems::paxos::{Config, Flaw, Message, Node, Proposal};

use super::Paxos;
use crate::cluster::Cluster;
use crate::world::{Body, Packet, World, n};

/// The first leader. The next ones are n3, n4, n5 and n1.
pub(super) const FIRST: usize = 2;

/// The default configuration of `nodes` nodes.
pub(super) fn config(nodes: usize, flaw: Option<Flaw>) -> Config {
    let config = Config::new((1..=nodes).map(n).collect());
    Config { flaw, ..config }
}

impl World<Paxos> {
    /// A cluster with all nodes started and one of them leading.
    pub(super) fn formed(seed: u64, config: Config) -> Self {
        let mut world = Self::started(seed, config);
        world.wait("a node leads", |world| world.leader().is_some());
        world
    }

    /// Cuts all links between `some` and `others`, in both directions.
    pub(super) fn separate(&mut self, some: &[usize], others: &[usize]) {
        for &one in some {
            for &other in others {
                self.cut(n(one), n(other));
            }
        }
    }

    pub(super) fn wait_for_leader(&mut self, number: usize) {
        self.wait("the next leader leads", |world| world.leader() == Some(n(number)));
    }

    /// The running node that leads at the highest ballot.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let running = self.running();
        let leaders = self.observer.leaders().iter().filter(|(node, _)| running.contains(node));
        leaders.max_by_key(|(_, ballot)| **ballot).map(|(node, _)| *node)
    }
}

/// Whether it is a proposal with a value. There are also empty ones.
pub(super) fn proposes_slot(packet: &Packet<Node>, wanted: u64) -> bool {
    let Body::Message(Message::Accept(Proposal { first, values, .. })) = &packet.body else {
        return false;
    };
    first.run(values.len()).any(|slot| slot.0 == wanted)
}

impl Cluster for Paxos {
    fn oracle(world: &World<Self>) -> impl Oracle<Node> {
        PaxosOracle::new(&world.config)
    }

    fn session(world: &World<Self>, timeouts: ClientTimeouts) -> Self::Session {
        Retry::new(LeaderFinder::new(world.config.members.clone()), timeouts)
    }

    /// Whether all running nodes have applied the same log to the same slot.
    fn agrees(world: &World<Self>) -> bool {
        let nodes = world.running().into_iter().filter_map(|node| world.node(node));
        let states: Vec<_> = nodes.map(|node| (node.committed(), node.machine().digest())).collect();
        states.windows(2).all(|pair| pair[0] == pair[1])
    }
}
