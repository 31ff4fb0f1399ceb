//! The decisive calls of a failing run: a crash, the removal of a value, a takeover without it, the wrong answer and the acknowledgement.

use std::collections::BTreeSet;

use histories::journal::Index;
use record::Moment;
use record::clues::{CallRole, DecisiveCall, Frame, HandledMessage, StepEvent, Traced, ValuePath};
use record::fault::FaultRecord;
use record::message::is_unnamed;
use replication::NodeId;
use report::Run;
use traffic::{Channel, Decoded};

use super::arrivals::Arrivals;
use super::{Action, Observed, ObservedCall, Sources, downtime, shown_at};

const FRAMES_MAX: usize = 12;

/// A process ends within this time after the signal of its crash, and a write is on the network within this time after its call.
const EXIT_DELAY_NS_MAX: i64 = 1_000_000_000;
const SEND_DELAY_NS_MAX: i64 = 1_000_000;

/// A node that crashes so soon after a restart is taken to have crashed in its recovery, and not at a message.
const START_NS_MAX: i64 = 200_000_000;

/// The most telling comes first.
pub(super) fn decisive(sources: &Sources<'_>, path: Option<&ValuePath>) -> Vec<DecisiveCall> {
    let &Sources { run, focus, messages, exchanges, observed, replicas } = sources;
    let arrivals = &Arrivals::of(messages, exchanges.clients);
    let write = focus.write.as_ref().map(|write| write.operation);
    let acknowledgement = write.and_then(|write| reply(CallRole::Acknowledgement, write, sources, arrivals));
    let answer = focus.answer.and_then(|answer| reply(CallRole::WrongAnswer, answer, sources, arrivals));
    let answering = answer.as_ref().map(|answer| answer.node);
    let receipt = path.zip(answering).and_then(|(path, node)| receipt(path, node, arrivals));
    let takeover = path.and_then(|path| takeover(path, arrivals));
    let is_value_available = receipt.is_some()
        || path.zip(answer.as_ref()).is_some_and(|(path, answer)| has_reached_primary(run, path, answer.at));
    let is_fault_of_answer = run.story().lost_between.is_none() || is_value_available && takeover.is_none();
    let change = takeover.or_else(|| last_change(run, arrivals, answer.as_ref()));

    let mut calls = Vec::from_iter(crash(run, observed, arrivals));
    calls.extend(
        observed.zip(path).into_iter().flat_map(|(observed, path)| on_files(run, observed, path, arrivals)),
    );
    if calls.is_empty() && focus.answer.is_none() {
        if let Some((period, observed)) = focus.downtime.as_ref().zip(observed) {
            calls.extend(downtime::calls(period, observed, arrivals));
        }
        calls.extend(last_exchange(run, arrivals));
    }
    // An answer without a value that its node never had only shows the loss.
    let in_order = if is_fault_of_answer {
        [answer, receipt, change, acknowledgement]
    } else if path.is_some_and(|path| is_acknowledged_by_minority(path, replicas.len())) {
        [acknowledgement, change, receipt, answer]
    } else {
        [change, acknowledgement, receipt, answer]
    };
    calls.extend(in_order.into_iter().flatten());
    calls
}

/// Whether `call` has a function, a kind of message, or a new primary.
pub(super) fn says_anything(call: &DecisiveCall) -> bool {
    let names_a_place = |message: &HandledMessage| !is_unnamed(&message.kind) || !message.entered.is_empty();
    call.role == CallRole::Takeover
        || !call.stack.is_empty()
        || !call.entered.is_empty()
        || call.messages.iter().any(names_a_place)
}

/// Whether the value was seen to reach at most half of the replicas before it was acknowledged.
fn is_acknowledged_by_minority(path: &ValuePath, replicas: usize) -> bool {
    let Some(acknowledged) =
        path.steps.iter().find(|step| matches!(step.event, StepEvent::Acknowledged { .. }))
    else {
        return false;
    };
    let is_traced = matches!(path.traced_in, Traced::Messages | Traced::MessagesAndFiles);
    is_traced && 2 * reached_by(path, acknowledged.at).len() <= replicas
}

