//! Passes packets to the network, schedules their arrivals, and records them if the run is recorded.

use contract::{Recording, SimConfig};
use histories::Process;
use nemesis_policy::Link;
use record::Message;
use record::message::{REQUEST, RESPONSE};
use replication::{NodeId, Replica, Session};

use super::Due;
use super::clock::SimTime;
use super::network::{Connection, Delivery, Envelope, Network};
use super::packet::Packet;
use super::queue::Queue;

#[derive(Debug)]
pub(super) struct Transport<R: Replica> {
    pub(super) network: Network<Packet<R>>,
    /// The host of all clients.
    clients: NodeId,
    recording: Recording,
    /// With times since the start of the simulation.
    pub(super) messages: Vec<Message>,
}

/// A transport together with the queue of its world, at one instant.
pub(super) struct Sender<'a, R: Replica, A: Session> {
    transport: &'a mut Transport<R>,
    queue: &'a mut Queue<Due<R, A>>,
    now: SimTime,
}

impl<R: Replica> Transport<R> {
    pub(super) fn new(config: &SimConfig, seed: u64, clients: NodeId) -> Self {
        let network = Network::new(config.conditions, seed);
        Self { network, clients, recording: config.recording, messages: Vec::new() }
    }

    #[inline]
    pub(super) const fn sender<'a, A: Session>(
        &'a mut self,
        now: SimTime,
        queue: &'a mut Queue<Due<R, A>>,
    ) -> Sender<'a, R, A> {
        Sender { transport: self, queue, now }
    }
}

impl<R: Replica, A: Session> Sender<'_, R, A> {
    #[inline]
    pub(super) fn message(self, from: NodeId, to: NodeId, kind: &'static str, message: R::Message) {
        let envelope = Envelope { link: Link { from, to }, connection: Connection::Nodes, kind };
        self.send(&envelope, || Packet::Message { from, to, message });
    }

    #[inline]
    pub(super) fn request(self, from: Process, to: NodeId, request: R::Request) {
        let link = Link { from: self.transport.clients, to };
        let envelope = Envelope { link, connection: Connection::Client(from), kind: REQUEST };
        self.send(&envelope, || Packet::Request { from, to, request });
    }

    /// Without a response, the client learns that its connection was refused or has broken.
    #[inline]
    pub(super) fn response(self, from: NodeId, to: Process, response: Option<R::Response>) {
        let link = Link { from, to: self.transport.clients };
        let envelope = Envelope { link, connection: Connection::Client(to), kind: RESPONSE };
        self.send(&envelope, || Packet::Response { from, to, response });
    }

    /// Packets are large. Building one last saves copying it.
    #[inline]
    fn send(mut self, envelope: &Envelope, packet: impl FnOnce() -> Packet<R>) {
        let mut arrives = self.transport.network.send_undisturbed(self.now, envelope);
        match arrives {
            Some(at) => self.queue.schedule(at, Due::Arrives(packet())),
            None => arrives = self.send_under_faults(*envelope, packet()),
        }
        if self.transport.recording == Recording::Events {
            self.record(envelope, arrives);
        }
    }

    #[inline(never)]
    fn send_under_faults(&mut self, envelope: Envelope, packet: Packet<R>) -> Option<SimTime> {
        let mut arrives = None;
        self.transport.network.send(self.now, envelope, packet, |delivery| {
            if let Delivery::Arrives(at, _) = &delivery {
                arrives = Some(*at);
            }
            self.queue.deliver()(delivery);
        });
        arrives
    }

    #[inline(never)]
    fn record(self, envelope: &Envelope, arrives: Option<SimTime>) {
        self.transport.messages.push(Message {
            t: self.now.0.cast_signed(),
            from: envelope.link.from,
            to: envelope.link.to,
            kind: envelope.kind.into(),
            bytes: None,
            body: None,
            arrives: arrives.map(|at| at.0.cast_signed()),
        });
    }
}
