//! Each test writes the event logs of a run as a script, and compares what the checker finds.

use histories::History;
use nemesis_policy::{Action, Failure, Loss};
use record::results::PropertyStatus;

use super::*;
use crate::printed::Printed;
use crate::report::Report;

const VALUES: &str =
    r"['term (?<term>\w+)', '(?<role>leader|candidate)', 'shard (?<shard>\w+)', 'id (?<id>\w+)']";

/// Examines a `script` with one step a second. `n1 out TEXT` and `n1 err TEXT` are log lines, `n1 again NUMBER TEXT` is a line of standard
/// output that is read again, and `n1 kill`, `n1 power`, `n1 full` and `n1 lying` are faults that end with a restart.
fn check_logs(invariant: &str, script: &str) -> (ExternalLogChecker, Vec<String>) {
    let manifest = format!("run = 'a'\nclient = 'b'\nvalues = {VALUES}\ninvariants = [{{ {invariant} }}]");
    let manifest = Manifest::parse("x.toml", &manifest).unwrap();
    let mut log_checker = ExternalLogChecker::of(&manifest);
    let mut incarnations: BTreeMap<NodeId, u64> = BTreeMap::new();
    let mut faults = Vec::new();
    for (step, second) in script.split("; ").zip(1..) {
        let t = second * 1_000_000_000;
        let words = Vec::from_iter(step.splitn(3, ' '));
        let node: NodeId = words[0].parse().unwrap();
        let incarnation = incarnations.entry(node).or_default();
        let (source, number) = match words[1] {
            "out" => (Source::Stdout, second),
            "err" => (Source::Stderr, second),
            "again" => (Source::Stdout, words[2][..1].parse().unwrap()),
            name => {
                *incarnation += 1;
                faults.push(fault(name, node, t));
                continue;
            }
        };
        let event = Event::Reported(
            Report::of_line(manifest.services[0].value_patterns(), &Printed::new(words[2]), source, number)
                .unwrap(),
        );
        let line = EventLine { t, wall: 0, node, incarnation: Incarnation(*incarnation), event };
        log_checker.read(node, &serde_json::to_string(&line).unwrap());
    }
    log_checker.note_faults(&faults);
    let history = &History::builder().finish();
    let clients = contract::Lifetime::Process;
    let found =
        log_checker.check_logs(&RunFacts { history, began_ns: 0, clients, quiet: None, traffic: None });
    (log_checker, found.anomalies.into_iter().map(|anomaly| anomaly.sentence).collect())
}

fn fault(name: &str, node: NodeId, t: u64) -> FaultRecord {
    let nodes = BTreeSet::from([node]);
    let action = match name {
        "kill" => Action::Kill(nodes),
        "power" => Action::LosePower { nodes, loss: Loss::Whole },
        "full" => Action::FailDisk { nodes, failure: Failure::Full },
        "lying" => Action::FailDisk { nodes, failure: Failure::LyingSync },
        _ => panic!("{name} is no step"),
    };
    FaultRecord {
        nodes: vec![node],
        begin_ns: t,
        end_ns: t + 1,
        action: Some(action),
        ..FaultRecord::default()
    }
}

/// `expected` are the violations, without their evidence.
#[track_caller]
fn check(invariant: &str, script: &str, expected: &[&str]) {
    let (_, sentences) = check_logs(invariant, script);
    assert_eq!(Vec::from_iter(sentences.iter().filter_map(|sentence| sentence.split("; ").next())), expected);
}

#[test]
fn the_evidence_is_two_lines_with_their_nodes_and_times() {
    let script = "n2 out leader in term 5; n3 out term 5; n1 err now leader in term 5";
    let (_, sentences) = check_logs("one-primary-per = 'term', where.role = 'leader'", script);
    let expected = "n2 and n1 were both primary for term 5; n2 at 1.000 s: `leader in term 5`; n1 at 3.000 s: `now leader in term 5`";
    assert_eq!(sentences, [expected]);
}

#[test]
fn a_primary_may_repeat_itself_and_each_shard_has_its_own() {
    let invariant = "one-primary-per = ['shard', 'term']";
    check(
        invariant,
        "n1 out shard a term 5; n1 kill; n1 out shard a term 5; n2 out shard b term 5; n2 out term 5",
        &[],
    );
    let script = "n1 out shard a term 5; n2 out shard a term 5; n2 out shard a term 5";
    check(invariant, script, &["n1 and n2 were both primary for shard a and term 5"]);
}

