//! `clues.json`: what points from a failure to its cause. All of it was observed, and none of it is part of the verdict.

use std::collections::BTreeMap;
use std::fmt;
use std::io;

use histories::journal::Index;
use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::Moment;
use crate::message::{is_reply, is_unnamed};
use crate::store::{RunDirectory, files};

/// A report names so many places to look at.
pub const SUSPECTS_MAX: usize = 5;

/// So many calls are more telling than the comparison of runs.
const COMPARISON_RANK: usize = 2;

/// So many functions of a stack or of a comparison are among the main places.
const MAIN_FUNCTIONS: usize = 2;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Clues {
    /// Where the value went that was lost, repeated or missed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<ValuePath>,
    /// The most telling comes first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<DecisiveCall>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Comparison>,
    /// The operations that another node has answered than the journal says, by the events that called them. `None` stands for an
    /// unknown node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub answered_by: BTreeMap<u64, Option<NodeId>>,
    /// The lines of `messages.jsonl`, from 0, that are on the path or belong to an operation of the proof.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub marked: Vec<usize>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ValuePath {
    /// The event that called the write.
    pub operation: Index,
    pub value: String,
    pub traced_in: Traced,
    /// In chronological order.
    pub steps: Vec<Step>,
    /// The nodes that no message with the value is known to have reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_reached: Vec<NodeId>,
}

/// Where a value was looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Traced {
    MessagesAndFiles,
    Messages,
    /// It is not in the request of its client in any form that is recognised.
    NotRecognised,
    /// Messages had the same text before it was written.
    NotUnique,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    #[serde(rename = "at_ns")]
    pub at: Moment,
    #[serde(flatten)]
    pub event: StepEvent,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum StepEvent {
    Sent {
        from: NodeId,
        to: NodeId,
        kind: String,
        #[serde(rename = "arrived_ns")]
        arrived: Option<Moment>,
    },
    Written {
        node: NodeId,
        file: String,
        /// `None` if no sync has covered it before the node crashed, or before the failure showed.
        #[serde(rename = "synced_ns")]
        synced: Option<Moment>,
    },
    /// The last copy in the files of the node is gone.
    Removed {
        node: NodeId,
        file: String,
        how: Removal,
    },
    /// The client has got its answer.
    Acknowledged {
        node: Option<NodeId>,
    },
    Fault {
        label: String,
    },
    BecamePrimary {
        node: NodeId,
    },
    /// The answer that shows the failure.
    Answered {
        node: Option<NodeId>,
        operation: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Removal {
    Truncated,
    Overwritten,
    Replaced,
    Deleted,
}

/// A moment at which a node did what the failure consists of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecisiveCall {
    pub role: CallRole,
    pub node: NodeId,
    #[serde(rename = "at_ns")]
    pub at: Moment,
    /// The messages that came before the call, in chronological order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<HandledMessage>,
    /// The program's own functions on the stack, the innermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stack: Vec<Frame>,
    /// The largest of the functions that a timer has run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entered: Vec<Frame>,
}

/// A message, and what its receiver did next.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandledMessage {
    pub from: NodeId,
    pub to: NodeId,
    pub kind: String,
    #[serde(rename = "arrived_ns")]
    pub arrived: Moment,
    /// When the receiver has reacted, or is taken to have ignored the message.
    #[serde(rename = "handled_ns")]
    pub handled: Moment,
    /// Some of the functions that the receiver entered in that time. The likeliest handler comes first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entered: Vec<Frame>,
    /// For a reply, the stack from which its receiver had sent the request, the innermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caller: Vec<Frame>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallRole {
    Crash,
    Removal,
    /// A node has become primary before an acknowledged value had reached it.
    Takeover,
    /// The last node that has become primary before the failure showed.
    NewPrimary,
    /// The node that has given the wrong answer got the value from another node.
    Receipt,
    /// The nodes have exchanged kinds of messages that they do not exchange without faults.
    UnusualExchange,
    /// The last messages between the nodes before a failure without a wrong answer, such as a downtime.
    LastExchange,
    /// At the end of a downtime, a thread had a stack that none had before the first request.
    Wait,
    /// At the end of a downtime, a node has entered functions while it got no message.
    Timer,
    WrongAnswer,
    Acknowledgement,
    /// A write of the value that no sync has covered when it was acknowledged.
    UnsyncedWrite,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    pub function: String,
    /// Such as `store.go:41`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// What separates failing runs from similar ones that pass.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    pub failing_runs: u64,
    pub passing_runs: u64,
    /// Within each kind, the greatest difference comes first.
    pub differences: Vec<Difference>,
}

