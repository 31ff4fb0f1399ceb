//! Chooses the nemeses of a run from those that the user allows.
//!
//! A whole family also allows its single faults, and the nemeses that are made of it. Any other name allows only itself.

use nemesis_policy::profile::Cadence;
use nemesis_policy::{
    COMMON_NODE, FaultFamily, KILL_ONE, LATE_VOTES, NEW_ADDRESS, Nemesis, PAUSE_CLIENTS, PAUSE_ONE,
    QUICK_RESTARTS, ROUND, Roster, SPLITS, STOP, Selection, TURNS, UNRELIABLE_NETWORK, catalogue,
};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;

/// Each strategy with its share of the runs, in percent.
const SHARES: [(Strategy, u32); 4] =
    [(Strategy::OneFamily, 15), (Strategy::Mixed, 25), (Strategy::Ordered, 20), (Strategy::Continuous, 40)];

/// `round` has two shares, because few of its runs hold the right kind of message.
const ORDERED: [Recipe; 5] = [
    Recipe { nemeses: &[COMMON_NODE], families: &[FaultFamily::Partition, FaultFamily::Kill] },
    Recipe { nemeses: &[TURNS], families: &[FaultFamily::Partition] },
    Recipe {
        nemeses: &[ROUND],
        families: &[FaultFamily::Packet, FaultFamily::Pause, FaultFamily::Partition],
    },
    Recipe {
        nemeses: &[ROUND],
        families: &[FaultFamily::Packet, FaultFamily::Pause, FaultFamily::Partition],
    },
    Recipe {
        nemeses: &[LATE_VOTES],
        families: &[FaultFamily::Packet, FaultFamily::Pause, FaultFamily::Partition],
    },
];

const CONTINUOUS: [Recipe; 9] = [
    Recipe { nemeses: &[UNRELIABLE_NETWORK], families: &[FaultFamily::Packet] },
    Recipe { nemeses: &[UNRELIABLE_NETWORK, "packet"], families: &[FaultFamily::Packet] },
    Recipe {
        nemeses: &[UNRELIABLE_NETWORK, TURNS],
        families: &[FaultFamily::Packet, FaultFamily::Partition],
    },
    Recipe {
        nemeses: &[UNRELIABLE_NETWORK, QUICK_RESTARTS],
        families: &[FaultFamily::Packet, FaultFamily::Kill],
    },
    Recipe { nemeses: &[QUICK_RESTARTS], families: &[FaultFamily::Kill] },
    Recipe { nemeses: &[QUICK_RESTARTS, TURNS], families: &[FaultFamily::Kill, FaultFamily::Partition] },
    Recipe { nemeses: &[QUICK_RESTARTS, "bridge"], families: &[FaultFamily::Kill, FaultFamily::Partition] },
    Recipe {
        nemeses: &[QUICK_RESTARTS, COMMON_NODE],
        families: &[FaultFamily::Kill, FaultFamily::Partition],
    },
    Recipe {
        nemeses: &[UNRELIABLE_NETWORK, QUICK_RESTARTS, "bridge"],
        families: &[FaultFamily::Packet, FaultFamily::Kill, FaultFamily::Partition],
    },
];

/// Share of the families of a mix, in percent, that are replaced by one of their single faults, which then happens more often.
const SINGLE_PERCENT: u32 = 35;

/// Share of the mixes, in percent, whose partitions follow each other without a break.
const TURNS_PERCENT: u32 = 25;

/// Nemeses that never replace their family. They repeat its other faults, or test something else than the nodes' protocol.
const ONLY_BY_NAME: [&str; 7] = [NEW_ADDRESS, SPLITS, PAUSE_CLIENTS, STOP, PAUSE_ONE, KILL_ONE, "freeze"];

/// How the nemeses of a run are chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    OneFamily,
    /// About half of the families.
    Mixed,
    /// A nemesis that arranges faults in a certain order.
    Ordered,
    /// Nemeses that leave no time without faults.
    Continuous,
}

/// Nemeses that a run may have if all of these families are allowed.
#[derive(Debug)]
struct Recipe {
    nemeses: &'static [&'static str],
    families: &'static [FaultFamily],
}

impl Strategy {
    pub(super) fn draw(rng: &mut ChaCha12Rng) -> Self {
        SHARES.choose_weighted(rng, |(_, percent)| *percent).expect("the shares are positive").0
    }

    /// The nemeses of a run with these nodes. A mix, if `allowed` has too little for this strategy.
    pub(super) fn nemeses(self, allowed: &Selection, roster: &Roster, rng: &mut ChaCha12Rng) -> Selection {
        let recipes: &[Recipe] = match self {
            Self::OneFamily => return Selection::of(allowed.nemeses().choose(rng).copied()),
            Self::Mixed => &[],
            Self::Ordered => &ORDERED,
            Self::Continuous => &CONTINUOUS,
        };
        let possible: Vec<Selection> =
            recipes.iter().filter_map(|recipe| recipe.within(allowed, roster)).collect();
        possible.choose(rng).cloned().unwrap_or_else(|| mix(allowed, roster, rng))
    }
}

impl Recipe {
    /// Its nemeses, if their families are allowed and they can affect these nodes.
    fn within(&self, allowed: &Selection, roster: &Roster) -> Option<Selection> {
        let nemeses = self.nemeses.iter().map(|name| named(name));
        let is_allowed = self.families.iter().all(|family| allows(allowed, *family));
        let can_strike = nemeses.clone().all(|nemesis| nemesis.can_strike(roster));
        (is_allowed && can_strike).then(|| Selection::of(nemeses))
    }
}

/// About half of `allowed`, at least one nemesis. Some families are narrowed down to a single fault.
fn mix(allowed: &Selection, roster: &Roster, rng: &mut ChaCha12Rng) -> Selection {
    let mut chosen = Vec::new();
    for &nemesis in allowed.nemeses() {
        let is_chosen = rng.random_ratio(1, 2);
        if is_chosen {
            chosen.push(narrowed(nemesis, roster, rng));
        }
    }
    if chosen.is_empty() {
        chosen.extend(allowed.nemeses().choose(rng).map(|nemesis| narrowed(nemesis, roster, rng)));
    }
    let takes_turns = rng.random_ratio(TURNS_PERCENT, 100);
    if takes_turns && allows(allowed, FaultFamily::Partition) && named(TURNS).can_strike(roster) {
        chosen.retain(|nemesis| nemesis.family != FaultFamily::Partition);
        chosen.push(named(TURNS));
    }
    Selection::of(chosen)
}

fn narrowed(nemesis: &'static Nemesis, roster: &Roster, rng: &mut ChaCha12Rng) -> &'static Nemesis {
    let is_narrowed = rng.random_ratio(SINGLE_PERCENT, 100);
    if !is_narrowed || !nemesis.is_family() {
        return nemesis;
    }
    let singles: Vec<&'static Nemesis> = catalogue()
        .iter()
        .filter(|single| single.family == nemesis.family && !single.is_family())
        .filter(|single| single.cadence == Cadence::Apart && !ONLY_BY_NAME.contains(&single.name))
        .filter(|single| single.is_usual() && single.can_strike(roster))
        .collect();
    singles.choose(rng).copied().unwrap_or(nemesis)
}

fn allows(allowed: &Selection, family: FaultFamily) -> bool {
    allowed.nemeses().iter().any(|nemesis| nemesis.is_family() && nemesis.family == family)
}

fn named(name: &str) -> &'static Nemesis {
    catalogue().iter().find(|nemesis| nemesis.name == name).expect("the catalogue has this nemesis")
}
