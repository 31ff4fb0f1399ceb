//! Cases around a failing one, with other seeds, times and loads.
//!
//! The rate of a finding is measured with the same variations as its retest. So no variation may depend on
//! anything that a rebuild changes. Each variation has a start of its own, which decides the first primary and
//! all that the programs draw when they start, such as the seed of a hash table.

use std::time::Duration;

use engine::Case;
use engine::shrink::{trimmed, with_each_fault, with_faults, with_test};
use nemesis_policy::fault::Location;
use nemesis_policy::run_choices::SEEDS_PER_START;
use nemesis_policy::{Episode, Event, Fault, FaultFamily, FaultId, Target};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::aggregate::failure::Failure;
use record::fault::{FaultRecord, NoEffect};
use record::finding::Need;
use record::results::Results;
use record::text::quantity::{Count, Rate};

/// Every second round of variations has at least 4 clients.
const CLIENTS_MIN: u64 = 4;

/// A heavy load has 4 times the rate, up to 200 operations a second.
const HEAVY_LOAD_FACTOR: f64 = 4.0;
const HEAVY_RATE_MAX: f64 = 200.0;

/// Faults are repeated up to 3 times, as long as the case has at most 12.
const REPETITIONS_MAX: usize = 3;
const REPEATED_FAULTS_MAX: usize = 12;

/// The faults begin up to this much later, apart from any stretching.
const DELAY_MS_MAX: u64 = 500;

/// In a simulation, the load goes on for half a second after the failure showed, and lasts at least a second.
const AFTER_SHOWN: Duration = Duration::from_millis(500);
const LOAD_MIN: Duration = Duration::from_secs(1);

/// An attempt counts only if it has had the last 3 faults of the case, and the last fault of each kind.
const DECISIVE_FAULTS: usize = 3;

/// How much longer than in the template a fault waits for its file operation or its function.
pub(super) const PATIENCE_MIN: Duration = Duration::from_secs(1);
const PATIENCE_MAX: Duration = Duration::from_secs(32);

/// An attempt that counts follows fewer than 40 that do not, and one variation in 6 may be left out.
const VARIATIONS_PER_ATTEMPT_MAX: u64 = 48;

/// See [`Variations::note_miss`].
const MISSES_UNTIL_SIMILAR_FILES: u64 = 2;
const MISSES_PER_DOUBLING: u64 = 4;

