use jiff::Timestamp;

use super::{Catalog, Diagnosis, Evidence, FORMAT, Finding, Ledger, Need, Observation, Rate, State};
use super::{Relation, RetestVerdict, Retested};
use crate::aggregate::identity::Identity;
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
        variations_time_limit_ms: None,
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
        ("kill", "memory?", 1),
        ("disk-full", "read-only", 1),
        ("connection", "silence", 1),
        ("partition", "memory", 2),
        ("disk-full", "bit-rot", 2),
        ("silence", "partial-reply", 2),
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
                catalog.note_failure(&lost_append(needs), &[], &[], &night(1));
            }
            assert_eq!(catalog.entries().count(), count, "{order:?}");
        }
    }
}

/// The same with a diagnosis in which every variation has failed.
fn reliable(needs: &str) -> Diagnosis {
    let mut diagnosis = lost_append(needs);
    diagnosis.finding.rate = Rate { failed: 10, attempts: 10 };
    diagnosis
}

fn with_symptom(symptom: &str, others: &[&str], mut diagnosis: Diagnosis) -> Diagnosis {
    let identity = |name: &str| Identity::from(Signature::new("kv", name));
    diagnosis.finding.symptom = identity(symptom);
    diagnosis.finding.other_symptoms = others.iter().map(|name| identity(name)).collect();
    diagnosis.finding.schedule += symptom;
    diagnosis
}

fn relation(earlier: &Diagnosis, failure: &Diagnosis) -> &'static str {
    match Relation::between(&earlier.finding, &failure.finding) {
        Relation::Same => "same",
        Relation::Unsure(_) => "unsure",
        Relation::Different(_) => "different",
    }
}

#[test]
fn a_failure_is_the_same_only_with_the_symptom_and_all_needs() {
    let window = reliable("kill at file-rename log");
    let kill = reliable("kill");
    assert_eq!(relation(&kill, &lost_append("power?, pause?")), "same");
    assert_eq!(relation(&window, &lost_append("kill?")), "unsure");
    assert_eq!(relation(&window, &kill), "different");
    assert_eq!(relation(&reliable(""), &lost_append("kill?")), "unsure");
    assert_eq!(relation(&kill, &with_symptom("lost-element", &["lost-append"], kill.clone())), "unsure");
    assert_eq!(relation(&kill, &with_symptom("lost-element", &[], kill.clone())), "different");
    let with_downtime = with_symptom("lost-append", &["unavailable", "stale-read"], kill.clone());
    assert_eq!(relation(&with_downtime, &with_symptom("stale-read", &[], kill.clone())), "same");
    assert_eq!(relation(&with_downtime, &with_symptom("unavailable", &[], kill)), "unsure");
}

#[test]
fn a_finding_is_the_same_as_itself_and_a_difference_has_no_direction() {
    let faults = [
        "pause",
        "kill",
        "kill at file-sync log",
        "power",
        "memory",
        "stall at f",
        "reset",
        "silence",
        "action.a",
    ];
    let mut all = vec![reliable("")];
    for (first, second) in faults.iter().flat_map(|first| faults.map(|second| (first, second))) {
        all.push(reliable(&format!("{first}, {second}?")));
    }
    all.extend(faults.map(reliable));
    for first in &all {
        assert_eq!(relation(first, first), "same", "{}", first.finding.needs);
        for second in &all {
            let are_different =
                [relation(first, second), relation(second, first)].map(|it| it == "different");
            assert_eq!(
                are_different[0], are_different[1],
                "{} and {}",
                first.finding.needs, second.finding.needs
            );
        }
    }
}

