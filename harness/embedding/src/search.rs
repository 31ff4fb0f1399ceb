//! Chooses the cluster, the load and the faults of each seed, so that a few hundred runs find as much as they can.
//!
//! Most bugs of consensus need faults at the right moment, between two quorums that share a single node. So most runs have three nodes,
//! and frequent faults of only a few kinds. Clients that stay with one node would let a leaderless protocol run without contention, so their
//! routing is drawn too.

use std::time::Duration;

use contract::Conditions;
use engine::Test;
use engine::config::swarm::{Choice, Randomized};
use engine::config::template::CaseTemplate;
use nemesis_policy::{
    COMMON_NODE, Family, LATE_VOTES, Nemesis, QUICK_RESTARTS, ROUND, Roster, Schedule, Selection, TURNS,
    UNRELIABLE_NETWORK, catalogue,
};
use rand::SeedableRng;
use rand::seq::IndexedRandom;
use rand_chacha::{ChaCha8Rng, ChaCha12Rng};
use record::text::quantity::{Count, Rate};
use replication_core::group::Routing;

const NODES: [u64; 8] = [3, 3, 3, 3, 3, 3, 4, 5];
const KEYS: [u64; 4] = [1, 1, 2, 5];

/// For faults between which the system may recover.
const VARIED: Intensity = Intensity {
    intervals_ms: &[150, 300, 300, 700, 1_500, 3_000],
    rates: &[50.0, 100.0, 100.0, 200.0, 200.0],
    clients: &[2, 3, 4, 6, 9],
    routings: &[Routing::Sticky, Routing::Sticky, Routing::RoundRobin, Routing::Broadcast],
};

/// For continuous faults, which find bugs only while several rounds of the protocol overlap.
const HIGH: Intensity = Intensity {
    intervals_ms: &[200, 300],
    rates: &[100.0, 200.0],
    clients: &[6, 9, 9],
    routings: &[Routing::Sticky, Routing::RoundRobin, Routing::Broadcast, Routing::Broadcast],
};

/// A run has at most this many intervals, however long it is.
const INTERVALS_MAX: u32 = 100;

const STRATEGIES: [Strategy; 10] = [
    Strategy::OneFamily,
    Strategy::OneFamily,
    Strategy::Mixed,
    Strategy::Mixed,
    Strategy::Ordered,
    Strategy::Continuous,
    Strategy::Continuous,
    Strategy::Continuous,
    Strategy::Continuous,
    Strategy::Continuous,
];

/// The nemeses that arrange faults in a certain order, with the families that each uses.
const ORDERED: [Recipe; 4] = [
    Recipe { nemeses: &[COMMON_NODE], families: &[Family::Partition, Family::Kill] },
    Recipe { nemeses: &[TURNS], families: &[Family::Partition] },
    Recipe { nemeses: &[ROUND], families: &[Family::Packet, Family::Pause, Family::Partition] },
    Recipe { nemeses: &[LATE_VOTES], families: &[Family::Packet, Family::Pause, Family::Partition] },
];

/// Nemeses that leave no time without faults.
const CONTINUOUS: [Recipe; 9] = [
    Recipe { nemeses: &[UNRELIABLE_NETWORK], families: &[Family::Packet] },
    Recipe { nemeses: &[UNRELIABLE_NETWORK, "packet"], families: &[Family::Packet] },
    Recipe { nemeses: &[UNRELIABLE_NETWORK, TURNS], families: &[Family::Packet, Family::Partition] },
    Recipe { nemeses: &[UNRELIABLE_NETWORK, QUICK_RESTARTS], families: &[Family::Packet, Family::Kill] },
    Recipe { nemeses: &[QUICK_RESTARTS], families: &[Family::Kill] },
    Recipe { nemeses: &[QUICK_RESTARTS, TURNS], families: &[Family::Kill, Family::Partition] },
    Recipe { nemeses: &[QUICK_RESTARTS, "bridge"], families: &[Family::Kill, Family::Partition] },
    Recipe { nemeses: &[QUICK_RESTARTS, COMMON_NODE], families: &[Family::Kill, Family::Partition] },
    Recipe {
        nemeses: &[UNRELIABLE_NETWORK, QUICK_RESTARTS, "bridge"],
        families: &[Family::Packet, Family::Kill, Family::Partition],
    },
];

/// What the runs of a test have in common.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) test: Test,
    pub(crate) nodes: Choice,
    pub(crate) faults: FaultSource,
}

