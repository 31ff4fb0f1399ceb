//! A search tells failures apart only by what they show. A system may lose writes by design in a power loss, and by a bug in a partition.

use std::collections::BTreeSet;
use std::path::PathBuf;

use record::aggregate::shard::{Group, Symptoms};
use serde::Serialize;

/// A run that shows a failure without the nemeses of the run that is reported for it.
#[derive(Debug, Clone, Serialize)]
pub(super) struct OtherNemeses {
    pub(super) nemeses: BTreeSet<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) detail: Option<String>,
    pub(super) record: PathBuf,
}

impl OtherNemeses {
    pub(super) fn all_of(group: &Group) -> Vec<Self> {
        let runs = group.symptom_sets();
        let other = |run: &Symptoms| {
            let detail = run.own_identity().and_then(|identity| identity.detail.clone());
            let shrunk =
                detail.as_ref().map_or(group.shrunk.as_ref(), |detail| group.shrunk_details.get(detail));
            let first = runs.iter().find(|first| first.own_identity() == run.own_identity())?;
            let reported = shrunk.and_then(|shrunk| shrunk.nemeses.as_ref()).unwrap_or(&first.nemeses);
            if reported.is_subset(&run.nemeses) {
                return None;
            }
            Some(Self { nemeses: run.nemeses.clone(), detail, record: run.record.clone()? })
        };
        runs.iter().filter(|run| run.has_fewest_nemeses(&runs)).filter_map(other).collect()
    }
}
