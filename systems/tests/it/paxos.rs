//! The Paxos log.

use replication::NodeId;
use replication::group::{LeaderFinder, Response};
use replication::session::Retry;
use systems::paxos::{Config, Event, Message, Node, Observer};

use crate::world::{System, kinds};

mod basics;
mod cluster;
mod flaws;
mod instances;
mod reads;
mod scenarios;
mod scripts;
mod search;

/// The Paxos log, as a [`System`] of the test world.
pub(crate) enum Paxos {}

impl System for Paxos {
    type Replica = Node;
    type Session = Retry<LeaderFinder<Node>>;
    type Observer = Observer;

    fn nodes(config: &Config) -> Vec<NodeId> {
        config.members.clone()
    }

    fn observer(_: &Config) -> Observer {
        Observer::default()
    }

    fn note(observer: &mut Observer, node: NodeId, event: &Event) {
        observer.note(node, event);
    }

    /// The leaders and their ballots.
    fn shown(observer: &Observer) -> String {
        let leaders: Vec<String> = observer.leaders().values().map(ToString::to_string).collect();
        leaders.join(", ")
    }
}

kinds! {
    Node;
    is_accept: Message(Message::Accept { .. }),
    is_accepted: Message(Message::Accepted { .. }),
    is_heartbeat: Message(Message::Heartbeat { .. }),
    is_heartbeat_ack: Message(Message::HeartbeatAck { .. }),
    is_promise: Message(Message::Promise { .. }),
    is_confirmed: Message(Message::Confirmed { .. }),
    is_snapshot: Message(Message::Snapshot { .. }),
    is_answered: Response(Response::Answered { .. }),
}