/// In how many runs something has happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub kind: FeatureKind,
    pub name: String,
    pub failing: u64,
    pub passing: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FeatureKind {
    Function,
    /// Only stored runs have these.
    Message,
    LogLine,
}

/// What one source of clues points to, the most telling first.
struct Places<'a> {
    main: Vec<Place<'a>>,
    further: Vec<Place<'a>>,
}

/// A part of a program.
#[derive(Debug, Clone, Copy)]
enum Place<'a> {
    Function(&'a str),
    /// The code that handles a kind of message, and the function that is most likely to be that code.
    Handler {
        kind: &'a str,
        function: Option<&'a str>,
    },
}

impl Clues {
    /// Those of a run. Without a file that can be read, there are none.
    pub fn of(run: &RunDirectory) -> Self {
        files::read_json(&run.clues()).unwrap_or_default()
    }

    pub fn write(&self, run: &RunDirectory) -> io::Result<()> {
        files::write(&run.clues(), files::json(self)?)
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The places to look at first. A more telling call gets more of them.
    pub fn suspects(&self) -> Vec<String> {
        let mut sources = Vec::from_iter(self.calls.iter().map(DecisiveCall::places));
        if let Some(comparison) = &self.comparison {
            sources.insert(sources.len().min(COMPARISON_RANK), comparison.places());
        }
        let main = interleaved(sources.iter().map(|places| &places.main));
        let further = interleaved(sources.iter().map(|places| &places.further));
        let mut suspects: Vec<Place<'_>> = Vec::new();
        for place in main.into_iter().chain(further) {
            if !suspects.iter().any(|known| known.covers(&place)) {
                suspects.push(place);
            }
        }
        suspects.iter().take(SUSPECTS_MAX).map(Place::to_string).collect()
    }
}

/// The first place of each source comes after the second place of the source before it.
fn interleaved<'a, 's>(sources: impl Iterator<Item = &'s Vec<Place<'a>>>) -> Vec<Place<'a>>
where
    'a: 's,
{
    let mut ranked = Vec::new();
    for (source_rank, places) in sources.enumerate() {
        ranked.extend(places.iter().enumerate().map(|(rank, place)| (source_rank + rank, *place)));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, place)| place).collect()
}

impl DecisiveCall {
    /// Without messages and functions.
    pub const fn new(role: CallRole, node: NodeId, at: Moment) -> Self {
        Self { role, node, at, messages: Vec::new(), stack: Vec::new(), entered: Vec::new() }
    }

    /// The stack of a reply is mostly network code.
    fn places(&self) -> Places<'_> {
        let is_to_client = matches!(self.role, CallRole::WrongAnswer | CallRole::Acknowledgement);
        let functions = if self.role == CallRole::Timer { &self.entered } else { &self.stack };
        let (innermost, outer) =
            functions.split_at(if is_to_client { 0 } else { functions.len().min(MAIN_FUNCTIONS) });
        let deciding = self.deciding_messages();
        let called = deciding.iter().flat_map(|message| message.functions().skip(1));
        Places {
            main: innermost
                .iter()
                .map(Frame::place)
                .chain(deciding.iter().filter_map(|it| it.handler()))
                .collect(),
            further: called.chain(outer).map(Frame::place).collect(),
        }
    }

    /// The most telling comes first: the request of a wrong answer, the message that began an unusual exchange, and otherwise the last.
    fn deciding_messages(&self) -> Vec<&HandledMessage> {
        match self.role {
            CallRole::WrongAnswer => self.messages.iter().take(1).collect(),
            CallRole::UnusualExchange => self.messages.iter().collect(),
            CallRole::Crash
            | CallRole::Removal
            | CallRole::Takeover
            | CallRole::NewPrimary
            | CallRole::Receipt
            | CallRole::LastExchange
            | CallRole::Wait
            | CallRole::Timer
            | CallRole::Acknowledgement
            | CallRole::UnsyncedWrite => self.messages.iter().rev().collect(),
        }
    }
}

