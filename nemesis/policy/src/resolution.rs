//! Decides what to do when a fault is due. The result depends only on the episode, which has its own seed, and on the nodes' current roles.

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use replication_core::NodeId;

use crate::action::Plan;
use crate::cluster_state::ClusterState;
use crate::episode::Episode;
use crate::roster::Roster;
use crate::target::ChoiceContext;

/// What to do for `episode` now. `that_node` is the node of the event at which it begins.
///
/// # Errors
/// The reason why nothing is done.
pub fn resolve(
    episode: &Episode,
    roster: &Roster,
    state: &ClusterState,
    that_node: Option<NodeId>,
) -> Result<Plan, String> {
    episode.fault.fits(&episode.target, roster)?;
    let mut rng = ChaCha8Rng::seed_from_u64(episode.seed);
    episode
        .fault
        .plan(&episode.target, &mut ChoiceContext { roster, standing: state, that_node, rng: &mut rng })
}

#[cfg(test)]
mod tests;
