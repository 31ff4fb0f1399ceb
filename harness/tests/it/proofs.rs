//! The report of a run with any flaw is true of its history: its proofs hold alone, and all its parts are about the same operations.

use std::collections::BTreeSet;

use contract::Recording;
use engine::AnalyzedRun;
use engine::workload::Workload;
use histories::history::{Ending, History, Operation, Time};
use histories::journal::Index;
use histories::report::scene::Part;
use histories::values::Datum;
use histories::{AnomalyKind, Checker, Function, Limits, Linearizable, Outcome, Verdict};
use record::story::{EvidenceSource, Story};

use crate::sim::{drawn_of, hold, system};

const WORKLOADS: [Workload; 3] = [Workload::Append, Workload::Register, Workload::Set];

fn run(name: &str, workload: Workload, flaw: &str, seed: u64) -> AnalyzedRun {
    let mut case = drawn_of(&system(name), workload, seed);
    case.test.flaw = Some(flaw.to_owned());
    hold(&case, Recording::Events).judgement
}

/// Checks the report of `run`, and returns the kinds of the headlines for which it draws a proof.
fn check(run: &AnalyzedRun, workload: Workload) -> Vec<AnomalyKind> {
    let Some(story) = &run.results.story else { return Vec::new() };
    let history = &run.record.history;
    for finding in story.findings.iter().filter(|finding| finding.seen == EvidenceSource::ByClients) {
        let checker = Linearizable::new(workload.definition().model);
        let verdict = checker.check(&with_only(history, &finding.ops), &Limits::default()).verdict;
        assert!(matches!(verdict, Verdict::Invalid(_)), "{verdict:?} for the proof of {finding:?}");
    }
    story.with_others().filter_map(|story| check_story(story, history)).collect()
}

fn check_story(story: &Story, history: &History) -> Option<AnomalyKind> {
    let cause = story.findings.first()?;
    let mut of_clients = story.own_findings().filter(|finding| finding.seen == EvidenceSource::ByClients);
    let Some(scene) = &story.scene else {
        assert!(of_clients.next().is_none(), "no proof is drawn:\n{story}");
        return None;
    };
    let drawn: BTreeSet<Index> =
        scene.rows.iter().filter(|row| row.part == Part::Proof).map(|row| row.index).collect();
    let is_a_proof = of_clients.any(|finding| BTreeSet::from_iter(finding.ops.iter().copied()) == drawn);
    assert!(is_a_proof, "the drawing is the proof of nothing that clients saw:\n{story}");
    assert!(
        cause.ops.iter().all(|index| drawn.contains(index)),
        "the headline is about another operation:\n{story}"
    );

    let blamed = history.operations().iter().filter(|operation| cause.ops.contains(&operation.index));
    if let Some(first_call) = blamed.map(|operation| operation.call).min() {
        assert!(story.at >= Some(first_call.into()), "the states are from before the operation:\n{story}");
    }
    Some(cause.kind)
}

/// The operations on the key of `proof`. Of those that it does not name, the reads are left out, and the others may have taken effect at
/// any time after their call, or never.
fn with_only(history: &History, proof: &[Index]) -> History {
    let named: Vec<Operation<'_>> =
        history.operations().iter().filter(|it| proof.contains(&it.index)).collect();
    let mut edges: Vec<(Time, bool, Operation<'_>)> = Vec::new();
    for operation in history.operations().iter().filter(|operation| operation.key == named[0].key) {
        let is_named = proof.contains(&operation.index);
        let may_have_written =
            operation.f != Function::Read && !matches!(operation.ending, Ending::Fail { .. });
        if is_named || may_have_written {
            edges.push((operation.call, false, operation));
        }
        if is_named && !operation.is_indeterminate() {
            edges.extend(operation.completed.map(|at| (at, true, operation)));
        }
    }
    edges.sort_by_key(|(at, is_end, _)| (*at, *is_end));

    let json = |datum: Datum<'_>| history.values().json(datum);
    let mut builder = History::builder();
    for (at, is_end, operation) in edges {
        let process = operation.index.0;
        let added = match (is_end, operation.ending) {
            (false, _) if operation.f == Function::Read => {
                builder.invoke_with(at, process, operation.f, "k", json(Datum::NULL))
            }
            (false, _) => builder.invoke_with(at, process, operation.f, "k", json(operation.value)),
            (true, Ending::Ok(answer)) => builder.complete_with(at, process, Outcome::Ok(json(answer))),
            (true, Ending::Fail { error, saw }) => builder.complete_with(
                at,
                process,
                Outcome::Fail { error: error.to_owned(), saw: saw.map(json) },
            ),
            (true, Ending::Info { .. } | Ending::Unfinished) => unreachable!("such an operation has no end"),
        };
        added.expect("each operation has a process of its own");
    }
    builder.finish()
}

#[test]
fn the_headline_and_the_proof_are_about_the_operation_that_the_logs_blame() {
    let duplicate = run("paxos", Workload::Append, "px-duplicate-command", 1);
    assert_eq!(check(&duplicate, Workload::Append), [AnomalyKind::AppliedTwice]);
    let mut runs = (0..20).map(|seed| run("vr", Workload::Register, "vr-read-without-lease", seed));
    assert!(runs.any(|run| check(&run, Workload::Register).contains(&AnomalyKind::StaleAnswer)));
}

#[test]
#[ignore = "long"]
fn the_report_of_every_flaw_is_true_of_its_history() {
    let mut proofs = 0;
    for name in ["pb", "vr", "paxos", "rsm"] {
        for flaw in system(name).flaws() {
            for (seed, workload) in (0..9).zip(WORKLOADS.into_iter().cycle()) {
                println!("{} with {workload:?} and seed {seed}", flaw.name);
                proofs += check(&run(name, workload, flaw.name, seed), workload).len();
            }
        }
    }
    assert!(50 <= proofs, "only {proofs} proofs were checked");
}
