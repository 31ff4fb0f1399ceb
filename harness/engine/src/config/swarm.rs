//! The search for bugs: each seed draws its own cluster, load, environment and faults, within the limits that the user gave.
//!
//! Runs with different settings find more bugs than runs with all faults at once. After Groce and others, *Swarm testing* (2012).
//!
//! Most bugs of consensus need faults at the right moment, between two quorums that share a single node. So most runs have few nodes, and
//! frequent faults of only a few kinds. More operations cost CPU time but find hardly more, so most rates are low.
//!
//! Every simulated run of a Rust protocol that draws its settings does so here. The settings depend on the seed alone, not on earlier runs.

mod strategy;

use std::time::Duration;

use contract::rng::{Purpose, stream};
use contract::{Conditions, Locks};
use nemesis_policy::{FaultFamily, Selection};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use record::text::quantity::{Count, Rate};
use replication::claims::{Claims, Spares};
use replication::group::Routing;

use self::strategy::Strategy;
use crate::config::test::{RESERVE, Test};
use crate::generator::Load;
use crate::workload::Workload;

/// For faults between which the system may recover.
const VARIED: Intensity = Intensity {
    intervals_ms: &[150, 300, 700, 700, 1_500, 1_500, 3_000, 5_000],
    rates: &[20.0, 50.0, 100.0, 100.0, 200.0, 500.0],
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

/// A run has at most this many intervals, however long it is. Otherwise its schedule could have more faults than are allowed.
const INTERVALS_MAX: u32 = 250;

/// The number of keys at a time, and of operations on each.
const KEYS: [(u64, u64); 6] = [(1, 50), (1, 200), (1, 200), (2, 100), (5, 100), (5, 200)];

/// Share of runs, in percent, with up to 200 clients: some bugs show only when many operations are in progress, or in few of the clients.
const CROWD_PERCENT: u32 = 10;

/// One in N of those runs also has a high rate.
const CROWD_RATE_ONE_IN: u32 = 5;

/// That rate. Bursts of a varied load reach up to three times as much.
const CROWD_RATE: f64 = 2_000.0;

/// The most that the operations of such a run write, in bytes. The journal is several times as long, and kept in memory.
const CROWD_BYTES_MAX: f64 = 32e6;

/// Distance between the settings of one seed in its random stream, in words. Drawing settings takes fewer.
const WORDS_PER_DRAW: u128 = 1 << 20;

/// The settings that each seed draws. The others were given by the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Randomized {
    /// Network, disks, clocks, timeouts, and how clients behave.
    pub conditions: Choice,
    /// Which of the nemeses are used.
    pub nemeses: Choice,
    pub nemesis_interval: Choice,
    pub nodes: Choice,
    pub concurrency: Choice,
    pub rate: Choice,
    /// Whether the rate changes during the run.
    pub load: Choice,
    /// Number of keys, and operations on each.
    pub keys: Choice,
}

impl Randomized {
    /// Everything is drawn.
    pub const ALL: Self = Self {
        conditions: Choice::Drawn,
        nemeses: Choice::Drawn,
        nemesis_interval: Choice::Drawn,
        nodes: Choice::Drawn,
        concurrency: Choice::Drawn,
        rate: Choice::Drawn,
        load: Choice::Drawn,
        keys: Choice::Drawn,
    };
}

/// Where a setting comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Choice {
    /// The user, or the default.
    Given,
    /// The seed.
    Drawn,
}

impl Choice {
    fn of<T>(self, given: T, drawn: T) -> T {
        if self == Self::Drawn { drawn } else { given }
    }
}

/// The values from which a run draws its fault interval and its load.
#[derive(Debug)]
struct Intensity {
    intervals_ms: &'static [u64],
    rates: &'static [f64],
    clients: &'static [u64],
    /// Clients that stay with one node would let a leaderless protocol run without contention.
    routings: &'static [Routing],
}

