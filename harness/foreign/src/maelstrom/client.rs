//! Clients that send messages to programs written for Maelstrom.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use contract::client::{REFUSED, Successors};
use contract::{Client, Clients, ClientsConfig, Object, json};
use histories::{Invocation, Outcome, Process};
use replication::NodeId;
use tokio::time::Instant;

use super::connection::LOST_AFTER;
use super::message::body;
use super::router::Router;
use super::translation::{outcome, request};

/// The operation before which the nodes learn their neighbours.
const BROADCAST: &str = "broadcast";

/// Opens clients, each of which talks to one node.
#[derive(Debug, Clone)]
pub(crate) struct MaelstromClients {
    pub(crate) router: Arc<Router>,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) config: ClientsConfig,
    /// How long an operation may take.
    pub(crate) timeout: Duration,
}

struct MaelstromClient {
    all: MaelstromClients,
    name: String,
    node: NodeId,
}

impl Clients for MaelstromClients {
    fn open(&self, process: Process) -> Box<dyn Client> {
        let node = Successors::KeepNode.node_of(&self.nodes, self.config.concurrency, process);
        // The numbers begin with 1, as in Maelstrom.
        Box::new(MaelstromClient { all: self.clone(), name: format!("c{}", process.0 + 1), node })
    }
}

impl Client for MaelstromClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>> {
        Box::pin(self.ask(invocation))
    }

    fn answered_by(&self) -> Option<NodeId> {
        Some(self.node)
    }
}

impl MaelstromClient {
    async fn ask(&self, invocation: &Invocation) -> Outcome {
        let MaelstromClients { ref router, config, timeout, .. } = self.all;
        let object = config.object_of(invocation);
        if object == Object::Own && &*invocation.key.0 == BROADCAST {
            router.send_topology(timeout).await;
        }
        let request = request(object, invocation);
        let connected_by = Instant::now() + LOST_AFTER * 2;
        let Some(question) = router.ask(&self.name, self.node, request, connected_by).await else {
            return Outcome::Fail { error: REFUSED.to_owned(), saw: None };
        };
        match question.answer(Instant::now() + timeout).await {
            Some(reply) => match json::parse(reply.body.get().as_bytes()) {
                Ok(answer) => outcome(ClientsConfig { object, ..config }, invocation, &body(answer)),
                Err(error) => crate::reply::malformed(&format!("cannot be read: {error}")),
            },
            None => Outcome::Info { error: "timeout".to_owned() },
        }
    }
}
