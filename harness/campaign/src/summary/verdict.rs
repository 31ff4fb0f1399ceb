//! Compares each part of a campaign's plan with what happened: the cells, the recorded cases, the canaries and the shards.

use record::aggregate::tally::{Conclusion, Tally, Thresholds};
use record::counted;
use record::exit_code::{HARNESS_FAILURE, INVALID, UNKNOWN};
use record::results::{Gap, VerdictKind};

use super::{Check, Status, Summary};
use crate::part::Part;
use crate::search::{Search, Subject};

/// A larger budget is unlikely to test a fault or workload of which so many runs have had no verdict.
const UNDECIDED_RUNS_MAX: u64 = 6;

impl Summary {
    pub(crate) fn judge(&mut self) {
        let cells = self.parts().into_iter().map(|part| self.conclusion_of(&part));
        let mut regressions = Tally::default();
        self.total.regressions.values().for_each(|outcome| regressions.merge(outcome.tally()));
        let canaries = Tally {
            runs: self.total.canaries.len() as u64,
            failed: self.flaws.iter().filter(|flaw| !flaw.is_caught()).count() as u64,
            ..Tally::default()
        };
        let shards = Tally {
            runs: self.plan.shards - self.unfinished.len() as u64,
            aborted: u64::from(self.has_stopped_for_nothing()),
            ..Tally::default()
        };
        let fixed = Tally {
            runs: self.retests.iter().filter(|check| check.exit_code != UNKNOWN).count() as u64,
            ..Tally::default()
        };
        let checks = [
            (regressions, self.plan.regressions.len()),
            (fixed, self.retests.len()),
            (canaries, self.plan.goals.canaries.len()),
        ];
        let checks = checks.into_iter().filter(|(_, planned)| 0 < *planned);
        let checks = checks.map(|(tally, planned)| tally.conclusion(planned as u64, Thresholds::SERIES));
        let properties = self.never_observed().map(|_| Conclusion::Incomplete);
        let tests = Conclusion::of_all(cells.chain(checks).chain(properties));
        self.exit_code =
            Conclusion::of_all([tests, shards.conclusion(self.plan.shards, Thresholds::SERIES)]).exit_code();
        self.verdict = VerdictKind::of_exit_code(self.exit_code);
        self.unfulfilled = self.what_is_unfulfilled();
        self.reasons = self.what_is_wrong();
    }

    pub(crate) fn parts(&self) -> Vec<Part> {
        Part::all(&self.plan, &self.total)
    }

    fn conclusion_of(&self, part: &Part) -> Conclusion {
        let planned = part.first_cell(&self.plan).runs.unwrap_or(1);
        let conclusion = self.tally(part).conclusion(planned, part.thresholds(&self.plan));
        let Part::Search(search) = part else { return conclusion };
        let subjects = search.subjects(&self.plan).len();
        let tested = subjects - search.untested(&self.plan, &self.total).len();
        let of_subjects = Tally { runs: tested as u64, ..Tally::default() };
        let of_hidden =
            if self.hidden_nemeses(part).is_empty() { Conclusion::Valid } else { Conclusion::Incomplete };
        Conclusion::of_all([
            conclusion,
            of_subjects.conclusion(subjects as u64, Thresholds::SERIES),
            of_hidden,
        ])
    }

    /// Names the invariants and assertions that have had no input in any run.
    fn never_observed(&self) -> Option<String> {
        Some(format!("no run observed {}", Gap::joined(&self.total.sum().never_observed())?))
    }