#[derive(Debug)]
pub(crate) enum FaultSource {
    Drawn(Selection),
    Written(Schedule),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Strategy {
    OneFamily,
    /// A random subset of the families.
    Mixed,
    Ordered,
    Continuous,
}

/// The values from which a run draws its fault interval and its load.
#[derive(Debug)]
struct Intensity {
    intervals_ms: &'static [u64],
    rates: &'static [f64],
    clients: &'static [u64],
    routings: &'static [Routing],
}

/// Nemeses that a run may have if the test allows all of these families.
#[derive(Debug)]
struct Recipe {
    nemeses: &'static [&'static str],
    families: &'static [Family],
}

impl Search {
    /// The template of the run of `seed`. The faults and the phases of the load are still to be drawn.
    pub(crate) fn template(&self, seed: u64) -> CaseTemplate {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let drawn_nodes = self.draw_nodes(&mut rng);
        let strategy = one_of(&STRATEGIES, &mut rng);
        let intensity = if strategy == Strategy::Continuous { HIGH } else { VARIED };
        let interval = Duration::from_millis(one_of(intensity.intervals_ms, &mut rng));
        let test = Test {
            nodes: if self.nodes == Choice::Drawn { Count::new(drawn_nodes) } else { self.test.nodes },
            nemesis_interval: interval.max(self.test.time_limit / INTERVALS_MAX),
            rate: Rate::new(one_of(intensity.rates, &mut rng)),
            concurrency: Count::new(one_of(intensity.clients, &mut rng)),
            keys: Count::new(one_of(&KEYS, &mut rng)),
            conditions: Some(draw_conditions(seed, one_of(intensity.routings, &mut rng))),
            ..self.test.clone()
        };
        let (nemeses, choice, schedule) = match &self.faults {
            FaultSource::Written(schedule) => {
                (membership_of(schedule), Choice::Given, Some(schedule.clone()))
            }
            FaultSource::Drawn(allowed) => match strategy.narrow(allowed, &test.roster(), &mut rng) {
                Some(nemeses) => (nemeses, Choice::Given, None),
                None => (allowed.clone(), Choice::Drawn, None),
            },
        };
        let free = Randomized {
            conditions: Choice::Given,
            nemeses: choice,
            nemesis_interval: Choice::Given,
            nodes: Choice::Given,
            concurrency: Choice::Given,
            rate: Choice::Given,
            load: Choice::Drawn,
            keys: Choice::Given,
        };
        CaseTemplate { test, nemeses, free: Some(free), schedule }
    }

    /// More nodes than the protocol may lose.
    fn draw_nodes(&self, rng: &mut ChaCha8Rng) -> u64 {
        let spares = self.test.system.claims().spares.of(NODES[0] as usize) as u64;
        one_of(&NODES, rng).max(spares + 1)
    }
}

impl Strategy {
    /// The nemeses of a run. `None` if they are to be a random subset of those allowed.
    fn narrow(self, allowed: &Selection, roster: &Roster, rng: &mut ChaCha8Rng) -> Option<Selection> {
        let recipes: &[Recipe] = match self {
            Self::OneFamily => return allowed.nemeses().choose(rng).map(|nemesis| Selection::of([*nemesis])),
            Self::Mixed => return None,
            Self::Ordered => &ORDERED,
            Self::Continuous => &CONTINUOUS,
        };
        let possible: Vec<Selection> =
            recipes.iter().filter_map(|recipe| recipe.within(allowed, roster)).collect();
        possible.choose(rng).cloned()
    }
}

impl Recipe {
    /// Its nemeses, if their families are allowed and they can affect these nodes.
    fn within(&self, allowed: &Selection, roster: &Roster) -> Option<Selection> {
        let is_allowed = |family: &Family| {
            allowed.nemeses().iter().any(|nemesis| nemesis.is_family() && nemesis.family == *family)
        };
        let nemeses: Vec<&'static Nemesis> =
            catalogue().iter().filter(|nemesis| self.nemeses.contains(&nemesis.name)).collect();
        let is_possible =
            self.families.iter().all(is_allowed) && nemeses.iter().all(|nemesis| nemesis.can_strike(roster));
        is_possible.then(|| Selection::of(nemeses))
    }
}

fn draw_conditions(seed: u64, routing: Routing) -> Conditions {
    let drawn = Conditions::draw(&mut ChaCha12Rng::seed_from_u64(seed));
    Conditions { message_variants: true, routing, ..drawn }
}

/// The nemesis that changes members, if `schedule` does. A run has nodes in reserve only with it.
fn membership_of(schedule: &Schedule) -> Selection {
    let is_needed = schedule.families().contains(&Family::Membership);
    Selection::of(
        catalogue()
            .iter()
            .filter(|nemesis| is_needed && nemesis.is_family() && nemesis.family == Family::Membership),
    )
}

fn one_of<T: Copy>(values: &[T], rng: &mut ChaCha8Rng) -> T {
    *values.choose(rng).expect("there is a value to choose")
}
