//! Cases around a failing one, with other seeds, times and loads.
//!
//! The rate of a finding is measured with the same variations as its retest. So no variation may depend on anything that a rebuild changes.

use std::collections::BTreeSet;
use std::time::Duration;

use engine::shrink::{trimmed, with_each_fault, with_faults, with_test};
use nemesis::fault::Location;
use nemesis::{Episode, Event, Fault, FaultFamily, FaultId, Target, Trigger, Triggers};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::aggregate::failure::Failure;
use record::aggregate::identity::Identity;
use record::results::Results;
use record::text::quantity::{Count, Rate};

use super::Subject;
use crate::Case;
use crate::config::test::{SAME_START_STEP, SEEDS_PER_START};

/// So many variations in a row share a start, and thus a snapshot. The start decides the first primary and how threads are preempted.
const VARIATIONS_PER_START: u64 = 6;

/// Every second start has at least so many clients.
const CLIENTS_MIN: u64 = 4;

/// A heavy load has so many times the rate, up to a limit.
const HEAVY_LOAD_FACTOR: f64 = 4.0;
const HEAVY_RATE_MAX: f64 = 200.0;

/// Faults are repeated up to so many times, as long as the case has at most so many.
const REPETITIONS_MAX: usize = 3;
const REPEATED_FAULTS_MAX: usize = 12;

/// The faults begin up to this much later, apart from any stretching.
const DELAY_MS_MAX: u64 = 500;

/// In a simulation, the load goes on for this long after the time at which the failure showed. It lasts at least the second time.
const AFTER_SHOWN: Duration = Duration::from_millis(500);
const LOAD_MIN: Duration = Duration::from_secs(1);

/// An attempt has reached the situation if it has had so many of the last faults of the case.
const DECISIVE_FAULTS: usize = 3;

/// See [`Variations::note_misses`].
const MISSES_UNTIL_SIMILAR_FILES: u64 = 2;
const MISSES_PER_DOUBLING: u64 = 4;

/// The variations take turns in this order.
const TURNS: [Variation; 6] = [
    Variation::Delayed,
    Variation::HeavyLoad,
    Variation::SameTimes,
    Variation::Stretched,
    Variation::Repeated,
    Variation::OtherMoments,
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
    /// Crashes come at other events, in case a fix has only moved the window. Such an attempt counts only if it fails.
    OtherMoments,
}

/// At which moments the crashes of the variations strike.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moments {
    /// Only where they do in the case. At another event, they might hit another bug with the same symptom.
    Same,
    Any,
}

/// An endless series of variations.
#[derive(Debug)]
pub(super) struct Variations {
    template: Case,
    moments: Moments,
    number: u64,
    /// How much longer than in the template a fault waits for its file operation or its function.
    patience: Duration,
    /// Whether faults no longer wait only for the very files of the template.
    accepts_similar_files: bool,
    /// The seeds of the variations with [`Variation::OtherMoments`].
    uncounted: BTreeSet<u64>,
}

impl Moments {
    /// The moments for a retest of `subject`, if the other open findings have these `symptoms`.
    pub fn beside(subject: &Subject, symptoms: &BTreeSet<Identity>) -> Self {
        if subject.finding().is_some_and(|finding| symptoms.contains(&finding.symptom)) {
            Self::Same
        } else {
            Self::Any
        }
    }
}

impl Variations {
    const PATIENCE_MIN: Duration = Duration::from_secs(1);
    const PATIENCE_MAX: Duration = Duration::from_secs(32);

    pub(super) fn of(template: &Case, moments: Moments) -> Self {
        Self {
            template: template.clone(),
            moments,
            number: 0,
            patience: Self::PATIENCE_MIN,
            accepts_similar_files: false,
            uncounted: BTreeSet::new(),
        }
    }

    pub(super) fn next_case(&mut self) -> Case {
        let variation = TURNS[self.number as usize % TURNS.len()];
        let start = self.number / VARIATIONS_PER_START;
        self.number += 1;
        let case = with_test(&self.template, |test| {
            test.seed = test.seed.wrapping_add(self.number * SAME_START_STEP + start * SEEDS_PER_START);
            if start % 2 == 1 {
                test.concurrency = Count::new(test.concurrency.get().max(CLIENTS_MIN));
            }
        });
        // A reactive nemesis draws other faults for each seed.
        if case.schedule.reactive_nemeses().is_some() {
            return case;
        }
        if variation == Variation::OtherMoments && has_crash(&case) {
            if self.moments == Moments::Same {
                return self.next_case();
            }
            self.uncounted.insert(case.test.seed);
        }
        self.vary(&case, variation).unwrap_or(case)
    }

    pub(super) fn is_counted(&self, attempt: &Case) -> bool {
        !self.uncounted.contains(&attempt.test.seed)
    }

