//! Finds the messages that came before a moment at a node. Nothing here knows a protocol, so "before" is only an order in time.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use record::Moment;
use record::clues::HandledMessage;
use record::message::{HELLO, is_unnamed};
use replication::NodeId;
use traffic::Decoded;

/// A node that has sent nothing so long after an arrival is taken to have handled the message.
const HANDLING_NS_MAX: i64 = 20_000_000;

/// A message that arrived longer before a moment is unlikely to be its cause.
const REACTION_NS_MAX: i64 = 200_000_000;

/// A request and its reply.
const CHAIN_LENGTH_MAX: usize = 2;

/// An unusual exchange, such as an election, has at most so many shapes of messages.
const UNUSUAL_SHAPES_MAX: usize = 4;

/// The messages with data that have reached a node.
pub(super) struct Arrivals<'a> {
    /// In the order of their arrival.
    arrivals: Vec<Arrival<'a>>,
    /// In the order in which they were sent.
    sent: &'a [Decoded],
    clients: Option<NodeId>,
}

#[derive(Clone, Copy)]
struct Arrival<'a> {
    at: Moment,
    message: &'a Decoded,
}

/// What tells one type of message from another.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Shape<'a> {
    Kind(&'a str),
    FirstField(&'a str),
    FirstByte(Option<u8>),
}

impl<'a> Arrivals<'a> {
    pub(super) fn of(sent: &'a [Decoded], clients: Option<NodeId>) -> Self {
        let to_nodes = sent.iter().filter(|message| has_data(message) && Some(message.to) != clients);
        let mut arrivals =
            Vec::from_iter(to_nodes.filter_map(|message| Some(Arrival { at: message.arrived?, message })));
        arrivals.sort_by_key(|arrival| arrival.at);
        Self { arrivals, sent, clients }
    }

    /// The last message that `node` got before it acted `at` that time, from a client or from another node.
    pub(super) fn last_before(&self, node: NodeId, at: Moment) -> Option<HandledMessage> {
        let last =
            self.within(&(at.minus(REACTION_NS_MAX)..=at)).rfind(|arrival| arrival.message.to == node)?;
        Some(last.handled_at(at))
    }

    /// The last message that `node` got from another node in `period`, after the last one that its sender got from `node`.
    pub(super) fn chain_before(&self, node: NodeId, period: RangeInclusive<Moment>) -> Vec<HandledMessage> {
        let mut chain: Vec<HandledMessage> = Vec::new();
        let mut receiver = node;
        let mut reaction = *period.end();
        while chain.len() < CHAIN_LENGTH_MAX {
            let recent = reaction.minus(REACTION_NS_MAX).max(*period.start())..=reaction;
            let is_link = |arrival: &Arrival<'_>| {
                arrival.message.to == receiver && (chain.is_empty() || arrival.message.from == node)
            };
            let Some(link) = self.between_nodes(&recent).rfind(is_link) else { break };
            chain.insert(0, link.handled_at(reaction));
            receiver = link.message.from;
            reaction = link.message.sent;
        }
        chain
    }

    /// The `request` of a client, and the messages between the nodes that came before its `reply`.
    pub(super) fn of_exchange(&self, request: &Decoded, reply: &Decoded) -> Vec<HandledMessage> {
        let Some(at) = request.arrived else { return Vec::new() };
        let request = Arrival { at, message: request };
        let mut chain = self.chain_before(reply.from, at..=reply.sent);
        chain
            .insert(0, if chain.is_empty() { request.handled_at(reply.sent) } else { self.handled(request) });
        chain
    }

    /// The last message between two nodes until `end`, after the last one in the other direction.
    pub(super) fn last_exchange(&self, end: Moment) -> Vec<HandledMessage> {
        let Some(last) = self.between_nodes(&(Moment(0)..=end)).next_back() else { return Vec::new() };
        let mut chain = self.chain_before(last.message.to, Moment(0)..=last.at);
        chain.pop();
        chain.push(self.handled(last));
        chain
    }

    /// The message that has reached `node` exactly `at` that time.
    pub(super) fn arrived_at(&self, node: NodeId, at: Moment) -> Option<HandledMessage> {
        self.between_nodes(&(at..=at)).find(|arrival| arrival.message.to == node).map(|it| self.handled(it))
    }

    /// The last message in `period` of each shape that the nodes did not exchange in the load before `period`. If
    /// `node` is given, only its messages count.
    pub(super) fn last_unusual(
        &self,
        period: &RangeInclusive<Moment>,
        node: Option<NodeId>,
    ) -> Vec<HandledMessage> {
        let before = Moment(0)..=*period.start();
        let mut known = BTreeSet::from_iter(self.between_nodes(&before).map(Arrival::shape));
        let is_of_node = |Arrival { message, .. }: &Arrival<'_>| {
            node.is_none_or(|node| [message.from, message.to].contains(&node))
        };
        let mut exchange: Vec<HandledMessage> = Vec::new();
        for arrival in self.between_nodes(period).rev().filter(is_of_node) {
            if exchange.len() == UNUSUAL_SHAPES_MAX {
                break;
            }
            let is_new = known.insert(arrival.shape());
            if is_new {
                exchange.insert(0, self.handled(arrival));
            }
        }
        exchange
    }

    pub(super) fn has_request_in(&self, period: &RangeInclusive<Moment>) -> bool {
        self.within(period).any(|arrival| Some(arrival.message.from) == self.clients)
    }

    pub(super) fn has_any_at(&self, node: NodeId, period: &RangeInclusive<Moment>) -> bool {
        self.within(period).any(|arrival| arrival.message.to == node)
    }

    fn within(
        &self,
        period: &RangeInclusive<Moment>,
    ) -> impl DoubleEndedIterator<Item = Arrival<'a>> + use<'a, '_> {
        let from = self.arrivals.partition_point(|arrival| arrival.at < *period.start());
        let until = self.arrivals.partition_point(|arrival| arrival.at <= *period.end());
        self.arrivals[from..until.max(from)].iter().copied()
    }

    fn between_nodes(
        &self,
        period: &RangeInclusive<Moment>,
    ) -> impl DoubleEndedIterator<Item = Arrival<'a>> + use<'a, '_> {
        self.within(period).filter(|arrival| Some(arrival.message.from) != self.clients)
    }

    /// The next message of its receiver ends the handling of `arrival`.
    fn handled(&self, arrival: Arrival<'_>) -> HandledMessage {
        let latest = arrival.at.plus(HANDLING_NS_MAX);
        let later = &self.sent[self.sent.partition_point(|message| message.sent <= arrival.at)..];
        let mut soon = later.iter().take_while(|message| message.sent < latest);
        let next = soon.find(|message| message.from == arrival.message.to && has_data(message));
        arrival.handled_at(next.map_or(latest, |next| next.sent))
    }
}

impl<'a> Arrival<'a> {
    fn shape(self) -> Shape<'a> {
        let Decoded { kind, text, bytes, .. } = self.message;
        if !is_unnamed(kind) {
            return Shape::Kind(kind);
        }
        match text.split_once('=').and_then(|(before, _)| before.rsplit([' ', '{']).next()) {
            Some(field) if field.starts_with(char::is_alphabetic) => Shape::FirstField(field),
            Some(_) | None => Shape::FirstByte(bytes.first().copied()),
        }
    }

    fn handled_at(self, handled: Moment) -> HandledMessage {
        let Decoded { from, to, kind, .. } = self.message;
        HandledMessage {
            from: *from,
            to: *to,
            kind: kind.clone(),
            arrived: self.at,
            handled,
            entered: Vec::new(),
            caller: Vec::new(),
        }
    }
}

fn has_data(message: &Decoded) -> bool {
    !message.bytes.is_empty() && message.kind != HELLO
}
