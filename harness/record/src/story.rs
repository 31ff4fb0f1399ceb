//! What went wrong in a run, in the words that every report shows.

mod text;

use std::path::PathBuf;

use histories::AnomalyKind;
use histories::journal::Index;
use histories::report::Scene;
use histories::report::text::Line;
use serde::{Deserialize, Serialize};

use crate::Moment;

/// A judge may stop after this many findings of one kind. From there on, their number is a lower bound.
pub const FINDINGS_PER_KIND_MAX: usize = 1_000;

/// What happened in a run, for people.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Story {
    /// What happened, in a few words.
    pub headline: String,
    /// What should have held instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promise: Option<String>,
    /// Where to look for the cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
    /// When it went wrong first.
    #[serde(rename = "at_ns", skip_serializing_if = "Option::is_none")]
    pub at: Option<Moment>,
    /// When the lost write was last seen, and when it was first missed.
    #[serde(rename = "lost_between_ns", skip_serializing_if = "Option::is_none")]
    pub lost_between: Option<[Moment; 2]>,
    /// What was found, the cause first. The findings of [`Self::others`] are among them.
    pub findings: Vec<Finding>,
    /// The faults that can have led to it, in chronological order.
    pub faults: Vec<String>,
    /// Their numbers in the schedule.
    pub fault_ids: Vec<u64>,
    /// Number of the other faults.
    pub other_faults: usize,
    /// What the power losses among [`Self::faults`] did to disks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<LossStory>,
    /// Who was primary while the operations took place that prove the first finding of clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub primaries: Option<String>,
    /// What each node believed at that moment.
    pub nodes: Vec<NodeState>,
    /// The operations that prove what clients saw, drawn with plain characters.
    pub drawing: Vec<Line>,
    /// What is drawn there. Pages draw it with colours.
    #[serde(skip)]
    pub scene: Option<Scene>,
    /// The stories of anomalies that are not symptoms of the first one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<Self>,
}

/// Findings of one kind, represented by one of them: the earliest, or the one about the operation that the nodes' logs blame.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub seen: EvidenceSource,
    pub kind: AnomalyKind,
    /// That one, in a sentence.
    pub sentence: String,
    /// Number of findings of this kind.
    pub count: usize,
    /// Number of keys they are about.
    pub keys: usize,
    /// When it became visible.
    #[serde(rename = "at_ns", default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Moment>,
    /// The events that called the operations that prove it.
    #[serde(default)]
    pub ops: Vec<Index>,
}

/// Where it was seen. The first is nearest to the cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EvidenceSource {
    /// The logs of the nodes show it.
    Inside,
    /// The answers that clients got show it.
    ByClients,
    /// Clients got no answer.
    Silence,
}

/// What a power loss did to the disk of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LossStory {
    pub node: String,
    #[serde(rename = "at_ns")]
    pub at: Moment,
    /// The calls in flight, the files, the names, and whether ext4 can do this. Paths are in backticks.
    pub sentences: Vec<String>,
    /// A copy of the node's data as it found it at its next start, relative to the directory of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_recovery: Option<PathBuf>,
}

/// A node at a moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeState {
    pub node: String,
    /// `primary in view 6, log position 3412`.
    pub state: String,
    /// The last things that happened to it, with their times.
    pub events: Vec<String>,
}
