//! Triggers: events of the running system at which faults begin or end.
//!
//! Many bugs need a crash at one exact moment, such as right after a client got its answer. In a schedule file a trigger is written as
//! `new-primary`, `3 acknowledgement` (the third one), `before-send Forward` or `new-primary at n2`.

use std::ffi::OsStr;
use std::fmt;
use std::path::Path;
use std::str::FromStr;

use replication::NodeId;
use strum::{EnumIter, EnumString, IntoEnumIterator, IntoStaticStr};

use crate::disk::FileOp;
use crate::reactive::pattern;
use crate::unknown_name::UnknownName;

/// A kind of event. In the simulated world, time stops at the event until the fault has begun or ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Event {
    /// A node becomes primary.
    NewPrimary,
    /// A node begins to change the view or the leader.
    ViewChange,
    /// An operation of a client succeeds; with the detail [`WRITE`], one that is not a read. No node belongs to this event.
    Acknowledgement,
    /// A line with the given text appears in a node's log.
    Log,
    /// A node reports another value of the given name than before. Only for a manifest with `values`.
    Change,
    /// A node is about to send a message of the given kind. Only in the simulated world.
    BeforeSend,
    /// A node has just sent a message of the given kind. Only in the simulated world.
    AfterSend,
    /// A node is about to write a record of the given kind to its disk. Only in the simulated world.
    BeforeWrite,
    /// A node has just written a record of the given kind to its disk. Only in the simulated world.
    AfterWrite,
    /// A program is about to write to a file whose name matches a pattern. Only in real runs.
    FileWrite,
    /// A program is about to sync a file whose name matches a pattern. Only in real runs.
    FileSync,
    /// A program is about to give a file a name that matches a pattern. Only in real runs.
    FileRename,
    /// A node that was started is ready to serve. Only in real runs.
    Ready,
    /// A node that was started sends data to another node for the first time. Only in real runs.
    FirstMessage,
    /// A node begins the given task of the operator: an action, `join`, `leave`, or the `restart` of an upgrade.
    Task,
    /// The fault `stall` has stopped a thread of a node. Only for simulated processes.
    Stalled,
    /// A node is about to get a reply on a connection that it has opened to another node; with the detail [`COMMIT`], the first reply
    /// after a sync there. Only for simulated processes.
    Reply,
}

/// What a world can see of the system, and can hold back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Visibility {
    /// What clients, packets and logs show.
    BlackBox,
    /// Also single messages and writes, as in the simulated world.
    WhiteBox,
}

/// A string that is not a trigger.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TriggerError {
    #[error("events are counted from 1")]
    ZeroCount,
    #[error(transparent)]
    UnknownEvent(#[from] UnknownName),
    #[error("the event {} takes no {detail:?}", <&str>::from(.event))]
    UnexpectedDetail { event: Event, detail: String },
    #[error("the event log needs a string, as in \"log became leader\"")]
    NoLogText,
    #[error("the event change needs the name of a value, as in \"change term\"")]
    NoValueName,
    #[error("{} takes no random kind; without a kind, any record counts", <&str>::from(.0))]
    RandomKind(Event),
    #[error("the text of an event must not contain quotes, backslashes or control characters")]
    ForbiddenCharacter,
    #[error("{0:?} is not a node")]
    NotANode(String),
}

/// The n-th event of a kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trigger {
    /// Which of the events, counted from 1.
    pub count: u32,
    pub event: Event,
    /// The kind of message or record, or the text in the log; empty for any.
    pub detail: String,
    pub spot: Spot,
}

/// Where an event must happen to count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Spot {
    Anywhere,
    /// At a node that the fault has hit.
    Target,
    At(NodeId),
}

/// An event that has happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Occurrence {
    pub event: Event,
    /// The kind of message or record, or the line of the log.
    pub detail: String,
    /// The node where it happened.
    pub node: Option<NodeId>,
}

/// Stands for a random kind of message. Schedules are drawn before the kinds are known.
pub const RANDOM: &str = "random";

/// The detail of an acknowledgement of an operation that is not a read.
pub const WRITE: &str = "write";

/// The detail of a reply that follows a sync.
pub const COMMIT: &str = "commit";

impl Trigger {
    /// The next acknowledgement of a write.
    pub fn next_write() -> Self {
        Self { detail: WRITE.to_owned(), ..Self::next(Event::Acknowledgement) }
    }

