//! Counts how many runs of `--nemesis all` it takes until one shows a flaw.

use std::time::Duration;

use contract::Recording;
use engine::config::case::Case;
use engine::config::swarm::Randomized;
use engine::config::template::{CaseTemplate, TemplateError};
use engine::config::test::{Execution, SystemUnderTest, Test, WorldKind};
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::workload::Workload;
use histories::{Anomaly, AnomalyKind};
use nemesis_policy::Selection;
use record::aggregate::shard::Finding;
use record::results::{ORACLES, Results, VerdictKind};

/// What the cases of searches for `flaw` in `system` are made from: one template for each workload whose clients notice it soon. They send
/// operations for `time_limit`.
pub fn templates(system: &SystemUnderTest, flaw: &str, time_limit: Duration) -> Vec<CaseTemplate> {
    let flaws = system.flaws();
    let flaw = flaws.iter().find(|known| known.name == flaw);
    let template = |workload| CaseTemplate {
        choices: Default::default(),
        test: Test {
            time_limit,
            commit: build_info::COMMIT.to_owned(),
            ..Test::new(system.clone(), workload, WorldKind::Sim)
        },
        nemeses: Selection::within(Selection::ALL, &Execution::InProcess.promised_families(&**system))
            .expect("all is a selection in every world"),
        free: Some(Randomized::ALL),
        schedule: None,
    };
    Workload::that_show(flaw).iter().copied().map(template).collect()
}

/// A search for a flaw.
#[derive(Debug)]
pub struct FlawSearch<'a> {
    /// What the cases are made from, at least one; the seeds use them in turn.
    pub templates: Vec<CaseTemplate>,
    /// The flaw to inject.
    pub flaw: &'a str,
    /// The most seeds to try.
    pub seeds_max: u64,
    /// The most seeds to try until clients see the flaw, once the oracles have.
    pub client_seeds_max: u64,
}

/// Who detected that a run is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DetectedBy {
    Oracles,
    Clients,
}

impl FlawSearch<'_> {
    /// Tries seeds from `start` on, until clients could see the flaw or the limit is reached. It counts as found only if the same run is
    /// valid without the flaw.
    pub fn from(&self, start: u64) -> Result<Finding, TemplateError> {
        let mut first = None;
        for number in 0..self.seeds_max {
            if first.is_some() && self.client_seeds_max <= number {
                break;
            }
            let case = self.case(start, number)?;
            let Some(observer) = noticed_with(&case, Some(self.flaw)) else { continue };
            if noticed_with(&case, None).is_some() {
                let seed = case.test.seed;
                return Ok(Finding::Failed(format!(
                    "the system without the flaw is not valid with seed {seed}"
                )));
            }
            let runs = *first.get_or_insert(number + 1);
            if observer == DetectedBy::Clients {
                return Ok(Finding::Found { runs, clients: Some(number + 1) });
            }
        }
        Ok(first.map_or(Finding::Missed, |runs| Finding::Found { runs, clients: None }))
    }

    /// The case of the `number`-th seed from `start` on. It is the same for every flaw.
    fn case(&self, start: u64, number: u64) -> Result<Case, TemplateError> {
        let template = &self.templates[(number % self.templates.len() as u64) as usize];
        template.case(start.wrapping_add(number), 0)
    }
}

/// Runs `case` with the flaw `flaw`, or without any.
fn noticed_with(case: &Case, flaw: Option<&str>) -> Option<DetectedBy> {
    let mut case = case.clone();
    case.test.flaw = flaw.map(str::to_owned);
    noticed_by(
        &SimRun::run(&case, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress).judgement.results,
    )
}

/// Who noticed that the run is invalid, if it is.
pub fn noticed_by(results: &Results) -> Option<DetectedBy> {
    let invalid = || results.checkers.iter().filter(|checker| checker.verdict == VerdictKind::Invalid);
    // An oracle may have found a violation in the same run, which is then the cause.
    let is_silence =
        |anomaly: &Anomaly| matches!(anomaly.kind, AnomalyKind::Unavailable | AnomalyKind::Departed);
    if results.anomalies.iter().any(is_silence) || invalid().any(|checker| checker.name != ORACLES) {
        return Some(DetectedBy::Clients);
    }
    invalid().next().map(|_| DetectedBy::Oracles)
}

#[cfg(test)]
mod tests {
    use record::results::{Cause, CheckerResult};

    use super::*;

    #[test]
    fn clients_see_a_silence_even_if_an_oracle_found_the_cause() {
        let mut results = Results::default();
        assert_eq!(noticed_by(&results), None);
        let name = ORACLES.to_owned();
        let verdict = VerdictKind::Invalid;
        results.checkers.push(CheckerResult { name, verdict, ..CheckerResult::default() });
        results.cause = Some(Cause::Violation);
        assert_eq!(noticed_by(&results), Some(DetectedBy::Oracles));
        let kind = AnomalyKind::Unavailable;
        let sentence = "nobody answered".to_owned();
        results.anomalies.push(Anomaly { kind, key: None, ops: Vec::new(), sentence, at_ns: None });
        assert_eq!(noticed_by(&results), Some(DetectedBy::Clients));
    }
}
