use jiff::Timestamp;

use super::{Catalog, Diagnosis, Evidence, FORMAT, Finding, Ledger, Need, Observation, Rate, State};
use crate::aggregate::signature::Signature;

/// `needs` is a list such as `kill at file-rename log, pause?`, in which `?` marks what no experiment has confirmed.
fn lost_append(needs: &str) -> Diagnosis {
    let need = |text: &str| {
        let mut parts = text.trim_end_matches('?').split(" at ").map(str::to_owned);
        let fault = parts.next().unwrap();
        let mut words = fault.split(" of ").map(str::to_owned);
        Need {
            fault: words.next().unwrap(),
            role: words.next(),
            at: parts.next(),
            confirmed: !text.ends_with('?'),
        }
    };
    let finding = Finding {
        format: FORMAT,
        name: String::new(),
        headline: String::new(),
        reduced: true,
        schedule: needs.to_owned(),
        exact_schedule: None,
        symptom: Signature::new("kv", "lost-append").into(),
        other_symptoms: [].into(),
        needs: needs.split_terminator(", ").map(need).collect(),
        rate: Rate::default(),
        test: serde_json::Map::new(),
    };
    Diagnosis { finding, evidence: Evidence::default(), run: "run".into() }
}

fn night(number: i64) -> Observation {
    Observation { began: Timestamp::from_second(number).unwrap(), commit: Some(format!("c{number}")) }
}

#[test]
fn two_failures_are_one_finding_unless_their_needs_differ() {
    for (one, other, count) in [
        ("partition", "pause", 1),
        ("kill", "power?", 1),
        ("partition", "kill?, clock?", 1),
        ("", "stall at append", 1),
        ("kill at file-rename log", "kill, stall at compact", 1),
        ("kill of redis", "kill", 1),
        ("kill of redis", "power of redis?", 1),
        ("kill of redis", "kill of main", 2),
        ("kill of redis?", "power of main?", 2),
        ("kill", "power", 2),
        ("", "partition", 2),
        ("power?", "action.compact?", 2),
        ("action.compact", "action.backup", 2),
        ("stall at append", "stall at compact", 2),
        ("stall at append", "kill", 2),
        ("kill at file-rename log", "kill at file-write state", 2),
    ] {
        for order in [[one, other], [other, one]] {
            let mut catalog = Catalog::default();
            for needs in order {
                catalog.note_failure(&lost_append(needs), &[], &night(1));
            }
            assert_eq!(catalog.entries().count(), count, "{order:?}");
        }
    }
}

#[test]
fn a_finding_is_new_then_ongoing_then_fixed_then_back() {
    let mut catalog = Catalog::default();
    let fail = |catalog: &mut Catalog, number| {
        catalog.note_failure(&lost_append("kill"), &[], &night(number)).clone()
    };
    let name = fail(&mut catalog, 1).finding.name;
    assert_eq!(fail(&mut catalog, 1).state, State::New);
    assert_eq!(fail(&mut catalog, 2).state_in_words(), "ongoing since c1");
    catalog.note_fix(&name, &night(3));
    assert_eq!(fail(&mut catalog, 2).state_in_words(), "fixed since c3");
    assert_eq!(fail(&mut catalog, 4).state_in_words(), "back again since c4");
    catalog.note_fix(&name, &night(3));
    assert!(catalog.get(&format!("kv/{name}")).unwrap().is_open());
}

#[test]
fn a_committed_finding_keeps_its_name_in_a_fresh_store() {
    let committed = [Finding { name: "issue-12".to_owned(), ..lost_append("kill").finding }];
    let name = |needs| {
        Catalog::default().note_failure(&lost_append(needs), &committed, &night(1)).finding.name.clone()
    };
    assert_eq!(name("kill"), "issue-12");
    assert_ne!(name("power"), "issue-12");
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the writers must run at the same time")]
fn simultaneous_writers_lose_no_finding() {
    let store = tempfile::tempdir().unwrap();
    let writer = |number| {
        let ledger = Ledger::of(&store.path().join("campaigns"));
        let diagnosis = lost_append(&format!("stall at f{number}"));
        std::thread::spawn(move || {
            ledger.update(|catalog| catalog.note_failure(&diagnosis, &[], &night(1)).state)
        })
    };
    for thread in Vec::from_iter((0..8).map(writer)) {
        assert_eq!(thread.join().unwrap().unwrap(), State::New);
    }
    assert_eq!(Ledger::of(store.path()).read().unwrap().entries().count(), 8);
}

#[test]
fn a_rarer_or_less_certain_failure_needs_more_attempts() {
    let needed = |failed, attempts| Rate { failed, attempts }.attempts_needed();
    assert_eq!(
        [needed(10, 10), needed(14, 40), needed(10, 100), needed(1, 10)],
        [30, 43, 150, 990].map(Some)
    );
    assert_eq!(needed(0, 40), None);
}
