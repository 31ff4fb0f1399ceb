//! The operations on logs in one form, whichever form they were recorded in.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Index;

use super::Interface;
use crate::history::{Clock, Ending, Operation};
use crate::plain;

/// The longest name of a log or a message that is shown, in characters.
const SHOWN_MAX: usize = 80;

/// The operations on logs.
pub(super) struct Steps<'a> {
    /// In the order of their completions, so the first that shows an anomaly is found first.
    pub(super) steps: Vec<Step<'a>>,
    pub(super) log_names: Vec<Name>,
    pub(super) messages: Vec<Message>,
    /// Why the first operation of an unknown form cannot be read.
    pub(super) unreadable: Option<String>,
    pub(super) interface: Interface,
    pub(super) clock: Clock,
    pub(super) was_stopped_early: bool,
}

pub(super) struct Step<'a> {
    pub(super) operation: Operation<'a>,
    pub(super) action: Action,
    /// The result, if it has the wrong type. The outcome of such a step counts as unknown.
    pub(super) malformed: Option<String>,
    /// The logs that the system gave to its consumer, or took from it, during the operation.
    pub(super) rebalanced: BTreeSet<LogId>,
}

pub(super) enum Action {
    /// A send, a poll, or a transaction of several.
    Accesses(Vec<Access>),
    /// Replaces the logs of the consumer.
    Assign {
        logs: Vec<LogId>,
        kind: Assignment,
        seek: Seek,
    },
    Commit(Vec<Location>),
    /// The offsets that were listed as committed.
    List(Vec<Location>),
    /// Replaces the watch of the consumer by one that begins at this offset.
    Watch(Location),
}

pub(super) enum Access {
    Send(Entry),
    Poll(Poll),
}

pub(super) struct Poll {
    /// The first offset that it asked for in each log. `None` if the consumer keeps its own positions.
    pub(super) starts: Option<Vec<Location>>,
    /// What it returned. The entries of one log are adjacent.
    pub(super) entries: Vec<Entry>,
    /// False for a bare `["poll"]`, which says nothing about what it returned.
    pub(super) has_result: bool,
    pub(super) notice: Option<Notice>,
}

/// What a watch is told after the events of a poll.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Notice {
    /// It has got every change up to this revision.
    Progress(i64),
    /// It has ended, and this is the first revision from which a watch can begin.
    Compacted(i64),
    /// It has ended for this other reason.
    Cancelled(String),
}

/// How a consumer got its logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Assignment {
    /// Jepsen's `assign`, whose argument is a list.
    Recorded,
    /// Jepsen's `subscribe`: the system chooses the logs, and may change them during any poll.
    Subscription,
    /// tribunal's `assign`, whose argument is a map.
    Generated,
}

/// Where a consumer continues in the logs that it is assigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Seek {
    /// It keeps its positions in the logs that it already had.
    Resume,
    ToBeginning,
}

/// A message, with the offset that an operation reported for it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    pub(super) log: LogId,
    pub(super) message: MessageId,
    pub(super) offset: Option<i64>,
}

/// An offset of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Location {
    pub(super) log: LogId,
    pub(super) offset: i64,
}

/// Equal values in different logs are different messages.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Message {
    pub(super) log: LogId,
    pub(super) name: Name,
}

/// What identifies a log or a message. `7`, `7.0` and `"7"` are the same, because systems return numbers in all these ways.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Name {
    Integer(i64),
    Text(Box<str>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StepId(pub(super) u32);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogId(pub(super) u32);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MessageId(pub(super) u32);

impl<'a> Steps<'a> {
    pub(super) fn iter(&self) -> impl Iterator<Item = (StepId, &Step<'a>)> {
        (0..).map(StepId).zip(&self.steps)
    }

    /// Whether `first` had ended when `second` was called.
    pub(super) fn precedes(&self, first: StepId, second: StepId) -> bool {
        self[first].operation.precedes(&self[second].operation)
    }

    /// `the poll of process 3 at 1.204 s`.
    pub(super) fn describe(&self, id: StepId) -> String {
        let Operation { key, process, call, .. } = self[id].operation;
        let name = key.map_or("", |key| &key.0);
        let [call] = self.clock.show([call]);
        format!("the {name} of process {process} at {call}")
    }

    /// `log a`.
    pub(super) fn log(&self, log: LogId) -> String {
        match self.interface {
            Interface::Logs => format!("log {}", self.log_names[log.0 as usize]),
            Interface::Watches => "the change log".to_owned(),
        }
    }

    /// `message 7`.
    pub(super) fn message(&self, message: MessageId) -> String {
        match self.interface {
            Interface::Logs => format!("message {}", self[message].name),
            Interface::Watches => format!("`{}`", self[message].name),
        }
    }

    /// `offset 4`.
    pub(super) fn offset(&self, offset: i64) -> String {
        match self.interface {
            Interface::Logs => format!("offset {offset}"),
            Interface::Watches => format!("revision {offset}"),
        }
    }
}

impl<'a> Index<StepId> for Steps<'a> {
    type Output = Step<'a>;

    fn index(&self, id: StepId) -> &Step<'a> {
        &self.steps[id.0 as usize]
    }
}

impl Index<MessageId> for Steps<'_> {
    type Output = Message;

    fn index(&self, id: MessageId) -> &Message {
        &self.messages[id.0 as usize]
    }
}

impl Step<'_> {
    pub(super) const fn is_ok(&self) -> bool {
        matches!(self.operation.ending, Ending::Ok(_)) && self.malformed.is_none()
    }

    pub(super) const fn has_failed(&self) -> bool {
        matches!(self.operation.ending, Ending::Fail { .. })
    }

    pub(super) fn accesses(&self) -> &[Access] {
        match &self.action {
            Action::Accesses(accesses) => accesses,
            Action::Assign { .. } | Action::Commit(_) | Action::List(_) | Action::Watch(_) => &[],
        }
    }

    pub(super) fn sent(&self) -> impl Iterator<Item = &Entry> {
        self.accesses().iter().filter_map(|access| match access {
            Access::Send(entry) => Some(entry),
            Access::Poll(_) => None,
        })
    }

    pub(super) fn polls(&self) -> impl Iterator<Item = &Poll> {
        self.accesses().iter().filter_map(|access| match access {
            Access::Send(_) => None,
            Access::Poll(poll) => Some(poll),
        })
    }

    pub(super) fn notice(&self) -> Option<&Notice> {
        self.polls().find_map(|poll| poll.notice.as_ref())
    }

    /// Whether it polled successfully, and the history does not say what it got.
    pub(super) fn lacks_poll_result(&self) -> bool {
        self.is_ok() && self.polls().any(|poll| !poll.has_result)
    }

    /// Whether it succeeded, and its polls are known to have returned no message.
    pub(super) fn polled_nothing(&self) -> bool {
        self.is_ok() && !self.lacks_poll_result() && self.polled().next().is_none()
    }

    pub(super) fn polled(&self) -> impl Iterator<Item = &Entry> {
        self.polls().flat_map(|poll| &poll.entries)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Integer(number) => number.fmt(f),
            Self::Text(text) => f.write_str(&shown(text)),
        }
    }
}

/// `text` on one line, cut off if it is long.
pub(super) fn shown(text: &str) -> String {
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}..", plain(&text[..end])),
        None => plain(text),
    }
}