/// Whether the value had reached the latest primary `at` that time. Another node that answers without it is then out of date.
fn has_reached_primary(run: &Run, path: &ValuePath, at: Moment) -> bool {
    let primaries = run.new_primaries();
    let latest = primaries.iter().rfind(|(since, _)| *since <= at);
    latest.is_some_and(|(_, primary)| reached_by(path, at).contains(primary))
}

fn reached_by(path: &ValuePath, at: Moment) -> BTreeSet<NodeId> {
    let receivers = path.steps.iter().filter_map(|step| match step.event {
        StepEvent::Sent { to, arrived: Some(arrived), .. } if arrived <= at => Some(to),
        _ => None,
    });
    receivers.collect()
}

fn crash(run: &Run, observed: Option<&Observed>, arrivals: &Arrivals<'_>) -> Option<DecisiveCall> {
    let exit = run.results.exits.first()?;
    let mut at = Moment::after_begin(exit.at_ns);
    let mut stack = run.backtrace(exit);
    let is_its_signal = |call: &&ObservedCall| {
        (call.node, &call.action) == (exit.node, &Action::CrashSignal)
            && (at.minus(EXIT_DELAY_NS_MAX)..=at).contains(&call.at)
    };
    if let Some(signal) = observed.and_then(|observed| observed.calls.iter().rfind(is_its_signal)) {
        at = signal.at;
        if stack.len() < signal.stack.len() {
            stack = innermost(&signal.stack);
        }
    }
    let is_recent_restart = |fault: &FaultRecord| {
        fault.is_kill()
            && fault.hits(exit.node.as_str())
            && (fault.end()..fault.end().plus(START_NS_MAX)).contains(&at)
    };
    let is_starting = run.results.applied_faults().any(is_recent_restart);
    let messages = if is_starting { Vec::new() } else { Vec::from_iter(arrivals.last_before(exit.node, at)) };
    Some(DecisiveCall { messages, stack, ..DecisiveCall::new(CallRole::Crash, exit.node, at) })
}

/// The first removal, and the first write that a power loss has found unsynced.
fn on_files(run: &Run, observed: &Observed, path: &ValuePath, arrivals: &Arrivals<'_>) -> Vec<DecisiveCall> {
    let call_of = |role: CallRole, node: NodeId, at: Moment| {
        let call = observed.calls.iter().find(|call| (call.node, call.at) == (node, at))?;
        let messages = Vec::from_iter(arrivals.last_before(node, at));
        Some(DecisiveCall { messages, stack: innermost(&call.stack), ..DecisiveCall::new(role, node, at) })
    };
    let removal = path.steps.iter().find_map(|step| match step.event {
        StepEvent::Removed { node, .. } => call_of(CallRole::Removal, node, step.at),
        _ => None,
    });
    let unsynced_write = path.steps.iter().find_map(|step| match step.event {
        StepEvent::Written { node, synced, .. } if has_lost_power(run, node, step.at, synced) => {
            call_of(CallRole::UnsyncedWrite, node, step.at)
        }
        _ => None,
    });
    removal.into_iter().chain(unsynced_write).collect()
}

/// Whether `node` has lost power between a write and its sync.
fn has_lost_power(run: &Run, node: NodeId, written: Moment, synced: Option<Moment>) -> bool {
    let faults =
        run.results.applied_faults().filter(|fault| fault.losses.iter().any(|loss| loss.node == node));
    // A fault of a disk ends with its power loss.
    let mut losses = faults.map(|fault| if fault.is_kill() { fault.begin() } else { fault.end() });
    losses.any(|loss| written < loss && synced.is_none_or(|synced| loss < synced))
}

/// The first message of another node that has brought the value to `node`.
fn receipt(path: &ValuePath, node: NodeId, arrivals: &Arrivals<'_>) -> Option<DecisiveCall> {
    let message = path.steps.iter().find_map(|step| match step.event {
        StepEvent::Sent { to, arrived: Some(arrived), .. } if to == node => {
            arrivals.arrived_at(node, arrived)
        }
        _ => None,
    })?;
    let at = message.arrived;
    Some(DecisiveCall { messages: vec![message], ..DecisiveCall::new(CallRole::Receipt, node, at) })
}

