//! Finds the mildest faults that suffice, by replacing each class of faults with the next milder one, or with nothing.

use std::collections::BTreeSet;
use std::io;

use engine::shrink::with_each_fault;
use nemesis::{Episode, Fault, Shape};
use record::finding::{FaultClass, Rate};
use record::results::VerdictKind;

use super::Investigation;
use crate::Case;
use crate::finding::experiments::Sample;

/// Milder faults get as many attempts as the present ones need for so many failures.
const EXPECTED_FAILURES: f64 = 8.0;

/// They suffice after so many failures. A single one may be of another, rarer bug.
const FAILURES_MIN: u64 = 2;

/// If the time runs out earlier, no failure where so many were expected confirms a need too.
const EXPECTED_FAILURES_MIN: f64 = 4.0;

impl Investigation<'_> {
    /// Repeats the best run with milder faults. A deterministic run is the same up to the first of them, so one attempt often decides.
    pub(super) fn try_milder_faults_once(&mut self) -> io::Result<()> {
        let mut tried = BTreeSet::new();
        while let Some(class) = self.strongest_class_beyond(&tried) {
            tried.insert(class);
            let Some(case) = with_milder_faults(&self.run.case, class) else { continue };
            let Some(run) = self.experiments.run(case)? else { break };
            if self.experiments.has_failed(&run) {
                // Without its stall, a race would fail more rarely.
                if class != FaultClass::Stall {
                    self.adopt(run);
                }
            } else if self.is_decided_by_one_run(class) && run.results.verdict != VerdictKind::Unknown {
                self.confirmed.insert(class);
            }
        }
        Ok(())
    }

    /// Tries the variations with milder faults, and notes the classes without which they pass.
    pub(super) fn confirm_needs(&mut self) -> io::Result<()> {
        let mut tried = BTreeSet::new();
        while let Some(class) = self.strongest_class_beyond(&tried) {
            if self.rate.failed == 0 || self.experiments.time_left().is_zero() {
                return Ok(());
            }
            tried.insert(class);
            let has_peers = self.has_peers();
            // The system need not survive a partition, so that experiment only decides whether the restart matters.
            let cut_off = (class == FaultClass::Kill && has_peers)
                .then(|| replaced(&self.template, class, Some(Fault::Partition(Shape::One))))
                .flatten();
            let may_adopt = cut_off.is_none() && class != FaultClass::Stall;
            let Some(milder) = cut_off.or_else(|| with_milder_faults(&self.template, class)) else {
                continue;
            };
            let rate = self.rate;
            let is_enough = |sample: &Sample| {
                FAILURES_MIN <= sample.rate.failed || EXPECTED_FAILURES <= expected_failures(rate, sample)
            };
            let sample = self.experiments.sample(&milder, is_enough)?;
            let expected = expected_failures(rate, &sample);
            if sample.rate.failed < FAILURES_MIN {
                let is_needed = EXPECTED_FAILURES <= expected
                    || (sample.rate.failed == 0 && EXPECTED_FAILURES_MIN <= expected);
                // On a single node, a delay only makes requests arrive together.
                if is_needed && (has_peers || class != FaultClass::Delay) {
                    self.confirmed.insert(class);
                }
                continue;
            }
            self.confirmed.remove(&class);
            if may_adopt && let Some(run) = sample.failing {
                self.template = milder;
                self.run = run;
                self.measure()?;
            }
        }
        self.is_reduced |= !self.experiments.time_left().is_zero() || tried == self.confirmed;
        Ok(())
    }

    /// Whether nothing but the fault itself differs in that run. [`Self::confirm_needs`] may still take the result back.
    fn is_decided_by_one_run(&self, class: FaultClass) -> bool {
        let is_alone =
            self.template.schedule.episodes().len() == 1 && self.template.test.execution().is_deterministic();
        is_alone
            && (milder_crash(class).is_some()
                || class == FaultClass::Stall
                || (class != FaultClass::Delay && !self.has_peers()))
    }

    fn has_peers(&self) -> bool {
        1 < self.template.test.roster().all_nodes().len()
    }

    fn strongest_class_beyond(&self, tried: &BTreeSet<FaultClass>) -> Option<FaultClass> {
        let classes = self.template.schedule.episodes().iter().map(|episode| FaultClass::of(episode.fault));
        classes.filter(|class| !tried.contains(class)).max()
    }
}

/// An attempt counts here even if it has missed the situation, which may need the stronger faults.
fn expected_failures(rate: Rate, sample: &Sample) -> f64 {
    rate.share() * (sample.rate.attempts + sample.missed) as f64
}

pub(in crate::finding) fn with_milder_faults(case: &Case, class: FaultClass) -> Option<Case> {
    replaced(case, class, milder_crash(class))
}

/// The crash that is a part of each fault of `class`.
fn milder_crash(class: FaultClass) -> Option<Fault> {
    [Fault::Power, Fault::Kill].into_iter().find(|crash| class.milder() == Some(FaultClass::of(*crash)))
}

/// `case` with the `replacement` instead of each fault of `class`.
fn replaced(case: &Case, class: FaultClass, replacement: Option<Fault>) -> Option<Case> {
    with_each_fault(case, |episode| {
        if FaultClass::of(episode.fault) == class {
            Some(Episode { fault: replacement?, ..episode })
        } else {
            Some(episode)
        }
    })
}
