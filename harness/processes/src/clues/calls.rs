//! The decisive calls of a failing run: a crash, the removal of a value, a takeover without it, the wrong answer and the acknowledgement.

use histories::journal::Index;
use record::clues::{CallRole, DecisiveCall, Frame, StepEvent, ValuePath};
use record::message::{is_reply, is_unnamed};
use record::{Moment, NodeId};
use report::Run;
use traffic::Decoded;

use super::exchanges::Exchanges;
use super::{Action, Focus, Observed, ObservedCall};

/// The most frames of a stack, and the most functions that are listed as entered.
const FRAMES_MAX: usize = 12;

/// A process ends within this time after the signal of its crash, and a write is on the network within this time after its call.
const EXIT_DELAY_NS_MAX: i64 = 1_000_000_000;
const SEND_DELAY_NS_MAX: i64 = 1_000_000;

/// The messages of an election are those of this time before its end. Kinds that closely follow the write are routine.
const TAKEOVER_NS: i64 = 100_000_000;
const ROUTINE_NS: i64 = 10_000_000;

/// The most telling comes first.
pub(super) fn decisive(
    run: &Run,
    focus: &Focus,
    exchanges: &Exchanges<'_>,
    observed: Option<&Observed>,
    path: Option<&ValuePath>,
) -> Vec<DecisiveCall> {
    let mut calls = Vec::from_iter(crash(run, observed));
    calls.extend(observed.zip(path).into_iter().flat_map(|(observed, path)| on_files(run, observed, path)));
    calls.extend(path.and_then(|path| takeover(path, exchanges)));
    let write = focus.write.as_ref().map(|write| write.operation);
    let acknowledgement =
        write.and_then(|write| reply(CallRole::Acknowledgement, write, run, exchanges, observed));
    let answer =
        focus.answer.and_then(|answer| reply(CallRole::WrongAnswer, answer, run, exchanges, observed));
    // A stale answer is the fault of its handler. An answer without a lost write only shows the loss.
    if run.story().lost_between.is_some() {
        calls.extend(acknowledgement.into_iter().chain(answer));
    } else {
        calls.extend(answer.into_iter().chain(acknowledgement));
    }
    calls
}

fn crash(run: &Run, observed: Option<&Observed>) -> Option<DecisiveCall> {
    let exit = run.results.exits.first()?;
    let at = Moment::after_begin(exit.at_ns);
    let mut stack = run.backtrace(exit);
    let is_its_signal = |call: &&ObservedCall| {
        (call.node, &call.action) == (exit.node, &Action::CrashSignal)
            && (at.minus(EXIT_DELAY_NS_MAX)..=at).contains(&call.at)
    };
    if let Some(signal) = observed.and_then(|observed| observed.calls.iter().rfind(is_its_signal))
        && stack.len() < signal.stack.len()
    {
        stack = innermost(&signal.stack);
    }
    let call = DecisiveCall {
        role: CallRole::Crash,
        node: exit.node,
        at,
        request: None,
        stack,
        messages: Vec::new(),
        entered: Vec::new(),
    };
    (!call.stack.is_empty()).then_some(call)
}

/// The first removal, and the first write that a power loss has found unsynced.
fn on_files(run: &Run, observed: &Observed, path: &ValuePath) -> Vec<DecisiveCall> {
    let mut calls: Vec<DecisiveCall> = Vec::new();
    for step in &path.steps {
        let (role, node) = match step.event {
            StepEvent::Removed { node, .. } => (CallRole::Removal, node),
            StepEvent::Written { node, synced, .. } => {
                let mut losses = run
                    .results
                    .applied_faults()
                    .filter(|fault| fault.ends_with_power_loss() && fault.hits(node.as_str()));
                if !losses
                    .any(|loss| step.at < loss.end() && synced.is_none_or(|synced| loss.begin() < synced))
                {
                    continue;
                }
                (CallRole::UnsyncedWrite, node)
            }
            _ => continue,
        };
        let call = observed
            .calls
            .iter()
            .find(|call| (call.node, call.at) == (node, step.at) && !call.stack.is_empty());
        if let Some(call) = call
            && calls.iter().all(|known| known.role != role)
        {
            calls.push(DecisiveCall {
                role,
                node,
                at: call.at,
                request: None,
                stack: innermost(&call.stack),
                messages: Vec::new(),
                entered: Vec::new(),
            });
        }
    }
    calls.sort_by_key(|call| call.role != CallRole::Removal);
    calls
}

