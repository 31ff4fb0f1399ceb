//! A campaign as JUnit's XML, which every CI service reads: one test case for each cell, search, finding, recorded case and canary, none
//! for a seed. A test case fails only if it makes the campaign fail.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use record::aggregate::shard::Counts;
use record::counted;
use record::exit_code::{INVALID, VALID};
use record::text::quoting::xml;

use crate::summary::{Check, Failure, Status, Summary};

/// The text of `junit.xml`.
pub(super) fn junit(summary: &Summary) -> String {
    let mut cells = TestSuite::new("cells");
    let parts = summary.parts();
    for part in &parts {
        let Counts { runs, valid, unknown, invalid, cpu_s, .. } = part.counts(&summary.plan, &summary.total);
        let problem = summary.problem_of(part);
        let status =
            problem.map_or_else(TestCaseStatus::success, |problem| with(NonSuccessKind::Error, &problem, ""));
        let mut case = TestCase::new(xml(&part.name(&summary.plan)), status);
        case.set_time(Duration::try_from_secs_f64(cpu_s).unwrap_or_default());
        let runs = counted(runs, part.first_cell(&summary.plan).run_noun());
        case.set_system_out(format!("{runs}, {valid} valid, {unknown} unknown, {invalid} invalid"));
        cells.add_test_case(case);
    }
    let mut failures = TestSuite::new("signatures");
    failures.add_test_cases(summary.failures.iter().map(of_failure));
    let mut checks = TestSuite::new("checks");
    checks.add_test_cases(
        summary.regressions.iter().chain(&summary.retests).chain(&summary.canaries).map(of_check),
    );
    let is_cell = |check: &Check| parts.iter().any(|part| part.name(&summary.plan) == check.name);
    checks.add_test_cases(summary.unfulfilled.iter().filter(|check| !is_cell(check)).map(of_check));
    let mut report = Report::new("tribunal");
    report.set_time(Duration::try_from_secs_f64(summary.total.seconds).unwrap_or_default());
    report.add_test_suites([cells, failures, checks].map(with_usual_attributes));
    report.to_string().expect("text is valid XML once characters that are not allowed were removed")
}

/// GitLab shows `classname` as the suite, and some reporters fail without `time`.
fn with_usual_attributes(mut suite: TestSuite) -> TestSuite {
    let mut total = Duration::ZERO;
    for case in &mut suite.test_cases {
        case.set_classname(suite.name.clone());
        total = total.saturating_add(*case.time.get_or_insert_default());
    }
    suite.set_time(total);
    suite
}

fn of_failure(failure: &Failure) -> TestCase {
    let headline = xml(&failure.heading());
    let facts = failure.facts().into_iter().map(|(name, fact)| format!("\n{name}: {fact}"));
    let how = failure.reason_of_run().to_owned()
        + &facts.chain(failure.proof().iter().map(|line| format!("\n{line}"))).collect::<String>();
    let status = match failure.status {
        Status::New => with(NonSuccessKind::Failure, &headline, &how),
        Status::Harness => with(NonSuccessKind::Error, &headline, &how),
        Status::Undecided | Status::Old | Status::Known { .. } => {
            let mut status = TestCaseStatus::skipped();
            status.set_message(headline);
            status
        }
    };
    TestCase::new(xml(&failure.name()), status)
}

fn of_check(check: &Check) -> TestCase {
    let status = match check.exit_code {
        VALID => TestCaseStatus::success(),
        INVALID => with(NonSuccessKind::Failure, &check.result, ""),
        _ => with(NonSuccessKind::Error, &check.result, ""),
    };
    TestCase::new(xml(&check.name), status)
}

fn with(kind: NonSuccessKind, message: &str, description: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(xml(message)).set_description(xml(description));
    status
}