    /// The same trigger with the kind of message chosen by `seed`, if it is random.
    pub fn decided(self, kinds: &[&'static str], seed: u64) -> Self {
        let is_message = matches!(self.event, Event::BeforeSend | Event::AfterSend);
        let drawn = usize::try_from(seed).ok().and_then(|seed| kinds.get(seed.checked_rem(kinds.len())?));
        match drawn {
            Some(kind) if is_message && self.detail == RANDOM => Self { detail: (*kind).to_owned(), ..self },
            Some(_) | None => self,
        }
    }

    /// The same trigger with the `at NODE` at the end of a log text as its place. Only the names of the `nodes` tell that from text, as
    /// in `log listening at port`.
    pub fn located(self, nodes: &[NodeId]) -> Self {
        let (Event::Log, Spot::Anywhere, Some((text, name))) =
            (self.event, self.spot, self.detail.rsplit_once(" at "))
        else {
            return self;
        };
        let spot = match nodes.iter().find(|node| node.as_str() == name) {
            Some(node) => Spot::At(*node),
            None if name == TARGET => Spot::Target,
            None => return self,
        };
        Self { detail: text.to_owned(), spot, ..self }
    }

    /// The next `event`, whatever its detail.
    pub const fn next(event: Event) -> Self {
        Self { count: 1, event, detail: String::new(), spot: Spot::Anywhere }
    }

    /// Its event at `node` as a clause, for a fault that began at it: `n2 had just become primary`.
    pub fn in_words(&self, node: Option<NodeId>) -> String {
        let node = node.as_ref().map_or("a node", NodeId::as_str);
        let detail = &self.detail;
        let one =
            |noun: &str| if detail.is_empty() { format!("a {noun}") } else { format!("the {noun} {detail}") };
        match self.event {
            Event::NewPrimary => format!("{node} had just become primary"),
            Event::ViewChange => format!("{node} had just begun a view change"),
            Event::Acknowledgement if detail == WRITE => "a write had just been acknowledged".to_owned(),
            Event::Acknowledgement => "an operation had just succeeded".to_owned(),
            Event::Log => format!("{node} had just logged \"{detail}\""),
            Event::Change => format!("{node} had just reported a new {detail}"),
            Event::BeforeSend => format!("{node} was about to send {}", one("message")),
            Event::AfterSend => format!("{node} had just sent {}", one("message")),
            Event::BeforeWrite => format!("{node} was about to write {}", one("record")),
            Event::AfterWrite => format!("{node} had just written {}", one("record")),
            Event::FileWrite => format!("{node} was about to write to {}", one("file")),
            Event::FileSync => format!("{node} was about to sync {}", one("file")),
            Event::FileRename if detail.is_empty() => format!("{node} was about to rename a file"),
            Event::FileRename => format!("{node} was about to rename a file to {detail}"),
            Event::Ready => format!("{node} had just become ready"),
            Event::FirstMessage => format!("{node} had just sent its first message"),
            Event::Task => format!("{node} had just begun {}", one("task")),
            Event::Stalled => format!("a thread of {node} had just stalled"),
            Event::Reply if detail == COMMIT => format!("a request of {node} had just been committed"),
            Event::Reply => format!("a request of {node} had just been answered"),
        }
    }

    /// Whether an event at `node` counts for a fault that has hit the nodes `hit`.
    pub fn counts_at(&self, node: Option<NodeId>, hit: &[NodeId]) -> bool {
        match self.spot {
            Spot::Anywhere => true,
            Spot::Target => node.is_some_and(|node| hit.contains(&node)),
            Spot::At(wanted) => node == Some(wanted),
        }
    }

    /// The next `op` on the file at `path`, or on one of its successors.
    pub fn before(op: FileOp, path: &str) -> Self {
        Self::next(op.into()).with_file(path)
    }

    /// The same for the file at `path`, and its successors.
    pub fn with_file(&self, path: &str) -> Self {
        Self { detail: pattern(file_name(path)), ..self.clone() }
    }

    /// Whether it waits for the file at `path`, and not just for any file.
    pub fn names_file(&self, path: &str) -> bool {
        self.event.is_of_file() && !self.detail.is_empty() && matches(&self.detail, file_name(path))
    }

    /// Whether it counts an `event` with this `detail`.
    pub fn concerns(&self, event: Event, detail: &str) -> bool {
        self.event == event
            && match event {
                Event::Log => detail.contains(&self.detail),
                event if event.is_of_file() => self.detail.is_empty() || matches(&self.detail, detail),
                _ => self.detail.is_empty() || self.detail == detail,
            }
    }
}

impl From<FileOp> for Event {
    fn from(op: FileOp) -> Self {
        match op {
            FileOp::Write => Self::FileWrite,
            FileOp::Sync => Self::FileSync,
            FileOp::Rename => Self::FileRename,
        }
    }
}

impl Event {
    /// How much a world must see to notice this event.
    pub const fn visibility(self) -> Visibility {
        match self {
            Self::NewPrimary
            | Self::ViewChange
            | Self::Acknowledgement
            | Self::Log
            | Self::Change
            | Self::FileWrite
            | Self::FileSync
            | Self::FileRename
            | Self::Ready
            | Self::FirstMessage
            | Self::Task
            | Self::Reply
            | Self::Stalled => Visibility::BlackBox,
            Self::BeforeSend | Self::AfterSend | Self::BeforeWrite | Self::AfterWrite => Visibility::WhiteBox,
        }
    }