#[test]
fn equal_values_are_compared_for_the_same_key() {
    let script =
        "n1 out term 1 id a; n2 out term 2 id b; n2 out term 1 id a; n3 out term 2 id c; n1 out term 2 id c";
    check("equal = 'id', per = 'term'", script, &["id for term 2 is b on n2 but c on n3"]);
    check("equal = 'id'", "n1 out id a; n2 out id b", &["id is a on n1 but b on n2"]);
}

#[test]
fn only_reports_in_a_known_order_show_a_decrease() {
    let invariant = "never-decreases = 'term', survives = 'nothing'";
    check(invariant, "n1 out term 9; n1 out term 10; n1 out term 0xa; n2 out term 1", &[]);
    check(invariant, "n1 out term 10; n1 out term 9; n1 out term 9", &["term went from 10 back to 9 on n1"]);
    check(invariant, "n1 out term 5; n1 err term 4", &[]);
    check(invariant, "n1 out term 4; n1 out term 5; n1 again 1 term 4; n1 again 2 term 5", &[]);
    check(
        "never-decreases = 'term', per = 'shard', survives = 'restart'",
        "n1 out shard a term 5; n1 out shard b term 1",
        &[],
    );
}

#[test]
fn a_value_may_be_lost_only_under_a_fault_that_it_does_not_survive() {
    let cases =
        [("nothing", vec![]), ("restart", vec!["kill"]), ("power-loss", vec!["kill", "power", "full"])];
    for (survives, survived) in cases {
        for fault in ["kill", "power", "full", "lying"] {
            let script = format!(
                "n1 out term 5 id a; n2 lying; n1 {fault}; n1 kill; n1 err term 4 id b; n1 out term 4 id b"
            );
            let count = usize::from(survived.contains(&fault));
            let decreased = ["term went from 5 back to 4 on n1 after a restart"];
            check(
                &format!("never-decreases = 'term', survives = '{survives}'"),
                &script,
                &decreased[..count],
            );
            let changed = ["id changed from a to b on n1 after a restart"];
            check(&format!("never-changes = 'id', survives = '{survives}'"), &script, &changed[..count]);
        }
    }
    let script = "n1 power; n1 out term 5; n1 kill; n1 out term 4; n1 power";
    check(
        "never-decreases = 'term', survives = 'restart'",
        script,
        &["term went from 5 back to 4 on n1 after a restart"],
    );
}

#[test]
fn a_kill_may_undo_a_value_that_was_not_stored_yet() {
    let invariant = "never-decreases = 'term', survives = 'power-loss', stored-if.role = 'leader'";
    let before = "n1 out leader term 5; n1 out candidate term 7; n1 kill";
    check(invariant, &format!("{before}; n1 out term 6; n1 kill; n1 out term 5"), &[]);
    check(
        invariant,
        &format!("{before}; n1 out term 6; n1 kill; n1 out term 4"),
        &["term went from 5 back to 4 on n1 after a restart"],
    );
}

#[test]
fn an_invariant_with_nothing_to_compare_is_not_exercised() {
    let status = |invariant, script| check_logs(invariant, script).0.properties()[0].status;
    assert_eq!(status("equal = 'id'", "n1 out term 1"), PropertyStatus::NotExercised);
    assert_eq!(status("equal = 'id'", "n1 out id a; n1 out id a"), PropertyStatus::NotExercised);
    assert_eq!(status("equal = 'id'", "n1 out id a; n2 out id a"), PropertyStatus::Held);
    assert_eq!(status("equal = 'id'", "n1 out id a; n1 out id b"), PropertyStatus::Violated);
    let vote = "never-changes = 'id', per = 'term', survives = 'restart'";
    assert_eq!(status(vote, "n1 out term 1 id a; n2 out term 2 id b"), PropertyStatus::NotExercised);
    assert_eq!(status(vote, "n1 out term 1 id a; n1 out term 2 id b"), PropertyStatus::Held);
    assert_eq!(status(vote, "n1 out term 1 id a; n1 kill; n1 out term 1 id b"), PropertyStatus::Violated);
    let (log_checker, _) =
        check_logs("never-decreases = 'term', survives = 'nothing'", "n1 out term b; n1 out term a");
    assert_eq!(log_checker.properties()[0].status, PropertyStatus::NotExercised);
    assert!(log_checker.warnings()[0].ends_with("skips values that are not integers, such as \"b\" of n1"));
}