    fn hidden_nemeses(&self, part: &Part) -> Vec<&'static str> {
        let Part::Search(search) = part else { return Vec::new() };
        search.hidden_nemeses(&self.plan, &self.total).iter().map(|nemesis| nemesis.name).collect()
    }

    /// `these faults: clock, disk`. Empty if `part` is no search, or has tested everything.
    fn untested(&self, part: &Part) -> String {
        let Part::Search(search) = part else { return String::new() };
        let mut faults = Vec::new();
        let mut workloads = Vec::new();
        for subject in search.untested(&self.plan, &self.total) {
            match subject {
                Subject::Nemesis(nemesis) => faults.push(nemesis.name),
                Subject::CrashAfterAction => faults.push("a crash after an action"),
                Subject::Workload(name) => workloads.push(name),
            }
        }
        let lists =
            [("faults", faults), ("workloads", workloads)].into_iter().filter(|(_, names)| !names.is_empty());
        Vec::from_iter(lists.map(|(noun, names)| format!("these {noun}: {}", names.join(", "))))
            .join("; nor ")
    }

    /// What a user can do about the subjects that `search` has not tested.
    fn advice_for_untested(&self, search: &Search) -> String {
        let needs_more_runs =
            |subject| search.undecided_runs(subject, &self.plan, &self.total) < UNDECIDED_RUNS_MAX;
        let remedy = if !search.untested(&self.plan, &self.total).into_iter().any(needs_more_runs) {
            "see with `tribunal run` why their runs are unknown".to_owned()
        } else if let Some(minutes) = self.budget_needed(search) {
            format!("raise `budget` to about {minutes}m")
        } else {
            "raise `runs`".to_owned()
        };
        format!("{remedy}, or narrow `nemesis` and `workload`")
    }

    /// The minutes in which a search would test all its subjects, at its pace so far.
    fn budget_needed(&self, search: &Search) -> Option<u64> {
        /// The untested subjects are the expensive ones.
        const MARGIN: f64 = 2.0;
        let subjects = search.subjects(&self.plan).len();
        let tested = subjects - search.untested(&self.plan, &self.total).len();
        let needed_s =
            MARGIN * self.plan.goals.budget?.as_secs_f64() * subjects as f64 / tested.max(1) as f64;
        Some((needed_s / 60.0).ceil() as u64)
    }

    fn tally(&self, part: &Part) -> Tally {
        let mut tally = Tally::default();
        part.cells(&self.plan).into_iter().for_each(|cell| tally.merge(self.tally_of_cell(cell)));
        if let Part::Search(search) = part {
            tally.invalid +=
                search.other_world.iter().map(|cell| self.tally_of_cell(*cell).invalid).sum::<u64>();
        }
        tally
    }

    /// The runs of `cell`. One with only known or old failures counts as it would without them.
    fn tally_of_cell(&self, cell: usize) -> Tally {
        let mut tally = Tally { invalid: 0, failed: 0, ..self.total.cells[cell].tally() };
        for failure in &self.failures {
            for group in &failure.groups {
                let runs = group.runs.get(&cell).copied().unwrap_or(0);
                match failure.status {
                    Status::New => tally.invalid += runs,
                    Status::Harness => tally.failed += runs,
                    Status::Old | Status::Known { .. } => tally.merge(Tally {
                        runs: 0,
                        ..group.otherwise_unknown.get(&cell).copied().unwrap_or_default()
                    }),
                    Status::Undecided => {}
                }
            }
        }
        tally
    }

    /// Whether `fail-fast` has ended the search at failures that were excused afterwards.
    fn has_stopped_for_nothing(&self) -> bool {
        self.total.is_cut_short && self.new_failures().next().is_none()
    }

    fn what_is_unfulfilled(&self) -> Vec<Check> {
        let check = |name: String, result: String| Check { name, exit_code: UNKNOWN, result };
        let parts = self.parts().into_iter();
        let mut all = Vec::from_iter(
            parts.filter_map(|part| Some(check(part.name(&self.plan), self.problem_of(&part)?))),
        );
        let not_run = self.plan.regressions.iter().filter(|name| !self.total.regressions.contains_key(*name));
        all.extend(not_run.map(|name| check(name.clone(), "it was not run".to_owned())));
        if let missing @ 1.. = self.plan.goals.canaries.len().saturating_sub(self.total.canaries.len()) {
            all.push(check(
                "canaries".to_owned(),
                format!("{missing} of {} were not searched for", self.plan.goals.canaries.len()),
            ));
        }
        all.extend(
            self.shard_problems.iter().map(|(number, why)| check(format!("shard {number}"), why.clone())),
        );
        all.extend(self.never_observed().map(|why| check("invariants and assertions".to_owned(), why)));
        if self.has_stopped_for_nothing() {
            all.push(check(
                "fail-fast".to_owned(),
                "it has ended the search at a failure that is excused".to_owned(),
            ));
        }
        all
    }

    /// Why the runs of `part` do not show that it is valid, apart from their failures.
    pub(crate) fn problem_of(&self, part: &Part) -> Option<String> {
        let Tally { runs, unknown, aborted, .. } = self.tally(part);
        let all = counted(runs, "run");
        let untried = self.untested(part);
        let hidden = self.hidden_nemeses(part).join(", ");
        match self.conclusion_of(part) {
            Conclusion::Valid | Conclusion::Invalid | Conclusion::HarnessFailed => None,
            Conclusion::NothingTested if 0 < runs => Some(format!("each of its {all} tested too little")),
            Conclusion::NothingTested if matches!(part, Part::Search(_)) && self.unfinished.is_empty() => {
                let advice = "raise `budget`, or see with `tribunal run` what takes the time";
                Some(format!("no run ended within the budget; {advice}"))
            }
            Conclusion::NothingTested => Some("it was never run".to_owned()),
            Conclusion::Incomplete if !untried.is_empty() => {
                let advice = match part {
                    Part::Search(search) if self.unfinished.is_empty() => {
                        format!("; {}", self.advice_for_untested(search))
                    }
                    _ => String::new(),
                };
                Some(format!("no run with a verdict had {untried}{advice}"))
            }
            Conclusion::Incomplete if !hidden.is_empty() => Some(format!(
                "an excused failure may hide a bug, because every run with these faults has failed: {hidden}; raise `budget`"
            )),
            Conclusion::Aborted if part.counts(&self.plan, &self.total).never_starts() => {
                Some(format!("it was given up after {all} that did not start"))
            }
            Conclusion::Aborted => {
                Some(format!("{} of {all} could not be completed or judged", aborted.min(runs)))
            }
            Conclusion::TooManyUnknown => Some(format!("{} of {all} remained undecided", unknown.min(runs))),
            Conclusion::Incomplete => {
                let planned = part.first_cell(&self.plan).runs.unwrap_or(1);
                let is_over_budget = self.unfinished.is_empty() && !self.total.is_cut_short;
                let advice = if is_over_budget { "; raise `budget`, or lower or omit `runs`" } else { "" };
                Some(format!("only {runs} of {planned} planned runs were made{advice}"))
            }
        }
    }

    /// Whether the only shard was begun, and not finished.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.plan.shards == 1 && !self.unfinished.is_empty() && 0.0 < self.total.seconds
    }

    fn what_is_wrong(&self) -> Vec<String> {
        let mut reasons = self.what_has_failed();
        match (self.plan.goals.is_series, self.is_interrupted()) {
            (true, true) => {
                let planned = self.plan.goals.cells[0].runs.unwrap_or(1);
                reasons.push(format!("interrupted after {} of {planned} runs", self.total.runs()));
            }
            (true, false) => reasons.extend(self.problem_of(&Part::Cell(0))),
            (false, true) => reasons.push("interrupted".to_owned()),
            (false, false) => reasons.extend(self.what_is_missing()),
        }
        if self.verdict == VerdictKind::Unknown {
            reasons.extend(self.never_observed());
        }
        reasons
    }

    fn what_has_failed(&self) -> Vec<String> {
        let count =
            |checks: &[Check], code: u8| checks.iter().filter(|check| check.exit_code == code).count();
        let cases = |code| count(&self.regressions, code);
        let with = |status: &Status| self.failures.iter().filter(|failure| failure.status == *status).count();
        let [one, several] =
            if self.plan.goals.is_series { ["failure", "failures"] } else { ["finding", "findings"] };
        in_words(&[
            (with(&Status::New), one, several),
            (
                count(&self.retests, UNKNOWN),
                "open finding without a verdict",
                "open findings without a verdict",
            ),
            (cases(INVALID), "regression", "regressions"),
            (count(&self.canaries, HARNESS_FAILURE), "missed canary", "missed canaries"),
            (with(&Status::Harness), "failure of the harness", "failures of the harness"),
            (
                cases(HARNESS_FAILURE),
                "recorded case that could not be run",
                "recorded cases that could not be run",
            ),
            (cases(UNKNOWN), "undecided recorded case", "undecided recorded cases"),
        ])
    }

    fn what_is_missing(&self) -> Vec<String> {
        let (searches, parts): (Vec<Part>, Vec<Part>) =
            self.parts().into_iter().partition(|part| matches!(part, Part::Search(_)));
        let cells = |conclusion| parts.iter().filter(|part| self.conclusion_of(part) == conclusion).count();
        let without_run = parts.iter().filter(|part| self.tally(part).runs == 0).count();
        let undecided = searches.iter().filter(|part| self.problem_of(part).is_some());
        let planned_checks = self.plan.regressions.len() + self.plan.goals.canaries.len();
        let missing_checks =
            planned_checks.saturating_sub(self.total.regressions.len() + self.total.canaries.len());
        let mut reasons = in_words(&[
            (self.unfinished.len(), "unfinished shard", "unfinished shards"),
            (
                missing_checks,
                "recorded case or canary without a run",
                "recorded cases or canaries without a run",
            ),
            (without_run, "cell without a run", "cells without a run"),
            (
                cells(Conclusion::Incomplete),
                "cell with fewer runs than planned",
                "cells with fewer runs than planned",
            ),
            (
                cells(Conclusion::TooManyUnknown) + cells(Conclusion::Aborted),
                "undecided cell",
                "undecided cells",
            ),
            (usize::from(self.has_stopped_for_nothing()), "search that ended at an excused failure", ""),
        ]);
        reasons.extend(undecided.map(|part| {
            format!("the search of {} has not tested everything", part.first_cell(&self.plan).system)
        }));
        reasons
    }
}

/// Each count that is not zero, with the singular or the plural of its noun.
fn in_words(counts: &[(usize, &str, &str)]) -> Vec<String> {
    let found = counts.iter().filter(|(count, ..)| *count != 0);
    found
        .map(|(count, one, several)| format!("{count} {}", if *count == 1 { one } else { several }))
        .collect()
}
