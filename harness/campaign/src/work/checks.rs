//! The first part of the work: recorded cases that must not fail again, and canaries.

use std::collections::VecDeque;
use std::io;

use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Finding, Shard};
use trials::finding::RETEST_TIME;

use super::Work;
use crate::directory::CampaignDirectory;
use crate::job::{Answer, Job, RetestTarget};
use crate::pool::Scheduler;

/// The recorded cases and canaries of a shard that were not run yet.
pub(super) struct Checks<'a, 'b> {
    to_do: VecDeque<(Check, Job)>,
    work: &'a mut Work<'b>,
}

pub(super) enum Check {
    Regression(String),
    Canary(usize),
}

impl<'a, 'b> Checks<'a, 'b> {
    pub(super) fn new(directory: &CampaignDirectory, work: &'a mut Work<'b>) -> Self {
        let plan = work.plan;
        let shard = &work.shard;
        let regressions = plan.regressions.iter().map(|name| {
            let case = directory.regression(name).path().to_owned();
            let others = plan.findings.excused.clone();
            (
                Check::Regression(name.clone()),
                Job::Retest { target: RetestTarget::Regression(case), others, within: RETEST_TIME },
            )
        });
        let canaries = plan.goals.canaries.iter().enumerate();
        let canaries =
            canaries.map(|(index, expected)| (Check::Canary(index), Job::Find(plan.search(expected))));
        // Each shard does its part of them. The part must not depend on what is done already.
        let mine = regressions.chain(canaries).skip(work.number as usize).step_by(plan.shards as usize);
        let to_do = mine.filter(|(check, _)| match check {
            Check::Regression(name) => !shard.regressions.contains_key(name),
            Check::Canary(index) => !shard.canaries.contains_key(index),
        });
        Self { to_do: to_do.collect(), work }
    }
}

impl<'b> Scheduler<'b> for Checks<'_, 'b> {
    type Purpose = Check;

    fn next(&mut self) -> Option<(Check, Job)> {
        self.to_do.pop_front()
    }

    fn done(&mut self, check: Check, answer: Answer) -> io::Result<()> {
        let Shard { regressions, retested_cases, canaries, .. } = &mut self.work.shard;
        match (check, answer) {
            (Check::Regression(name), Answer::Retested(retested, outcome)) => {
                retested_cases.insert(name.clone(), *retested);
                regressions.insert(name, *outcome);
            }
            (Check::Regression(name), answer) => {
                let outcome = answer.outcome().unwrap_or_else(|reason| Outcome::failed(&name, 0, reason));
                regressions.insert(name, outcome);
            }
            (Check::Canary(index), Answer::Searched(finding)) => drop(canaries.insert(index, finding)),
            (Check::Canary(index), Answer::Failed(why)) => drop(canaries.insert(index, Finding::Failed(why))),
            (Check::Canary(_), answer) => unreachable!("a worker answered a search with {answer:?}"),
        }
        self.work.write()
    }

    fn work(&mut self) -> &mut Work<'b> {
        self.work
    }
}