/// Returns `test` with its `randomized` settings drawn from its seed, and the nemeses drawn from `allowed`. `redrawn` is the number of
/// settings that were drawn from this seed before.
pub fn draw(test: &Test, randomized: Randomized, allowed: &Selection, redrawn: u32) -> (Test, Selection) {
    let mut rng = stream(test.seed, Purpose::Mix);
    rng.set_word_pos(u128::from(redrawn) * WORDS_PER_DRAW);
    // Everything is always drawn in the same order, even if it is not used, so that a given setting does not change the others.
    let strategy = Strategy::draw(&mut rng);
    let intensity = if strategy == Strategy::Continuous { HIGH } else { VARIED };
    let interval = Duration::from_millis(one_of(intensity.intervals_ms, &mut rng));
    let interval = interval.max(test.time_limit / INTERVALS_MAX);
    let nodes = draw_nodes(test.system.claims(), &mut rng);
    let nodes = Count::new(test.system.fixed_nodes().unwrap_or(nodes) as u64);
    let mut drawn = Test {
        nodes: randomized.nodes.of(test.nodes, nodes),
        nemesis_interval: randomized.nemesis_interval.of(test.nemesis_interval, interval),
        ..draw_load(test, randomized, &intensity, &mut rng)
    };
    let conditions = draw_conditions(&drawn, &intensity, &mut rng);
    drawn.conditions = randomized.conditions.of(test.conditions, Some(conditions));
    drawn.locks = randomized.conditions.of(test.locks, draw_locks(test, &mut rng));
    if randomized.nemeses == Choice::Given {
        return (drawn, allowed.clone());
    }
    let roster = test.system.roster_with_reserve(drawn.nodes.size(), RESERVE);
    let nemeses = strategy.nemeses(allowed, &roster, &mut rng);
    drawn.reserve = reserve(&nemeses);
    drawn.nemesis = nemeses.clone();
    (drawn, nemeses)
}

/// Number of nodes in reserve that `selection` needs.
pub fn reserve(selection: &Selection) -> usize {
    if selection.has_family(FaultFamily::Membership) { RESERVE } else { 0 }
}

/// About the system's default number of nodes, and enough for one of them to fail.
fn draw_nodes(claims: &Claims, rng: &mut ChaCha12Rng) -> usize {
    let usual = claims.servers_default;
    let fewest = match claims.spares {
        // A fixed number says nothing about clusters that are smaller than usual.
        Spares::Exactly(spares) => usual.max(spares + 1),
        Spares::AllButOne | Spares::Minority | Spares::MinorityOfTheRest => {
            (claims.servers_min..=usual).find(|servers| 0 < claims.spares.of(*servers)).unwrap_or(usual)
        }
    };
    one_of(&[fewest, fewest, fewest, usual, usual, usual, usual + 1, usual + 2], rng).max(fewest)
}

/// `test` with its clients, its rate and its keys.
fn draw_load(test: &Test, randomized: Randomized, intensity: &Intensity, rng: &mut ChaCha12Rng) -> Test {
    let few = one_of(intensity.clients, rng);
    let usual_rate = one_of(intensity.rates, rng);
    let many = rng.random_range(50..=200);
    // The search for an order of a user's own operations takes time exponential in the number of clients.
    let is_crowded = rng.random_ratio(CROWD_PERCENT, 100) && !test.system.is_embedded();
    let has_high_rate = rng.random_ratio(1, CROWD_RATE_ONE_IN) && is_crowded;
    let clients = if is_crowded { many } else { few };
    let rate = if has_high_rate { crowd_rate(test) } else { usual_rate };
    let load = one_of(&[Load::Varied, Load::Steady], rng);
    let (keys, ops_per_key) = one_of(&KEYS, rng);
    Test {
        concurrency: randomized.concurrency.of(test.concurrency, Count::new(clients)),
        rate: randomized.rate.of(test.rate, Rate::new(rate)),
        load: randomized.load.of(test.load, load),
        keys: randomized.keys.of(test.keys, Count::new(keys)),
        ops_per_key: randomized.keys.of(test.ops_per_key, Count::new(ops_per_key)),
        ..test.clone()
    }
}

fn crowd_rate(test: &Test) -> f64 {
    let operations_max = CROWD_BYTES_MAX / test.workload.definition().operation_bytes as f64;
    CROWD_RATE.min(operations_max / test.time_limit.as_secs_f64())
}

/// Conditions under which a node can fetch the state that the load of `test` creates.
fn draw_conditions(test: &Test, intensity: &Intensity, rng: &mut ChaCha12Rng) -> Conditions {
    let conditions = Conditions::draw(rng).for_states_of(test.state_bytes_max());
    let routing = one_of(intensity.routings, rng);
    if test.system.is_embedded() {
        Conditions { message_variants: true, routing, ..conditions }
    } else {
        conditions
    }
}

/// Clients that can keep their locks do so in one run of three, unless the user has said how they use them.
fn draw_locks(test: &Test, rng: &mut ChaCha12Rng) -> Locks {
    let can_keep = test.workload == Workload::Lock && test.system.keeps_locks() && test.lease.is_none();
    let keeps = rng.random_ratio(1, 3);
    if can_keep && keeps { Locks::Kept } else { test.locks }
}

