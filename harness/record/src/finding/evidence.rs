//! What a bug report quotes from the run of a finding. It is kept with the finding, because the run may be deleted.

use std::io;

use histories::AnomalyKind;
use nemesis_policy::LinuxFileSystem;
use serde::{Deserialize, Serialize};

use crate::aggregate::identity::Identity;
use crate::aggregate::symptoms::Symptoms;
use crate::crash::error_line;
use crate::results::Results;
use crate::store::RunDirectory;
use crate::store::node_output::NodeOutput;

const ERRORS_MAX: usize = 3;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// What went wrong, in a sentence.
    pub reason: String,
    /// The faults that can have led to the failure.
    pub faults: Vec<String>,
    /// The lines of the drawing of the operations that prove the failure.
    pub proof: Vec<String>,
    /// What the servers have printed about it.
    pub errors: Vec<String>,
    /// The version of the system, if its manifest says how to find that.
    pub version: Option<String>,
    /// For a failure after a loss of unsynced data: the file systems on which it has shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_systems: Option<Vec<LinuxFileSystem>>,
    /// The node with stock software, such as a database, that has exited in this run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stock_node: Option<String>,
    /// The key of the manifest that would rule out the faults of this run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promise: Option<String>,
}

impl Evidence {
    /// The evidence for the failure `identity` in a `run` with these `results`.
    pub fn of(identity: &Identity, run: &RunDirectory, results: &Results) -> io::Result<Self> {
        let symptoms = Symptoms::of(results);
        let symptom = symptoms.iter().find(|symptom| symptom.identity.matches(identity));
        let mut stories = results.story.iter().flat_map(|story| story.with_others());
        let story = stories
            .find(|story| story.own_findings().any(|finding| Some(finding.kind) == symptom.map(|it| it.kind)))
            .or(results.story.as_ref());
        let reason = match (symptom, story) {
            (Some(symptom), _) if symptoms.iter().next() != Some(symptom) => symptom.sentence.clone(),
            (_, Some(story)) => story.summary(),
            (_, None) => results.reason.clone().unwrap_or_default(),
        };
        let of_exits = results
            .exits
            .iter()
            .filter_map(|exit| Some(format!("{}: {}", exit.node, exit.message.as_ref()?)));
        let alarms = symptoms.iter().filter(|it| it.kind == AnomalyKind::Alarm && Some(*it) != symptom);
        let mut errors = Vec::from_iter(of_exits.chain(alarms.map(|alarm| alarm.sentence.clone())));
        if errors.is_empty() {
            let outputs = NodeOutput::read(run.path())?.stderr;
            errors.extend(
                outputs.iter().filter_map(|(node, output)| Some(format!("{node}: {}", error_line(output)?))),
            );
        }
        errors.dedup();
        errors.truncate(ERRORS_MAX);
        Ok(Self {
            reason,
            faults: story.map(|story| story.faults.clone()).unwrap_or_default(),
            proof: story.iter().flat_map(|story| &story.drawing).map(|line| line.text.clone()).collect(),
            errors,
            version: results.version.clone(),
            file_systems: None,
            stock_node: None,
            promise: None,
        })
    }

    /// Whose failure it is, and where it can happen. Each fact has a label.
    pub fn scope(&self) -> Vec<(&'static str, String)> {
        let mut facts = Vec::from_iter(
            self.stock_node
                .iter()
                .map(|node| ("inside", format!("{node}, which runs stock software and not your code"))),
        );
        facts.extend(self.file_systems.as_deref().map(|file_systems| match file_systems {
            [] => ("shown on", "none of ext4, XFS and btrfs alone, but POSIX allows these losses".to_owned()),
            some => ("shown on", nemesis_policy::listed(some)),
        }));
        facts.extend(self.promise.clone().map(|advice| ("promise", advice)));
        facts
    }
}
