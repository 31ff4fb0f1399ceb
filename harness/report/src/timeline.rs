//! Operations, messages, syncs, node events and faults around a moment, merged in chronological order.

use std::collections::BTreeMap;
use std::fmt;

use histories::history::{Ending, Operation, OperationId};
use histories::plain;
use histories::report::describe;
use record::clues::{Step, StepEvent};
use record::fault::{CLIENTS, FaultRecord};
use record::story::NodeState;
use record::{Message, Moment};

use crate::clues::{fate, step_in_words};
use crate::event::Event;
use crate::messages::Importance;
use crate::run::Run;
use crate::story::states;

/// At most this many lines are shown.
const LINES_MAX: usize = 60;

/// Node events are shown this long before and after the moment; in busy logs only the nearest.
const NODE_WINDOW_NS: i64 = 2_000_000_000;

/// What to show of a run. Without a key, process or node everything is shown.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// Only operations on this key.
    pub key: Option<String>,
    /// Only operations of this client process.
    pub process: Option<u64>,
    /// Only events of this node, and operations that it answered.
    pub node: Option<String>,
    /// The moment; by default that of the first finding.
    pub around: Option<Moment>,
}

/// The lines nearest to a moment, in chronological order.
#[derive(Debug)]
pub struct Timeline {
    around: Moment,
    /// What the selected node believed then, or else every node.
    nodes: Vec<NodeState>,
    lines: Vec<Line>,
    /// Number of lines that were left out.
    hidden: usize,
}

#[derive(Debug)]
struct Line {
    at: Moment,
    who: String,
    what: String,
}

impl Selection {
    fn wants_nodes(&self) -> bool {
        self.node.is_some() || (self.key.is_none() && self.process.is_none())
    }

    fn has(&self, operation: &Operation<'_>) -> bool {
        let is_key = |key: &String| operation.key.is_some_and(|this| *this.0 == **key);
        self.key.as_ref().is_none_or(is_key)
            && self.process.is_none_or(|process| process == operation.process.0)
            && self.node.as_ref().is_none_or(|node| operation.node == Some(node.as_str()))
    }
}

impl Timeline {
    /// What `selection` asks for.
    pub fn of(run: &Run, selection: &Selection) -> Self {
        let around = selection.around.or_else(|| found(run, selection)).unwrap_or_else(|| run.end());
        let mut lines = faults(run);
        let wanted = run.operations().filter(|(_, operation)| selection.has(operation));
        let mut calls: Vec<_> = wanted.map(|(id, operation)| (Moment::from(operation.call), id)).collect();
        keep_nearest(&mut calls, around, |(at, _)| *at);
        lines.extend(calls.into_iter().map(|(at, id)| asked(run, at, id)));
        if selection.wants_nodes() {
            lines.extend(nodes(run, selection, around));
            lines.extend(messages(run, selection));
            lines.extend(files(run, selection));
        }
        let all = lines.len();
        keep_nearest(&mut lines, around, |line| line.at);
        lines.sort_by_key(|line| line.at);
        let mut nodes = if selection.wants_nodes() { states(run, around) } else { Vec::new() };
        nodes.retain(|state| selection.node.as_ref().is_none_or(|node| *node == state.node));
        Self { around, nodes, hidden: all - lines.len(), lines }
    }
}

fn keep_nearest<T>(items: &mut Vec<T>, around: Moment, at: impl Fn(&T) -> Moment) {
    items.sort_by_key(|item| at(item).0.abs_diff(around.0));
    items.truncate(LINES_MAX);
}

/// When the first finding that `selection` covers became visible.
fn found(run: &Run, selection: &Selection) -> Option<Moment> {
    let about = |key: &String| {
        let anomaly = run.results.anomalies.iter().find(|anomaly| anomaly.key.as_ref() == Some(key))?;
        run.calls(&anomaly.ops).max()
    };
    selection.key.as_ref().and_then(about).or_else(|| run.story().at)
}

fn asked(run: &Run, at: Moment, id: OperationId) -> Line {
    let operation = run.history.operation(id);
    let key = operation.key.map_or_else(String::new, |key| format!("{key}: "));
    let took = match (&operation.ending, operation.completed) {
        (Ending::Info { error }, Some(_)) => format!("outcome unknown ({error})"),
        (_, Some(end)) => format!("{:.1} ms", (end.0 - operation.call.0) as f64 / 1e6),
        (_, None) => "never answered".to_owned(),
    };
    let by = operation.node.map_or_else(String::new, |node| format!(" by {node}"));
    let text = describe(&run.history, id);
    let line = Run::journal_line(operation.index);
    let what = format!("{key}{text}  ({took}{by}, journal line {line})");
    Line { at, who: format!("client {}", operation.process), what }
}

