//! Which nodes a target means at the moment the fault is due.

use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;
use replication::NodeId;

use super::{Target, list, majority, minority, minority_third};
use crate::cluster_state::ClusterState;
use crate::roster::Roster;
use crate::trigger::Trigger;

/// The nodes from which a target is drawn and counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pool {
    /// For pauses and kills.
    Replicas,
    /// Replicas and services, for partitions.
    Members,
}

/// The nodes a target means, and how they were chosen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Choice {
    /// Ordered; some faults treat the first differently.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) words: String,
}

/// Everything that decides which nodes a target means now.
pub(crate) struct ChoiceContext<'a> {
    pub(crate) roster: &'a Roster,
    pub(crate) cluster_state: &'a ClusterState,
    /// The event at which the fault begins.
    pub(crate) trigger: Option<&'a Trigger>,
    /// The node of that event.
    pub(crate) that_node: Option<NodeId>,
    pub(crate) rng: &'a mut ChaCha8Rng,
}

impl Target {
    /// The nodes this target means now.
    pub(crate) fn choose(&self, pool: Pool, now: &mut ChoiceContext<'_>) -> Result<Choice, String> {
        let all = match pool {
            Pool::Replicas => now.replicas(),
            Pool::Members => now.members(),
        };
        match self {
            Self::One => draw(1, "one", &all, now),
            Self::Minority => draw(minority(all.len()), "a minority", &all, now),
            Self::Majority => draw(majority(all.len()), "a majority", &all, now),
            Self::MinorityThird => draw(minority_third(all.len()), "a minority third", &all, now),
            Self::All => draw(all.len(), "all", &all, now),
            Self::Services => services(now),
            Self::Clients => {
                Ok(Choice { nodes: vec![now.roster.clients], words: "every second client".to_owned() })
            }
            Self::Primaries => primaries(now),
            Self::Backups => backups(now),
            Self::ThatNode => that_node(now),
            Self::Named(nodes) => named(nodes, now.roster),
            Self::Relative { nodes, .. } => {
                Ok(Choice { words: roles(nodes, now.cluster_state), ..named(nodes, now.roster)? })
            }
        }
    }
}

impl Choice {
    /// One random node of this choice.
    pub(crate) fn one(self, rng: &mut ChaCha8Rng) -> Self {
        match self.nodes.as_slice() {
            [_] => self,
            several => {
                let node = one_of(several, rng);
                Self { nodes: vec![node], words: format!("{}; {node} was drawn from them", self.words) }
            }
        }
    }
}

impl ChoiceContext<'_> {
    /// The replicas that are members now.
    pub(crate) fn replicas(&self) -> Vec<NodeId> {
        if self.cluster_state.members.is_empty() {
            self.roster.replicas.clone()
        } else {
            self.cluster_state.members.iter().copied().collect()
        }
    }

    /// Whether `node` is neither outside the group, nor joining or leaving it.
    pub(crate) fn is_in_service(&self, node: NodeId) -> bool {
        let operator = &self.cluster_state.operator;
        !operator.absent.contains(&node) && operator.changing != Some(node)
    }

    /// The replicas that are members now, then the services.
    pub(crate) fn members(&self) -> Vec<NodeId> {
        let mut members = self.replicas();
        members.extend(&self.roster.services);
        members
    }

    /// One random half of the members, the larger when they cannot be halved evenly.
    pub(crate) fn half(&mut self) -> Result<Choice, String> {
        let members = self.members();
        draw(members.len().div_ceil(2), "a half", &members, self)
    }
}

fn draw(count: usize, what: &str, all: &[NodeId], now: &mut ChoiceContext<'_>) -> Result<Choice, String> {
    if count == 0 {
        return Err(format!("{what} of {} has no nodes", list(all)));
    }
    let nodes = sample(all, count, now.rng);
    let words = match count {
        count if count == all.len() => format!("all of {}", list(all)),
        1 => format!("{} from {}", were(&nodes, "drawn"), list(all)),
        _ => format!("{} from {} as {what}", were(&nodes, "drawn"), list(all)),
    };
    Ok(Choice { nodes, words })
}

