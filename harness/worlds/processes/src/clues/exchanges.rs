//! Finds the request and the reply of an operation among the messages of the clients. Nothing in a message names its operation, so
//! this goes by times, keys and values.

use std::collections::BTreeMap;

use histories::history::Operation;
use record::Moment;
use replication::NodeId;
use report::Run;
use traffic::Decoded;

use super::focus::{answered_values, needle_of};

/// Of the messages during an operation, only so many of the last are looked at.
const CANDIDATES_MAX: usize = 200;

pub(super) struct Exchanges<'a> {
    pub(super) messages: &'a [Decoded],
    run: &'a Run,
    pub(super) clients: Option<NodeId>,
    /// The positions of the messages with data from and to clients.
    of_clients: Vec<usize>,
}

/// The positions of a request and of the last message that has answered it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Exchange {
    pub(super) request: usize,
    pub(super) reply: usize,
}

impl<'a> Exchanges<'a> {
    pub(super) fn of(messages: &'a [Decoded], clients: Option<NodeId>, run: &'a Run) -> Self {
        let is_of_clients = |message: &Decoded| {
            !message.bytes.is_empty()
                && clients.is_some_and(|clients| [message.from, message.to].contains(&clients))
        };
        let of_clients = (0..messages.len()).filter(|position| is_of_clients(&messages[*position])).collect();
        Self { messages, run, clients, of_clients }
    }

    /// The exchange that has ended `operation`. `None` if there is none, or if it may have been with another node.
    pub(super) fn of_operation(&self, operation: &Operation<'_>) -> Option<Exchange> {
        let mut candidates = self.during(operation);
        if let Some(needle) = needle_of(&self.run.history, operation) {
            let is_own = |exchange: &Exchange| self.messages[exchange.request].carries(&needle);
            if let Some(last) = candidates.iter().rfind(|exchange| is_own(exchange)) {
                return Some(*last);
            }
        }
        if let Some(key) = operation.key {
            narrow(&mut candidates, |exchange| self.messages[exchange.request].mentions(&key.0));
        }
        if let Some(value) = answered_values(&self.run.history, operation).last() {
            narrow(&mut candidates, |exchange| self.messages[exchange.reply].mentions(value));
        }
        let last = *candidates.last()?;
        let node = self.node_of(last);
        let is_certain = candidates.iter().all(|other| self.node_of(*other) == node);
        (is_certain || operation.node == Some(node.as_str())).then_some(last)
    }

    pub(super) fn node_of(&self, exchange: Exchange) -> NodeId {
        self.messages[exchange.reply].from
    }

    /// The operations whose node in the journal the messages do not confirm, with the node that has answered if that is known.
    pub(super) fn corrections(&self) -> BTreeMap<u64, Option<NodeId>> {
        let mut corrections = BTreeMap::new();
        // A capture that is full has lost its beginning.
        let first = self.messages.first().map_or(Moment(i64::MAX), |message| message.sent);
        let operations = self.run.history.operations().iter();
        for operation in
            operations.filter(|operation| operation.ret.is_some() && first <= operation.call.into())
        {
            let node = self.of_operation(&operation).map(|exchange| self.node_of(exchange));
            if node.as_ref().map(NodeId::as_str) != operation.node {
                corrections.insert(operation.index.0, node);
            }
        }
        corrections
    }

    /// The exchanges that began and ended within `operation`, in the order in which they ended.
    fn during(&self, operation: &Operation<'_>) -> Vec<Exchange> {
        let Some(end) = operation.completed.map(Moment::from) else { return Vec::new() };
        let position_of =
            |at: Moment| self.of_clients.partition_point(|position| self.messages[*position].sent < at);
        let until = position_of(end);
        let from = position_of(operation.call.into()).max(until.saturating_sub(CANDIDATES_MAX));
        // For each port of a client, its last request and whether that has got a reply. A request may consist of several messages.
        let mut requests: BTreeMap<u16, (Vec<usize>, bool)> = BTreeMap::new();
        let mut replies = BTreeMap::new();
        for &position in &self.of_clients[from..until] {
            let message = &self.messages[position];
            let port = message.channel.client_port;
            if Some(message.from) == self.clients {
                let (parts, is_answered) = requests.entry(port).or_default();
                if std::mem::take(is_answered) {
                    parts.clear();
                }
                parts.push(position);
            } else if let Some((parts, is_answered)) = requests.get_mut(&port)
                && message.arrived.is_some_and(|arrived| arrived <= end)
            {
                *is_answered = true;
                replies.extend(parts.iter().map(|request| (*request, position)));
            }
        }
        let mut exchanges =
            Vec::from_iter(replies.into_iter().map(|(request, reply)| Exchange { request, reply }));
        exchanges.sort_by_key(|exchange| self.messages[exchange.reply].arrived);
        exchanges
    }
}

/// Keeps the `candidates` that are `plausible`, unless none is: the protocol may hide what is looked for.
fn narrow(candidates: &mut Vec<Exchange>, is_plausible: impl Fn(&Exchange) -> bool) {
    if candidates.iter().any(&is_plausible) {
        candidates.retain(is_plausible);
    }
}
