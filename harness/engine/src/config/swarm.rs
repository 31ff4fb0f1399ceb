//! Swarm testing: each seed draws its own settings (faults, sizes, rates, timeouts) within the limits that the user gave.
//!
//! Runs with different settings find more bugs than runs with all faults at once. After Groce and others, *Swarm testing* (2012).

use std::time::Duration;

use contract::Conditions;
use contract::rng::{Purpose, stream};
use nemesis_policy::{
    COMMON_NODE, Family, KILL_ONE, LATE_VOTES, Nemesis, PAUSE_CLIENTS, PAUSE_ONE, QUICK_RESTARTS, ROUND,
    Roster, SPLITS, STOP, Selection, TURNS, UNRELIABLE_NETWORK, catalogue,
};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use record::text::quantity::{Count, Rate};
use replication_core::claims::Claims;

use crate::config::test::{RESERVE, Test};
use crate::generator::Load;

/// Share of families, in percent, that are replaced by one of their single faults, which then happens more often.
const SINGLE_PERCENT: u32 = 35;

/// Share of runs with partitions, in percent, in which these follow each other without a break.
const TURNS_PERCENT: u32 = 25;

/// Share of runs, in percent, with up to 200 clients and a high rate: some bugs show only when many operations are in progress.
const CROWD_PERCENT: u32 = 2;

/// The rate of such runs. Bursts of a varied load reach up to three times as much.
const CROWD_RATE: f64 = 2_000.0;

/// The most that the operations of such a run write, in bytes. The journal is several times as long, and kept in memory.
const CROWD_BYTES_MAX: f64 = 32e6;

/// Nemeses that a seed never draws. Those that were added later would change the runs of all seeds.
const NEVER_DRAWN: [&str; 12] = [
    TURNS,
    ROUND,
    LATE_VOTES,
    COMMON_NODE,
    SPLITS,
    PAUSE_CLIENTS,
    STOP,
    PAUSE_ONE,
    KILL_ONE,
    "freeze",
    UNRELIABLE_NETWORK,
    QUICK_RESTARTS,
];

/// Distance between the settings of one seed in its random stream, in words. Drawing settings takes fewer.
const WORDS_PER_DRAW: u128 = 1 << 20;

/// The settings that each seed draws. The others were given on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Randomized {
    /// Network, disks, clocks and timeouts.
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
    /// The command line, or the default.
    Given,
    /// The seed.
    Drawn,
}

impl Choice {
    fn of<T>(self, given: T, drawn: T) -> T {
        if self == Self::Drawn { drawn } else { given }
    }
}

/// Returns `test` with its `free` settings drawn from its seed, and the nemeses drawn from `selection`. `redrawn` is the number of settings
/// that were drawn from this seed before.
#[must_use]
pub fn draw(test: &Test, free: Randomized, selection: &Selection, redrawn: u32) -> (Test, Selection) {
    let mut rng = stream(test.seed, Purpose::Mix);
    rng.set_word_pos(u128::from(redrawn) * WORDS_PER_DRAW);
    // Everything is always drawn in the same order, even if it is not used, so that a given setting does not change the others.
    let conditions = Conditions::draw(&mut rng);
    let nodes = free.nodes.of(test.nodes, Count::new(nodes(test.system.claims(), &mut rng) as u64));
    let roster = test.system.roster_with_reserve(nodes.size(), RESERVE);
    let mut nemeses = nemeses(selection, &roster, &mut rng);
    let interval_ms = one_of(&[700, 1_500, 3_000, 5_000], &mut rng);
    let concurrency = Count::new(rng.random_range(2..=10));
    let rate = Rate::new(one_of(&[20.0, 50.0, 100.0, 200.0, 500.0], &mut rng));
    let (keys, ops_per_key) = one_of(&[(1, 50), (2, 100), (5, 100), (5, 200)], &mut rng);
    if rng.random_range(0..100) < TURNS_PERCENT {
        nemeses = in_turns(nemeses, selection, &roster);
    }
    let load = if rng.random_range(0..2) == 0 { Load::Varied } else { Load::Steady };
    let crowd = (rng.random_range(0..100) < CROWD_PERCENT).then(|| Count::new(rng.random_range(30..=200)));
    let mut drawn = Test {
        nodes,
        nemesis_interval: free.nemesis_interval.of(test.nemesis_interval, Duration::from_millis(interval_ms)),
        concurrency: free.concurrency.of(test.concurrency, crowd.unwrap_or(concurrency)),
        rate: free.rate.of(test.rate, if crowd.is_some() { crowd_rate(test) } else { rate }),
        load: free.load.of(test.load, load),
        keys: free.keys.of(test.keys, Count::new(keys)),
        ops_per_key: free.keys.of(test.ops_per_key, Count::new(ops_per_key)),
        ..test.clone()
    };
    drawn.conditions =
        free.conditions.of(test.conditions, Some(conditions.for_states_of(drawn.state_bytes_max())));
    let selection = free.nemeses.of(selection.clone(), nemeses);
    drawn.reserve = reserve(&selection);
    drawn.nemesis = selection.names().into_iter().map(str::to_owned).collect();
    (drawn, selection)
}

