//! The nodes that the kills of an older run hit.
//!
//! In the first version of schedule files, `kill` hit only nodes that the system claimed it could lose. What it claimed at that moment
//! depends on everything before, and the protocols have changed since. So a simulated run is repeated with the nodes that its record names.

use std::collections::BTreeMap;
use std::io;

use nemesis_policy::{Episode, Fault, FaultId, Roster, Schedule, Target};
use record::results::Results;
use record::store::RunDirectory;
use record::store::files::optional;
use replication::NodeId;

/// The nodes that each fault of a run hit; none if it was skipped.
#[derive(Debug)]
pub(crate) struct KilledNodes(BTreeMap<FaultId, Vec<NodeId>>);

impl KilledNodes {
    /// What the record in `directory` says. A case without a record has none.
    pub(crate) fn read(directory: &RunDirectory) -> io::Result<Self> {
        let Results { faults, .. } = optional(Results::read(&directory.results()))?.unwrap_or_default();
        Ok(Self(faults.into_iter().map(|fault| (FaultId(fault.id), fault.nodes)).collect()))
    }

    /// `schedule` with the nodes that its kills hit, as far as they are known.
    pub(crate) fn in_schedule(&self, schedule: Schedule, roster: &Roster) -> Schedule {
        let episodes = schedule.episodes().iter().filter_map(|episode| self.in_episode(episode)).collect();
        // Nodes that are recorded but do not exist here cannot be hit: then the schedule stays as it is.
        Schedule::new(episodes, roster).unwrap_or(schedule)
    }

    /// `None` if the fault was skipped.
    fn in_episode(&self, episode: &Episode) -> Option<Episode> {
        let hit = if episode.fault == Fault::KillExpendable { self.0.get(&episode.id) } else { None };
        match hit.map(Vec::as_slice) {
            None => Some(episode.clone()),
            Some([]) => None,
            Some(nodes) => {
                Some(Episode { fault: Fault::Kill, target: Target::Named(nodes.to_vec()), ..episode.clone() })
            }
        }
    }
}
