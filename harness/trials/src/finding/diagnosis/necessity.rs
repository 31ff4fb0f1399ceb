//! Finds the mildest faults that suffice, by replacing each kind of fault with a milder one, or with nothing.
//!
//! For example, a power loss becomes a kill. If the case still fails, the kill becomes a pause. If the case now
//! passes more often than chance explains, the failure needs a kill.
//!
//! The test is Fisher's exact test, at 1 %. A need that it does not confirm is printed with `at most` or
//! `perhaps`.

use std::io;

use engine::Case;
use engine::shrink::with_each_fault;
use nemesis_policy::{Episode, Fault, Shape};
use record::finding::{FaultClass, Need, milder_fault};

use super::Investigation;
use crate::finding::sample::Sample;
use crate::finding::statistics::{Necessity, test_need};

impl Investigation<'_> {
    /// Repeats the best run with milder faults, and adopts the runs that fail. A run that passes proves nothing.
    pub(super) fn try_milder_faults_once(&mut self) -> io::Result<()> {
        let mut tried = Vec::new();
        while let Some(need) = self.strongest_need_beyond(&tried) {
            // Without its stall, a race would fail more rarely.
            if need.class() != FaultClass::Stall
                && let Some(case) = without_need(&self.run.case, &need)
                && let Some(run) = self.experiments.reproduce(case)?
            {
                self.adopt(run);
            }
            tried.push(need);
        }
        Ok(())
    }

    /// Tries the variations with milder faults, and notes the faults without which they pass.
    pub(super) fn confirm_needs(&mut self) -> io::Result<()> {
        let mut tried = Vec::new();
        while let Some(need) = self.strongest_need_beyond(&tried) {
            if self.rate.failed == 0 || self.experiments.time_left().is_zero() {
                return Ok(());
            }
            self.confirm(&need)?;
            tried.push(need);
        }
        self.is_reduced |= !self.experiments.time_left().is_zero() || tried == self.confirmed;
        Ok(())
    }

    fn confirm(&mut self, need: &Need) -> io::Result<()> {
        let class = need.class();
        let has_peers = self.template.test.roster().all_nodes().len() > 1;
        // A kill also makes the waiting clients return at the same moment. Only its restart is in question.
        let delay = if has_peers { Fault::Partition(Shape::One) } else { Fault::Pause };
        let delayed =
            if class == FaultClass::Kill { replaced(&self.template, need, |_| Some(delay)) } else { None };
        // The system need not survive a partition, and a race would fail more rarely without its stall.
        let may_adopt = !(delayed.is_some() && has_peers) && class != FaultClass::Stall;
        let Some(milder) = delayed.or_else(|| without_need(&self.template, need)) else { return Ok(()) };
        let mut sample = Sample::of(&milder, &mut self.experiments);
        let necessity = test_need(self.rate, &mut sample)?;
        match (necessity, sample.end().failing) {
            // On a single node, a delay only makes requests arrive together, which can also happen by itself.
            (Necessity::Needed, _) if has_peers || class != FaultClass::Delay => {
                self.confirmed.push(need.clone())
            }
            (Necessity::NotNeeded, Some(run)) if may_adopt => {
                self.template = milder;
                self.run = run;
                self.measure()?;
            }
            (Necessity::Needed | Necessity::NotNeeded | Necessity::Undecided, _) => {}
        }
        Ok(())
    }

    fn strongest_need_beyond(&self, tried: &[Need]) -> Option<Need> {
        let faults = self.template.schedule.episodes().iter().map(|episode| episode.fault);
        let untried = faults.filter(|fault| !tried.iter().any(|need| need.is_like(&Need::of_fault(*fault))));
        untried
            .max_by_key(|fault| (FaultClass::of(*fault), milder_fault(*fault).map(FaultClass::of)))
            .map(Need::of_fault)
    }
}

/// `case` with a milder fault in the place of each fault that provides `need`. A mere delay is left out.
pub(in crate::finding) fn without_need(case: &Case, need: &Need) -> Option<Case> {
    replaced(case, need, |fault| {
        milder_fault(fault).filter(|milder| FaultClass::of(*milder) != FaultClass::Delay)
    })
}

fn replaced(case: &Case, need: &Need, replacement: impl Fn(Fault) -> Option<Fault>) -> Option<Case> {
    with_each_fault(case, |episode| {
        if need.is_like(&Need::of_fault(episode.fault)) {
            Some(Episode { fault: replacement(episode.fault)?, ..episode })
        } else {
            Some(episode)
        }
    })
}