    /// Why an `attempt` with these `results` has not reached the situation of the template.
    pub(super) fn what_was_missed(&self, attempt: &Case, results: &Results) -> Option<String> {
        let kind = |episode: &Episode| (episode.fault, episode.triggers.on.as_ref().map(|on| on.event));
        for decisive in self.template.schedule.episodes().iter().rev().take(DECISIVE_FAULTS) {
            let is_copy = |id: u64| {
                attempt.schedule.episodes().iter().any(|it| it.id.0 == id && kind(it) == kind(decisive))
            };
            if !results.injected().any(|fault| is_copy(fault.id)) {
                let why = results
                    .faults
                    .iter()
                    .find(|fault| is_copy(fault.id))
                    .and_then(|fault| fault.skipped.as_deref());
                return Some(format!(
                    "{} was skipped: {}",
                    decisive.fault,
                    why.unwrap_or("the run had ended")
                ));
            }
        }
        None
    }

    /// Reacts to so many attempts in a row that have missed the situation. A file may have been renamed, or an event become rarer.
    pub(super) fn note_misses(&mut self, in_a_row: u64) {
        self.accepts_similar_files |= MISSES_UNTIL_SIMILAR_FILES <= in_a_row;
        if in_a_row.is_multiple_of(MISSES_PER_DOUBLING) {
            self.patience = (2 * self.patience).min(Self::PATIENCE_MAX);
        }
    }

    fn vary(&self, case: &Case, variation: Variation) -> Option<Case> {
        let rng = &mut ChaCha8Rng::seed_from_u64(case.test.seed);
        let delay = Duration::from_millis(rng.random_range(0..DELAY_MS_MAX));
        let stretch = rng.random_range(1.0..3.0);
        let case = self.with_patience(case)?;
        let case = if self.accepts_similar_files { with_similar_files(&case)? } else { case };
        let delayed = retimed(&case, |at| at + delay)?;
        let varied = match variation {
            Variation::SameTimes => case,
            Variation::Delayed => delayed,
            Variation::Stretched => with_similar_files(&retimed(&delayed, |at| at.mul_f64(stretch))?)?,
            Variation::Repeated => with_similar_files(&repeated(&delayed)?)?,
            Variation::HeavyLoad => with_heavy_load(&delayed),
            Variation::OtherMoments if has_crash(&case) => with_other_moments(&repeated(&delayed)?, rng)?,
            Variation::OtherMoments => with_heavy_load(&repeated(&delayed)?),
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
                episode.until += self.patience - Self::PATIENCE_MIN;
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

fn has_crash(case: &Case) -> bool {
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

fn repeated(case: &Case) -> Option<Case> {
    let episodes = case.schedule.episodes();
    let count = (REPEATED_FAULTS_MAX / episodes.len().max(1)).clamp(1, REPETITIONS_MAX) as u32;
    let period =
        case.test.time_limit.saturating_sub(episodes.first().map_or(Duration::ZERO, |first| first.from));
    let last_id = episodes.iter().map(|episode| episode.id.0).max().unwrap_or(0);
    let copies = |round: u32| {
        episodes.iter().map(move |episode| Episode {
            id: FaultId(episode.id.0.saturating_add(u64::from(round) * last_id)),
            from: episode.from + round * period,
            until: episode.until + round * period,
            ..episode.clone()
        })
    };
    let longer = with_faults(case, (0..count).flat_map(copies).collect())?;
    Some(with_test(&longer, |test| test.time_limit += (count - 1) * period))
}

fn with_heavy_load(case: &Case) -> Case {
    with_test(case, |test| {
        test.rate = Rate::new((HEAVY_LOAD_FACTOR * test.rate.get()).min(HEAVY_RATE_MAX).max(test.rate.get()));
        test.keys = Count::new(1);
    })
}

/// A fix often writes `state.tmp` where the bug wrote `state`.
fn with_similar_files(case: &Case) -> Option<Case> {
    with_each_fault(case, |mut episode| {
        if let Some(on) = episode.triggers.on.as_mut().filter(|on| on.event.is_of_file()) {
            on.detail = format!("*{}*", on.detail.trim_matches('*'));
        }
        Some(episode)
    })
}

fn with_other_moments(case: &Case, rng: &mut ChaCha8Rng) -> Option<Case> {
    let mut moments = vec![Trigger::next_write()];
    if case.test.execution().has_snapshots() || case.schedule.needs_disks() {
        moments.extend([Event::FileWrite, Event::FileSync, Event::FileRename].map(Trigger::next));
    }
    with_each_fault(case, |episode| {
        if !episode.fault.is_crash() {
            return Some(episode);
        }
        let on = Trigger { count: rng.random_range(1..=2), ..moments.choose(rng)?.clone() };
        let lasts = episode.triggers.lasts.unwrap_or(episode.until - episode.from);
        let has_no_node = episode.target == Target::ThatNode && !on.event.is_of_file();
        Some(Episode {
            target: if has_no_node { Target::One } else { episode.target.clone() },
            until: episode.until + Variations::PATIENCE_MIN,
            triggers: Triggers { on: Some(on), lasts: Some(lasts), off: None },
            ..episode
        })
    })
}
