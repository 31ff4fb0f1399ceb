//! `causality.json`: when the failure of a run was decided, and which messages it needs.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::clues::Comparison;
use crate::store::{RunDirectory, files};
use crate::{Message, Moment};

/// A run can branch at least every 100 ms, so a shorter part has no point of its own.
const RESOLUTION_NS: i64 = 120_000_000;

/// What `tribunal explain` has found. A search finds only the window.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Causality {
    /// The failure that was looked for, as `violation: stale-read`.
    pub failure: String,
    /// In the order of their times.
    pub points: Vec<Point>,
    /// `None` if the share of futures that fail has no clear jump.
    pub jump: Option<Jump>,
    /// The end of the part of the run that was to be searched.
    #[serde(rename = "until_ns")]
    pub until: Option<Moment>,
    /// Whether the budget or the user has ended the search.
    pub is_unfinished: bool,
    /// The number of futures that could not be simulated to their end.
    pub undecided: u64,
    /// Whether the nodes were values in tribunal's process. They have no output, stacks or system calls.
    pub is_in_process: bool,
    /// What each node printed around the jump.
    pub logs: BTreeMap<String, Excerpt>,
    /// What separates the futures that fail from the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Comparison>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window: Option<Window>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub needed: Option<NeededMessages>,
}

/// The part of a run in which chance has decided its failure. It is found with *reruns*, which keep the run up to some moment, and its
/// later faults, and draw new timing from there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "decided", rename_all = "kebab-case")]
pub enum Window {
    /// All reruns from the start have failed.
    AtStart { start: Point },
    /// A rerun from `open` has passed, and all from `closed` have failed.
    Between { open: Point, closed: Point },
    /// A rerun has passed even from the latest point that was tried.
    After { open: Point },
}

/// For each link between two nodes, the last message that the failure needs, with any that were sent in the same packet.
///
/// The failure disappears if that message and the later ones on its link are delayed, and stays if only the later ones are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeededMessages {
    /// In the order in which they were sent.
    pub messages: Vec<Message>,
    #[serde(rename = "delayed_until_ns")]
    pub delayed_until: Moment,
    /// The number of links for which the time ran out.
    pub untried_links: u64,
}

/// The futures that branched at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    #[serde(rename = "at_ns")]
    pub at: Moment,
    pub trials: u32,
    pub failed: u32,
}

/// The two neighbouring points between which the failure became all but certain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Jump {
    pub before: Point,
    pub after: Point,
}

/// Lines of a node's output.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The last ones before the jump.
    pub before: Vec<String>,
    /// The first ones during it.
    pub during: Vec<String>,
}

impl Jump {
    /// `between 1.200 s and 1.250 s`, or `at 1.200 s` if both times read the same.
    pub fn when(&self) -> String {
        let [from, until] = [self.before.at, self.after.at].map(|at| at.to_string());
        if from == until { format!("at {from}") } else { format!("between {from} and {until}") }
    }
}

impl Window {
    /// The moment from which the failure was still to be decided.
    pub const fn begin(self) -> Moment {
        match self {
            Self::AtStart { start: open } | Self::Between { open, .. } | Self::After { open } => open.at,
        }
    }

    /// The moment by which the failure was decided. A rerun branches up to 120 ms later than it is asked to.
    pub const fn end(self) -> Option<Moment> {
        match self {
            Self::Between { closed, .. } => Some(closed.at.plus(RESOLUTION_NS)),
            Self::AtStart { .. } | Self::After { .. } => None,
        }
    }

    /// `between 1.200 s and 1.570 s`, with the reruns that say so.
    pub fn when(self) -> String {
        match self {
            Self::AtStart { start } => {
                format!("from the start: with new timing, {} of {} reruns failed", start.failed, start.trials)
            }
            Self::Between { open, closed } => format!(
                "between {} and {}: with new timing, {} of {} reruns failed from before that, and {} of {} from its end",
                open.at,
                closed.at.plus(RESOLUTION_NS),
                open.failed,
                open.trials,
                closed.failed,
                closed.trials
            ),
            Self::After { open } => format!(
                "after {}: with new timing from there, {} of {} reruns failed",
                open.at, open.failed, open.trials
            ),
        }
    }
}

impl Causality {
    /// When the failure of `run` was decided, as exactly as that is known.
    pub fn decided_in(run: &RunDirectory) -> Option<String> {
        let Self { jump, window, .. } = Self::read(run).ok()?;
        jump.map(|jump| jump.when()).or_else(|| window.map(Window::when))
    }

    pub fn read(run: &RunDirectory) -> io::Result<Self> {
        files::read_json(&run.causality())
    }

    pub fn write(&self, run: &RunDirectory) -> io::Result<()> {
        files::write(&run.causality(), files::json(self)?)
    }

    /// Without excerpts of logs.
    pub const fn new(failure: String, points: Vec<Point>, jump: Option<Jump>) -> Self {
        Self {
            failure,
            points,
            jump,
            until: None,
            is_unfinished: false,
            undecided: 0,
            is_in_process: false,
            logs: BTreeMap::new(),
            comparison: None,
            window: None,
            needed: None,
        }
    }

    /// The parts of the run before the first point and after the last one.
    pub fn untried(&self) -> Vec<Range<Moment>> {
        let start = Moment::default();
        let first = self.points.first().map_or(start, |point| point.at);
        let last = self.points.last().map_or(start, |point| point.at);
        let parts = [start..first, last..self.until.unwrap_or(last)];
        parts.into_iter().filter(|part| RESOLUTION_NS < part.end.0 - part.start.0).collect()
    }

    /// The number of all futures.
    pub fn trials(&self) -> u64 {
        self.points.iter().map(|point| u64::from(point.trials)).sum()
    }
}

impl Point {
    /// The share of its futures that failed.
    pub fn share(self) -> f64 {
        f64::from(self.failed) / f64::from(self.trials.max(1))
    }
}
