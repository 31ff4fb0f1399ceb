//! What each node believed at a moment, by its own log.

use nemesis_policy::FaultFamily;
use record::Moment;
use record::crash::is_of_backtrace;
use record::fault::FaultRecord;
use record::story::NodeState;

use crate::event::Position;
use crate::node_log::NodeLog;
use crate::run::Run;

/// The number of events before the moment that are shown for each node; consecutive equal ones count as one.
const EVENTS_MAX: usize = 3;

/// The number of events that are searched for equal ones.
const LOOK_BACK_MAX: usize = 60;

/// Times in sentences are rounded to milliseconds.
const SAME_MOMENT_NS: i64 = 1_000_000;

/// Every node that keeps a log, as it was at `at`.
pub(crate) fn states(run: &Run, at: Moment) -> Vec<NodeState> {
    let state = |log: &NodeLog| NodeState {
        node: log.name.clone(),
        state: state(run, log, at) + &values(log, at),
        events: last_events(log, at),
    };
    run.logs.iter().map(state).collect()
}

/// What a node had last reported at `at`: `; commit 340, term 5`.
fn values(log: &NodeLog, at: Moment) -> String {
    let values: Vec<String> = log.values(at).iter().map(|(name, value)| format!("{name} {value}")).collect();
    if values.is_empty() { String::new() } else { format!("; {}", histories::plain(&values.join(", "))) }
}

/// The last things that happened to a node before `at`: `2.500 s  ignored: from n1 (12 times)`.
fn last_events(log: &NodeLog, at: Moment) -> Vec<String> {
    let events =
        log.notable_before(at, LOOK_BACK_MAX).filter(|event| !event.line().is_some_and(is_of_backtrace));
    let events: Vec<_> = events.map(|event| (event.at, event.words())).collect();
    let tell = |equal: &[(Moment, String)]| match (&equal[0], equal.len()) {
        ((at, words), 1) => format!("{at}  {words}"),
        ((at, words), count) => format!("{at}  {words} ({count} times)"),
    };
    let mut descriptions: Vec<String> =
        events.chunk_by(|one, other| one.1 == other.1).take(EVENTS_MAX).map(tell).collect();
    descriptions.reverse();
    descriptions
}

/// The nodes that considered themselves primary or leader at `at`, and could answer.
pub(crate) fn primaries(run: &Run, at: Moment) -> Vec<&str> {
    let is_up = |node: &&str| since(run, node, |fault| fault.effects().stops_node(), at).is_none();
    run.logs.iter().filter(|log| log.leads(at)).map(|log| log.name.as_str()).filter(is_up).collect()
}

/// The [`primaries`] at `at`, without the one that has taken over last.
pub(crate) fn replaced_primaries(run: &Run, at: Moment) -> Vec<&str> {
    let mut primaries = primaries(run, at);
    let takeover = |log: &&NodeLog| log.takeovers().into_iter().filter(|takeover| *takeover <= at).max();
    let newest = run.logs.iter().filter(|log| primaries.contains(&log.name.as_str())).max_by_key(takeover);
    primaries.retain(|node| newest.is_none_or(|newest| newest.name != *node));
    primaries
}

/// The nodes that did something out of routine at that very moment.
pub(crate) fn active(run: &Run, at: Moment) -> impl Iterator<Item = String> {
    let acted = move |log: &&NodeLog| {
        let last = log.notable_before(at.plus(SAME_MOMENT_NS), 1).next();
        last.is_some_and(|event| at.minus(SAME_MOMENT_NS) <= event.at)
    };
    run.logs.iter().filter(acted).map(|log| log.name.clone())
}

fn state(run: &Run, log: &NodeLog, at: Moment) -> String {
    let on = |family: FaultFamily| since(run, &log.name, |fault| fault.belongs_to(family), at);
    if let Some(since) = on(FaultFamily::Kill) {
        return format!("down since it was killed at {since}");
    }
    if let Some(since) = on(FaultFamily::Power) {
        return format!("down since it lost power at {since}");
    }
    if let Some(halted) = log.notable_before(at, 1).find(|event| event.name == "halted") {
        return format!("stopped working at {}", halted.at);
    }
    let has_restarted = |exit: Moment| log.started(at).is_some_and(|start| exit < start);
    let exit = run.exits(&log.name).map(|(exit, _)| exit).filter(|exit| *exit <= at).last();
    if let Some(exit) = exit.filter(|exit| !has_restarted(*exit)) {
        return format!("exited at {exit}");
    }
    let position = log.position(at).map(describe);
    match (on(FaultFamily::Pause).or_else(|| on(FaultFamily::Stall)), position) {
        (Some(since), Some(position)) => format!("paused since {since}: {position}"),
        (Some(since), None) => format!("paused since {since}"),
        (None, Some(position)) => position,
        (None, None) => {
            log.started(at).map_or_else(|| "running".to_owned(), |start| format!("started at {start}"))
        }
    }
}

/// Since when faults of this family have hit `node` without a break, if one does at `at`.
pub(super) fn since(
    run: &Run,
    node: &str,
    counts: impl Fn(&FaultRecord) -> bool,
    at: Moment,
) -> Option<Moment> {
    let hits = |fault: &&FaultRecord| counts(fault) && fault.hits(node);
    let on_at = |moment: Moment| {
        let faults = run.results.applied_faults().filter(hits);
        faults.filter(|fault| fault.is_on(moment)).map(FaultRecord::begin).min()
    };
    let mut since = on_at(at)?;
    while let Some(earlier) = on_at(since).filter(|earlier| *earlier < since) {
        since = earlier;
    }
    Some(since)
}

fn describe(position: Position) -> String {
    let op = position.op.map_or_else(String::new, |op| format!(", log position {op}"));
    match (position.role, position.term) {
        (Some(role), Some(term)) => format!("{role} in {term}{op}"),
        (Some(role), None) => format!("{role}{op}"),
        (None, term) => format!("knows {}{op}", term.unwrap_or_default()),
    }
}