fn one_of<T: Copy>(values: &[T], rng: &mut ChaCha12Rng) -> T {
    *values.choose(rng).expect("there is a value to choose")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use nemesis_policy::{COMMON_NODE, LATE_VOTES, QUICK_RESTARTS, ROUND, TURNS, UNRELIABLE_NETWORK};

    use super::*;
    use crate::config::template::CaseTemplate;
    use crate::config::test::WorldKind;

    fn test(system: &str, workload: Workload) -> Test {
        Test::new(crate::fixtures::builtin(system), workload, WorldKind::Sim)
    }

    /// What 500 seeds draw from `test` and the nemeses with these `names`.
    fn drawn(test: &Test, randomized: Randomized, names: &str) -> Vec<(Test, Selection)> {
        let allowed = names.parse().expect("it is a selection");
        (0..500).map(|seed| draw(&Test { seed, ..test.clone() }, randomized, &allowed, 0)).collect()
    }

    fn nemeses_drawn_from(names: &str) -> Vec<&'static nemesis_policy::Nemesis> {
        let runs = drawn(&test("vr", Workload::Append), Randomized::ALL, names);
        runs.iter().flat_map(|(_, selection)| selection.nemeses().to_vec()).collect()
    }

    #[test]
    #[ignore = "long"]
    fn no_seed_draws_more_operations_than_a_journal_in_memory_can_hold() {
        for &workload in Workload::ALL {
            for (test, _) in drawn(&test("vr", workload), Randomized::ALL, Selection::ALL) {
                let usual_bytes = test.state_bytes_max() as f64 / test.load.factor_max();
                assert!(usual_bytes <= CROWD_BYTES_MAX, "{workload}, seed {}: {}", test.seed, test.rate);
            }
        }
    }

    #[test]
    fn all_includes_the_ordered_and_the_continuous_nemeses() {
        let nemeses = nemeses_drawn_from(Selection::ALL);
        for name in [COMMON_NODE, LATE_VOTES, QUICK_RESTARTS, ROUND, TURNS, UNRELIABLE_NETWORK, "membership"]
        {
            let runs = nemeses.iter().filter(|nemesis| nemesis.name == name).count();
            assert!(10 <= runs, "{name} is in {runs} runs");
        }
    }

    #[test]
    #[ignore = "long"]
    fn only_faults_that_were_asked_for_are_drawn() {
        for family in [FaultFamily::Partition, FaultFamily::Pause, FaultFamily::Kill, FaultFamily::Packet] {
            let nemeses = nemeses_drawn_from(family.name());
            assert!(nemeses.iter().all(|nemesis| nemesis.family == family), "{}", family.name());
            // These also use other families.
            assert!(nemeses.iter().all(|nemesis| ![COMMON_NODE, LATE_VOTES, ROUND].contains(&nemesis.name)));
        }
        let names: BTreeSet<&str> = nemeses_drawn_from("bridge,loss").iter().map(|it| it.name).collect();
        assert_eq!(names, ["bridge", "loss"].into());
        assert!(nemeses_drawn_from(Selection::NONE).is_empty());
    }

    #[test]
    fn a_written_schedule_keeps_its_nodes_in_reserve() {
        let test = Test { reserve: RESERVE, ..test("vr", Workload::Append) };
        let randomized = Randomized { nemeses: Choice::Given, ..Randomized::ALL };
        assert!(drawn(&test, randomized, Selection::NONE).iter().all(|(test, _)| test.reserve == RESERVE));
    }

    #[test]
    #[ignore = "long"]
    fn some_seeds_let_clients_keep_their_locks_if_they_can() {
        let keeping = |test: Test| {
            let runs = drawn(&test, Randomized::ALL, Selection::ALL);
            runs.iter().filter(|(test, _)| test.locks == Locks::Kept).count()
        };
        assert!((100..250).contains(&keeping(test("rsm", Workload::Lock))));
        assert_eq!(keeping(Test { locks: Locks::Kept, ..test("rsm", Workload::Lock) }), 500);
        assert_eq!(keeping(test("rsm", Workload::Append)), 0);
        assert_eq!(keeping(test("vr", Workload::Lock)), 0);
    }

    #[test]
    #[ignore = "long"]
    fn every_seed_gives_a_case_however_short_or_long_the_run_is() {
        for time_limit in [Duration::from_secs(1), Duration::from_hours(1)] {
            let template = CaseTemplate {
                choices: nemesis_policy::StatedChoices::default(),
                test: Test { time_limit, ..test("vr", Workload::Append) },
                nemeses: "all".parse().expect("it is a selection"),
                free: Some(Randomized::ALL),
                schedule: None,
            };
            for seed in 0..50 {
                let case = template.case(seed, 0).expect("the settings fit each other");
                assert!(!case.schedule.episodes().is_empty(), "seed {seed}: {:?}", case.test.nemesis);
            }
        }
    }
}
