//! Faults that would destroy the last copy of data in memory. They wait until every key has been read, because no read can show
//! afterwards whether the last writes took effect exactly once.

use std::io;

use nemesis_policy::trigger::Visibility;
use nemesis_policy::{Action, Episode, Fault, FaultId, Plan, Target};
use replication::NodeId;

use super::{FaultContext, Faults};

/// A fault that is due, and waits for the reads.
#[derive(Debug)]
pub(super) struct Held {
    episode: Episode,
    /// Whether its time has run out meanwhile. Its nodes are then killed and started again at once.
    is_over: bool,
}

impl Faults {
    /// Whether a fault waits until every key has been read.
    pub(crate) const fn awaits_reads(&self) -> bool {
        !self.held.is_empty()
    }

    /// Begins the faults that have waited for the reads.
    pub(crate) fn release(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        for Held { episode, is_over } in std::mem::take(&mut self.held) {
            self.begin_now(&episode, None, context)?;
            if is_over {
                self.give_up_waiting(&episode, context);
                self.end(episode.id, context)?;
            }
        }
        Ok(())
    }

    /// Whether `episode` has to wait for the reads.
    pub(super) fn must_hold(
        &mut self,
        episode: &Episode,
        that_node: Option<NodeId>,
        context: &mut FaultContext<'_>,
    ) -> bool {
        let may_destroy_data = matches!(episode.fault, Fault::KillLastCopy | Fault::KillAll);
        // A node stands still at such an event, and the fault is meant to hit it there.
        let is_in_mid_step = episode.triggers.on.as_ref().is_some_and(|trigger| {
            trigger.event.visibility() == Visibility::WhiteBox || trigger.event.is_of_file()
        });
        if !self.reads_before_data_loss || !may_destroy_data || is_in_mid_step {
            return false;
        }
        let state = self.cluster_state(context);
        match nemesis_policy::resolve(episode, context.world.cluster().roster(), &state, that_node) {
            Ok(Plan { action: Action::Kill(nodes), .. }) => {
                !state.copies.is_empty() && state.copies.is_subset(&nodes)
            }
            Ok(_) | Err(_) => false,
        }
    }

    pub(super) fn hold(&mut self, mut episode: Episode, that_node: Option<NodeId>) {
        // It no longer begins at its event.
        episode.triggers.on = None;
        if let (Target::ThatNode, Some(node)) = (&episode.target, that_node) {
            episode.target = Target::Named(vec![node]);
        }
        self.held.push(Held { episode, is_over: false });
    }

    /// Notes that the time of the fault `id` is over, if it is held.
    pub(super) fn end_held(&mut self, id: FaultId) {
        self.held.iter_mut().filter(|held| held.episode.id == id).for_each(|held| held.is_over = true);
    }
}
