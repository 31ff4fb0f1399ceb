//! The data of the page, as JSON. Operations are stored in columns, so that 100,000 of them take about 3 MB.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use histories::history::{Ending, History, Operation, OperationId};
use histories::journal::Index;
use histories::op::Function;
use histories::values::{Datum, Symbol};
use histories::{Limits, ModelName};
use record::Moment;
use record::clues::StepEvent;
use record::fault::FaultRecord;
use record::message::Message;
use record::story::Story;
use replication::NodeId;
use serde::Serialize;

use super::numbers::Numbers;
use crate::clues::step_in_words;
use crate::event::Event;
use crate::explanation::Explanation;
use crate::messages::Importance;
use crate::node_log::NodeLog;
use crate::run::Run;
use crate::test_commands::{Execution, Outcome};

/// Maximum number of operations on a page. Of a longer run it shows a sample, with all operations that prove a finding.
const OPERATIONS_MAX: usize = 120_000;

/// Maximum number of keys with findings that get an explanation.
const EXPLAINED_MAX: usize = 12;

/// How many times the checker may ask whether to continue, for all explanations together. It asks some thousand times a second.
const EXPLANATION_STEPS_MAX: u64 = 10_000;

/// Number of positions that are drawn for each node; the charts have fewer points.
const POSITIONS_MAX: usize = 200;

/// Maximum number of changes that are drawn of each value of a node. More are sampled.
const CHANGES_MAX: usize = 500;

/// Maximum number of events that are listed, of all nodes together.
const EVENTS_MAX: usize = 20_000;

/// Times are microseconds since the load began.
#[derive(Debug, Serialize)]
pub(super) struct Data<'a> {
    end: i64,
    story: &'a Story,
    faults: Vec<Labelled<'a>>,
    /// The line of `journal.jsonl` that has the first event. `None` if the history is not from a run.
    first_line: Option<u64>,
    /// Number of operations of the run, of which `operations` may be a sample.
    total: usize,
    clients: u64,
    functions: Vec<&'static str>,
    keys: Vec<&'a str>,
    /// The nodes that answered operations.
    servers: Vec<&'a str>,
    operations: Columns,
    /// Why operations failed, by their index.
    errors: BTreeMap<usize, &'a str>,
    nodes: Vec<Node>,
    /// The executions of each test command.
    commands: BTreeMap<String, Vec<CommandRow>>,
    messages: &'a [Message],
    /// That of each message.
    importance: Vec<Importance>,
    /// What else the diagram of the messages shows: time, node and words.
    notes: Vec<(i64, Option<NodeId>, String)>,
    explanations: BTreeMap<&'a str, Explained>,
}

/// The operations, one column a field.
#[derive(Debug, Default, Serialize)]
struct Columns {
    /// Numbers of the events that called them, each as the difference to the one before.
    event: Numbers,
    /// Calls, each as the difference to the one before.
    at: Numbers,
    /// One more than the time it took; 0 if it was never answered.
    took: Numbers,
    process: Numbers,
    /// One more than the index in `keys`, or 0.
    key: Numbers,
    /// Four times the function, and the outcome: 0 ok, 1 fail, 2 unknown, 3 never answered.
    kind: Numbers,
    /// One more than the index in `servers` of the node that answered, or 0.
    node: Numbers,
    /// The argument, or the result of a read.
    value: Vec<Brief>,
}

/// A fault with what it did in a few words.
#[derive(Debug, Serialize)]
struct Labelled<'a> {
    label: String,
    #[serde(flatten)]
    fault: &'a FaultRecord,
}

/// Interned names, each with its index.
#[derive(Debug, Default)]
struct Names<'a> {
    names: Vec<&'a str>,
    indexes: BTreeMap<&'a str, u64>,
}

/// A value in a few words.
#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Brief {
    Text(String),
    /// Number of values, and the last of them.
    List(usize, String),
}

