//! The nemesis `outage`: the only fault of a run, which may last for most of it.
//!
//! Retry limits, periodic tasks and idle timeouts take minutes, and a later restart would cure a program that has given up.

use std::time::Duration;

use replication::NodeId;

use super::script::Script;
use crate::fault::{ConnectionFault, Fault, Shape};

/// So many of the first turns have the longest outage, because a short search gets no further.
const LONGEST_TURNS: usize = 3;

/// Shorter timers fire during most faults anyway.
const TIMER_MIN: Duration = Duration::from_secs(2);

/// An outage that is aimed at a timer begins at least so long before it, and one that outlasts a timer ends so long after it.
const TIMER_MARGIN: Duration = Duration::from_millis(500);

/// A program that backs off sets one timer after another. An outage outlasts at most so many.
const OUTLASTED_TIMERS_MAX: u32 = 8;

struct Outage {
    fault: Fault,
    nodes: Vec<NodeId>,
}

pub(super) async fn run(script: Script) {
    let config = script.config();
    // The load goes on for long enough to show whether the clients recover.
    let end = script.window().end - config.recovery.mul_f64(1.5).min(config.time_limit / 3);
    let time_left = || end.saturating_sub(script.now());
    script.sleep(script.scaled(script.window().start, 1.0..=2.0)).await;

    let turn = usize::from(script.choices().outage);
    if LONGEST_TURNS <= turn && script.one_in(2) {
        let quiet_max = time_left().mul_f64(0.8);
        let before_timer = script.pick(&timers_within(&script, quiet_max)).map(|timer| timer - TIMER_MARGIN);
        script.sleep(before_timer.unwrap_or_else(|| script.scaled(quiet_max, 0.0..=1.0))).await;
    }
    let outages = outages(&script);
    for Outage { fault, nodes } in outages.iter().cycle().skip(turn).take(outages.len()) {
        let injected = script.begin(*fault, script.target(nodes)).await;
        if injected.is_some() {
            break;
        }
    }

    if turn < LONGEST_TURNS || script.one_in(2) {
        script.sleep(time_left()).await;
        return;
    }
    script.sleep((2 * TIMER_MARGIN + script.up_to(time_left())).min(time_left())).await;
    for _ in 0..script.number(1..=OUTLASTED_TIMERS_MAX) {
        let Some(timer) = timers_within(&script, time_left()).into_iter().max() else { break };
        script.sleep(timer + TIMER_MARGIN).await;
    }
}

/// The times until those timers of the programs fire that an outage can cover within `limit`.
fn timers_within(script: &Script, limit: Duration) -> Vec<Duration> {
    let mut timers = script.observed().snapshot.timers.clone();
    timers.retain(|timer| TIMER_MIN <= *timer && *timer + TIMER_MARGIN < limit);
    timers
}

/// The possible outages, those first that programs most often get wrong.
fn outages(script: &Script) -> Vec<Outage> {
    let replicas = script.replicas();
    let roles = script.config().roster.layout.roles.iter().map(|role| role.nodes.clone());
    let groups = Vec::from_iter(roles.chain([replicas.clone()]));
    let primary = if script.can_fail_over() { script.primary() } else { None };
    let of_groups = |fault| groups.iter().map(move |nodes| Outage { fault, nodes: nodes.clone() });
    let of_node = |fault, node: Option<NodeId>| node.map(|node| Outage { fault, nodes: vec![node] });
    let backup = script.pick(&script.replicas_except(primary.as_slice()));

    let mut outages = Vec::from_iter(of_node(Fault::Pause, primary));
    outages.extend(of_groups(Fault::Kill));
    outages.extend(of_node(Fault::Partition(Shape::One), primary.or(backup)));
    outages.extend(of_groups(Fault::Pause));
    outages.extend(of_groups(Fault::Connection(ConnectionFault::Silence)));
    outages.extend(of_node(Fault::Kill, primary));
    if 1 < replicas.len() {
        outages.extend(of_node(Fault::Kill, backup));
    }
    outages
}
