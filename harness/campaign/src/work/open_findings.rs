//! A search begins by retesting the findings that were open when it was planned.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use record::finding::{Diagnosis, Rate, RetestVerdict, Retested};

use super::Work;
use super::failures::extra_run;
use crate::buckets;
use crate::findings::OpenFinding;
use crate::job::{Answer, Job, RetestTarget};
use crate::pool::Scheduler;

/// The retests together may take this share of the budget.
const SHARE: f64 = 0.5;

pub(super) struct OpenFindings<'a, 'b> {
    to_do: VecDeque<&'b OpenFinding>,
    workers: usize,
    work: &'a mut Work<'b>,
}

impl<'a, 'b> OpenFindings<'a, 'b> {
    pub(super) fn new(workers: usize, work: &'a mut Work<'b>) -> Self {
        let plan = work.plan;
        let mine = plan.findings.open.iter().skip(work.number as usize).step_by(plan.shards as usize);
        let to_do =
            mine.filter(|open| !work.shard.retested_findings.contains_key(&open.finding.name)).collect();
        Self { to_do, workers, work }
    }
}

impl<'b> Scheduler<'b> for OpenFindings<'_, 'b> {
    type Purpose = &'b OpenFinding;

    fn next(&mut self) -> Option<(&'b OpenFinding, Job)> {
        let rounds = self.to_do.len().div_ceil(self.workers) as u32;
        let open = self.to_do.pop_front()?;
        let within: Duration = self.work.limit(SHARE).saturating_sub(self.work.spent()) / rounds;
        let others = self.work.plan.findings.open.iter().filter(|other| *other != open);
        let others = others.map(|other| other.finding.clone()).collect();
        Some((open, Job::Retest { target: RetestTarget::Open(open.clone().into()), others, within }))
    }

    fn done(&mut self, OpenFinding { finding, cell, .. }: &'b OpenFinding, answer: Answer) -> io::Result<()> {
        let (retested, failing) = match answer {
            Answer::Retested(retested, outcome) if retested.run.is_some() => {
                (*retested, extra_run(*cell, *outcome))
            }
            Answer::Retested(retested, _) => (*retested, None),
            Answer::Failed(reason) => {
                let verdict = RetestVerdict::Unknown;
                (
                    Retested {
                        verdict,
                        before: finding.rate,
                        now: Rate::default(),
                        missed: 0,
                        reason: Some(reason),
                        run: None,
                        measured: None,
                        other_failure: None,
                        fork: None,
                        has_renamed_file: false,
                    },
                    None,
                )
            }
            answer => unreachable!("a worker answered a retest with {answer:?}"),
        };
        let shard = &mut self.work.shard;
        if let Some((group, run)) = failing.zip(retested.run.as_ref()) {
            if retested.verdict == RetestVerdict::StillFails {
                // An earlier search may have had too little time for the diagnosis.
                let diagnosis = finding.is_complete().then(|| Diagnosis::of_run(finding, run)).transpose()?;
                buckets::open(&mut shard.buckets, finding.symptom.clone(), group, diagnosis);
            } else {
                buckets::add(&mut shard.buckets, group, self.work.plan);
            }
        }
        shard.retested_findings.insert(finding.name.clone(), retested);
        self.work.write()
    }

    fn work(&mut self) -> &mut Work<'b> {
        self.work
    }
}
