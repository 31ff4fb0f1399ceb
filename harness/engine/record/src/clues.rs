//! `clues.json`: what points from a failure to its cause. All of it was observed, and none of it is part of the verdict.

use std::collections::BTreeMap;
use std::fmt;

use histories::journal::Index;
use replication_core::NodeId;
use serde::{Deserialize, Serialize};

use crate::Moment;
use crate::message::{is_reply, is_unnamed};
use crate::store::{RunDirectory, files};

/// A report names so many places to look at.
pub const SUSPECTS_MAX: usize = 5;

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
    /// The kind of the message that the node was handling.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// For a takeover: the unusual kinds of messages that the node has exchanged for it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<String>,
    /// The program's own functions on the stack, the innermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stack: Vec<Frame>,
    /// Those that the node entered between the request and the call, in that order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entered: Vec<Frame>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallRole {
    Crash,
    Removal,
    /// A node has become primary before an acknowledged value had reached it.
    Takeover,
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
    Message,
    LogLine,
}

impl Clues {
    /// Those of a run. Without a file that can be read, there are none.
    pub fn of(run: &RunDirectory) -> Self {
        files::read_json(&run.clues()).unwrap_or_default()
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The functions and the kinds of messages to look at first. Each source of clues gets its turn, the most telling first.
    pub fn suspects(&self) -> Vec<String> {
        let mut sources = Vec::from_iter(self.calls.iter().map(|call| call.suspects(&self.calls)));
        if let Some(comparison) = &self.comparison {
            let position = sources.len().min(1);
            sources.splice(position..position, [comparison.suspects()]);
        }
        let mut suspects: Vec<String> = Vec::new();
        for turn in 0..SUSPECTS_MAX {
            for name in sources.iter().filter_map(|names| names.get(turn)) {
                if !suspects.contains(name) {
                    suspects.push(name.clone());
                }
            }
        }
        suspects.truncate(SUSPECTS_MAX);
        suspects
    }
}

impl DecisiveCall {
    /// A function that one of the other `calls` has too is more likely to dispatch than to decide, so it comes last.
    fn suspects(&self, calls: &[Self]) -> Vec<String> {
        let is_shared = |name: &&String| {
            calls.iter().any(|other| other != self && other.functions().any(|it| it == *name))
        };
        let (shared, own): (Vec<&String>, Vec<&String>) = self.functions().partition(is_shared);
        let handlers = self.request.iter().chain(&self.messages).map(|kind| handler_of(kind));
        handlers.chain(own.into_iter().chain(shared).cloned()).collect()
    }

    fn functions(&self) -> impl Iterator<Item = &String> {
        self.stack.iter().chain(&self.entered).map(|frame| &frame.function)
    }
}

impl Comparison {
    pub fn of_kind(&self, kind: FeatureKind) -> impl Iterator<Item = &Difference> {
        self.differences.iter().filter(move |difference| difference.kind == kind)
    }

    /// Handlers and functions take turns.
    fn suspects(&self) -> Vec<String> {
        let requests =
            self.of_kind(FeatureKind::Message).filter(|it| !is_reply(&it.name) && !is_unnamed(&it.name));
        let mut handlers = requests.map(|it| handler_of(&it.name));
        let mut functions = self.of_kind(FeatureKind::Function).map(|it| it.name.clone());
        (0..SUSPECTS_MAX).flat_map(|_| [handlers.next(), functions.next()]).flatten().collect()
    }
}

fn handler_of(kind: &str) -> String {
    format!("the handler of `{kind}`")
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.function)?;
        self.source.iter().try_for_each(|source| write!(f, " ({source})"))
    }
}