impl HandledMessage {
    /// The likeliest handler comes first. A reply returns to the function that has sent its request.
    fn functions(&self) -> impl Iterator<Item = &Frame> {
        self.caller.iter().chain(&self.entered)
    }

    fn handler(&self) -> Option<Place<'_>> {
        let first = self.functions().next();
        if is_unnamed(&self.kind) || is_reply(&self.kind) {
            return first.map(Frame::place);
        }
        Some(Place::Handler { kind: &self.kind, function: first.map(|frame| frame.function.as_str()) })
    }
}

impl Frame {
    fn place(&self) -> Place<'_> {
        Place::Function(&self.function)
    }
}

impl Comparison {
    pub fn of_kind(&self, kind: FeatureKind) -> impl Iterator<Item = &Difference> {
        self.differences.iter().filter(move |difference| difference.kind == kind)
    }

    fn places(&self) -> Places<'_> {
        let mut functions =
            self.of_kind(FeatureKind::Function).map(|difference| Place::Function(&difference.name));
        Places { main: functions.by_ref().take(MAIN_FUNCTIONS).collect(), further: functions.collect() }
    }
}

impl Place<'_> {
    fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Handler { kind, .. }, Self::Handler { kind: other, .. }) => kind == other,
            (Self::Handler { function, .. }, Self::Function(other)) => *function == Some(other),
            (Self::Function(function), Self::Function(other)) => function == other,
            (Self::Function(_), Self::Handler { .. }) => false,
        }
    }
}

impl fmt::Display for Place<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Function(function) => write!(f, "{function}"),
            Self::Handler { kind, function: None } => write!(f, "the handler of `{kind}`"),
            Self::Handler { kind, function: Some(function) } => {
                write!(f, "the handler of `{kind}` (entered {function})")
            }
        }
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.function)?;
        self.source.iter().try_for_each(|source| write!(f, " ({source})"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each message has its kind, and the function that its receiver has entered.
    fn call(role: CallRole, messages: &[[&str; 2]], stack: &[&str]) -> DecisiveCall {
        let node = "n1".parse().expect("the name is valid");
        let frame = |function: &&str| Frame { function: (*function).to_owned(), source: None };
        let message = |[kind, function]: &[&str; 2]| HandledMessage {
            from: node,
            to: node,
            kind: (*kind).to_owned(),
            arrived: Moment(0),
            handled: Moment(0),
            entered: vec![frame(function)],
            caller: Vec::new(),
        };
        DecisiveCall {
            messages: messages.iter().map(message).collect(),
            stack: stack.iter().map(frame).collect(),
            ..DecisiveCall::new(role, node, Moment(0))
        }
    }

    #[test]
    fn the_handlers_of_a_takeover_come_before_those_of_the_acknowledgement_and_its_network_code() {
        let calls = vec![
            call(CallRole::Takeover, &[["RequestVote", "grant"], ["port 7000", "count"]], &[]),
            call(
                CallRole::Acknowledgement,
                &[["append", "propose"], ["Append reply", "commit"]],
                &["send", "main"],
            ),
        ];
        assert_eq!(
            Clues { calls, ..Clues::default() }.suspects(),
            [
                "count",
                "the handler of `RequestVote` (entered grant)",
                "commit",
                "the handler of `append` (entered propose)",
                "send"
            ]
        );
    }
}
