//! The failure that smaller cases must show.

use std::collections::BTreeSet;
use std::fmt;

use histories::AnomalyKind;
use record::Story;
use record::aggregate::failure::Failure;
use record::results::Results;
use record::story::EvidenceSource;

use crate::cli::CliError;

pub(in crate::cli::stored) struct Goal {
    pub failure: Failure,
    /// The other kinds of anomalies of the run.
    others: Vec<AnomalyKind>,
}

impl Goal {
    /// The goal for a run with these `results`: the kind of anomaly with this `name`, or else the first one of its report.
    pub(in crate::cli::stored) fn of(results: &Results, name: Option<&str>) -> Result<Self, CliError> {
        let mut failure = Failure::of(results)
            .ok_or_else(|| CliError::arguments("the run is valid: there is nothing to shrink"))?;
        let all: BTreeSet<AnomalyKind> = results.anomalies.iter().map(|anomaly| anomaly.kind).collect();
        if let Some(name) = name {
            let kind = all.iter().find(|kind| kind.name() == name).ok_or_else(|| {
                CliError::arguments(format!(
                    "--anomaly {name:?}: the run has no such anomaly; it has {}",
                    listed(&all)
                ))
            })?;
            failure.kinds = [*kind].into();
        } else if let Some(kinds) = results.story.as_ref().and_then(first_anomaly) {
            // A story also has nodes that logged that they had given up, which no judge reports.
            failure.kinds = Some(&kinds & &all).filter(|kinds| !kinds.is_empty()).unwrap_or(failure.kinds);
        }
        Ok(Self { others: all.difference(&failure.kinds).copied().collect(), failure })
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.failure)?;
        if self.others.is_empty() {
            Ok(())
        } else {
            write!(f, " (--anomaly chooses another: {})", listed(&self.others))
        }
    }
}

/// The kinds of the first anomaly: as clients saw it, if they did. A downtime is left for last, because every attempt would have to wait for
/// it.
fn first_anomaly(story: &Story) -> Option<BTreeSet<AnomalyKind>> {
    let kinds = |story: &Story, seen| -> BTreeSet<AnomalyKind> {
        story.own_findings().filter(|finding| finding.seen == seen).map(|finding| finding.kind).collect()
    };
    let candidates = story
        .with_others()
        .flat_map(|story| [kinds(story, EvidenceSource::ByClients), kinds(story, EvidenceSource::Inside)]);
    candidates.into_iter().find(|kinds| !kinds.is_empty())
}

fn listed<'a>(kinds: impl IntoIterator<Item = &'a AnomalyKind>) -> String {
    let names: Vec<&str> = kinds.into_iter().map(|kind| kind.name()).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}
