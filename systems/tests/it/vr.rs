//! Viewstamped replication.

use replication::NodeId;
use replication::group::{LeaderFinder, Response};
use replication::service::kv::KeyValue;
use replication::session::Retry;
use systems::vr::{Config, Event, Message, Observer};

use crate::world::{System, kinds};

mod cluster;
mod flaws;
mod membership;
mod notes;
mod regressions;
mod scenarios;
mod scripts;
mod search;

/// A replica of the key-value store.
pub(crate) type Node = systems::vr::Node<KeyValue>;

/// Viewstamped replication, as a [`System`] of the test world.
pub(crate) enum Vr {}

impl System for Vr {
    type Replica = Node;
    type Session = Retry<LeaderFinder<Node>>;
    type Observer = Observer;

    fn nodes(config: &Config) -> Vec<NodeId> {
        config.members.iter().chain(&config.reserve).copied().collect()
    }

    fn observer(config: &Config) -> Observer {
        Observer::new(config.members.iter().copied())
    }

    fn note(observer: &mut Observer, node: NodeId, event: &Event) {
        observer.note(node, event);
    }

    /// The primaries and their views.
    fn shown(observer: &Observer) -> String {
        let primaries = observer.primaries();
        let shown: Vec<String> = primaries.iter().map(|(node, view)| format!("{view}({node})")).collect();
        shown.join(", ")
    }
}

kinds! {
    Node;
    is_prepare: Message(Message::Prepare { .. }),
    is_prepare_ok: Message(Message::PrepareOk { .. }),
    is_beat: Message(Message::Commit { .. }),
    is_change: Message(Message::StartViewChange { .. } | Message::DoViewChange { .. }),
    is_report: Message(Message::DoViewChange { .. }),
    is_start_view: Message(Message::StartView { .. }),
    is_start_epoch: Message(Message::StartEpoch { .. }),
    is_state: Message(Message::NewState { .. } | Message::NewSnapshot { .. }),
    is_piece: Message(Message::NewSnapshot { .. }),
    is_response: Message(Message::RecoveryResponse { .. }),
    is_answer: Response(Response::Answered { .. }),
}
