//! The engine: owns the replica, steps it, and performs its effects.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::accept::{Arrival, Arrivals, Connection};
use crate::events::EventLog;
use crate::log::Log;
use crate::queue::{Pushed, Queue};
use crate::timers::Timers;
use crate::{ServerError, clock};
use bytes::Bytes;
use replication::codec::{self, Initiator, Position};
use replication::node_id::NodeId;
use replication::replica::{ClientId, Effect, Input, Outbox, Replica};
use serde::Serialize;
use tracing::{debug, warn};

/// Approximate size of the input processed in one turn, in bytes. Together with [`TURN_ARRIVALS_MAX`] it limits how long timers and other
/// connections wait.
const TURN_BYTES: usize = 64 * 1024;

/// Batches of frames processed in one turn.
const TURN_ARRIVALS_MAX: usize = 256;

/// Timers processed in one turn, so that a replica that arms a timer without delay does not block other input.
const TURN_TIMEOUTS_MAX: usize = 256;

/// A turn ends early when its effects exceed this size, in bytes.
const TURN_EFFECT_BYTES: usize = 4 * 1024 * 1024;

/// The replica with its connections, timers and files.
pub(super) struct Engine<R: Replica> {
    node: NodeId,
    replica: R,
    outbox: Outbox<R>,
    timers: Timers<R::Timer>,
    peers: BTreeMap<NodeId, Rc<Queue>>,
    /// The last connection of each client.
    routes: BTreeMap<ClientId, Rc<Connection>>,
    log: Log,
    events: EventLog,
    event_format: EventFormat<R::Event>,
    held_frames: HeldFrames,
    /// Whether something was sent in this turn that need not wait for the disk.
    has_sent_early: bool,
}

/// The format of the event log.
#[derive(Debug, Clone, Copy)]
pub enum EventFormat<E> {
    /// JSON objects.
    Json,
    /// Text made from the event and the wall clock, in nanoseconds since the epoch.
    Own(fn(&E, u64) -> String),
}

/// Frames to send as soon as the records before them are durable.
#[derive(Default)]
struct HeldFrames {
    frames: Vec<(Destination, Vec<u8>)>,
    bytes: usize,
}

enum Destination {
    Node(NodeId, Rc<Queue>),
    Client(Rc<Connection>),
}

impl<R: Replica> Engine<R> {
    pub(super) fn new(
        node: NodeId,
        replica: R,
        peers: BTreeMap<NodeId, Rc<Queue>>,
        log: Log,
        events: EventLog,
        event_format: EventFormat<R::Event>,
    ) -> Self {
        let outbox = Outbox::new();
        let timers = Timers::new();
        let routes = BTreeMap::new();
        Self {
            node,
            replica,
            outbox,
            timers,
            peers,
            routes,
            log,
            events,
            event_format,
            held_frames: HeldFrames::default(),
            has_sent_early: false,
        }
    }

    /// Runs forever, or until the disk fails.
    pub(super) async fn run(mut self, mut arrivals: Arrivals) -> Result<(), ServerError> {
        self.step(Input::Start)?;
        loop {
            if self.has_sent_early {
                // Let the connections write it before the disk blocks this thread.
                tokio::task::yield_now().await;
            }
            self.finish_batch()?;
            // Let the connections write the output and read new input.
            tokio::task::yield_now().await;
            let first = tokio::select! {
                biased;
                Some(arrival) = arrivals.nodes.recv() => Some(arrival),
                Some(arrival) = arrivals.clients.recv() => Some(arrival),
                () = clock::until(self.timers.deadline()) => None,
            };
            self.run_batch(first, &mut arrivals)?;
        }
    }

    fn run_batch(&mut self, first: Option<Arrival>, arrivals: &mut Arrivals) -> Result<(), ServerError> {
        let mut bytes = 0;
        let mut next = first;
        for _ in 0..TURN_ARRIVALS_MAX {
            let Some(arrival) = next else { break };
            bytes += self.arrive(arrival)?;
            if TURN_BYTES <= bytes {
                break;
            }
            next = arrivals.nodes.try_recv().or_else(|_| arrivals.clients.try_recv()).ok();
        }
        for _ in 0..TURN_TIMEOUTS_MAX {
            let Some(timer) = self.timers.expire(clock::now()) else {
                break;
            };
            self.step(Input::Timeout(timer))?;
        }
        Ok(())
    }

    /// Processes input from a connection. Returns its size in bytes.
    fn arrive(&mut self, arrival: Arrival) -> Result<usize, ServerError> {
        match arrival {
            Arrival::Payloads(connection, payloads) => {
                if let Initiator::Client(client) = connection.initiator {
                    self.routes.insert(client, Rc::clone(&connection));
                }
                let mut bytes = 0;
                for payload in payloads {
                    bytes += payload.len();
                    self.hear(&connection, &payload)?;
                }
                Ok(bytes)
            }
            Arrival::Ended(connection) => {
                if let Initiator::Client(client) = connection.initiator {
                    self.forget(client, &connection);
                }
                Ok(0)
            }
        }
    }

