//! The ways to make a simulated case smaller. Each proposes smaller cases, the largest steps first. The caller decides whether they still fail.

use std::iter::successors;
use std::time::Duration;

use contract::Conditions;
use nemesis_policy::{Episode, Schedule};
use record::text::duration::nanos;
use record::text::quantity::{Count, Rate};

use crate::config::case::Case;
use crate::config::test::Test;
use crate::generator::Load;

/// All reductions, those that remove most first. After a shorter load, all other attempts take less time.
const REDUCTIONS: [fn(&Case) -> Vec<Case>; 10] = [
    shorter_load,
    fewer_faults,
    fewer_clients,
    fewer_keys,
    fewer_operations,
    steady_load,
    default_conditions,
    shorter_faults,
    later_faults,
    rounder_times,
];

/// Lower limits of the proposals.
pub(super) const AFTER_SHOWN: Duration = Duration::from_millis(250);
const LOAD_MIN: Duration = Duration::from_millis(500);
const FAULT_MIN: Duration = Duration::from_millis(20);
const RATE_MIN: f64 = 5.0;

/// Times are rounded to multiples of these.
const ROUND_MS: [u32; 3] = [1_000, 100, 10];

/// All proposals for `case`. In the first one, the load ends soon after the time at which an anomaly was `shown`.
pub(super) fn smaller_than(case: Case, shown: Option<Duration>) -> impl Iterator<Item = Case> {
    let first = load_until(&case, shown.map(|at| at + AFTER_SHOWN));
    first.into_iter().chain(REDUCTIONS.into_iter().flat_map(move |reduction| reduction(&case)))
}

fn fewer_faults(case: &Case) -> Vec<Case> {
    let all = case.schedule.episodes();
    let sizes = successors(Some(all.len()), |size| Some(size / 2)).take_while(|size| 0 < *size);
    let gaps =
        sizes.flat_map(|size| (0..all.len()).step_by(size).map(move |from| from..all.len().min(from + size)));
    gaps.filter_map(|gap| with_faults(case, [&all[..gap.start], &all[gap.end..]].concat())).collect()
}

fn shorter_load(case: &Case) -> Vec<Case> {
    load_until(case, [25, 50, 75, 90].map(|percent| case.test.time_limit * percent / 100))
}

pub(super) fn load_until(case: &Case, limits: impl IntoIterator<Item = Duration>) -> Vec<Case> {
    let shorter = |limit: Duration| {
        let within = case.schedule.episodes().iter().filter(|episode| episode.from < limit);
        let cut = |episode: &Episode| Episode { until: episode.until.min(limit), ..episode.clone() };
        let faults = within.map(cut).filter(|episode| episode.from < episode.until);
        let case = with_faults(case, faults.collect())?;
        Some(with_test(&case, |test| test.time_limit = limit))
    };
    let limits = limits.into_iter().map(|limit| down_to_round(limit, 1));
    limits.filter(|limit| (LOAD_MIN..case.test.time_limit).contains(limit)).filter_map(shorter).collect()
}

fn fewer_clients(case: &Case) -> Vec<Case> {
    let now = case.test.concurrency.get();
    below([1, 2, now / 2, now - 1], now)
        .map(|concurrency| with_test(case, |test| test.concurrency = Count::new(concurrency)))
        .collect()
}

fn fewer_keys(case: &Case) -> Vec<Case> {
    let now = case.test.keys.get();
    below([1, now / 2], now).map(|keys| with_test(case, |test| test.keys = Count::new(keys))).collect()
}

fn fewer_operations(case: &Case) -> Vec<Case> {
    let now = case.test.rate.get();
    let rates = [0.25, 0.5, 0.75].map(|part| (now * part).round()).into_iter();
    let lower = rates.filter(|rate| RATE_MIN <= *rate && *rate < now);
    lower.map(|rate| with_test(case, |test| test.rate = Rate::new(rate))).collect()
}

fn steady_load(case: &Case) -> Vec<Case> {
    let steady = with_test(case, |test| test.load = Load::Steady);
    if case.test.load.is_steady() { Vec::new() } else { vec![steady] }
}

