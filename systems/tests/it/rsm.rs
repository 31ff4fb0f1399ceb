//! The replicated state machine with agreed views.

use std::marker::PhantomData;

use replication::service::kv::KeyValue;
use replication::{NodeId, Session};
use systems::rsm::{Client, Config, Event, Message, Node, Observer};

use crate::world::{System, kinds};

mod cluster;
mod failures;
mod flaws;
mod locks;
mod scenarios;
mod scripts;
mod search;

/// The state machine with clients of the kind `S`, as a [`System`] of the test world.
pub(crate) struct Rsm<S = Client<KeyValue>>(PhantomData<S>);

impl<S: Session<Replica = Node<KeyValue>> + 'static> System for Rsm<S> {
    type Replica = Node<KeyValue>;
    type Session = S;
    type Observer = Observer;

    fn nodes(config: &Config) -> Vec<NodeId> {
        config.nodes.clone()
    }

    fn observer(_: &Config) -> Observer {
        Observer::default()
    }

    fn note(observer: &mut Observer, node: NodeId, event: &Event) {
        observer.note(node, event);
    }

    /// The newest view, and the nodes that serve clients.
    fn shown(observer: &Observer) -> String {
        let view = observer.view().map_or_else(String::new, |view| {
            let members: Vec<String> = view.members.iter().map(ToString::to_string).collect();
            format!("view {} of {}", view.number, members.join(" "))
        });
        let serving = observer.serving().iter().map(|(node, view)| format!(", {node} serves {view}"));
        view + &serving.collect::<String>()
    }
}

kinds! {
    Node<KeyValue>;
    is_invoke: Message(Message::Invoke { .. }),
    is_transfer: Message(Message::Commands { .. } | Message::Snapshot { .. }),
    is_accept: Message(Message::Accept { .. }),
    is_accepted: Message(Message::Accepted { .. }),
    is_executed: Message(Message::Executed { through: Some(_), .. }),
}
