//! Mutation tests of the harness: every workload runs against a store that misbehaves in exactly one way, and must not call it valid.
//!
//! A run takes the usual path: the workload's generator, the interpreter, the parser of replies, and the judge. Only the cluster is
//! replaced, by a [`store`] in virtual time. A misbehavior that leaves a run valid must be listed with its reason in
//! `harness/engine/blind-spots.md`. The workloads come from the registries, and the store refuses an operation that it does not know, so a new
//! workload joins this test.

mod cluster;
mod downtime;
mod misbehavior;
mod store;
mod subject;
mod survivors;
mod wire;

use std::collections::BTreeSet;

use record::results::VerdictKind;

use self::misbehavior::{Misbehavior, Mutation, Scope};
use self::subject::Subject;
use self::survivors::Survivors;
use self::wire::{Protocol, Spelling};

#[test]
fn a_correct_store_is_valid_in_every_spelling_and_exercises_everything() {
    for (number, subject) in Subject::all().into_iter().enumerate() {
        let in_turn = Spelling::ALL[number % Spelling::ALL.len()];
        for spelling in skipped::by_size(vec![in_turn], Spelling::ALL.to_vec()) {
            let results = subject.run(None, spelling);
            let reason = &results.reason;
            assert_eq!(results.verdict, VerdictKind::Valid, "{subject}, {spelling:?}: {reason:?}");
            let gaps: Vec<&str> = results.not_exercised.iter().map(|gap| gap.situation.as_str()).collect();
            let has_wide_fences = spelling == Spelling::Wide && subject.name() == "lock";
            let expected: &[&str] = if has_wide_fences { &["growing fences"] } else { &[] };
            assert_eq!(gaps, expected, "{subject}, {spelling:?}");
        }
    }
}

#[test]
#[ignore = "long"]
fn lies_to_client_programs_are_noticed_or_explained() {
    check_misbehaviors(Protocol::Client);
}

#[test]
#[ignore = "long"]
fn lies_in_maelstroms_protocol_are_noticed_or_explained() {
    check_misbehaviors(Protocol::Maelstrom);
}

#[test]
#[ignore = "long"]
fn a_node_that_refuses_one_kind_of_operation_is_named() {
    for subject in Subject::all().iter().map(Subject::longer) {
        for operation in subject.operations() {
            let mutation = Mutation { operation, lie: Misbehavior::Refuses, scope: Scope::OneNode };
            let results = subject.run(Some(&mutation), Spelling::Plain);
            let faulty_node = subject.faulty_node().to_string();
            let names_it = results.not_exercised.iter().any(|gap| gap.to_string().contains(&faulty_node));
            // Nobody reads a log before the end, and then any node may answer.
            let is_log_read = subject.name().starts_with("log") && mutation.operation == "read";
            // A lease lasts for most of this run.
            let is_hardly_asked = is_log_read || mutation.operation == "grant";
            assert!(names_it || is_hardly_asked, "{subject}, {mutation}: {:?}", results.not_exercised);
        }
    }
}

#[test]
fn a_mix_of_all_workloads_is_valid_with_a_correct_store_and_exercises_each() {
    let mix = Subject::all().iter().find_map(Subject::in_mix).expect("some can be mixed");
    let results = mix.run(None, Spelling::Plain);
    assert_eq!(results.verdict, VerdictKind::Valid, "{:?}", results.reason);
    assert_eq!(Vec::from_iter(results.not_exercised.iter().map(ToString::to_string)), [""; 0]);
    let judged =
        BTreeSet::from_iter(results.checkers.iter().filter_map(|checker| checker.workload.as_deref()));
    assert_eq!(judged.len(), 9, "{judged:?}");
}

#[test]
#[ignore = "long"]
fn a_lie_that_a_workload_notices_alone_is_noticed_in_a_mix_and_blamed_on_that_workload() {
    let mut missed = Vec::new();
    let mut noticed = 0;
    for alone in Subject::all() {
        let Some(mix) = alone.in_mix() else { continue };
        let mutations = Mutation::all(&alone.operations(), alone.protocol);
        for mutation in mutations.iter().filter(|mutation| mutation.scope == Scope::AllNodes) {
            let expected = alone.run(Some(mutation), Spelling::Plain).verdict;
            if expected == VerdictKind::Valid {
                continue;
            }
            let mut results = mix.run(Some(mutation), Spelling::Plain);
            // A short run may lack the operation that proves the lie.
            if ![expected, VerdictKind::Invalid].contains(&results.verdict) {
                results = mix.longer().run(Some(mutation), Spelling::Plain);
            }
            let invalid = results.checkers.iter().filter(|checker| checker.verdict == VerdictKind::Invalid);
            let name = alone.test.workload_name();
            let blames_another = invalid.clone().any(|checker| checker.workload.as_deref() != Some(&name));
            if [expected, VerdictKind::Invalid].contains(&results.verdict) && !blames_another {
                noticed += 1;
            } else {
                missed.push(format!(
                    "{alone}: {mutation}: {} instead of {expected}: {:?}",
                    results.verdict, results.reason
                ));
            }
        }
    }
    println!("{noticed} lies");
    assert!(0 < noticed && missed.is_empty(), "{}", missed.join("\n"));
}

/// The misbehaviors that leave a run valid are exactly those in the reference.
fn check_misbehaviors(protocol: Protocol) {
    let mut survivors = Survivors::in_reference(protocol);
    let mut unexplained = Vec::new();
    let mut runs = 0;
    for subject in Subject::all().into_iter().filter(|subject| subject.protocol == protocol) {
        for mutation in Mutation::all(&subject.operations(), protocol) {
            runs += 1;
            let is_valid = |subject: &Subject| {
                subject.run(Some(&mutation), Spelling::Plain).verdict == VerdictKind::Valid
            };
            // A misbehavior may have no effect in a short run, as when the dropped additions add up to 0. So it gets a second, longer run.
            if is_valid(&subject)
                && !survivors.explain(&subject.name(), &mutation)
                && is_valid(&subject.longer())
            {
                unexplained.push(format!("{subject}: {mutation}"));
            }
        }
    }
    println!("{runs} lies, {} explained survivors", survivors.explained());
    assert!(unexplained.is_empty(), "these lies leave a run valid:\n{}", unexplained.join("\n"));
    assert_eq!(survivors.unused(), [""; 0], "the reference lists lies that are noticed");
}