fn default_conditions(case: &Case) -> Vec<Case> {
    let Some(now) = case.test.conditions else {
        return Vec::new();
    };
    let default = Conditions { message_variants: now.message_variants, ..Conditions::default() };
    let each = [
        default,
        Conditions { timeouts_percent: default.timeouts_percent, ..now },
        Conditions { patience_percent: default.patience_percent, ..now },
        Conditions { transfer_bytes_max: default.transfer_bytes_max, ..now },
        Conditions { latency_us: default.latency_us, jitter_us: default.jitter_us, ..now },
        Conditions { stalls_ppm: default.stalls_ppm, stall_us_max: default.stall_us_max, ..now },
        Conditions { sync_us_max: default.sync_us_max, ..now },
        Conditions { drift_ppm_max: default.drift_ppm_max, ..now },
        Conditions { kept_percent: default.kept_percent, ..now },
        Conditions { mid_step_percent: default.mid_step_percent, ..now },
        Conditions { unlogged_percent: default.unlogged_percent, ..now },
        Conditions { pre_vote: default.pre_vote, ..now },
        Conditions { routing: default.routing, ..now },
    ];
    let other = each.into_iter().filter(|conditions| *conditions != now);
    other.map(|conditions| with_test(case, |test| test.conditions = Some(conditions))).collect()
}

fn shorter_faults(case: &Case) -> Vec<Case> {
    each_fault(case, &[1, 2, 3], |from, until, part| {
        Some((from, from + (until - from) * part / 4)).filter(lasts)
    })
}

fn later_faults(case: &Case) -> Vec<Case> {
    each_fault(case, &[3, 2, 1], |from, until, part| {
        let gone = (until - from) * part / 4;
        Some((from + gone, until)).filter(|times| lasts(times) && FAULT_MIN <= gone)
    })
}

fn lasts((from, until): &(Duration, Duration)) -> bool {
    *from + FAULT_MIN <= *until
}

/// Rounding makes a fault shorter, so that no reduction undoes another.
fn rounder_times(case: &Case) -> Vec<Case> {
    let rounder = |from, until, unit_ms| {
        let up = Duration::from_nanos(nanos(from).next_multiple_of(u64::from(unit_ms) * 1_000_000));
        Some((up, down_to_round(until, unit_ms))).filter(|rounded| *rounded != (from, until))
    };
    ROUND_MS.into_iter().flat_map(|unit_ms| each_fault(case, &[unit_ms], rounder)).collect()
}

fn down_to_round(span: Duration, unit_ms: u32) -> Duration {
    span - Duration::from_nanos(nanos(span) % (u64::from(unit_ms) * 1_000_000))
}

/// For every fault and each of `steps`: the case in which this fault has other `times`.
fn each_fault(
    case: &Case,
    steps: &[u32],
    times: impl Fn(Duration, Duration, u32) -> Option<(Duration, Duration)>,
) -> Vec<Case> {
    let changed = |(index, step): (usize, &u32)| {
        let mut faults = case.schedule.episodes().to_vec();
        let Episode { from, until, .. } = &mut faults[index];
        (*from, *until) = times(*from, *until, *step)?;
        with_faults(case, faults)
    };
    let indexes = 0..case.schedule.episodes().len();
    indexes.flat_map(|index| steps.iter().map(move |step| (index, step))).filter_map(changed).collect()
}

/// `case` with what `change` makes of each fault. `None` if that is no valid schedule.
pub fn with_each_fault(case: &Case, change: impl FnMut(Episode) -> Option<Episode>) -> Option<Case> {
    with_faults(case, case.schedule.episodes().iter().cloned().filter_map(change).collect())
}

pub fn with_faults(case: &Case, faults: Vec<Episode>) -> Option<Case> {
    let schedule = Schedule::new(faults, &case.test.roster()).ok()?;
    Some(Case { test: case.test.clone(), schedule })
}

pub fn with_test(case: &Case, change: impl FnOnce(&mut Test)) -> Case {
    let mut case = case.clone();
    change(&mut case.test);
    case
}

fn below<const N: usize>(numbers: [u64; N], now: u64) -> impl Iterator<Item = u64> {
    numbers.into_iter().filter(move |number| (1..now).contains(number))
}
