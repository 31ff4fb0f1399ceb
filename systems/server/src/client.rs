//! Runs a [`Session`] over real connections and timers.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Duration;

use crate::clock;
use crate::link::Link;
use crate::timers::Timers;
use replication::codec::{self, Position};
use replication::node_id::NodeId;
use replication::replica::{ClientId, Replica};
use replication::session::{Conclusion, Session, SessionEffect, SessionInput, SessionOutbox};
use replication::time::Time;
use tracing::{debug, warn};

/// Minimum time between two attempts to connect to a node, so that a retrying session does not use up the CPU.
const RETRY_AFTER: Duration = Duration::from_millis(5);

/// A client of a cluster, which drives one session over TCP. Dropping it closes its connections.
///
/// It has no task of its own: connections make progress only while [`Client::invoke`] is awaited, in any runtime with I/O and time enabled.
/// Input between two operations waits in the operating system's bounded buffers.
#[derive(Debug)]
pub struct Client<S: Session> {
    session: S,
    id: ClientId,
    peers: BTreeMap<NodeId, SocketAddr>,
    links: BTreeMap<NodeId, Link>,
    /// The time of each connection's last failure.
    failed: BTreeMap<NodeId, Time>,
    timers: Timers<S::Timer>,
    outbox: SessionOutbox<S>,
    arrived: VecDeque<SessionInput<S>>,
    operation: Operation<S::Answer>,
    /// The node whose response concluded the last operation.
    answered_by: Option<NodeId>,
}

/// Whether an operation is in progress.
#[derive(Debug)]
enum Operation<A> {
    None,
    Running,
    Concluded(Conclusion<A>),
}

impl<S: Session> Client<S> {
    /// A client that knows the addresses of these nodes, and has not connected yet.
    pub fn new(session: S, id: ClientId, peers: BTreeMap<NodeId, SocketAddr>) -> Self {
        let links = BTreeMap::new();
        let failed = BTreeMap::new();
        let arrived = VecDeque::new();
        let timers = Timers::new();
        let outbox = SessionOutbox::new();
        let operation = Operation::None;
        let answered_by = None;
        Self { session, id, peers, links, failed, timers, outbox, arrived, operation, answered_by }
    }

    /// The node whose response concluded the last operation; none if a time limit or a broken connection did.
    pub const fn answered_by(&self) -> Option<NodeId> {
        self.answered_by
    }

    /// The session in its current state.
    pub fn session(&self) -> &S {
        &self.session
    }

    /// Executes `op`, and waits until the session has concluded it. The session limits the time.
    ///
    /// If the future is dropped earlier, the operation continues when the next one is invoked, which first waits for its conclusion: a
    /// session has one operation at a time.
    pub async fn invoke(&mut self, op: S::Op) -> Conclusion<S::Answer> {
        if let Operation::Running = self.operation {
            self.conclude().await;
        }
        self.receive_late_input().await;
        self.operation = Operation::Running;
        self.step(SessionInput::Invoke(op));
        self.conclude().await
    }

    /// Passes what arrives to the session, until the future is dropped. A client that has to answer notices of the service waits in this way
    /// for its next operation.
    pub async fn idle(&mut self) -> Infallible {
        loop {
            let input = self.next().await;
            self.step(input);
        }
    }

    async fn conclude(&mut self) -> Conclusion<S::Answer> {
        loop {
            match std::mem::replace(&mut self.operation, Operation::None) {
                Operation::Concluded(conclusion) => return conclusion,
                Operation::Running | Operation::None => self.operation = Operation::Running,
            }
            let input = self.next().await;
            self.step(input);
        }
    }

    /// Passes late input to the session that arrived after its last operation. Connections that have ended since are ignored.
    async fn receive_late_input(&mut self) {
        poll_fn(|cx| {
            _ = self.poll_links(cx);
            Poll::Ready(())
        })
        .await;
        while let Some(input) = self.arrived.pop_front() {
            match input {
                SessionInput::Unreachable(_) => {}
                SessionInput::Response { .. } | SessionInput::Invoke(_) | SessionInput::Timeout(_) => {
                    self.step(input)
                }
            }
        }
    }

    async fn next(&mut self) -> SessionInput<S> {
        loop {
            if let Some(input) = self.arrived.pop_front() {
                return input;
            }
            let deadline = self.timers.deadline();
            tokio::select! {
                biased;
                () = poll_fn(|cx| self.poll_links(cx)) => {}
                () = clock::until(deadline) => {
                    let expired = self.timers.expire(clock::now());
                    self.arrived.extend(expired.map(SessionInput::Timeout));
                }
            }
        }
    }

    /// Reads and writes on all connections. Ready when something has arrived for the session.
    fn poll_links(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Self { links, arrived, failed, .. } = self;
        links.retain(|&node, link| {
            let error = match poll_link(node, link, arrived, cx) {
                Ok(()) => return true,
                Err(error) => error,
            };
            debug!(%node, error, "connection to a node ended");
            failed.insert(node, clock::now());
            arrived.push_back(SessionInput::Unreachable(node));
            false
        });
        if arrived.is_empty() { Poll::Pending } else { Poll::Ready(()) }
    }

    fn step(&mut self, input: SessionInput<S>) {
        let from = input.responder();
        let mut outbox = std::mem::take(&mut self.outbox);
        self.session.step(clock::now(), input, &mut outbox);
        for effect in outbox.drain() {
            match effect {
                SessionEffect::Send { to, request } => self.send(to, &request),
                SessionEffect::Arm { timer, after } => self.timers.arm(timer, clock::now(), after),
                SessionEffect::Disarm(timer) => self.timers.disarm(timer),
                SessionEffect::Conclude(conclusion) => {
                    self.operation = Operation::Concluded(conclusion);
                    self.answered_by = from;
                }
            }
        }
        self.outbox = outbox;
    }

    fn send(&mut self, to: NodeId, request: &<S::Replica as Replica>::Request) {
        let frame = match codec::encode(request, Position::WIRE) {
            Ok(frame) => frame,
            Err(error) => {
                warn!(%to, %error, "dropped a request that does not fit into a frame");
                self.arrived.push_back(SessionInput::Unreachable(to));
                return;
            }
        };
        let now = clock::now();
        if self.links.get(&to).is_some_and(|link| link.is_stale(now)) {
            debug!(%to, "dropped a connection that was silent for too long");
            self.links.remove(&to);
        }
        let id = self.id;
        let address = self.peers.get(&to).copied();
        let not_before = self.failed.get(&to).map(|&failed| failed + RETRY_AFTER);
        let link = self.links.entry(to).or_insert_with(|| Link::open(id, address, not_before));
        link.send(&frame, now);
    }
}

/// Takes all input of a connection. If it has ended, returns the reason.
fn poll_link<S: Session>(
    from: NodeId,
    link: &mut Link,
    arrived: &mut VecDeque<SessionInput<S>>,
    cx: &mut Context<'_>,
) -> Result<(), String> {
    while let Poll::Ready(payloads) = link.poll(cx) {
        for payload in payloads.map_err(|error| error.to_string())? {
            let response = codec::decode(&payload).map_err(|error| error.to_string())?;
            arrived.push_back(SessionInput::Response { from, response });
        }
    }
    Ok(())
}