#[derive(Debug, Serialize)]
struct Node {
    name: String,
    /// Time and words.
    events: Vec<(i64, String)>,
    /// When it stopped by itself, and how.
    stops: Vec<(i64, &'static str)>,
    positions: Vec<PositionRow>,
    /// For each value that it reported, the time and the text of its changes.
    values: BTreeMap<String, Vec<(i64, String)>>,
    stderr: Option<String>,
}

/// Time, role, view and log position of a node.
#[derive(Debug, Serialize)]
struct PositionRow(i64, Option<String>, Option<String>, Option<u64>);

/// Begin, end and node of an execution of a test command, and its outcome as in [`Columns::kind`].
#[derive(Debug, Serialize)]
struct CommandRow(i64, i64, String, u8);

/// Indexes of operations in the columns.
#[derive(Debug, Serialize)]
struct Explained {
    order: Vec<usize>,
    stuck: Option<usize>,
}

impl<'a> Data<'a> {
    pub(super) fn of(run: &'a Run, story: &'a Story) -> Self {
        let shown = sample(run);
        let mut keys = Names::default();
        let mut servers = Names::default();
        let mut operations = Columns::default();
        let mut errors = BTreeMap::new();
        let mut event = 0;
        let mut at = 0;
        for (position, &id) in shown.iter().enumerate() {
            let operation = run.history.operation(id);
            operations.key.push(keys.number(operation.key.map(|key| &*key.0)));
            operations.node.push(servers.number(operation.node));
            let index = operation.index.0;
            let call = operation.call.0 / 1_000;
            operations.event.push(index.saturating_sub(event));
            operations.at.push(call.saturating_sub(at));
            operations.push(&run.history, &operation);
            (event, at) = (index, call);
            if let Ending::Fail { error, .. } | Ending::Info { error } = operation.ending {
                errors.insert(position, error);
            }
        }
        let faults = run.results.applied_faults().map(|fault| Labelled { label: fault.label(), fault });
        Self {
            end: micros(run.end()),
            story,
            faults: faults.collect(),
            first_line: (!run.results.system.is_empty()).then(|| Run::journal_line(Index(0))),
            total: run.history.operations().len(),
            clients: run.clients,
            functions: Function::ALL.iter().map(|f| f.name()).collect(),
            keys: keys.names,
            servers: servers.names,
            operations,
            errors,
            nodes: run.logs.iter().map(|log| Node::of(run, log, story.at.unwrap_or_default())).collect(),
            commands: commands(run),
            messages: &run.messages,
            importance: run.importance_of_messages(),
            notes: notes(run),
            explanations: explanations(run, story, &shown),
        }
    }
}

impl<'a> Names<'a> {
    /// One more than the index of `name`, or 0 without one.
    fn number(&mut self, name: Option<&'a str>) -> u64 {
        let Some(name) = name else { return 0 };
        *self.indexes.entry(name).or_insert_with(|| {
            self.names.push(name);
            self.names.len() as u64
        })
    }
}

impl Columns {
    fn push(&mut self, history: &History, operation: &Operation<'_>) {
        let outcome = match operation.ending {
            Ending::Ok(_) => 0,
            Ending::Fail { .. } => 1,
            Ending::Info { .. } => 2,
            Ending::Unfinished => 3,
        };
        let f = Function::ALL.iter().position(|f| *f == operation.f).expect("all functions are listed");
        let took = |end: histories::history::Time| 1 + (end.0 - operation.call.0) / 1_000;
        let answer = operation.answer().copied();
        self.took.push(operation.completed.map_or(0, took));
        self.process.push(operation.process.0);
        self.kind.push(4 * f as u64 + outcome);
        self.value.push(Brief::of(history, answer.unwrap_or(operation.value)));
    }
}

impl Brief {
    fn of(history: &History, value: Datum<'_>) -> Self {
        let show = |symbol: Symbol| history.values().show(symbol).to_string();
        match value {
            Datum::One(Symbol::NULL) => Self::Text(String::new()),
            Datum::One(symbol) => Self::Text(show(symbol)),
            Datum::Many(symbols) => {
                let last = symbols[symbols.len().saturating_sub(3)..].iter().copied().map(show);
                Self::List(symbols.len(), last.collect::<Vec<_>>().join(", "))
            }
        }
    }
}

impl Node {
    /// With its events around `moment`, if there are too many.
    fn of(run: &Run, log: &NodeLog, moment: Moment) -> Self {
        let position = |event: Event| Some((event.at, event.position(&log.name)?));
        // Changes of role and view matter more than any sample.
        let mut positions: Vec<_> = log.notable().filter_map(position).collect();
        positions.dedup_by(|(_, next), (_, last)| (&next.role, &next.term) == (&last.role, &last.term));
        positions.extend(log.samples(POSITIONS_MAX).filter_map(position));
        positions.sort_by_key(|(at, _)| *at);
        let positions =
            positions.into_iter().map(|(at, is)| PositionRow(micros(at), is.role, is.term, is.op));
        let events = log.notable_around(moment, EVENTS_MAX / run.logs.len().max(1));
        let events = events.map(|event| (micros(event.at), event.words()));
        let exits = run
            .exits(&log.name)
            .map(|(at, status)| (micros(at), format!("exited by itself at {at} ({status})")));
        let excused =
            run.results.excused_exits.iter().filter(|it| it.exit.node.as_str() == log.name).map(|it| {
                let words =
                    format!("exited ({}), which does not count: {}", it.exit.status_with_signal(), it.reason);
                (micros(Moment::after_begin(it.exit.at_ns)), words)
            });
        let halts = log.notable().filter(|event| event.name == "halted");
        let mut stops: Vec<_> = halts.map(|event| (micros(event.at), "stopped working")).collect();
        stops.extend(run.exits(&log.name).map(|(at, _)| (micros(at), "exited")));
        Self {
            name: log.name.clone(),
            stops,
            events: events.chain(exits).chain(excused).collect(),
            positions: positions.collect(),
            values: changes_of_values(log),
            stderr: run.stderr.get(&log.name).cloned(),
        }
    }
}

/// Of many executions a sample, with all that have failed.
fn commands(run: &Run) -> BTreeMap<String, Vec<CommandRow>> {
    let executions = run.executions();
    let step = executions.len().div_ceil(EVENTS_MAX).max(1);
    let mut rows: BTreeMap<String, Vec<CommandRow>> = BTreeMap::new();
    for (position, Execution { node, name, begin, end, outcome }) in executions.into_iter().enumerate() {
        let has_failed = matches!(outcome, Outcome::Failed { .. });
        let outcome = match outcome {
            Outcome::Succeeded => 0,
            Outcome::Failed { .. } => 1,
            Outcome::Unknown => 2,
        };
        if has_failed || position.is_multiple_of(step) {
            rows.entry(name).or_default().push(CommandRow(micros(begin), micros(end), node, outcome));
        }
    }
    rows
}

fn changes_of_values(log: &NodeLog) -> BTreeMap<String, Vec<(i64, String)>> {
    let mut values: BTreeMap<String, Vec<(i64, String)>> = BTreeMap::new();
    for report in log.reports() {
        for (name, value) in report.values() {
            values.entry(name.to_owned()).or_default().push((micros(report.at), value.to_owned()));
        }
    }
    for changes in values.values_mut() {
        changes.dedup_by(|(_, next), (_, last)| next == last);
        *changes = changes.iter().step_by(changes.len().div_ceil(CHANGES_MAX)).cloned().collect();
    }
    values
}

fn notes(run: &Run) -> Vec<(i64, Option<NodeId>, String)> {
    let mut notes = Vec::from_iter(
        run.new_primaries()
            .into_iter()
            .map(|(at, node)| (micros(at), Some(node), "becomes primary".to_owned())),
    );
    for fault in run.results.applied_faults() {
        notes.push((micros(fault.begin()), None, fault.label()));
        notes.extend(
            (!fault.is_final()).then(|| (micros(fault.end()), None, format!("ends: {}", fault.label()))),
        );
    }
    let Some(path) = &run.clues().path else { return notes };
    for step in &path.steps {
        if let StepEvent::Written { node, .. } | StepEvent::Removed { node, .. } = step.event {
            notes.push((
                micros(step.at),
                Some(node),
                format!("{}: {}", path.value, step_in_words(step).replace('`', "")),
            ));
        }
    }
    notes
}

fn micros(moment: Moment) -> i64 {
    moment.0 / 1_000
}

/// The operations that the page shows.
fn sample(run: &Run) -> Vec<OperationId> {
    let step = run.history.operations().len().div_ceil(OPERATIONS_MAX).max(1);
    let proof: BTreeSet<_> = run.results.anomalies.iter().flat_map(|anomaly| &anomaly.ops).collect();
    let shown = run
        .operations()
        .filter(|(id, operation)| (id.0 as usize).is_multiple_of(step) || proof.contains(&operation.index));
    shown.map(|(id, _)| id).collect()
}

/// How far the answers about the first keys with findings can be explained. The keys that the story is about come first.
fn explanations<'a>(run: &'a Run, story: &Story, shown: &[OperationId]) -> BTreeMap<&'a str, Explained> {
    let is_mix = run.results.checkers.iter().any(|checker| checker.workload.is_some());
    let model_of = |key: &str| {
        if is_mix {
            ModelName::of(&run.history.only(|operation| operation.key.is_some_and(|own| *own.0 == *key)))
        } else {
            ModelName::of(&run.history)
        }
    };
    let index = |id: &OperationId| shown.binary_search(id).ok();
    let steps = AtomicU64::new(0);
    let should_continue =
        || steps.fetch_add(1, Ordering::Relaxed) < EXPLANATION_STEPS_MAX && !run.is_interrupted();
    let limits = Limits { may_go_on: &should_continue, ..Limits::default() };
    let mut tried = BTreeSet::new();
    let mut explanations = BTreeMap::new();
    let text = story.findings.iter().filter_map(|finding| run.operation(*finding.ops.last()?)?.key);
    let others = run.results.anomalies.iter().filter_map(|anomaly| anomaly.key.as_deref());
    for key in text.map(|key| &*key.0).chain(others) {
        if EXPLAINED_MAX <= tried.len() {
            break;
        }
        let is_new = tried.insert(key);
        if is_new
            && let Some(model) = model_of(key)
            && let Some(Explanation { order, stuck }) = Explanation::of(&run.history, model, key, &limits)
        {
            let order = order.iter().filter_map(index).collect();
            explanations.insert(key, Explained { order, stuck: stuck.as_ref().and_then(index) });
        }
    }
    explanations
}