/// The first node that has become primary after the acknowledgement, and before the value had reached it.
fn takeover(path: &ValuePath, exchanges: &Exchanges<'_>) -> Option<DecisiveCall> {
    let mut later =
        path.steps.iter().skip_while(|step| !matches!(step.event, StepEvent::Acknowledged { .. }));
    let has_reached = |node: NodeId, at: Moment| {
        path.steps.iter().any(|step| matches!(step.event, StepEvent::Sent { to, arrived: Some(arrived), .. } if to == node && arrived <= at))
    };
    let (node, at) = later.find_map(|step| match step.event {
        StepEvent::BecamePrimary { node } if !has_reached(node, step.at) => Some((node, step.at)),
        _ => None,
    })?;
    let between_nodes = || {
        let all = exchanges.messages.iter().filter(|message| !message.bytes.is_empty());
        all.filter(|message| {
            ![message.from, message.to].into_iter().any(|host| Some(host) == exchanges.clients)
        })
    };
    let carried = path.steps.iter().find(|step| matches!(step.event, StepEvent::Sent { .. }))?.at;
    let is_routine = |kind: &str| {
        between_nodes().any(|message| {
            message.kind == kind && (carried..=carried.plus(ROUTINE_NS)).contains(&message.sent)
        })
    };
    let mut messages: Vec<String> = Vec::new();
    for message in between_nodes().filter(|message| (at.minus(TAKEOVER_NS)..=at).contains(&message.sent)) {
        let is_wanted = [message.from, message.to].contains(&node)
            && !is_reply(&message.kind)
            && !is_unnamed(&message.kind);
        if is_wanted && !messages.contains(&message.kind) && !is_routine(&message.kind) {
            messages.push(message.kind.clone());
        }
    }
    messages.truncate(FRAMES_MAX);
    let call = DecisiveCall {
        role: CallRole::Takeover,
        node,
        at,
        request: None,
        messages,
        stack: Vec::new(),
        entered: Vec::new(),
    };
    (!call.messages.is_empty()).then_some(call)
}

fn reply(
    role: CallRole,
    operation: Index,
    run: &Run,
    exchanges: &Exchanges<'_>,
    observed: Option<&Observed>,
) -> Option<DecisiveCall> {
    let operation = run.operation(operation).filter(|operation| operation.ret.is_some())?;
    let exchange = exchanges.of_operation(&operation)?;
    let [request, reply] = [exchange.request, exchange.reply].map(|position| &exchanges.messages[position]);
    let stack = observed
        .and_then(|observed| send_of(reply, observed))
        .map(|call| innermost(&call.stack))
        .unwrap_or_default();
    let entered = observed.map(|observed| entered_between(request, reply, observed)).unwrap_or_default();
    let request = (!is_unnamed(&request.kind)).then(|| request.kind.clone());
    let says_anything = request.is_some() || !stack.is_empty() || !entered.is_empty();
    says_anything.then_some(DecisiveCall {
        role,
        node: reply.from,
        at: reply.sent,
        request,
        messages: Vec::new(),
        stack,
        entered,
    })
}

fn send_of<'a>(reply: &Decoded, observed: &'a Observed) -> Option<&'a ObservedCall> {
    let action = Action::Sent { local_port: reply.channel.server_port, peer_port: reply.channel.client_port };
    let times = reply.sent.minus(SEND_DELAY_NS_MAX)..=reply.sent;
    observed
        .calls
        .iter()
        .rfind(|call| call.node == reply.from && call.action == action && times.contains(&call.at))
}

fn entered_between(request: &Decoded, reply: &Decoded, observed: &Observed) -> Vec<Frame> {
    let times = request.arrived.unwrap_or(reply.sent)..=reply.sent;
    let mut frames: Vec<Frame> = Vec::new();
    for entered in
        observed.entered.iter().filter(|entered| entered.node == reply.from && times.contains(&entered.at))
    {
        if frames.len() < FRAMES_MAX && !frames.contains(&entered.frame) {
            frames.push(entered.frame.clone());
        }
    }
    frames
}

fn innermost(stack: &[Frame]) -> Vec<Frame> {
    stack.iter().take(FRAMES_MAX).cloned().collect()
}