fn services(now: &ChoiceContext<'_>) -> Result<Choice, String> {
    let services = now.roster.services.clone();
    let words = match services.as_slice() {
        [] => return Err("there is no service".to_owned()),
        [service] => format!("{service} is a service"),
        several => format!("the services {}", list(several)),
    };
    Ok(Choice { nodes: services, words })
}

fn primaries(now: &ChoiceContext<'_>) -> Result<Choice, String> {
    let is_primary = |node: &NodeId| now.cluster_state.primaries.contains_key(node);
    let primaries: Vec<NodeId> = now.members().into_iter().filter(is_primary).collect();
    if primaries.is_empty() {
        return Err("no node considered itself primary".to_owned());
    }
    let words = as_primaries(&primaries, now.cluster_state);
    Ok(Choice { nodes: primaries, words })
}

fn backups(now: &ChoiceContext<'_>) -> Result<Choice, String> {
    let primaries = primaries(now)?;
    let is_backup = |node: &NodeId| !primaries.nodes.contains(node);
    let backups: Vec<NodeId> = now.replicas().into_iter().filter(is_backup).collect();
    if backups.is_empty() {
        return Err(format!("{}; there was no other replica", primaries.words));
    }
    Ok(Choice { nodes: backups, words: format!("{}; all others", primaries.words) })
}

fn that_node(now: &ChoiceContext<'_>) -> Result<Choice, String> {
    let node = now.that_node.ok_or("no node belongs to the event")?;
    let words = now.trigger.map_or_else(|| were(&[node], "named"), |trigger| trigger.in_words(Some(node)));
    if now.roster.layout.excluded.contains(&node) {
        return Err(format!("{words}, but it is excluded from faults"));
    }
    Ok(Choice { nodes: vec![node], words })
}

fn named(nodes: &[NodeId], roster: &Roster) -> Result<Choice, String> {
    let all = roster.all_nodes();
    if let Some(excluded) = nodes.iter().find(|node| roster.layout.excluded.contains(node)) {
        return Err(format!("{excluded} is excluded from faults"));
    }
    match nodes.iter().find(|node| !all.contains(node)) {
        Some(unknown) => Err(format!("{unknown} is not one of {}", list(&all))),
        None if nodes.is_empty() => Err("no node was named".to_owned()),
        None => Ok(Choice { nodes: nodes.to_vec(), words: were(nodes, "named") }),
    }
}

/// At most `count` random nodes of `nodes`, in the order of `nodes`.
pub(crate) fn sample(nodes: &[NodeId], count: usize, rng: &mut ChaCha8Rng) -> Vec<NodeId> {
    let mut indices: Vec<usize> = (0..nodes.len()).collect();
    indices.shuffle(rng);
    indices.truncate(count);
    indices.sort_unstable();
    indices.into_iter().map(|index| nodes[index]).collect()
}

/// A random node of `nodes`, which is not empty.
pub(crate) fn one_of(nodes: &[NodeId], rng: &mut ChaCha8Rng) -> NodeId {
    *nodes
        .choose(rng)
        .expect("a choice holds at least one node, and a shape that draws has peers to draw from")
}

fn as_primaries(nodes: &[NodeId], state: &ClusterState) -> String {
    let words = |node: &NodeId| state.primaries.get(node).map_or("a primary", String::as_str);
    nodes.iter().map(|node| format!("{node} was {}", words(node))).collect::<Vec<_>>().join(", ")
}

/// `n1 was primary and n2, n3 were not`.
fn roles(nodes: &[NodeId], state: &ClusterState) -> String {
    let (primaries, others): (Vec<NodeId>, Vec<NodeId>) =
        nodes.iter().partition(|node| state.primaries.contains_key(node));
    match (primaries.is_empty(), others.is_empty()) {
        (true, _) => were(&others, "not primary"),
        (false, true) => as_primaries(&primaries, state),
        (false, false) => format!("{} and {}", as_primaries(&primaries, state), were(&others, "not")),
    }
}

/// `n1 was drawn`, `n1, n2 were drawn`.
fn were(nodes: &[NodeId], how: &str) -> String {
    format!("{} {} {how}", list(nodes), if nodes.len() == 1 { "was" } else { "were" })
}