/// The first node that has become primary after the acknowledgement, and before the value had reached it.
fn takeover(path: &ValuePath, arrivals: &Arrivals<'_>) -> Option<DecisiveCall> {
    let mut later =
        path.steps.iter().skip_while(|step| !matches!(step.event, StepEvent::Acknowledged { .. }));
    let (node, at) = later.find_map(|step| match step.event {
        StepEvent::BecamePrimary { node } if !reached_by(path, step.at).contains(&node) => {
            Some((node, step.at))
        }
        _ => None,
    })?;
    Some(election(CallRole::Takeover, node, at, arrivals))
}

/// The last election before the failure showed. If the logs name no primaries, that is the last exchange of messages that the nodes
/// did not have before the first fault.
fn last_change(run: &Run, arrivals: &Arrivals<'_>, answer: Option<&DecisiveCall>) -> Option<DecisiveCall> {
    let first_fault = run.results.applied_faults().map(FaultRecord::begin).min()?;
    let period = first_fault..=answer.map_or_else(|| shown_at(run), |answer| answer.at);
    if let Some(&(at, node)) = run.new_primaries().iter().rfind(|(at, _)| period.contains(at)) {
        return Some(election(CallRole::NewPrimary, node, at, arrivals));
    }
    let messages = arrivals.last_unusual(&period, answer.map(|answer| answer.node));
    let &HandledMessage { to: node, arrived: at, .. } = messages.last()?;
    Some(DecisiveCall { messages, ..DecisiveCall::new(CallRole::UnusualExchange, node, at) })
}

/// A system that is stuck repeats the exchange that makes no progress.
fn last_exchange(run: &Run, arrivals: &Arrivals<'_>) -> Option<DecisiveCall> {
    let messages = arrivals.last_exchange(shown_at(run));
    let &HandledMessage { to: node, arrived: at, .. } = messages.last()?;
    Some(DecisiveCall { messages, ..DecisiveCall::new(CallRole::LastExchange, node, at) })
}

fn election(role: CallRole, node: NodeId, at: Moment, arrivals: &Arrivals<'_>) -> DecisiveCall {
    DecisiveCall {
        messages: arrivals.chain_before(node, Moment(0)..=at),
        ..DecisiveCall::new(role, node, at)
    }
}

fn reply(
    role: CallRole,
    operation: Index,
    sources: &Sources<'_>,
    arrivals: &Arrivals<'_>,
) -> Option<DecisiveCall> {
    let operation = sources.run.operation(operation).filter(|operation| operation.ret.is_some())?;
    let exchange = sources.exchanges.of_operation(&operation)?;
    let [request, reply] = [exchange.request, exchange.reply].map(|position| &sources.messages[position]);
    let send = sources.observed.and_then(|observed| send_of(reply, observed));
    let stack = send.map(|call| innermost(&call.stack)).unwrap_or_default();
    let messages = arrivals.of_exchange(request, reply);
    Some(DecisiveCall { messages, stack, ..DecisiveCall::new(role, reply.from, reply.sent) })
}

/// The call that has written `message` to its connection.
pub(super) fn send_of<'a>(message: &Decoded, observed: &'a Observed) -> Option<&'a ObservedCall> {
    let Channel { client_port, server_port, .. } = message.channel;
    let actions = [
        Action::Sent { local_port: server_port, peer_port: client_port },
        Action::Sent { local_port: client_port, peer_port: server_port },
    ];
    let times = message.sent.minus(SEND_DELAY_NS_MAX)..=message.sent;
    let mut calls = observed.calls.iter();
    calls
        .rfind(|call| call.node == message.from && actions.contains(&call.action) && times.contains(&call.at))
}

fn innermost(stack: &[Frame]) -> Vec<Frame> {
    stack.iter().take(FRAMES_MAX).cloned().collect()
}
