//! Decides what to do when a fault is due. The result depends only on the episode, which has its own seed, and on the nodes' current roles.

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use replication::NodeId;

use crate::action::Plan;
use crate::cluster_state::ClusterState;
use crate::crashes::admit;
use crate::episode::Episode;
use crate::fault::UnfitTarget;
use crate::roster::Roster;
use crate::target::ChoiceContext;

/// Why a fault is not injected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ResolveError {
    /// The fault can never be applied to this target.
    #[error(transparent)]
    Unfit(#[from] UnfitTarget),
    /// In the current state of the cluster, it would affect nothing, or do more than the system promises to survive.
    #[error("{0}")]
    Skipped(String),
}

/// What to do for `episode` now. `that_node` is the node of the event at which it begins.
pub fn resolve(
    episode: &Episode,
    roster: &Roster,
    state: &ClusterState,
    that_node: Option<NodeId>,
) -> Result<Plan, ResolveError> {
    episode.fault.fits(&episode.target, roster)?;
    let mut rng = ChaCha8Rng::seed_from_u64(episode.seed);
    let trigger = episode.triggers.on.as_ref();
    let mut now = ChoiceContext { roster, cluster_state: state, trigger, that_node, rng: &mut rng };
    let plan = episode.fault.plan(&episode.target, &mut now).map_err(ResolveError::Skipped)?;
    admit(plan, episode, &mut now).map_err(ResolveError::Skipped)
}

#[cfg(test)]
mod tests;