fn nodes(run: &Run, selection: &Selection, around: Moment) -> Vec<Line> {
    let from = around.minus(NODE_WINDOW_NS);
    let to = around.plus(NODE_WINDOW_NS);
    let mut lines = Vec::new();
    for log in &run.logs {
        let line = |event: Event| Line { at: event.at, who: log.name.clone(), what: event.words() };
        match &selection.node {
            // For a single node, everything that it did is shown.
            Some(node) if *node == log.name => lines.extend(log.between(from, to).map(line)),
            Some(_) => {}
            None => lines.extend(log.notable().filter(|event| (from..=to).contains(&event.at)).map(line)),
        }
    }
    lines
}

/// A message that repeats the previous one of its kind is counted with that.
fn messages(run: &Run, selection: &Selection) -> Vec<Line> {
    let mut shown: Vec<(&Message, u64)> = Vec::new();
    let mut latest = BTreeMap::new();
    for (message, importance) in run.messages.iter().zip(run.importance_of_messages()) {
        let is_selected = selection
            .node
            .as_ref()
            .is_none_or(|node| [message.from, message.to].iter().any(|host| host.as_str() == node));
        // The operations of the clients have lines of their own.
        let is_of_clients = [message.from, message.to].iter().any(|host| host.as_str() == CLIENTS);
        if !is_selected || (is_of_clients || message.is_of_connection()) && importance != Importance::Marked {
            continue;
        }
        let series = (message.from, message.to, &message.kind);
        if importance == Importance::Repeated
            && let Some(&first) = latest.get(&series)
        {
            let (_, repeats): &mut (_, u64) = &mut shown[first];
            *repeats += 1;
        } else {
            latest.insert(series, shown.len());
            shown.push((message, 0));
        }
    }
    let line = |(message, repeats): (&Message, u64)| {
        let Message { t, from, to, kind, body, arrives, .. } = message;
        let body = body.as_ref().map_or_else(String::new, |body| format!(" {body}"));
        let repeats = if repeats == 0 { String::new() } else { format!(" (and {repeats} more like it)") };
        let what = format!("{kind}{body}{}{repeats}", fate(Moment(*t), arrives.map(Moment)));
        Line { at: Moment(*t), who: format!("{from} > {to}"), what }
    };
    shown.into_iter().map(line).collect()
}

/// What has become of the value that was followed.
fn files(run: &Run, selection: &Selection) -> Vec<Line> {
    let Some(path) = &run.clues().path else { return Vec::new() };
    let line = |step: &Step| {
        let (StepEvent::Written { node, .. } | StepEvent::Removed { node, .. }) = step.event else {
            return None;
        };
        let what = format!("{}: {}", path.value, step_in_words(step));
        selection.node.as_ref().is_none_or(|wanted| wanted == node.as_str()).then(|| Line {
            at: step.at,
            who: node.to_string(),
            what,
        })
    };
    path.steps.iter().filter_map(line).collect()
}

fn faults(run: &Run) -> Vec<Line> {
    let line = |at, what| Line { at, who: "nemesis".to_owned(), what };
    let edges = |fault: &FaultRecord| {
        let what = fault.label();
        [
            line(fault.begin(), format!("begins: {what} ({})", fault.resolved)),
            line(fault.end(), format!("ends: {what}")),
        ]
    };
    run.results.applied_faults().flat_map(edges).collect()
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Around {}", self.around)?;
        match &self.nodes[..] {
            [] => writeln!(f)?,
            [NodeState { node, state, .. }] => writeln!(f, ", when {node} was: {state}")?,
            nodes => {
                writeln!(f, ", when the nodes were:")?;
                for NodeState { node, state, .. } in nodes {
                    writeln!(f, "  {node:<4} {state}")?;
                }
                writeln!(f)?;
            }
        }
        let width = self.lines.iter().map(|line| line.who.len()).max().unwrap_or(0);
        for Line { at, who, what } in &self.lines {
            writeln!(f, "  {:>11.6}  {who:width$}  {}", at.0 as f64 / 1e9, plain(what))?;
        }
        match self.hidden {
            0 => Ok(()),
            hidden => writeln!(f, "  ({hidden} lines are further away: choose another moment with --around)"),
        }
    }
}