    fn forget(&mut self, client: ClientId, connection: &Rc<Connection>) {
        if self.routes.get(&client).is_some_and(|known| Rc::ptr_eq(known, connection)) {
            self.routes.remove(&client);
        }
    }

    fn hear(&mut self, connection: &Connection, payload: &Bytes) -> Result<(), ServerError> {
        let input = match connection.initiator {
            Initiator::Node(from) => codec::decode(payload).map(|message| Input::Message { from, message }),
            Initiator::Client(from) => codec::decode(payload).map(|request| Input::Request { from, request }),
        };
        match input {
            Ok(input) => self.step(input),
            Err(error) => {
                warn!(initiator = %connection.initiator, %error, "closed a connection after a malformed message");
                connection.queue.close();
                Ok(())
            }
        }
    }

    fn step(&mut self, input: Input<R>) -> Result<(), ServerError> {
        let mut outbox = std::mem::take(&mut self.outbox);
        self.replica.see_time_of_day(|| std::time::Duration::from_nanos(clock::wall_ns()));
        self.replica.step(clock::now(), input, &mut outbox);
        for effect in outbox.drain() {
            self.perform(effect)?;
        }
        self.outbox = outbox;
        if TURN_EFFECT_BYTES <= self.held_frames.bytes + self.log.staged_bytes() {
            self.finish_batch()?;
        }
        Ok(())
    }

    fn perform(&mut self, effect: Effect<R>) -> Result<(), ServerError> {
        match effect {
            Effect::Send { to, message } => match self.peers.get(&to) {
                Some(queue) => self.held_frames.add(Destination::Node(to, Rc::clone(queue)), &message),
                None => {
                    debug!(node = %self.node, %to, "dropped a message to an unknown node")
                }
            },
            Effect::Reply { to, response } => match self.routes.get(&to) {
                Some(connection) => {
                    self.held_frames.add(Destination::Client(Rc::clone(connection)), &response);
                }
                None => debug!(client = to.0, "dropped an answer to a client that is gone"),
            },
            Effect::Arm { timer, after } => self.timers.arm(timer, clock::now(), after),
            Effect::Disarm(timer) => self.timers.disarm(timer),
            Effect::Persist(record) => {
                if self.log.staged_bytes() == 0 {
                    self.send_early()?;
                }
                self.log.stage(&record).map_err(ServerError::Log)?;
            }
            Effect::Compact(records) => self.log.replace(&records).map_err(ServerError::Log)?,
            Effect::Observe(event) => match self.event_format {
                EventFormat::Json => self.events.stage(clock::machine_time(), clock::wall_ns(), &event),
                EventFormat::Own(words) => self.events.stage_text(&words(&event, clock::wall_ns())),
            },
        }
        Ok(())
    }

    /// Sends what comes before the first record of the turn. So the other nodes work on it while this one waits for its disk.
    fn send_early(&mut self) -> Result<(), ServerError> {
        if self.held_frames.frames.is_empty() {
            return Ok(());
        }
        self.has_sent_early = true;
        self.send()
    }

    /// Makes the records of the turn durable, and only then sends what comes after them.
    fn finish_batch(&mut self) -> Result<(), ServerError> {
        self.has_sent_early = false;
        self.log.commit().map_err(ServerError::Log)?;
        self.send()
    }

    /// Sends messages and answers. What the node has done before is in its event log by then.
    fn send(&mut self) -> Result<(), ServerError> {
        self.events
            .flush()
            .map_err(|source| ServerError::Events { path: self.events.path().to_owned(), source })?;
        self.held_frames.leave();
        Ok(())
    }
}

impl HeldFrames {
    fn add(&mut self, to: Destination, what: &impl Serialize) {
        match codec::encode(what, Position::WIRE) {
            Ok(frame) => {
                self.bytes += frame.len();
                self.frames.push((to, frame));
            }
            Err(error) => warn!(%error, "dropped something that does not fit into a frame"),
        }
    }

