//! Ordered connections between nodes, over a network that loses, duplicates and reorders.
//!
//! Each direction has a connection of its own. As in TCP, the receiver chooses its id during a handshake, so that no segment of an earlier
//! connection is ever accepted, not even after a restart. The first segment has no message, and tells the receiver that the connection is
//! in use. There is no flow control.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use replication::NodeId;
use serde::{Deserialize, Serialize};

/// The time between two calls of [`Connections::tick`].
pub(crate) const TICK: Duration = Duration::from_millis(50);

/// A segment is sent again after this many ticks without an acknowledgement.
const RETRANSMIT_TICKS: u64 = 4;

/// A connection breaks after this many ticks without progress.
const BREAK_TICKS: u64 = 30;

/// The most segments that are sent again at one tick.
const RETRANSMIT_MAX: usize = 1_000;

/// The connections of one node.
#[derive(Debug)]
pub(crate) struct Connections<M> {
    /// Differs between the starts of a node.
    incarnation: u64,
    ids: u64,
    ticks: u64,
    outgoing: BTreeMap<NodeId, Outgoing<M>>,
    incoming: BTreeMap<NodeId, Incoming<M>>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Segment<M> {
    Open {
        attempt: Id,
    },
    Accept {
        attempt: Id,
        connection: Id,
    },
    Data {
        connection: Id,
        number: u64,
        message: Option<M>,
        is_retransmission: bool,
    },
    /// All segments before `next` have arrived.
    Ack {
        connection: Id,
        next: u64,
    },
    /// The receiver does not know this connection.
    Reset {
        connection: Id,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Id {
    incarnation: u64,
    number: u64,
}

/// What a segment has for the protocol.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Delivery<M> {
    Connected,
    Message(M),
}

#[derive(Debug)]
struct Outgoing<M> {
    state: State,
    /// The number of the first segment in `unacknowledged`.
    first: u64,
    unacknowledged: VecDeque<Queued<M>>,
    /// The tick at which it was opened, made progress, or was last seen idle.
    alive_at: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Opening { attempt: Id },
    Open { connection: Id },
}

#[derive(Debug)]
struct Queued<M> {
    message: Option<M>,
    /// A tick.
    sent_at: Option<u64>,
}

#[derive(Debug)]
struct Incoming<M> {
    connection: Id,
    next: u64,
    out_of_order: BTreeMap<u64, Option<M>>,
    owes_ack: bool,
}

impl<M: Clone> Connections<M> {
    /// Begins to connect to all `peers`.
    pub(crate) fn open(
        incarnation: u64,
        peers: impl Iterator<Item = NodeId>,
        emit: &mut impl FnMut(NodeId, Segment<M>),
    ) -> Self {
        let mut connections =
            Self { incarnation, ids: 0, ticks: 0, outgoing: BTreeMap::new(), incoming: BTreeMap::new() };
        peers.for_each(|peer| connections.reopen(peer, emit));
        connections
    }

    pub(crate) fn send(&mut self, to: NodeId, message: M, emit: &mut impl FnMut(NodeId, Segment<M>)) {
        if !self.outgoing.contains_key(&to) {
            self.reopen(to, emit);
        }
        let outgoing = self.outgoing.get_mut(&to).expect("it was opened");
        outgoing.unacknowledged.push_back(Queued { message: Some(message), sent_at: None });
        outgoing.transmit(outgoing.unacknowledged.len() - 1, self.ticks, &mut |segment| emit(to, segment));
    }

    pub(crate) fn receive(
        &mut self,
        from: NodeId,
        segment: Segment<M>,
        emit: &mut impl FnMut(NodeId, Segment<M>),
    ) -> Vec<Delivery<M>> {
        let state = self.outgoing.get(&from).map(|outgoing| outgoing.state);
        match segment {
            Segment::Open { attempt } => emit(from, Segment::Accept { attempt, connection: self.next_id() }),
            Segment::Accept { attempt, connection } if state == Some(State::Opening { attempt }) => {
                let outgoing = self.outgoing.get_mut(&from).expect("it is opening");
                outgoing.state = State::Open { connection };
                outgoing.alive_at = self.ticks;
                for index in 0..outgoing.unacknowledged.len() {
                    outgoing.transmit(index, self.ticks, &mut |segment| emit(from, segment));
                }
                return vec![Delivery::Connected];
            }
            Segment::Data { connection, number, message, .. } => {
                let Some(incoming) = self.incoming_of(from, connection) else {
                    emit(from, Segment::Reset { connection });
                    return Vec::new();
                };
                return incoming.receive(number, message);
            }
            Segment::Ack { connection, next } if state == Some(State::Open { connection }) => {
                self.outgoing.get_mut(&from).expect("it is open").acknowledge(next, self.ticks);
            }
            Segment::Reset { connection } if state == Some(State::Open { connection }) => {
                self.reopen(from, emit)
            }
            Segment::Accept { .. } | Segment::Ack { .. } | Segment::Reset { .. } => {}
        }
        Vec::new()
    }

    /// Acknowledges, retransmits, and breaks connections that make no progress.
    pub(crate) fn tick(&mut self, emit: &mut impl FnMut(NodeId, Segment<M>)) {
        self.ticks += 1;
        for (peer, incoming) in &mut self.incoming {
            if incoming.owes_ack {
                incoming.owes_ack = false;
                emit(*peer, Segment::Ack { connection: incoming.connection, next: incoming.next });
            }
        }
        let mut broken = Vec::new();
        for (peer, outgoing) in &mut self.outgoing {
            if outgoing.unacknowledged.is_empty() {
                outgoing.alive_at = self.ticks;
            } else if outgoing.alive_at + BREAK_TICKS <= self.ticks {
                broken.push(*peer);
            } else {
                outgoing.retransmit(self.ticks, &mut |segment| emit(*peer, segment));
            }
        }
        for peer in broken {
            self.reopen(peer, emit);
        }
    }

    /// Drops the connection to `peer` with all its messages, and opens another one.
    fn reopen(&mut self, peer: NodeId, emit: &mut impl FnMut(NodeId, Segment<M>)) {
        let attempt = self.next_id();
        let unacknowledged = VecDeque::from([Queued { message: None, sent_at: None }]);
        self.outgoing.insert(
            peer,
            Outgoing { state: State::Opening { attempt }, first: 0, unacknowledged, alive_at: self.ticks },
        );
        emit(peer, Segment::Open { attempt });
    }

    /// `None` unless this incarnation has accepted `connection`, and no later one from `peer` is in use.
    fn incoming_of(&mut self, peer: NodeId, connection: Id) -> Option<&mut Incoming<M>> {
        if connection.incarnation != self.incarnation {
            return None;
        }
        let fresh = || Incoming { connection, next: 0, out_of_order: BTreeMap::new(), owes_ack: false };
        let incoming = self.incoming.entry(peer).or_insert_with(fresh);
        if incoming.connection.number < connection.number {
            *incoming = fresh();
        }
        (incoming.connection == connection).then_some(incoming)
    }

    const fn next_id(&mut self) -> Id {
        self.ids += 1;
        Id { incarnation: self.incarnation, number: self.ids }
    }
}

impl<M: Clone> Outgoing<M> {
    /// Sends the unacknowledged segment at `index`, if the connection is open.
    fn transmit(&mut self, index: usize, ticks: u64, emit: &mut impl FnMut(Segment<M>)) {
        let State::Open { connection } = self.state else { return };
        let queued = &mut self.unacknowledged[index];
        let is_retransmission = queued.sent_at.replace(ticks).is_some();
        emit(Segment::Data {
            connection,
            number: self.first + index as u64,
            message: queued.message.clone(),
            is_retransmission,
        });
    }

    fn retransmit(&mut self, ticks: u64, emit: &mut impl FnMut(Segment<M>)) {
        if let State::Opening { attempt } = self.state {
            return emit(Segment::Open { attempt });
        }
        for index in 0..self.unacknowledged.len().min(RETRANSMIT_MAX) {
            if self.unacknowledged[index].sent_at.is_some_and(|sent_at| sent_at + RETRANSMIT_TICKS <= ticks) {
                self.transmit(index, ticks, emit);
            }
        }
    }

    fn acknowledge(&mut self, next: u64, ticks: u64) {
        while self.first < next && !self.unacknowledged.is_empty() {
            self.unacknowledged.pop_front();
            self.first += 1;
            self.alive_at = ticks;
        }
    }
}

impl<M> Incoming<M> {
    fn receive(&mut self, number: u64, message: Option<M>) -> Vec<Delivery<M>> {
        self.owes_ack = true;
        if self.next <= number {
            self.out_of_order.insert(number, message);
        }
        let mut deliveries = Vec::new();
        while let Some(message) = self.out_of_order.remove(&self.next) {
            self.next += 1;
            deliveries.push(message.map_or(Delivery::Connected, Delivery::Message));
        }
        deliveries
    }
}