/// The variations take turns in this order.
const TURNS: [Variation; 6] = [
    Variation::Delayed,
    Variation::HeavyLoad,
    Variation::SameTimes,
    Variation::Stretched,
    Variation::Repeated,
    Variation::RepeatedUnderLoad,
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variation {
    SameTimes,
    Delayed,
    /// All times are up to three times as long, for a build with longer timeouts and intervals.
    Stretched,
    Repeated,
    /// More operations on one key hit a narrower window, and reach a higher threshold.
    HeavyLoad,
    /// Left out if the case has crashes, which are expensive to repeat.
    RepeatedUnderLoad,
}

/// An endless series of variations.
#[derive(Debug)]
pub(super) struct Variations {
    template: Case,
    number: u64,
    misses_in_a_row: u64,
    patience: Duration,
    /// Whether faults no longer wait only for the very files of the template.
    accepts_similar_files: bool,
}

impl Iterator for Variations {
    type Item = Case;

    fn next(&mut self) -> Option<Case> {
        let variation = TURNS[self.number as usize % TURNS.len()];
        let round = self.number / TURNS.len() as u64;
        self.number += 1;
        let mut case = with_own_start(&self.template, self.number);
        if round % 2 == 1 {
            case.test.concurrency = Count::new(case.test.concurrency.get().max(CLIENTS_MIN));
        }
        // A reactive nemesis draws other faults for each seed.
        if case.schedule.reactive_nemeses().is_some() {
            return Some(case);
        }
        if variation == Variation::RepeatedUnderLoad && has_crash(&case) {
            return self.next();
        }
        Some(self.vary(&case, variation).unwrap_or(case))
    }
}

impl Variations {
    pub(super) const fn of(template: Case) -> Self {
        Self { template, number: 0, misses_in_a_row: 0, patience: PATIENCE_MIN, accepts_similar_files: false }
    }

    /// Goes on after the variations that may have been needed for so many counted `attempts`.
    pub(super) const fn skip_measured(&mut self, attempts: u64) {
        self.number = (attempts + 1) * VARIATIONS_PER_ATTEMPT_MAX;
    }

    /// Why an `attempt` with these `results` has not reached the situation of the template.
    pub(super) fn what_was_missed(&self, attempt: &Case, results: &Results) -> Option<String> {
        for decisive in decisive_faults(&self.template) {
            let copies = attempt.schedule.episodes().iter().filter(|episode| is_copy(episode, decisive));
            let ids = Vec::from_iter(copies.map(|episode| episode.id.0));
            let records = Vec::from_iter(results.faults.iter().filter(|record| ids.contains(&record.id)));
            if records.iter().all(|record| why_without_effect(record).is_some()) {
                let why = records.first().and_then(|record| why_without_effect(record));
                let why = why.unwrap_or_else(|| "was skipped: the run had ended".to_owned());
                return Some(format!("{} {why}", decisive.fault));
            }
        }
        None
    }

    /// Adapts to attempts that miss the situation: a file may have been renamed, or an event become rarer.
    pub(super) fn note_miss(&mut self) {
        self.misses_in_a_row += 1;
        self.accepts_similar_files |= self.misses_in_a_row >= MISSES_UNTIL_SIMILAR_FILES;
        if self.misses_in_a_row.is_multiple_of(MISSES_PER_DOUBLING) {
            self.patience = (2 * self.patience).min(PATIENCE_MAX);
        }
    }

    pub(super) const fn note_hit(&mut self) {
        self.misses_in_a_row = 0;
    }

    fn vary(&self, case: &Case, variation: Variation) -> Option<Case> {
        let rng = &mut ChaCha8Rng::seed_from_u64(case.test.seed);
        let delay = Duration::from_millis(rng.random_range(0..DELAY_MS_MAX));
        let stretch = rng.random_range(1.0..3.0);
        let case = self.with_patience(case)?;
        let case = if self.accepts_similar_files { with_similar_files(&case)? } else { case };
        let delayed = retimed(&case, |at| at + delay)?;
        let repetitions =
            (REPEATED_FAULTS_MAX / case.schedule.episodes().len().max(1)).clamp(1, REPETITIONS_MAX);
        let varied = match variation {
            Variation::SameTimes => case,
            Variation::Delayed => delayed,
            Variation::Stretched => with_similar_files(&retimed(&delayed, |at| at.mul_f64(stretch))?)?,
            Variation::Repeated => with_similar_files(&repeated(&delayed, repetitions as u32)?)?,
            Variation::HeavyLoad => with_heavy_load(&delayed),
            Variation::RepeatedUnderLoad => with_heavy_load(&repeated(&delayed, repetitions as u32)?),
        };
        // The seed of a fault may choose its node, on which the other faults depend.
        let keeps_seeds = rng.random_bool(0.5);
        with_each_fault(&varied, |episode| {
            let chooses_node = episode.target.nodes().is_none() && episode.target != Target::ThatNode;
            let keeps_seed = episode.fault.family() != FaultFamily::Stall && (keeps_seeds || chooses_node);
            Some(if keeps_seed { episode } else { Episode { seed: rng.random::<u32>().into(), ..episode } })
        })
    }

    fn with_patience(&self, case: &Case) -> Option<Case> {
        let is_alone = case.schedule.episodes().len() == 1;
        let patient = with_each_fault(case, |mut episode| {
            if episode.waits_for_file() || episode.waits_for(Event::Reply) {
                episode.until += self.patience;
            } else if is_alone && episode.fault.family() == FaultFamily::Stall {
                episode.until += self.patience - PATIENCE_MIN;
            }
            Some(episode)
        })?;
        if patient == *case {
            return Some(patient);
        }
        Some(with_test(&patient, |test| {
            test.time_limit = test.time_limit.max(patient.schedule.ends() + AFTER_SHOWN)
        }))
    }
}

/// The template for the variations of a run of `case` that has failed: only what came before the failure, and no addresses.
pub(super) fn template_of(case: &Case, results: &Results, failure: &Failure) -> Case {
    let mut case = with_test(&trimmed(case, results, failure), |test| test.shrunk = true);
    if let Some(shown) = failure.shown_in(results)
        && case.test.execution().has_snapshots()
    {
        let end = Duration::from_millis((shown + AFTER_SHOWN).as_millis() as u64);
        case.test.time_limit = case.test.time_limit.min(end.max(case.schedule.ends()).max(LOAD_MIN));
    }
    let portable = with_each_fault(&case, |mut episode| {
        let record = results.injected().find(|fault| fault.id == episode.id.0);
        let names_function = matches!(episode.fault, Fault::Stall(Some(site)) if matches!(site.location, Location::Function(_)));
        if let Some(record) = record
            && let Ok(Fault::Stall(Some(mut site))) = record.fault.parse()
            && !names_function
        {
            episode.fault = Fault::Stall(record.stalled_function().map(|function| {
                site.location = Location::Function(function);
                site
            }));
        }
        Some(episode)
    });
    portable.unwrap_or(case)
}

/// `case` with the seed and the start of its variation with this `number`.
pub(super) fn with_own_start(case: &Case, number: u64) -> Case {
    with_test(case, |test| {
        test.seed = test.seed.wrapping_add(number * SEEDS_PER_START);
        test.choices.start = test.choices.start.wrapping_add(number);
    })
}

fn decisive_faults(template: &Case) -> Vec<&Episode> {
    let mut decisive: Vec<&Episode> = Vec::new();
    for episode in template.schedule.episodes().iter().rev() {
        let need = Need::of_fault(episode.fault);
        let is_new_kind = !decisive.iter().any(|later| Need::of_fault(later.fault).is_like(&need));
        if decisive.len() < DECISIVE_FAULTS || is_new_kind {
            decisive.push(episode);
        }
    }
    decisive
}

fn is_copy(episode: &Episode, original: &Episode) -> bool {
    let [event, original_event] =
        [episode, original].map(|episode| episode.triggers.on.as_ref().map(|on| on.event));
    episode.fault == original.fault && event == original_event
}

/// Completes a sentence that begins with the name of the fault. `None` if the fault has touched the system.
fn why_without_effect(record: &FaultRecord) -> Option<String> {
    if let Some(why) = &record.skipped {
        return Some(format!("was skipped: {why}"));
    }
    let why = match record.no_effect? {
        NoEffect::NoTraffic => "met no traffic",
        NoEffect::NothingDropped => "dropped none of the unsynced data",
        NoEffect::NoEvent => "waited for an event that did not happen",
        NoEffect::Incomplete => "did not complete",
        NoEffect::NoSync => "delayed no sync",
    };
    Some(why.to_owned())
}

pub(super) fn has_crash(case: &Case) -> bool {
    case.test.execution().has_processes()
        && case.schedule.episodes().iter().any(|episode| episode.fault.is_crash())
}

fn retimed(case: &Case, time: impl Fn(Duration) -> Duration) -> Option<Case> {
    let rounded = |at| Duration::from_micros(time(at).as_micros() as u64);
    let moved = with_each_fault(case, |mut episode| {
        episode.triggers.lasts = episode.triggers.lasts.map(|lasts| rounded(lasts) - rounded(Duration::ZERO));
        Some(Episode { from: rounded(episode.from), until: rounded(episode.until), ..episode })
    })?;
    Some(with_test(&moved, |test| test.time_limit = rounded(test.time_limit)))
}

/// The time from the first fault to the end of the load.
pub(super) fn period_of(case: &Case) -> Duration {
    case.test
        .time_limit
        .saturating_sub(case.schedule.episodes().first().map_or(Duration::ZERO, |first| first.from))
}

/// `case` with `count` rounds of its faults.
pub(super) fn repeated(case: &Case, count: u32) -> Option<Case> {
    let episodes = case.schedule.episodes();
    let period = period_of(case);
    let last_id = episodes.iter().map(|episode| episode.id.0).max().unwrap_or(0);
    let mut copies = Vec::new();
    for round in 0..count {
        copies.extend(episodes.iter().map(|episode| Episode {
            id: FaultId(episode.id.0.saturating_add(u64::from(round) * last_id)),
            from: episode.from + round * period,
            until: episode.until + round * period,
            ..episode.clone()
        }));
    }
    let longer = with_faults(case, copies)?;
    Some(with_test(&longer, |test| test.time_limit += (count - 1) * period))
}

pub(super) fn with_heavy_load(case: &Case) -> Case {
    with_test(case, |test| {
        test.rate = Rate::new((HEAVY_LOAD_FACTOR * test.rate.get()).min(HEAVY_RATE_MAX).max(test.rate.get()));
        test.keys = Count::new(1);
    })
}

/// A fix often writes `state.tmp` where the bug wrote `state`.
pub(super) fn with_similar_files(case: &Case) -> Option<Case> {
    with_each_fault(case, |mut episode| {
        if let Some(on) = episode.triggers.on.as_mut().filter(|on| on.event.is_of_file()) {
            on.detail = format!("*{}*", on.detail.trim_matches('*'));
        }
        Some(episode)
    })
}
