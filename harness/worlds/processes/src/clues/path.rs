//! Follows the value of one write through messages and files, from its call until the failure showed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use histories::history::Operation;
use record::Moment;
use record::clues::{Step, StepEvent, Traced, ValuePath};
use replication::NodeId;
use report::Run;
use traffic::{Decoded, Needle};

use super::{Action, Observed, ObservedCall, Sources};

/// The most requests of the client, files of a node, and faults or changes of the primary that a path lists.
const REQUESTS_MAX: usize = 4;
const FILES_MAX: usize = 2;
const EVENTS_MAX: usize = 4;

/// The path, and the positions of the messages on it. `None` if the failure is not about a write.
pub(super) fn follow(sources: &Sources<'_>) -> Option<(ValuePath, Vec<usize>)> {
    let &Sources { run, focus, messages, exchanges, observed, replicas } = sources;
    let write = focus.write.as_ref()?;
    let operation = run.operation(write.operation)?;
    let answer = focus.answer.and_then(|index| run.operation(index));
    let period = Moment::from(operation.call)
        ..=answer.and_then(|answer| answer.completed).map_or(Moment(i64::MAX), Moment::from);
    let mut path = ValuePath {
        operation: write.operation,
        value: write.needle.value.clone(),
        traced_in: if observed.is_some() { Traced::MessagesAndFiles } else { Traced::Messages },
        steps: Vec::new(),
        not_reached: Vec::new(),
    };
    let carriers = carriers_of(&write.needle, messages, exchanges.clients, *period.end());
    let first = carriers.first().map(|position| &messages[*position]);
    if first.is_some_and(|first| first.sent < *period.start()) {
        return Some((ValuePath { traced_in: Traced::NotUnique, ..path }, Vec::new()));
    }
    if first.is_none_or(|first| Some(first.from) != exchanges.clients) {
        return Some((ValuePath { traced_in: Traced::NotRecognised, ..path }, Vec::new()));
    }
    let has_reached = |node: &NodeId| {
        let mut to_node =
            carriers.iter().map(|position| &messages[*position]).filter(|message| message.to == *node);
        to_node.any(|message| message.arrived.is_some_and(|at| period.contains(&at)))
    };
    path.not_reached = replicas.iter().filter(|node| !has_reached(node)).copied().collect();
    let listed = first_on_each_link(&carriers, messages, exchanges.clients);
    path.steps.extend(listed.iter().map(|position| sent(&messages[*position])));
    if let Some(observed) = observed {
        path.steps.extend(in_files(observed, &period));
    }
    path.steps.extend(around(run, &period));
    if operation.answer().is_some() {
        path.steps.push(at_end_of(&operation, StepEvent::Acknowledged { node: node_of(&operation) }));
    }
    if let Some(answer) = answer {
        let operation = run.describe(answer.index);
        path.steps.push(at_end_of(&answer, StepEvent::Answered { node: node_of(&answer), operation }));
    }
    path.steps.sort_by_key(|step| step.at);
    Some((path, listed))
}

/// The positions of the messages to nodes that have the value, until the time `last`.
fn carriers_of(needle: &Needle, messages: &[Decoded], clients: Option<NodeId>, last: Moment) -> Vec<usize> {
    let carries =
        |message: &Decoded| message.sent <= last && Some(message.to) != clients && message.carries(needle);
    (0..messages.len()).filter(|position| carries(&messages[*position])).collect()
}

/// Between nodes, the first message of each link, and the first that has arrived.
fn first_on_each_link(carriers: &[usize], messages: &[Decoded], clients: Option<NodeId>) -> Vec<usize> {
    let mut has_arrived: BTreeMap<[NodeId; 2], bool> = BTreeMap::new();
    let mut requests = Vec::new();
    let mut listed = Vec::new();
    for &position in carriers {
        let Decoded { from, to, arrived, .. } = messages[position];
        if Some(from) == clients {
            requests.push(position);
            continue;
        }
        let before = has_arrived.get(&[from, to]).copied();
        if before.is_none_or(|before| !before && arrived.is_some()) {
            has_arrived.insert([from, to], arrived.is_some());
            listed.push(position);
        }
    }
    if REQUESTS_MAX < requests.len() {
        requests.drain(REQUESTS_MAX / 2..requests.len() - REQUESTS_MAX / 2);
    }
    [requests, listed].concat()
}

fn sent(message: &Decoded) -> Step {
    let &Decoded { from, to, sent, arrived, .. } = message;
    Step { at: sent, event: StepEvent::Sent { from, to, kind: message.kind.clone(), arrived } }
}

/// For each node, the first write to each of its first files, and the removal that no write has followed.
fn in_files(observed: &Observed, period: &RangeInclusive<Moment>) -> Vec<Step> {
    let mut by_node: BTreeMap<NodeId, Vec<&ObservedCall>> = BTreeMap::new();
    for call in observed.calls.iter().filter(|call| period.contains(&call.at)) {
        by_node.entry(call.node).or_default().push(call);
    }
    let mut steps = Vec::new();
    for (node, calls) in by_node {
        let mut files = BTreeSet::new();
        let mut removal = None;
        for (position, call) in calls.iter().enumerate() {
            match &call.action {
                Action::Wrote { file } => {
                    removal = None;
                    if files.len() < FILES_MAX && files.insert(file) {
                        let synced = first_sync(file, &calls[position..]);
                        steps.push(Step {
                            at: call.at,
                            event: StepEvent::Written { node, file: file.clone(), synced },
                        });
                    }
                }
                Action::Removed { file, how } => {
                    removal = Some(Step {
                        at: call.at,
                        event: StepEvent::Removed { node, file: file.clone(), how: *how },
                    });
                }
                Action::Synced { .. }
                | Action::Sent { .. }
                | Action::CrashSignal
                | Action::Sampled { .. } => {}
            }
        }
        steps.extend(removal);
    }
    steps
}

/// The first sync of `file` among the `later` calls, or of a name that it has got since.
fn first_sync(file: &str, later: &[&ObservedCall]) -> Option<Moment> {
    let was_written =
        |name: &str| later.iter().any(|call| matches!(&call.action, Action::Wrote { file } if file == name));
    let covers = |call: &&&ObservedCall| matches!(&call.action, Action::Synced { file: synced } if synced == file || !was_written(synced));
    later.iter().find(covers).map(|call| call.at)
}

/// The faults and the changes of the primary.
fn around(run: &Run, period: &RangeInclusive<Moment>) -> Vec<Step> {
    let faults = run
        .results
        .applied_faults()
        .filter(|fault| period.contains(&fault.begin()) || fault.is_on(*period.start()));
    let faults =
        faults.map(|fault| Step { at: fault.begin(), event: StepEvent::Fault { label: fault.label() } });
    let primaries = run.new_primaries().into_iter().filter(|(at, _)| period.contains(at));
    let primaries = primaries.map(|(at, node)| Step { at, event: StepEvent::BecamePrimary { node } });
    faults.take(EVENTS_MAX).chain(primaries.take(EVENTS_MAX)).collect()
}

fn at_end_of(operation: &Operation<'_>, event: StepEvent) -> Step {
    Step { at: operation.completed.unwrap_or(operation.call).into(), event }
}

fn node_of(operation: &Operation<'_>) -> Option<NodeId> {
    operation.node?.parse().ok()
}
