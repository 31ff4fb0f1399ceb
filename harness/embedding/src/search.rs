//! Chooses the cluster, the load and the faults of each seed, so that a few hundred runs find as much as they can.
//!
//! Most bugs of consensus need one kind of fault at the right moment, between two quorums that share a single node. So most runs have three
//! nodes, a single family of faults, and a fault every few hundred milliseconds. The other runs combine families, or have one of the
//! nemeses that arrange several faults in a certain order.

use std::time::Duration;

use nemesis::{
    COMMON_NODE, Family, LATE_VOTES, Nemesis, ROUND, Roster, Schedule, Selection, TURNS, catalogue,
};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::text::quantity::{Count, Rate};
use trials::Test;
use trials::config::swarm::{Choice, Randomized};
use trials::config::template::CaseTemplate;

const NODES: [u64; 8] = [3, 3, 3, 3, 3, 3, 4, 5];
const INTERVALS_MS: [u64; 6] = [150, 300, 300, 700, 1_500, 3_000];
const RATES: [f64; 5] = [50.0, 100.0, 100.0, 200.0, 200.0];
const CLIENTS: [u64; 5] = [2, 3, 4, 6, 9];
const KEYS: [u64; 4] = [1, 1, 2, 5];

/// A run has at most this many intervals, however long it is.
const INTERVALS_MAX: u32 = 100;

const STRATEGIES: [Strategy; 5] =
    [Strategy::OneFamily, Strategy::OneFamily, Strategy::Mixed, Strategy::Mixed, Strategy::Ordered];

/// The nemeses that arrange faults in a certain order, with the families that each uses.
const ORDERED: [(&str, &[Family]); 4] = [
    (COMMON_NODE, &[Family::Partition, Family::Kill]),
    (TURNS, &[Family::Partition]),
    (ROUND, &[Family::Packet, Family::Pause, Family::Partition]),
    (LATE_VOTES, &[Family::Packet, Family::Pause, Family::Partition]),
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

#[derive(Debug, Clone, Copy)]
enum Strategy {
    OneFamily,
    /// A random subset of the families.
    Mixed,
    Ordered,
}

impl Search {
    /// The template of the run of `seed`. Network, disks and timeouts are still to be drawn.
    pub(crate) fn template(&self, seed: u64) -> CaseTemplate {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let drawn_nodes = self.draw_nodes(&mut rng);
        let interval = Duration::from_millis(one_of(&INTERVALS_MS, &mut rng));
        let test = Test {
            nodes: if self.nodes == Choice::Drawn { Count::new(drawn_nodes) } else { self.test.nodes },
            nemesis_interval: interval.max(self.test.time_limit / INTERVALS_MAX),
            rate: Rate::new(one_of(&RATES, &mut rng)),
            concurrency: Count::new(one_of(&CLIENTS, &mut rng)),
            keys: Count::new(one_of(&KEYS, &mut rng)),
            ..self.test.clone()
        };
        let (nemeses, choice, schedule) = match &self.faults {
            FaultSource::Written(schedule) => {
                (membership_of(schedule), Choice::Given, Some(schedule.clone()))
            }
            FaultSource::Drawn(allowed) => match narrow(allowed, &test.roster(), &mut rng) {
                Some(nemesis) => (Selection::of([nemesis]), Choice::Given, None),
                None => (allowed.clone(), Choice::Drawn, None),
            },
        };
        let free = Randomized {
            conditions: Choice::Drawn,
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

/// The nemesis that changes members, if `schedule` does. A run has nodes in reserve only with it.
fn membership_of(schedule: &Schedule) -> Selection {
    let is_needed = schedule.families().contains(&Family::Membership);
    Selection::of(
        catalogue()
            .iter()
            .filter(|nemesis| is_needed && nemesis.is_family() && nemesis.family == Family::Membership),
    )
}

/// The only nemesis of a run, if it has only one.
fn narrow(allowed: &Selection, roster: &Roster, rng: &mut ChaCha8Rng) -> Option<&'static Nemesis> {
    match one_of(&STRATEGIES, rng) {
        Strategy::OneFamily => allowed.nemeses().choose(rng).copied(),
        Strategy::Mixed => None,
        Strategy::Ordered => {
            let is_allowed = |family: &Family| {
                allowed.nemeses().iter().any(|nemesis| nemesis.is_family() && nemesis.family == *family)
            };
            let (name, families) = ORDERED[rng.random_range(0..ORDERED.len())];
            let nemesis = catalogue().iter().find(|nemesis| nemesis.name == name)?;
            (families.iter().all(is_allowed) && nemesis.can_strike(roster)).then_some(nemesis)
        }
    }
}

fn one_of<T: Copy>(values: &[T], rng: &mut ChaCha8Rng) -> T {
    *values.choose(rng).expect("there is a value to choose")
}
