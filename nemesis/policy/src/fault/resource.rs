//! Resource faults: a node is short of CPU time, memory or file descriptors.
//!
//! A program that cannot allocate memory or open a file usually exits. That does not count against it, and it is started again when the
//! fault is over.

use std::collections::BTreeSet;

use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::limit::Limit;
use crate::target::{Choice, ChoiceContext, Pool, Target};

/// The resource that is limited.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum ResourceFault {
    /// Nodes are throttled to a small share of a CPU.
    Cpu,
    /// Nodes can allocate little more memory than they already use.
    Memory,
    /// Nodes can open few more files and connections than they already have open.
    Descriptors,
}

/// One of each is drawn.
const PROCESSOR_PERCENT: [u64; 4] = [2, 5, 10, 25];
const MEMORY_MORE_BYTES: [u64; 3] = [0, 1 << 20, 16 << 20];
const DESCRIPTORS_MORE: [u64; 3] = [0, 2, 16];

impl ResourceFault {
    /// Many nodes may be slow at once, but only one may have to end.
    pub(super) fn spec(self) -> Spec {
        use Target::{All, Backups, Majority, Minority, One, Primaries, Services};
        let drawn: &[&[Target]] = match self {
            Self::Cpu => &[&[One, Primaries], &[Primaries], &[Minority, All]],
            Self::Memory | Self::Descriptors => &[&[One, Primaries]],
        };
        Spec {
            targets: &[One, Primaries, Backups, Services, Minority, Majority, All],
            drawn,
            ..Spec::UNBOUND
        }
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
        let nodes: BTreeSet<_> = nodes.into_iter().collect();
        let limit = self.limit(now.rng);
        let action = Action::Limit { nodes: nodes.clone(), limit };
        Ok(Plan { action, nodes, words: format!("{words}: {limit}"), impact: None })
    }

    fn limit(self, rng: &mut ChaCha8Rng) -> Limit {
        let mut one_of = |values: &[u64]| *values.choose(rng).expect("there are values to choose from");
        match self {
            Self::Cpu => Limit::Processor { percent: one_of(&PROCESSOR_PERCENT) },
            Self::Memory => Limit::Memory { more_bytes: one_of(&MEMORY_MORE_BYTES) },
            Self::Descriptors => Limit::Descriptors { more: one_of(&DESCRIPTORS_MORE) },
        }
    }
}