    /// Whether it happens to a file. Only disks that can fail report that, and simulated disks have no files.
    pub const fn is_of_file(self) -> bool {
        matches!(self, Self::FileWrite | Self::FileSync | Self::FileRename)
    }

    /// Whether only real runs have it.
    pub(crate) const fn is_real(self) -> bool {
        self.is_of_file()
            || matches!(self, Self::Ready | Self::FirstMessage | Self::Task | Self::Reply | Self::Stalled)
    }

    pub(crate) const fn has_node(self) -> bool {
        !matches!(self, Self::Acknowledgement)
    }

    const fn takes_detail(self) -> bool {
        match self {
            Self::NewPrimary | Self::ViewChange | Self::Ready | Self::FirstMessage => false,
            Self::Acknowledgement
            | Self::Log
            | Self::Change
            | Self::BeforeSend
            | Self::AfterSend
            | Self::BeforeWrite
            | Self::AfterWrite
            | Self::FileWrite
            | Self::FileSync
            | Self::FileRename
            | Self::Task
            | Self::Reply
            | Self::Stalled => true,
        }
    }
}

impl FromStr for Trigger {
    type Err = TriggerError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
        let (count, text) = match first.parse::<u32>() {
            Ok(0) => return Err(TriggerError::ZeroCount),
            Ok(count) => (count, rest.trim_start()),
            Err(_) => (1, text),
        };
        let (name, detail) = text.split_once(' ').unwrap_or((text, ""));
        let event: Event =
            name.parse().map_err(|_| UnknownName::new("event", name, Event::iter().map(<&str>::from)))?;
        let (detail, spot) = match event {
            Event::Acknowledgement | Event::Log => (detail.trim(), Spot::Anywhere),
            _ => location(detail.trim())?,
        };
        let detail = detail.to_owned();
        let is_known = match event {
            Event::Acknowledgement => detail == WRITE,
            Event::Reply => detail == COMMIT,
            _ => event.takes_detail(),
        };
        if !is_known && !detail.is_empty() {
            return Err(TriggerError::UnexpectedDetail { event, detail });
        }
        if event == Event::Log && detail.is_empty() {
            return Err(TriggerError::NoLogText);
        }
        if event == Event::Change && detail.is_empty() {
            return Err(TriggerError::NoValueName);
        }
        if matches!(event, Event::BeforeWrite | Event::AfterWrite) && detail == RANDOM {
            return Err(TriggerError::RandomKind(event));
        }
        if detail.contains(['"', '\\']) || detail.chars().any(char::is_control) {
            return Err(TriggerError::ForbiddenCharacter);
        }
        Ok(Self { count, event, detail, spot })
    }
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.count != 1 {
            write!(f, "{} ", self.count)?;
        }
        f.write_str(self.event.into())?;
        if !self.detail.is_empty() {
            write!(f, " {}", self.detail)?;
        }
        match self.spot {
            Spot::Anywhere => Ok(()),
            Spot::Target => write!(f, " at {TARGET}"),
            Spot::At(node) => write!(f, " at {node}"),
        }
    }
}

/// Whether `name` matches `pattern`, in which `*` stands for any text.
fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((head, rest)) => name.strip_prefix(head).is_some_and(|name| {
            let mut ends = name.char_indices().map(|(at, _)| at).chain([name.len()]);
            ends.any(|at| matches(rest, &name[at..]))
        }),
    }
}

fn file_name(path: &str) -> &str {
    Path::new(path).file_name().and_then(OsStr::to_str).unwrap_or(path)
}

/// The word for a node that the fault has hit.
const TARGET: &str = "target";

