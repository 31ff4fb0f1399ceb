//! Cases that reach beyond the variations, to notice a fix that has only moved a window or raised a limit.
//!
//! A gateway that gave up after 2 failed checks, and now does after 30, passes every variation of an outage of
//! 5 s. It fails the probe whose outage is a hundred times as long. Probes are not part of any rate: they run
//! after the variations have passed, and count only if they fail.
//!
//! | the probe has | it notices, for example |
//! |---|---|
//! | its crashes at other writes, syncs and renames | a crash window that has moved from before a rename to after it |
//! | faults 10 and 100 times as long, for at most 10 minutes | a higher limit of retries |
//! | 50 rounds of its faults, for at most 2 minutes | a file descriptor that leaks in each reconnection |
//! | 50 times the operations, up to 3,000 | a buffer that has only become larger |
//!
//! In real runs, each of the last three adds at most a minute. Only the symptom of the finding counts: another
//! failure is named below the verdict, and a run without a verdict is ignored.

use std::time::Duration;

use engine::Case;
use engine::shrink::{with_each_fault, with_test};
use nemesis_policy::{Episode, Event, Target, Trigger, Triggers};
use nemesis_policy::{FaultPattern, Pacing};
use record::text::quantity::Count;

use super::variations::{
    PATIENCE_MIN, has_crash, period_of, repeated, with_heavy_load, with_own_start, with_similar_files,
};

/// The numbers of the probes follow those of all variations, so that each probe has another start.
const FIRST_NUMBER: u64 = 50_000;

/// A probe adds at most this much time to its case.
const SIMULATED_TIME_MAX: Duration = Duration::from_mins(10);
const REAL_TIME_MAX: Duration = Duration::from_mins(1);

const LENGTH_FACTORS: [u32; 2] = [10, 100];

/// Longer faults than this are an outage: the load thins out, and the run waits for the programs' backoff.
const OUTAGE_MIN: Duration = Duration::from_secs(5);

/// The faults are repeated 50 times, but for at most 2 minutes, because restarts are expensive.
const REPETITIONS: u32 = 50;
const REPEATED_TIME_MAX: Duration = Duration::from_mins(2);

/// A long load adds 50 times the operations of the case, but at most 3,000.
const OPERATIONS_FACTOR: f64 = 50.0;
const OPERATIONS_MAX: f64 = 3_000.0;

/// Each read returns a whole list, so its cost grows with the operations on its key.
const OPERATIONS_PER_KEY: u64 = 1_000;

/// A crash at another event has so many rounds, and strikes at the first or the second such event.
const MOMENT_ROUNDS: u32 = 3;
const MOMENT_COUNTS: [u32; 2] = [1, 2];

/// How far a retest looks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moments {
    /// Only at the variations. A probe might show another bug with the same symptom, which would mislead a
    /// bisection.
    Same,
    Any,
}

#[derive(Debug)]
pub(super) struct Probe {
    pub(super) case: Case,
    /// Completes "it fails with ..".
    pub(super) change: String,
}

/// The probes of `template`, the cheapest first.
pub(super) fn probes_of(template: &Case) -> Vec<Probe> {
    if template.schedule.reactive_nemeses().is_some() {
        return Vec::new();
    }
    let time_max =
        if template.test.execution().is_deterministic() { SIMULATED_TIME_MAX } else { REAL_TIME_MAX };
    let template = with_similar_files(template).unwrap_or_else(|| template.clone());
    let mut probes = Vec::new();
    probes.extend(other_events(&template).into_iter().filter_map(|event| with_crashes_at(&template, &event)));
    probes.extend(
        LENGTH_FACTORS.into_iter().filter_map(|factor| with_longer_faults(&template, factor, time_max)),
    );
    probes.dedup_by(|later, earlier| later.case == earlier.case);
    probes.extend(with_long_load(&template, time_max));
    probes.extend(with_many_rounds(&template, time_max.min(REPEATED_TIME_MAX)));
    for (number, probe) in (FIRST_NUMBER..).zip(&mut probes) {
        probe.case = with_own_start(&probe.case, number);
    }
    probes
}

/// The change of the probe with this `seed`.
pub(super) fn change_of(probes: &[Probe], seed: u64) -> String {
    let probe = probes.iter().find(|probe| probe.case.test.seed == seed);
    probe.expect("each attempt is of one of the probes").change.clone()
}

fn other_events(case: &Case) -> Vec<Trigger> {
    if !has_crash(case) {
        return Vec::new();
    }
    let mut events = vec![Trigger::next_write()];
    if case.test.execution().has_snapshots() || case.schedule.needs_disks() {
        events.extend([Event::FileRename, Event::FileWrite, Event::FileSync].map(Trigger::next));
    }
    MOMENT_COUNTS
        .into_iter()
        .flat_map(|count| events.iter().map(move |event| Trigger { count, ..event.clone() }))
        .collect()
}