    fn leave(&mut self) {
        self.bytes = 0;
        for (to, frame) in self.frames.drain(..) {
            let (name, pushed) = match &to {
                Destination::Node(node, queue) => (Initiator::Node(*node), queue.push(frame)),
                Destination::Client(connection) => (connection.initiator, connection.queue.push(frame)),
            };
            match pushed {
                Pushed::Waits => {}
                Pushed::Displaced(lost) => {
                    debug!(to = %name, lost, "send queue full: dropped the oldest messages")
                }
                Pushed::Closed => debug!(to = %name, "dropped an answer: the connection has ended"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::rc::Rc;

    use crate::events::EventLog;
    use crate::log::Log;
    use crate::queue::Queue;
    use bytes::Bytes;
    use replication::codec::{FRAME_HEADER_LENGTH, Initiator, Position, encode};
    use replication::node_id::NodeId;
    use replication::replica::{Boot, ClientId, Incarnation, Input, Outbox, Replica};
    use tempfile::TempDir;

    use super::{Arrival, Connection, Engine, EventFormat};

    /// On a request it sends a message, persists the request, sends another message, and answers. On a message it answers client 1.
    #[derive(Debug, Clone)]
    struct Keeper;

    impl Replica for Keeper {
        type Config = ();
        type Message = (u8, u8);
        type Request = u8;
        type Response = u8;
        type Timer = ();
        type Record = u8;
        type Event = u8;

        fn recover(_: &(), _: Boot, _: Vec<u8>) -> Self {
            Self
        }

        fn step(&mut self, _: replication::Time, input: Input<Self>, out: &mut Outbox<Self>) {
            let (from, request) = match input {
                Input::Message { message: (_, answer), .. } => return out.reply(ClientId(1), answer),
                Input::Request { from, request } => (from, request),
                Input::Start | Input::Timeout(()) => return,
            };
            out.send(NodeId::replica(2), (1, request));
            out.persist(request);
            out.observe(request);
            out.send(NodeId::replica(2), (2, request));
            out.reply(from, request);
        }
    }

    struct Scene {
        directory: TempDir,
        engine: Engine<Keeper>,
        peer: Rc<Queue>,
        client: Rc<Connection>,
    }

    impl Scene {
        fn new() -> Self {
            let directory = tempfile::tempdir().unwrap();
            let node = NodeId::replica(1);
            let peer = Rc::new(Queue::default());
            let (log, _) = Log::open(directory.path(), node).unwrap();
            let events = EventLog::open(&directory.path().join("events"), node, Incarnation(1)).unwrap();
            let peers = BTreeMap::from([(NodeId::replica(2), Rc::clone(&peer))]);
            let engine = Engine::new(node, Keeper, peers, log, events, EventFormat::Json);
            let initiator = Initiator::Client(ClientId(1));
            let client = connection(initiator);
            Self { directory, engine, peer, client }
        }

        fn request(&mut self, payload: &'static [u8]) {
            let client = Rc::clone(&self.client);
            self.arrive(&client, payload);
        }

        fn arrive(&mut self, connection: &Rc<Connection>, payload: &'static [u8]) {
            let payloads = vec![Bytes::from_static(payload)];
            self.engine.arrive(Arrival::Payloads(Rc::clone(connection), payloads)).unwrap();
        }

        fn log_length(&self) -> usize {
            std::fs::read(self.directory.path().join("log")).unwrap().len()
        }
    }

    fn connection(initiator: Initiator) -> Rc<Connection> {
        Rc::new(Connection { initiator, queue: Queue::default() })
    }

    #[test]
    fn the_end_of_an_old_connection_does_not_affect_the_new_one() {
        let mut scene = Scene::new();
        scene.request(&[1]);
        let old = Rc::clone(&scene.client);
        let node = connection(Initiator::Node(NodeId::replica(2)));
        scene.client = connection(old.initiator);
        scene.request(&[2]);
        scene.engine.arrive(Arrival::Ended(old)).unwrap();
        scene.arrive(&node, &[0, 3]);
        scene.engine.finish_batch().unwrap();
        let answers = [2_u8, 3].map(|answer| encode(&answer, Position::WIRE).unwrap()).concat();
        assert_eq!(scene.client.queue.waiting_bytes(), answers);
        // The client has no connection any more.
        scene.engine.arrive(Arrival::Ended(Rc::clone(&scene.client))).unwrap();
        assert!(scene.engine.routes.is_empty());
    }

    #[test]
    fn only_what_comes_before_a_record_is_sent_before_it_is_durable() {
        let mut scene = Scene::new();
        scene.engine.log.fail_from_now_on();
        scene.request(&[5]);
        assert!(scene.engine.finish_batch().is_err());
        assert_eq!(scene.peer.waiting_bytes(), encode(&(1_u8, 5_u8), Position::WIRE).unwrap());
        assert!(scene.client.queue.waiting_bytes().is_empty());
        assert!(std::fs::read(scene.directory.path().join("events")).unwrap().is_empty());
    }

    #[test]
    fn requests_of_one_turn_share_a_commit_and_are_answered_in_order() {
        let mut scene = Scene::new();
        let before = scene.log_length();
        scene.request(&[5]);
        scene.request(&[6]);
        scene.engine.finish_batch().unwrap();
        // One frame, of two records of one byte, each behind its length.
        assert_eq!(scene.log_length() - before, FRAME_HEADER_LENGTH + 2 * 5);
        let frames = |values: &[(u8, u8)]| -> Vec<u8> {
            values.iter().flat_map(|value| encode(value, Position::WIRE).unwrap()).collect()
        };
        assert_eq!(scene.peer.waiting_bytes(), frames(&[(1, 5), (2, 5), (1, 6), (2, 6)]));
        let answers = [5_u8, 6].map(|answer| encode(&answer, Position::WIRE).unwrap()).concat();
        assert_eq!(scene.client.queue.waiting_bytes(), answers);
    }

    #[test]
    fn a_malformed_request_closes_only_its_connection() {
        let mut scene = Scene::new();
        scene.request(&[1, 2, 3]);
        scene.engine.finish_batch().unwrap();
        assert!(scene.client.queue.is_closed());
        assert!(!scene.peer.is_closed());
    }
}