/// Separates the place from a kind of message or record: `Forward at n2`.
fn location(detail: &str) -> Result<(&str, Spot), TriggerError> {
    let (kind, location) = match detail.strip_prefix("at ") {
        Some(location) => ("", location),
        None => match detail.split_once(" at ") {
            Some((kind, location)) => (kind, location),
            None => return Ok((detail, Spot::Anywhere)),
        },
    };
    match location.trim() {
        TARGET => Ok((kind, Spot::Target)),
        name => name
            .parse()
            .map(|node| (kind, Spot::At(node)))
            .map_err(|_| TriggerError::NotANode(name.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use replication::NodeId;

    use super::{Event, Trigger, matches};

    #[test]
    fn triggers_are_read_back_as_they_were_written() {
        for text in [
            "new-primary",
            "3 acknowledgement",
            "2 acknowledgement write",
            "first-message at n2",
            "before-send Forward",
            "2 log became leader of 7 at n1",
            "5 new-primary at target",
            "after-write at n2",
            "change term at n2",
            "before-send Forward at vs",
        ] {
            assert_eq!(text.parse::<Trigger>().unwrap().to_string(), text);
        }
        assert_eq!("1 view-change".parse(), Ok(Trigger::next(Event::ViewChange)));
    }

    #[test]
    fn an_event_reads_as_a_clause() {
        let in_words = |text: &str, node| text.parse::<Trigger>().unwrap().in_words(node);
        let n2 = Some(NodeId::replica(2));
        assert_eq!(in_words("6 acknowledgement write", None), "a write had just been acknowledged");
        assert_eq!(in_words("view-change", n2), "n2 had just begun a view change");
        assert_eq!(in_words("2 before-send Forward", n2), "n2 was about to send the message Forward");
        assert_eq!(in_words("file-sync", n2), "n2 was about to sync a file");
    }

    #[test]
    fn mistakes_are_explained() {
        let error = |text: &str| text.parse::<Trigger>().unwrap_err().to_string();
        assert!(error("new-primry").contains("did you mean \"new-primary\"?"));
        assert_eq!(error("new-primary n1"), "the event new-primary takes no \"n1\"");
        assert_eq!(error("0 new-primary"), "events are counted from 1");
        assert!(error("log").starts_with("the event log needs a string"));
        assert!(error("after-write random").starts_with("after-write takes no random kind"));
    }

    #[test]
    fn the_seed_decides_a_random_kind_of_message() {
        let trigger: Trigger = "2 before-send random".parse().unwrap();
        assert_eq!(trigger.decided(&["Ping", "Forward"], 7).to_string(), "2 before-send Forward");
    }

    #[test]
    fn an_event_may_have_to_happen_at_a_certain_node() {
        let [n1, n2] = [1, 2].map(NodeId::replica);
        let counts = |text: &str, node| text.parse::<Trigger>().unwrap().counts_at(node, &[n1]);
        assert!(counts("new-primary", None) && counts("new-primary", Some(n2)));
        assert!(counts("new-primary at target", Some(n1)) && !counts("new-primary at target", Some(n2)));
        assert!(counts("new-primary at n2", Some(n2)) && !counts("new-primary at n2", Some(n1)));
    }

    #[test]
    fn a_log_text_may_end_with_a_node() {
        let [n1, n2] = [1, 2].map(NodeId::replica);
        let counts = |text: &str, line: &str, node| {
            let trigger = text.parse::<Trigger>().unwrap().located(&[n1, n2]);
            assert_eq!(trigger.to_string(), text);
            trigger.concerns(Event::Log, line) && trigger.counts_at(Some(node), &[n2])
        };
        assert!(counts("log closed at n1", "closed", n1) && !counts("log closed at n1", "closed", n2));
        assert!(counts("log up at 7 at target", "up at 7", n2) && !counts("log up at target", "up", n1));
        assert!(counts("log up at port", "up at port 7", n1) && !counts("log up at port", "up", n1));
    }

    #[test]
    fn files_are_found_by_a_pattern() {
        let trigger: Trigger = "3 file-sync *.wal at n2".parse().unwrap();
        assert_eq!(trigger.to_string(), "3 file-sync *.wal at n2");
        let concerns = |name: &str| trigger.concerns(Event::FileSync, name);
        assert!(concerns("0-1.wal") && concerns(".wal") && !concerns("0.wal.tmp") && !concerns("wal"));
        assert!(matches("a*b*c", "a-b-b-c") && !matches("a*b*c", "a-c-b"));
    }

    #[test]
    fn a_log_is_searched_and_kinds_are_compared() {
        let trigger = |text: &str| text.parse::<Trigger>().unwrap();
        assert!(trigger("log became leader").concerns(Event::Log, "n1 became leader of 7"));
        assert!(trigger("before-send").concerns(Event::BeforeSend, "Ping"));
        assert!(!trigger("before-send Forward").concerns(Event::BeforeSend, "ForwardAll"));
        assert!(!trigger("before-send").concerns(Event::AfterSend, "Ping"));
    }
}
