//! The errors of the lab: one sentence each, with a remedy where there is one.

use std::fmt;
use std::io;
use std::path::Path;
use std::time::Duration;

use nemesis_policy::NodeState;
use nemesis_policy::limit::Limit;
use replication::NodeId;

use super::doctor::missing::MissingFeature;

/// Why the lab could not do what was asked.
#[derive(Debug)]
pub enum LabError {
    Missing(MissingFeature),
    /// [`confine`](super::confine) was called by a process with this many threads; only a single thread can enter a user namespace.
    Threads(usize),
    /// A lab was opened outside of [`confine`](super::confine), where it would change the machine's own network.
    Outside,
    /// More hosts were asked for than a lab can have.
    TooManyHosts {
        asked: usize,
        max: usize,
    },
    /// Two hosts have this name.
    Twice(NodeId),
    Unknown(NodeId),
    Runs(NodeId),
    Down(NodeId),
    /// No disk was added for this node.
    NoDisk(NodeId),
    Start(NodeId, String),
    /// The programs of this node do not read the time of its own clock; the text says what was seen instead.
    WrongClock(NodeId, String),
    /// The processes of this node do not have the limit that they were given.
    NotLimited(NodeId, Limit),
    /// The first process of the node did not answer within the limit.
    Silent(NodeId, Duration),
    /// The node did not reach this state within the limit.
    Unsettled(NodeId, NodeState, Duration),
    /// The operating system refused something that it usually grants.
    Os(&'static str, io::Error),
}

impl LabError {
    /// For `map_err`: an operating-system error, with what was being done.
    pub(super) fn os<E: Into<io::Error>>(doing: &'static str) -> impl FnOnce(E) -> Self {
        move |error| Self::Os(doing, error.into())
    }
}

/// For `map_err`: adds the path that an error is about.
pub(super) fn named(path: &Path) -> impl FnOnce(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

impl fmt::Display for LabError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing(missing) => write!(f, "{missing}"),
            Self::Threads(threads) => {
                write!(
                    f,
                    "the lab must be entered before threads are started, and there are {threads} already"
                )
            }
            Self::Outside => f.write_str("a lab can be opened only by an engine that was started by confine"),
            Self::TooManyHosts { asked, max } => {
                write!(f, "{asked} hosts were asked for; a lab has at most {max}")
            }
            Self::Twice(node) => write!(f, "two hosts are called {node}"),
            Self::Unknown(node) => write!(f, "there is no host {node} in this lab"),
            Self::Runs(node) => write!(f, "{node} is running already"),
            Self::Down(node) => write!(f, "{node} is not running"),
            Self::NoDisk(node) => write!(f, "{node} has no disk of its own"),
            Self::Start(node, why) => write!(f, "{node} could not be started: {why}"),
            Self::WrongClock(node, seen) => write!(f, "the clock of {node} is not as it was set: {seen}"),
            Self::NotLimited(node, limit) => write!(f, "{node} was not seen to be limited: {limit}"),
            Self::Silent(node, limit) => {
                write!(f, "the lab's process on {node} did not answer within {} ms", limit.as_millis())
            }
            Self::Unsettled(node, state, limit) => {
                write!(f, "{node} was not {state} within {} ms", limit.as_millis())
            }
            Self::Os(doing, error) => write!(f, "failed to {doing}: {error}"),
        }
    }
}

impl std::error::Error for LabError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Os(_, error) => Some(error),
            Self::Missing(_)
            | Self::Threads(_)
            | Self::Outside
            | Self::TooManyHosts { .. }
            | Self::Twice(_)
            | Self::Unknown(_)
            | Self::Runs(_)
            | Self::Down(_)
            | Self::NoDisk(_)
            | Self::Start(..)
            | Self::WrongClock(..)
            | Self::NotLimited(..)
            | Self::Silent(..)
            | Self::Unsettled(..) => None,
        }
    }
}

impl From<MissingFeature> for LabError {
    fn from(missing: MissingFeature) -> Self {
        Self::Missing(missing)
    }
}
