//! The clues of a run in words. The terminal and the page show the same sections.

use histories::plain;
use record::Moment;
use record::clues::{
    CallRole, Clues, Comparison, DecisiveCall, Difference, FeatureKind, Frame, HandledMessage, Removal, Step,
    StepEvent, Traced, ValuePath,
};
use record::fault::CLIENTS;
use record::message::is_unnamed;
use replication::NodeId;

/// A message that takes longer is said to be late.
pub(crate) const USUAL_DELAY_NS_MAX: i64 = 50_000_000;

/// A summary shows so many steps, calls and frames of each.
const BRIEF_STEPS_MAX: usize = 14;
const BRIEF_CALLS_MAX: usize = 1;
const BRIEF_FRAMES_MAX: usize = 3;
const BRIEF_ENTERED_MAX: usize = 1;

/// Names of code, files and messages are in backticks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Section {
    pub heading: String,
    /// A label, which may be empty, and a text.
    pub rows: Vec<[String; 2]>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// For the summary of a run, which has little room.
    Brief,
    Full,
}

pub fn sections(clues: &Clues, detail: Detail) -> Vec<Section> {
    let mut sections = Vec::from_iter(clues.path.as_ref().map(|path| of_path(path, detail)));
    let calls_max = if detail == Detail::Brief { BRIEF_CALLS_MAX } else { usize::MAX };
    sections.extend(clues.calls.iter().take(calls_max).map(|call| of_call(call, detail)));
    if detail == Detail::Full {
        sections.extend(clues.comparison.as_ref().map(of_comparison));
    }
    sections
}

/// For a terminal. Each section begins with an empty line.
pub fn text(sections: &[Section]) -> String {
    let mut text = String::new();
    for Section { heading, rows } in sections {
        let width = rows.iter().map(|[label, _]| label.len()).max().unwrap_or(0);
        text += &format!("\n{}\n", plain(heading));
        text.extend(rows.iter().map(|[label, row]| format!("  {label:<width$}  {}\n", plain(row))));
    }
    text
}

/// What a path shows, in one sentence.
pub fn summary_of(path: &ValuePath) -> String {
    let value = &path.value;
    match path.traced_in {
        Traced::NotRecognised => {
            return format!("{value} cannot be traced: it is not recognisable in the request of its client.");
        }
        Traced::NotUnique => {
            return format!("{value} cannot be traced: earlier messages have the same text.");
        }
        Traced::Messages | Traced::MessagesAndFiles => {}
    }
    let reached = nodes_of(path, |event| match event {
        StepEvent::Sent { to, arrived: Some(_), .. } if !path.not_reached.contains(to) => Some(*to),
        _ => None,
    });
    let mut parts = vec![format!("{value} was seen to reach {}", listed(&reached, "no node"))];
    if !path.not_reached.is_empty() && !reached.is_empty() {
        parts[0] += &format!(", but not {}", listed(&path.not_reached, ""));
    }
    if path.traced_in == Traced::MessagesAndFiles {
        parts.push(about_files(path));
    }
    parts.join("; ") + "."
}

pub fn of_comparison(comparison: &Comparison) -> Section {
    let &Comparison { failing_runs, passing_runs, .. } = comparison;
    let row = |Difference { kind, name, failing, passing }: &Difference| {
        let what = match kind {
            FeatureKind::Function => "function",
            FeatureKind::Message => "message",
            FeatureKind::LogLine => "log line",
        };
        [what.to_owned(), format!("`{name}` ({failing} failing, {passing} passing)")]
    };
    let heading =
        format!("What separates {failing_runs} failing runs from {passing_runs} similar ones that pass");
    Section { heading, rows: comparison.differences.iter().map(row).collect() }
}

fn about_files(path: &ValuePath) -> String {
    let written =
        nodes_of(path, |event| if let StepEvent::Written { node, .. } = event { Some(*node) } else { None });
    let synced = nodes_of(path, |event| {
        if let StepEvent::Written { node, synced: Some(_), .. } = event { Some(*node) } else { None }
    });
    let removed =
        nodes_of(path, |event| if let StepEvent::Removed { node, .. } = event { Some(*node) } else { None });
    if written.is_empty() {
        return "no node was seen to write it to a file".to_owned();
    }
    let mut text = format!("{} wrote it to a file", listed(&written, ""));
    text += &match synced.len() {
        0 => " without a sync".to_owned(),
        count if count == written.len() => " and synced it".to_owned(),
        _ => format!(", and only {} synced it", listed(&synced, "")),
    };
    if !removed.is_empty() {
        text += &format!("; {} removed it", listed(&removed, ""));
    }
    text
}