fn with_crashes_at(case: &Case, event: &Trigger) -> Option<Probe> {
    let patient = with_test(case, |test| test.time_limit += PATIENCE_MIN);
    let moved = with_each_fault(&patient, |episode| {
        if !episode.fault.is_crash() {
            return Some(episode);
        }
        let has_no_node = episode.target == Target::ThatNode && !event.event.is_of_file();
        Some(Episode {
            target: if has_no_node { Target::One } else { episode.target.clone() },
            until: episode.until + PATIENCE_MIN,
            triggers: Triggers { on: Some(event.clone()), lasts: Some(length_of(&episode)), off: None },
            ..episode
        })
    })?;
    Some(Probe { case: repeated(&moved, MOMENT_ROUNDS)?, change: "its crash at another event".to_owned() })
}

/// Each fault lasts `factor` times as long, and the gaps between the faults stay as they are.
fn with_longer_faults(case: &Case, factor: u32, time_max: Duration) -> Option<Probe> {
    let episodes = case.schedule.episodes();
    let total: Duration = episodes.iter().map(length_of).sum();
    let extra_factor =
        (factor - 1).min(time_max.as_nanos().checked_div(total.as_nanos())?.min(u32::MAX.into()) as u32);
    if extra_factor == 0 {
        return None;
    }
    let mut longer = with_each_fault(case, |mut episode| {
        episode.triggers.lasts = episode.triggers.lasts.map(|lasts| lasts + extra_factor * lasts);
        episode.from += extra_factor * length_until(episodes, episode.from);
        episode.until += extra_factor * length_until(episodes, episode.until);
        Some(episode)
    })?;
    longer.test.time_limit += extra_factor * total;
    if extra_factor * total > OUTAGE_MIN {
        longer.test.choices.faults = FaultPattern::Outage;
        if longer.test.choices.load != Pacing::Bursts {
            longer.test.choices.load = Pacing::Sparse;
        }
    }
    Some(Probe { case: longer, change: format!("faults that last {} times as long", extra_factor + 1) })
}

/// The faults come after a heavy load on one key.
fn with_long_load(case: &Case, time_max: Duration) -> Option<Probe> {
    let heavy = with_heavy_load(case);
    let operations = OPERATIONS_FACTOR * case.test.rate.get() * case.test.time_limit.as_secs_f64();
    let seconds = (operations.min(OPERATIONS_MAX) / heavy.test.rate.get()).min(time_max.as_secs_f64());
    let extra = Duration::from_secs(seconds.ceil() as u64);
    let mut longer = with_each_fault(&heavy, |episode| {
        Some(Episode { from: episode.from + extra, until: episode.until + extra, ..episode })
    })?;
    longer.test.time_limit += extra;
    longer.test.ops_per_key = Count::new(case.test.ops_per_key.get().max(OPERATIONS_PER_KEY));
    Some(Probe { case: longer, change: format!("a load that is {} s longer", extra.as_secs()) })
}

fn with_many_rounds(case: &Case, time_max: Duration) -> Option<Probe> {
    let rounds = time_max.as_nanos().checked_div(period_of(case).as_nanos())?.min(REPETITIONS.into()) as u32;
    if rounds < 2 || case.schedule.episodes().is_empty() {
        return None;
    }
    Some(Probe { case: repeated(case, rounds)?, change: format!("{rounds} rounds of its faults") })
}

fn length_of(episode: &Episode) -> Duration {
    episode.triggers.lasts.unwrap_or(episode.until - episode.from)
}

/// The total length of the `episodes` that have ended by this `time`.
fn length_until(episodes: &[Episode], time: Duration) -> Duration {
    episodes.iter().filter(|episode| episode.until <= time).map(length_of).sum()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use engine::Test;
    use engine::config::test::WorldKind;
    use engine::workload::Workload;

    use super::*;

    /// The probes of a kill of 5 s, and of a pause of 1 s that begins half a second later.
    fn probes_in(world: WorldKind) -> Vec<Probe> {
        let test =
            Test::new(crate::Registry::builtin().look_up(&"vr".into()).unwrap(), Workload::Append, world);
        let test = Test { time_limit: Duration::from_secs(8), ..test };
        let faults = "fault = [{ from = '1s', until = '6s', fault = 'kill' }, { from = '6.5s', until = '7.5s', fault = 'pause' }]";
        let schedule = test.parse_schedule("faults", faults).unwrap();
        probes_of(&Case { test, schedule })
    }

    fn times_s(probes: &[Probe], change: &str) -> Vec<[f64; 2]> {
        let probe = probes.iter().find(|probe| probe.change.contains(change)).expect(change);
        let episodes = probe.case.schedule.episodes().iter();
        episodes.map(|episode| [episode.from, episode.until].map(|time| time.as_secs_f64())).collect()
    }

    #[test]
    fn longer_faults_keep_their_gaps_and_stay_within_the_limit_of_their_world() {
        let simulated = probes_in(WorldKind::Sim);
        assert_eq!(times_s(&simulated, "100 times"), [[1.0, 501.0], [501.5, 601.5]]);
        assert_eq!(times_s(&simulated, "17 rounds").len(), 34);
        assert_eq!(times_s(&probes_in(WorldKind::Real), "11 times"), [[1.0, 56.0], [56.5, 67.5]]);
    }

    #[test]
    fn each_probe_has_its_own_start() {
        let probes = probes_in(WorldKind::Real);
        assert_eq!(
            BTreeSet::from_iter(probes.iter().map(|probe| probe.case.test.choices.start)).len(),
            probes.len()
        );
    }
}
