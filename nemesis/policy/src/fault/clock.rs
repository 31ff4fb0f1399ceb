//! Clock faults: a node's clocks differ from those of the others. As on any machine, a drift affects its monotonic clock too, and a step does not.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::clock::{Ahead, Drift, Shift};
use crate::effect::{Effect, Impact};
use crate::target::{Choice, ChoiceContext, Pool, Target};

/// How the clock of a node is wrong until the end of the fault, when it is reset.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum ClockFault {
    /// Clocks are ahead or behind by up to 5 s.
    Skew,
    /// Clocks jump by a minute to a month.
    Jump,
    /// Clocks jump back and forth, many times a second.
    Strobe,
    /// Clocks run too fast or too slow, by up to 50 %.
    Drift,
}

/// One of each is drawn. Half of the clocks are behind, and not ahead.
const SKEW_MS: [u64; 5] = [50, 200, 1_000, 2_000, 5_000];
const JUMP_S: [u64; 5] = [60, 600, 3_600, 24 * 3_600, 30 * 24 * 3_600];
const STROBE_MS: [u64; 4] = [50, 500, 5_000, 60_000];
const STROBE_HALF_PERIOD_MS: [u64; 4] = [1, 10, 50, 200];
const DRIFT_MILLIONTHS: [i32; 4] = [500, 10_000, 100_000, 500_000];

impl ClockFault {
    pub(super) const SPEC: Spec = Spec {
        targets: &[
            Target::One,
            Target::Primaries,
            Target::Backups,
            Target::Services,
            Target::Minority,
            Target::Majority,
            Target::All,
        ],
        drawn: &[
            &[Target::One, Target::Primaries],
            &[Target::Primaries],
            &[Target::Minority, Target::Majority],
        ],
        ..Spec::UNBOUND
    };

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
        let nodes: BTreeSet<_> = nodes.into_iter().collect();
        let shift = self.shift(now.rng);
        let action = Action::SetClock { nodes: nodes.clone(), shift };
        let impact = Impact { why: words, effect: Effect::Clock(shift) };
        Ok(Plan { action, nodes, words: impact.to_string(), impact: Some(impact) })
    }

    fn shift(self, rng: &mut ChaCha8Rng) -> Shift {
        let is_ahead = rng.random_range(0..2) == 0;
        let by = |time| if is_ahead { Ahead::by(time) } else { Ahead::behind(time) };
        let mut ms = |times: &[u64]| Duration::from_millis(one_of(times, rng));
        match self {
            Self::Skew => Shift::Ahead(by(ms(&SKEW_MS))),
            Self::Jump => Shift::Ahead(by(1000 * ms(&JUMP_S))),
            Self::Strobe => {
                Shift::Strobe { swing: by(ms(&STROBE_MS)), half_period: ms(&STROBE_HALF_PERIOD_MS) }
            }
            Self::Drift => {
                let millionths = one_of(&DRIFT_MILLIONTHS, rng);
                Shift::Drift(Drift::millionths(if is_ahead { millionths } else { -millionths }))
            }
        }
    }
}

fn one_of<T: Copy>(values: &[T], rng: &mut ChaCha8Rng) -> T {
    *values.choose(rng).expect("there are values to choose from")
}