fn nodes_of(path: &ValuePath, node_of: impl Fn(&StepEvent) -> Option<NodeId>) -> Vec<NodeId> {
    let mut nodes = Vec::from_iter(path.steps.iter().filter_map(|step| node_of(&step.event)));
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

/// `n1, n2 and n3`.
fn listed(nodes: &[NodeId], if_none: &str) -> String {
    match nodes {
        [] => if_none.to_owned(),
        [only] => only.to_string(),
        [others @ .., last] => {
            format!("{} and {last}", Vec::from_iter(others.iter().map(NodeId::as_str)).join(", "))
        }
    }
}

fn of_path(path: &ValuePath, detail: Detail) -> Section {
    let mut rows = Vec::from_iter(path.steps.iter().map(|step| [step.at.to_string(), step_in_words(step)]));
    if detail == Detail::Brief && BRIEF_STEPS_MAX < rows.len() {
        let hidden = BRIEF_STEPS_MAX / 2..rows.len() + 1 - BRIEF_STEPS_MAX / 2;
        let note = [String::new(), format!("({} more: see `tribunal inspect`)", hidden.len())];
        rows.splice(hidden, [note]);
    }
    rows.push([if rows.is_empty() { "" } else { "in all" }.to_owned(), summary_of(path)]);
    Section { heading: format!("Where {} went", path.value), rows }
}

pub(crate) fn step_in_words(Step { at, event }: &Step) -> String {
    let who = |node: &Option<NodeId>| node.map_or_else(|| "the system".to_owned(), |node| node.to_string());
    match event {
        StepEvent::Sent { from, to, kind, arrived } => {
            let sender = if from.as_str() == CLIENTS { "the client" } else { from.as_str() };
            let message = if is_unnamed(kind) { String::new() } else { format!(" in `{kind}`") };
            format!("{sender} sent it to {to}{message}{}", fate(*at, *arrived))
        }
        StepEvent::Written { node, file, synced: Some(synced) } => {
            format!("{node} wrote it to `{file}`, and synced that at {synced}")
        }
        StepEvent::Written { node, file, synced: None } => {
            format!("{node} wrote it to `{file}`, without a sync")
        }
        StepEvent::Removed { node, file, how } => {
            let verb = match how {
                Removal::Truncated => "truncated",
                Removal::Overwritten => "overwrote",
                Removal::Replaced => "replaced",
                Removal::Deleted => "deleted",
            };
            format!("{node} {verb} `{file}`, and its files no longer had it")
        }
        StepEvent::Acknowledged { node } => format!("{} acknowledged it", who(node)),
        StepEvent::Fault { label } => format!("fault: {label}"),
        StepEvent::BecamePrimary { node } => format!("{node} became primary"),
        StepEvent::Answered { node, operation } => format!("{} answered {operation}", who(node)),
    }
}

/// Empty for a message that has arrived in time.
pub(crate) fn fate(sent: Moment, arrived: Option<Moment>) -> String {
    match arrived {
        None => ", which never arrived".to_owned(),
        Some(at) if sent.plus(USUAL_DELAY_NS_MAX) < at => format!(", which arrived only at {at}"),
        Some(_) => String::new(),
    }
}

fn of_call(call: &DecisiveCall, detail: Detail) -> Section {
    let DecisiveCall { role, node, at, messages, stack, entered } = call;
    let what = match role {
        CallRole::Crash => "crashed",
        CallRole::Removal => "removed the value",
        CallRole::Takeover => "became primary without the value",
        CallRole::NewPrimary => "became primary",
        CallRole::Receipt => "got the value, before its wrong answer",
        CallRole::LastExchange => "got the last message before the failure showed",
        CallRole::Wait if node.as_str() == CLIENTS => "was while no request reached a node",
        CallRole::Wait => "had a thread during the downtime",
        CallRole::Timer if node.as_str() == CLIENTS => "worked while no request reached a node",
        CallRole::Timer => "worked without a message during the downtime",
        CallRole::UnusualExchange => "got the last unusual message",
        CallRole::WrongAnswer => "gave the answer that shows the failure",
        CallRole::Acknowledgement => "acknowledged the write",
        CallRole::UnsyncedWrite => "wrote the value that it had not synced at the power loss",
    };
    let frames_max = if detail == Detail::Brief { BRIEF_FRAMES_MAX } else { usize::MAX };
    let mut rows = Vec::new();
    for message in messages {
        let entered_max = if detail == Detail::Brief { BRIEF_ENTERED_MAX } else { usize::MAX };
        rows.push([message.arrived.to_string(), arrival_in_words(message)]);
        let entered = message.entered.iter().take(entered_max);
        rows.extend(entered.map(|frame| [String::new(), format!("  {}", frame_in_words(frame))]));
        rows.extend(labelled("caller", &message.caller[..message.caller.len().min(entered_max)]));
    }
    rows.extend(labelled("entered", &entered[..entered.len().min(frames_max)]));
    if messages.is_empty() && matches!(role, CallRole::Takeover | CallRole::NewPrimary) {
        rows.push([
            String::new(),
            "no message of another node was seen to reach it shortly before".to_owned(),
        ]);
    }
    rows.extend(labelled("stack", &stack[..stack.len().min(frames_max)]));
    let who = if node.as_str() == CLIENTS { "a client" } else { node.as_str() };
    let when = if *role == CallRole::Timer { "until" } else { "at" };
    Section { heading: format!("Where {who} {what}, {when} {at}"), rows }
}

fn arrival_in_words(HandledMessage { from, to, kind, entered, .. }: &HandledMessage) -> String {
    let sender = if from.as_str() == CLIENTS { "a client" } else { from.as_str() };
    let message = if is_unnamed(kind) { "a message".to_owned() } else { format!("`{kind}`") };
    format!("{to} got {message} from {sender}{}", if entered.is_empty() { "" } else { ", and entered" })
}

/// Only the first row has the `label`.
fn labelled(label: &str, frames: &[Frame]) -> Vec<[String; 2]> {
    let labels = [label].into_iter().chain(std::iter::repeat(""));
    labels.zip(frames).map(|(label, frame)| [label.to_owned(), frame_in_words(frame)]).collect()
}

fn frame_in_words(Frame { function, source }: &Frame) -> String {
    source.as_ref().map_or_else(|| format!("`{function}`"), |source| format!("`{function}` {source}"))
}
