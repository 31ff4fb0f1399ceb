//! A crash test as JUnit's XML: a failing test case for each cause, or one test case for the whole test.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use record::results::{Results, VerdictKind};
use record::text::quoting::xml;
use report::crash_test::{facts, failure_text};

/// The JUnit report of a crash test with these `results`.
pub fn junit(results: &Results) -> String {
    let mut suite = TestSuite::new("crash");
    for (number, failure) in (1..).zip(results.crash_test.iter().flat_map(|test| &test.failures)) {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
        status.set_message(xml(&failure.sentence)).set_description(xml(&failure_text(failure)));
        suite.add_test_case(TestCase::new(format!("failure {number}: {}", failure.kind), status));
    }
    if results.verdict != VerdictKind::Invalid {
        let mut status = TestCaseStatus::success();
        if let Some(reason) = &results.reason {
            status = TestCaseStatus::non_success(NonSuccessKind::Error);
            status.set_message(xml(reason));
        }
        suite.add_test_case(TestCase::new("crash points", status));
    }
    let facts: String = facts(results).iter().map(|fact| format!("{}: {}\n", fact.name, fact.text)).collect();
    suite.set_system_out(xml(&facts));
    let durations = results.durations_ms;
    let seconds = (durations.setup + durations.load + durations.check) / 1_000.0;
    let mut report = Report::new("tribunal");
    report.set_time(Duration::try_from_secs_f64(seconds).unwrap_or_default()).add_test_suite(suite);
    report.to_string().expect("text is valid XML once characters that are not allowed were removed")
}