#[test]
fn a_known_finding_takes_no_doubtful_failure_and_never_changes() {
    let mut catalog = Catalog::default();
    let known =
        catalog.note_failure(&lost_append("kill at file-rename log"), &[], &[], &night(1)).finding.clone();
    let other_symptom =
        with_symptom("lost-element", &["lost-append"], lost_append("kill at file-rename log"));
    for doubtful in [lost_append("kill?"), other_symptom] {
        assert_eq!(catalog.clone().note_failure(&doubtful, &[], &[], &night(2)).finding, known);
        let entry = catalog.note_failure(&doubtful, &[], std::slice::from_ref(&known), &night(2));
        assert_ne!(entry.finding.name, known.name);
    }
    assert_eq!(catalog.get(&known.name).unwrap().finding, known);
}

#[test]
fn two_manifests_with_one_name_have_their_own_findings_unless_one_has_moved() {
    let checkout = tempfile::tempdir().unwrap();
    let finding_of = |directory: &str| {
        let mut diagnosis = reliable("kill");
        let manifest = checkout.path().join(directory).join("kv.toml");
        std::fs::create_dir_all(manifest.parent().unwrap()).unwrap();
        std::fs::write(&manifest, "").unwrap();
        diagnosis.finding.test.insert("system".to_owned(), manifest.to_str().unwrap().into());
        diagnosis
    };
    let [debug, release] = ["debug", "release"].map(finding_of);
    assert_eq!(relation(&debug, &release), "different");
    std::fs::remove_dir_all(checkout.path().join("debug")).unwrap();
    assert_eq!(relation(&debug, &release), "same");
}

#[test]
fn fresh_stores_name_other_actions_differently_and_a_fix_closes_no_namesake() {
    let [compact, vacuum] = ["action.compact", "action.vacuum"]
        .map(|needs| Catalog::default().note_failure(&reliable(needs), &[], &[], &night(1)).finding.clone());
    assert_ne!(compact.name, vacuum.name);
    let mut catalog = Catalog::default();
    catalog.note_failure(&reliable("action.vacuum"), &[], &[], &night(1));
    let rate = Rate::default();
    let fixed = Retested {
        verdict: RetestVerdict::Fixed,
        before: rate,
        now: rate,
        missed: 0,
        reason: None,
        run: None,
        measured: None,
        other_failure: None,
        fork: None,
        has_renamed_file: false,
    };
    catalog.note_retest(&Finding { name: vacuum.name.clone(), ..compact }, &fixed, &night(2));
    assert!(catalog.get(&vacuum.name).unwrap().is_open());
    catalog.note_retest(&vacuum, &fixed, &night(3));
    assert!(!catalog.get(&vacuum.name).unwrap().is_open());
}

#[test]
fn a_need_without_a_confirmation_says_so() {
    let words =
        ["kill", "kill?", "kill, pause?", ""].map(|needs| lost_append(needs).finding.needs_in_words());
    assert_eq!(words, ["kill", "at most kill", "kill and perhaps pause", "no fault"]);
}

#[test]
fn a_finding_is_new_then_ongoing_then_fixed_then_back() {
    let mut catalog = Catalog::default();
    let fail = |catalog: &mut Catalog, number| {
        catalog.note_failure(&lost_append("kill"), &[], &[], &night(number)).clone()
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
        Catalog::default().note_failure(&lost_append(needs), &committed, &[], &night(1)).finding.name.clone()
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
            ledger.update(|catalog| catalog.note_failure(&diagnosis, &[], &[], &night(1)).state)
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
        [30, 52, 190, 1200].map(Some)
    );
    assert_eq!(needed(0, 40), None);
}

#[test]
fn a_run_in_which_clients_saw_the_bug_represents_its_finding() {
    let unseen = lost_append("kill");
    let evidence = Evidence { proof: vec!["> append".to_owned()], ..Evidence::default() };
    let mut seen = Diagnosis { evidence, run: "seen".into(), ..unseen.clone() };
    seen.finding.schedule += " again";
    for order in [[&unseen, &seen], [&seen, &unseen]] {
        let mut catalog = Catalog::default();
        catalog.note_failure(order[0], &[], &[], &night(1));
        assert_eq!(catalog.note_failure(order[1], &[], &[], &night(2)).run, Some("seen".into()));
    }
}
