//! What is searched: a system, its nodes, and the operations of clients.

use std::time::Duration;

use replication::service::kv::Op;
use replication::session::{ClientTimeouts, RetryPolicy};
use replication::{ClientId, NodeId};
use systems::flaw::UnknownFlaw;

use crate::bounds::Bounds;
use crate::client::Client;
use crate::explored::Explored;
use crate::initial_state::{InitialState, StartingPoint};
use crate::search::{End, Found, Search};
use crate::state_table::{Actor, StateTable};

/// Clients repeat their requests until they are answered.
const CLIENT_TIMEOUTS: ClientTimeouts = ClientTimeouts {
    resend_after: Duration::from_millis(400),
    give_up_after: Duration::from_secs(60),
    persistence: RetryPolicy::Retry,
};

/// What a search looks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SearchGoal {
    /// Can the nodes break a rule of their protocol, or clients see a wrong answer?
    Safety,
    /// Can the last node disrupt a primary that all others hear, if no message reaches that node for a while? Only its timers expire.
    DeafNode,
}

/// A search before it begins.
#[derive(Debug, Clone, Copy)]
pub struct Plan<'a> {
    /// Number of replicas.
    pub nodes: usize,
    /// Number of operations. Each has a client of its own: appends, and a read if there are several.
    pub operations: u64,
    /// The name of the flaw to inject.
    pub flaw: Option<&'a str>,
    pub past: StartingPoint,
    /// A kind of message, such as `start-view`. One of those that the first primary's succession caused arrives once more, at any time.
    pub late: Option<&'a str>,
    pub question: SearchGoal,
    pub bounds: Bounds,
}

impl Plan<'_> {
    /// Searches all states of the system `S` within the bounds.
    pub fn search<S: Explored>(&self) -> Result<Found, UnknownFlaw> {
        let replicas: Vec<NodeId> = (1..=self.nodes).map(NodeId::replica).collect();
        let config = S::config(replicas.clone(), self.flaw.map(str::parse).transpose()?);
        let nodes: Vec<NodeId> = S::services().into_iter().chain(replicas).collect();
        let InitialState { hosts, seen, delivered, script, .. } =
            InitialState::<S>::play(&config, &nodes, self.past);

        let callers = (1..=self.operations).map(|client| {
            let caller = Client::new(ClientId(client), self.op(client), S::session(&config, CLIENT_TIMEOUTS));
            Actor::Caller(Box::new(caller))
        });
        let hosts = hosts.into_iter().map(|host| Actor::Host(Box::new(host)));
        let actors: Vec<Actor<S>> = hosts.chain(callers).collect();

        let mut states = StateTable::new(config, actors.iter().map(Actor::endpoint).collect());
        let actors = actors.into_iter().map(|actor| states.enter(actor)).collect();
        let late = delivered.into_iter().filter(|packet| self.late == Some(packet.kind().as_str()));
        let late: Vec<_> = late.map(|packet| states.intern_packet(packet).late()).collect();
        let deaf = (self.question == SearchGoal::DeafNode).then_some(nodes.len() - 1);
        let found = Search::new(self.bounds, deaf, states).run(actors, &seen, &late);
        Ok(Found { end: self.with_initial_state::<S>(script, found.end), ..found })
    }

    /// The operation of `client`. All are about one list.
    fn op(&self, client: u64) -> Op {
        match client {
            2.. if client == self.operations => Op::Get { key: "x".to_owned() },
            _ => Op::Append { key: "x".to_owned(), value: format!("{client} ") },
        }
    }

    /// Adds the commands that start the cluster and its clients.
    fn with_initial_state<S: Explored>(&self, initial_state: Vec<String>, end: End) -> End {
        let End::Violation { script: path, wrong } = end else { return end };
        let (noun, settings) = S::SETTINGS;
        let flaw = self.flaw.map(|flaw| format!(" flaw={flaw}")).unwrap_or_default();
        let mut script = vec![format!("cluster {noun}={} {settings}{flaw}", self.nodes)];
        script.extend(initial_state);
        script.extend((1..=self.operations).map(|client| format!("client c{client}")));
        script.extend(path);
        script.push("check run".to_owned());
        End::Violation { script, wrong }
    }
}
