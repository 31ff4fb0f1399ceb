//! What the programs did at the end of a downtime: where their threads were, and what they ran without a message.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use record::Moment;
use record::clues::{CallRole, DecisiveCall};
use record::fault::CLIENTS;
use replication::NodeId;

use super::arrivals::Arrivals;
use super::functions::largest;
use super::{Action, Observed, ObservedCall};

/// So many stacks of servers are reported, and the timers of so many nodes.
const STACKS_MAX: usize = 3;
const TIMERS_MAX: usize = 2;

/// A function that is entered so long after the last arrival at its node does not handle that message.
const QUIET_NS_MIN: i64 = 10_000_000;

/// The most telling comes first. A client is a suspect only if its requests reach no node.
pub(super) fn calls(
    period: &Range<Moment>,
    observed: &Observed,
    arrivals: &Arrivals<'_>,
) -> Vec<DecisiveCall> {
    let (of_clients, of_servers): (Vec<_>, Vec<_>) =
        new_stacks(period.end, observed).into_iter().map(wait).partition(is_of_client);
    let (work_of_clients, mut timers): (Vec<_>, Vec<_>) =
        work_without_message(period, observed, arrivals).into_iter().partition(is_of_client);
    timers.truncate(TIMERS_MAX);

    let mut calls = Vec::from_iter(of_servers.into_iter().take(STACKS_MAX));
    if !arrivals.has_request_in(&(period.start..=period.end)) {
        // A client with only its main function on the stack waits for its next operation.
        let busy_client = of_clients.into_iter().find(|call| 1 < call.stack.len());
        calls.extend(busy_client.or_else(|| work_of_clients.into_iter().next()));
    }
    calls.extend(timers);
    calls
}

fn is_of_client(call: &DecisiveCall) -> bool {
    call.node.as_str() == CLIENTS
}

fn wait(sample: &ObservedCall) -> DecisiveCall {
    DecisiveCall { stack: sample.stack.clone(), ..DecisiveCall::new(CallRole::Wait, sample.node, sample.at) }
}

/// The distinct stacks `at` that time that no program had before the first request. A thread that waits for a lock only suffers
/// from its holder, so it comes last.
fn new_stacks(at: Moment, observed: &Observed) -> Vec<&ObservedCall> {
    let samples = observed.calls.iter().filter(|call| matches!(call.action, Action::Sampled { .. }));
    let (mut late, idle): (Vec<_>, Vec<_>) = samples.partition(|sample| sample.at == at);
    let mut known = BTreeSet::from_iter(idle.into_iter().map(place_of));
    late.sort_by_key(|it| (it.action == Action::Sampled { waits_for_lock: true }, Reverse(it.stack.len())));
    late.retain(|sample| !sample.stack.is_empty() && known.insert(place_of(sample)));
    late
}

/// With the line of the innermost, because an event loop may wait at several.
fn place_of(sample: &ObservedCall) -> (Vec<&str>, Option<&str>) {
    let line = sample.stack.first().and_then(|frame| frame.source.as_deref());
    (sample.stack.iter().map(|frame| frame.function.as_str()).collect(), line)
}

/// The functions that each host entered while it got no message. Of hosts with the same largest function, only the first is listed.
fn work_without_message(
    period: &Range<Moment>,
    observed: &Observed,
    arrivals: &Arrivals<'_>,
) -> Vec<DecisiveCall> {
    let unprompted = Vec::from_iter(observed.entered.iter().filter(|entered| {
        period.contains(&entered.at)
            && !arrivals.has_any_at(entered.node, &(entered.at.minus(QUIET_NS_MIN)..=entered.at))
    }));
    let mut calls: Vec<DecisiveCall> = Vec::new();
    for node in BTreeSet::<NodeId>::from_iter(unprompted.iter().map(|entered| entered.node)) {
        let entered = largest(unprompted.iter().copied().filter(|entered| entered.node == node).collect());
        if !entered.is_empty() && calls.iter().all(|call| call.entered.first() != entered.first()) {
            calls.push(DecisiveCall { entered, ..DecisiveCall::new(CallRole::Timer, node, period.end) });
        }
    }
    calls
}