fn crowd_rate(test: &Test) -> Rate {
    let operations_max = CROWD_BYTES_MAX / test.workload.definition().operation_bytes as f64;
    Rate::new(CROWD_RATE.min(operations_max / test.time_limit.as_secs_f64()))
}

/// Number of nodes in reserve that `selection` needs.
#[must_use]
pub fn reserve(selection: &Selection) -> usize {
    let changes = |nemesis: &&'static Nemesis| nemesis.family == Family::Membership;
    if selection.nemeses().iter().any(changes) { RESERVE } else { 0 }
}

/// About half of `selection`, at least one nemesis. Some families are narrowed down to a single fault.
fn nemeses(selection: &Selection, roster: &Roster, rng: &mut ChaCha12Rng) -> Selection {
    let all = selection.nemeses();
    let mut chosen: Vec<&'static Nemesis> = Vec::new();
    for &nemesis in all {
        let is_chosen = rng.random_range(0..2) == 0;
        if is_chosen {
            chosen.push(nemesis);
        }
    }
    if chosen.is_empty() {
        chosen.extend(all.choose(rng).copied());
    }
    Selection::of(chosen.into_iter().map(|nemesis| narrowed(nemesis, roster, rng)))
}

/// Replaces the partitions in `chosen` by partitions that follow each other without a break, if `allowed` has partitions.
fn in_turns(chosen: Selection, allowed: &Selection, roster: &Roster) -> Selection {
    let partitions = |nemesis: &&'static Nemesis| nemesis.family == Family::Partition;
    let may = allowed.nemeses().iter().any(|nemesis| partitions(nemesis) && nemesis.is_family());
    let turns = catalogue().iter().find(|nemesis| nemesis.name == TURNS);
    match turns.filter(|turns| may && turns.can_strike(roster)) {
        Some(turns) => {
            let others = chosen.nemeses().iter().copied().filter(|nemesis| !partitions(nemesis));
            Selection::of(others.chain([turns]))
        }
        None => chosen,
    }
}

fn narrowed(nemesis: &'static Nemesis, roster: &Roster, rng: &mut ChaCha12Rng) -> &'static Nemesis {
    let narrow = rng.random_range(0..100) < SINGLE_PERCENT;
    let singles: Vec<&'static Nemesis> = catalogue()
        .iter()
        .filter(|single| single.family == nemesis.family && !single.is_family())
        .filter(|single| single.is_usual() && single.can_strike(roster))
        .filter(|single| !NEVER_DRAWN.contains(&single.name))
        .collect();
    let single = singles.choose(rng).copied();
    if narrow && nemesis.is_family() { single.unwrap_or(nemesis) } else { nemesis }
}

/// About the system's default number of nodes, and enough for one of them to fail.
fn nodes(claims: &Claims, rng: &mut ChaCha12Rng) -> usize {
    let usual = claims.servers_default;
    let can_spare = |servers: &usize| 0 < claims.spares.of(*servers);
    let fewest = (claims.servers_min..=usual).find(can_spare).unwrap_or(usual);
    let drawn = one_of(&[fewest, usual, usual, usual + 1, usual + 2], rng);
    drawn.max(fewest)
}

fn one_of<T: Copy>(values: &[T], rng: &mut ChaCha12Rng) -> T {
    *values.choose(rng).expect("there is a value to choose")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::test::WorldKind;
    use crate::workload::Workload;

    #[test]
    fn no_seed_draws_more_operations_than_a_journal_in_memory_can_hold() {
        for &workload in Workload::ALL {
            let test = Test::new("vr".parse().expect("vr is a system"), workload, WorldKind::Sim);
            let selection = Selection::ALL.parse().expect("all is a selection");
            for seed in 0..500 {
                let (drawn, _) = draw(&Test { seed, ..test.clone() }, Randomized::ALL, &selection, 0);
                let usual_bytes = drawn.state_bytes_max() as f64 / drawn.load.factor_max();
                assert!(usual_bytes <= CROWD_BYTES_MAX, "{workload}, seed {seed}: {}", drawn.rate);
            }
        }
    }
}
