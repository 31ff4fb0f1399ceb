//! The kill of the primary at the end of a run, which shows whether the other nodes have its data.

use std::io;
use std::time::Duration;

use nemesis_policy::{Action, ClusterState, Episode, Fault, FaultFamily, Roster, Target, Triggers, resolve};
use record::fault::{FINAL_KILL, FaultRecord};
use replication::NodeId;

use super::{FaultContext, Faults};

/// Time between two checks whether the primary may be killed.
const RETRY: Duration = Duration::from_millis(20);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FinalKill {
    Done,
    /// The system does not promise to survive another crash.
    OutsidePromise,
    /// In the time allowed, there was no primary that the system can do without.
    NoVictim,
}

impl Faults {
    /// Kills a primary permanently as soon as the system claims to survive that, at the latest after `bound`.
    pub(crate) fn kill_primary(
        &mut self,
        context: &mut FaultContext<'_>,
        bound: Duration,
    ) -> io::Result<FinalKill> {
        let give_up = context.world.now() + bound;
        let roster = context.world.cluster().roster().clone();
        loop {
            let state = self.cluster_state(context);
            let may_crash = |node: &NodeId| self.may_kill(*node, &roster, &state);
            let victim =
                state.primaries.iter().find(|(node, _)| state.expendable.contains(node) && may_crash(node));
            if let Some((node, role)) = victim {
                self.kill(*node, role, context)?;
                return Ok(FinalKill::Done);
            }
            let is_forbidden = !roster.replicas.iter().any(may_crash);
            let is_recovering = self.recovery.is_in_progress();
            if is_forbidden && !is_recovering {
                return Ok(FinalKill::OutsidePromise);
            }
            // The clock of an interrupted simulation stands still.
            if give_up <= context.world.now() || context.world.interrupted() {
                return Ok(if is_recovering { FinalKill::OutsidePromise } else { FinalKill::NoVictim });
            }
            context.world.wait(context.world.now() + RETRY);
        }
    }

    fn may_kill(&self, node: NodeId, roster: &Roster, state: &ClusterState) -> bool {
        let episode = Episode {
            id: self.last_id,
            from: Duration::ZERO,
            until: Duration::ZERO,
            fault: Fault::Kill,
            target: Target::Named(vec![node]),
            seed: 0,
            triggers: Triggers::default(),
        };
        resolve(&episode, roster, state, None).is_ok()
    }

    fn kill(&mut self, node: NodeId, role: &str, context: &mut FaultContext<'_>) -> io::Result<()> {
        self.last_id.0 += 1;
        let record = FaultRecord {
            id: self.last_id.0,
            fault: FINAL_KILL.to_owned(),
            family: FaultFamily::Kill.name().to_owned(),
            target: "primaries".to_owned(),
            resolved: format!("{node} was {role}"),
            nodes: vec![node],
            ..FaultRecord::default()
        };
        self.inject(FaultFamily::Kill, Action::Kill([node].into()), record, context)
    }
}
