//! Primary/backup under a view service.

use std::collections::BTreeSet;

use replication::NodeId;
use replication::session::Retry;
use systems::pb::{Config, Event, Message, Node, Observer, PrimaryFinder, Refusal, Request, Response, View};

use crate::world::{System, kinds};

mod client_session;
mod cluster;
mod fault_injection;
mod flaws;
mod primary_backup;
mod published_bugs;
mod scripts;
mod search;
mod view_service;
mod view_service_driver;

/// Primary/backup, as a [`System`] of the test world.
pub(crate) enum Pb {}

impl System for Pb {
    type Replica = Node;
    type Session = Retry<PrimaryFinder>;
    type Observer = Observer;

    fn nodes(config: &Config) -> Vec<NodeId> {
        config.servers.iter().copied().chain([config.service]).collect()
    }

    fn observer(config: &Config) -> Observer {
        Observer::new(config.service)
    }

    fn note(observer: &mut Observer, node: NodeId, event: &Event) {
        observer.note(node, event);
    }

    fn expendable(observer: &Observer, running: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        observer.expendable(running)
    }

    /// The newest view in short form: `3(n1, n2)`.
    fn shown(observer: &Observer) -> String {
        observer.newest().map_or("none".to_owned(), View::to_string)
    }
}

kinds! {
    Node;
    is_ping: Message(Message::Ping { .. }),
    is_forward: Message(Message::Forward { .. }),
    is_sync: Message(Message::Sync { .. }),
    is_question: Request(Request::View),
    is_do: Request(Request::Do { .. }),
    is_done: Response(Response::Done { .. }),
    is_moved: Response(Response::Refused { refusal: Refusal::Redirect { leader: None }, .. }),
    is_expired: Response(Response::Refused { refusal: Refusal::Expired, .. }),
    is_busy: Response(Response::Refused { refusal: Refusal::Busy, .. }),
}
