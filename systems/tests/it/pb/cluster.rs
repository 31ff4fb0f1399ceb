//! A whole cluster: a view service, its servers, and its clients.

use contract::oracle::Oracle;
use oracles::pb::PbOracle;
use replication::NodeId;
use replication::session::{ClientTimeouts, Retry};
use systems::pb::{Config, Flaw, Node, PrimaryFinder, View};

use super::{Pb, is_sync};
use crate::cluster::Cluster;
use crate::world::{RuleId, System, World, ms, n};

/// The view service.
pub(super) fn vs() -> NodeId {
    "vs".parse().unwrap()
}

/// The default configuration of a view service and `servers` servers.
pub(super) fn config(servers: usize, flaw: Option<Flaw>) -> Config {
    Config { flaw, ..Config::new(vs(), (1..=servers).map(n).collect()) }
}

/// A cluster of three servers, of which the first `running` were started.
pub(super) fn formed(running: usize) -> World<Pb> {
    World::<Pb>::formed(1, config(3, None), running)
}

impl World<Pb> {
    /// A cluster whose view service and first `running` servers were started one after another. If there are two or more, the backup has
    /// the complete state.
    pub(crate) fn formed(seed: u64, config: Config, running: usize) -> Self {
        let mut world = Self::of(seed, config);
        world.start(vs());
        for number in 1..=running {
            world.start(n(number));
            world.run(ms(150));
        }
        if running > 1 {
            world.wait_formed();
        }
        world
    }

    /// Starts n2, and holds the messages that synchronise it.
    pub(super) fn start_backup_slowly(&mut self) -> RuleId {
        let held = self.hold(is_sync);
        self.start(n(2));
        self.wait("the synchronisation has begun", |world| 0 < world.held(held));
        held
    }

    /// Waits until the backup of the newest view has the complete state.
    pub(super) fn wait_formed(&mut self) {
        self.wait("the backup holds everything", |world| world.observer.formed());
    }

    /// The same in the view `shown`.
    pub(super) fn wait_formed_in(&mut self, shown: &str) {
        self.wait(shown, |world| world.shown_view() == shown && world.observer.formed());
    }

    /// The newest view, as the view service has it.
    pub(crate) fn view(&self) -> View {
        self.observer.newest().expect("there is a view").clone()
    }

    /// The newest view in short form: `3(n1, n2)`.
    pub(crate) fn shown_view(&self) -> String {
        Pb::shown(&self.observer)
    }

    pub(crate) fn wait_for_view(&mut self, shown: &str) {
        self.wait(shown, |world| world.shown_view() == shown);
    }
}

impl Cluster for Pb {
    fn oracle(world: &World<Self>) -> impl Oracle<Node> {
        PbOracle::new(&world.config)
    }

    fn session(world: &World<Self>, timeouts: ClientTimeouts) -> Self::Session {
        Retry::new(PrimaryFinder::new(world.config.service), timeouts)
    }

    /// Whether primary and backup have the same state, in the view that the view service has.
    fn agrees(world: &World<Self>) -> bool {
        let view = world.view();
        let held: Vec<_> = view.members().map(|member| world.node(member.node)?.machine()).collect();
        let are_equal = held.iter().all(|machine| machine.is_some() && *machine == held[0]);
        are_equal && world.node(vs()).and_then(Node::view) == Some(&view)
    }
}
