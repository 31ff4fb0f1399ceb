//! `causality.json`: how often the futures of a failing run fail too, from points along it.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::Moment;
use crate::clues::Comparison;
use crate::store::{RunDirectory, files};

/// A run can branch at least every 100 ms, so a shorter part has no point of its own.
const RESOLUTION_NS: i64 = 120_000_000;

/// What `tribunal explain` has found.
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

impl Causality {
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
