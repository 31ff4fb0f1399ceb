//! Stories of small runs of a system that this crate has never heard of.

mod causes;
mod index;
mod leases;
mod pages;

use std::collections::BTreeMap;

use histories::AnomalyKind;
use record::aggregate::signature::Signature;
use record::story::{EvidenceSource, Story};
use record::{Moment, NodeOutput};
use report::{Run, Selection, Timeline};
use serde_json::{Value, json};

/// Three appends, each acknowledged, and reads at the end that lack two of them.
const JOURNAL: &str = r#"{"format":1,"seed":7,"test":{"system":"shop","workload":"append","concurrency":2,"seed":7}}
{"i":0,"t":1000000000,"type":"invoke","process":0,"f":"append","key":"k1","value":"t1"}
{"i":1,"t":1001000000,"type":"ok","process":0,"f":"append","key":"k1","value":"t1"}
{"i":2,"t":2000000000,"type":"invoke","process":1,"f":"append","key":"k2","value":"t2"}
{"i":3,"t":2001000000,"type":"ok","process":1,"f":"append","key":"k2","value":"t2"}
{"i":4,"t":9000000000,"type":"invoke","process":0,"f":"read","key":"k1","value":null}
{"i":5,"t":9001000000,"type":"ok","process":0,"f":"read","key":"k1","value":[],"node":"n2"}
{"i":6,"t":9002000000,"type":"invoke","process":0,"f":"read","key":"k2","value":null}
{"i":7,"t":9003000000,"type":"ok","process":0,"f":"read","key":"k2","value":[]}
"#;

fn lost(key: &str, ops: [u64; 2]) -> Value {
    json!({"kind": "lost-append", "key": key, "ops": ops, "sentence": format!("an append to {key} is gone")})
}

fn killed(node: &str, begin_ns: u64, end_ns: u64) -> Value {
    json!({"id": 1, "family": "kill", "fault": "kill", "nodes": [node], "begin_ns": begin_ns, "end_ns": end_ns})
}

/// What clients saw comes first in the results, as the judge writes them.
fn results() -> Value {
    json!({
        "system": "shop", "verdict": "invalid", "began_ns": 500,
        "faults": [killed("n3", 1_000_000_000, 1_500_000_000), killed("n1", 4_000_000_000, 4_900_000_000)],
        "anomalies": [lost("k2", [2, 6]), lost("k1", [0, 4]), {
            "kind": "broken-succession", "key": null, "ops": [], "at_ns": 5_000_000_000_u64,
            "sentence": "at 5.000 s n1 took over with an empty store"
        }],
    })
}

/// The log of a node whose clock showed 500 when the load began.
fn log(node: &str, events: &[(u64, Value)]) -> BTreeMap<String, Vec<u8>> {
    let line = |(t, event): &(u64, Value)| format!("{}\n", json!({"t": t + 500, "event": event}));
    BTreeMap::from([(node.to_owned(), events.iter().map(line).collect::<String>().into_bytes())])
}

/// The log of n1, which is primary before and after its restart.
fn n1() -> BTreeMap<String, Vec<u8>> {
    let events = [
        (0, json!({"event": "took-over", "role": "primary", "term": 1, "op": 2})),
        (4_900_000_000, json!({"event": "started"})),
        (5_000_000_000, json!({"event": "took-over", "role": "primary", "term": 2, "op": 0})),
        (6_000_000_000, json!({"event": "took-over", "role": "backup", "term": 3, "op": 0})),
    ];
    log("n1", &events)
}

fn with_n2(events: &[(u64, Value)]) -> BTreeMap<String, Vec<u8>> {
    n1().into_iter().chain(log("n2", events)).collect()
}

fn story(results: &Value) -> Story {
    run(Some(results), n1()).story()
}

fn run(results: Option<&Value>, logs: BTreeMap<String, Vec<u8>>) -> Run {
    let results = results.map(Value::to_string);
    let traces = NodeOutput { logs, ..NodeOutput::default() };
    Run::parse(results.as_ref().map(String::as_bytes), JOURNAL.as_bytes(), traces)
        .expect("the files are well formed")
}

#[test]
fn the_cause_comes_before_what_clients_saw_of_it() {
    let story = story(&results());
    let kinds: Vec<_> =
        story.findings.iter().map(|finding| (finding.seen, finding.kind, finding.count)).collect();
    let expected = [
        (EvidenceSource::Inside, AnomalyKind::BrokenSuccession, 1),
        (EvidenceSource::ByClients, AnomalyKind::LostAppend, 2),
    ];
    assert_eq!(kinds, expected);
    assert_eq!(story.findings[1].sentence, "an append to k1 is gone", "the earliest stands for all");
    let headline = "A view began without everything that had been acknowledged";
    assert_eq!(story.summary(), format!("{headline}: at 5.000 s n1 took over with an empty store"));
}

#[test]
fn copies_that_differ_in_the_end_are_a_consequence_of_lost_data() {
    let mut results = results();
    results["anomalies"][2] =
        json!({"kind": "divergent-state", "key": "k1", "ops": [], "sentence": "n1 and n2 differ in the end"});
    let story = run(Some(&results), BTreeMap::new()).story();
    assert_eq!(story.headline, "An acknowledged append was lost");
}

#[test]
fn only_the_faults_just_before_are_told() {
    let story = story(&results());
    assert_eq!(story.faults, ["n1 was killed at 4.000 s and started again at 4.900 s"]);
    assert_eq!(story.other_faults, 1);
}

#[test]
fn each_node_is_shown_as_it_was_then() {
    let story = story(&results());
    assert_eq!(story.nodes[0].state, "primary in term 2, log position 0");
    let last = story.nodes[0].events.last().map(String::as_str);
    assert_eq!(last, Some("5.000 s  took over: role primary, term 2, op 0"));
}

#[test]
fn a_loss_is_told_with_who_was_primary_from_the_write_to_the_read() {
    let mut results = results();
    results["anomalies"] = json!([lost("k1", [0, 4])]);
    let story = story(&results);
    let expected =
        "Primary from 1.000 s to 9.001 s: n1 until it was killed at 4.000 s, n1 from 5.000 s until 6.000 s.";
    assert_eq!(story.primaries.as_deref(), Some(expected));
}

#[test]
fn a_node_is_down_from_its_first_kill_to_the_end_of_the_last() {
    let mut results = results();
    let kills = [killed("n1", 4_000_000_000, 4_800_000_000), killed("n1", 4_500_000_000, 6_000_000_000)];
    results["faults"] = json!(kills);
    let story = story(&results);
    assert_eq!(story.nodes[0].state, "down since it was killed at 4.000 s");
}

#[test]
fn what_a_server_says_by_itself_stands_among_its_events() {
    let message: Vec<_> = (0..900).map(|t| (t * 10_000_000, json!({"said": format!("line {t}")}))).collect();
    let story = run(Some(&results()), log("n1", &message)).story();
    assert_eq!(story.nodes[0].events.last().map(String::as_str), Some("5.000 s  said: line 500"));
}

#[test]
fn a_node_that_gave_up_is_the_cause_of_a_silence() {
    let silence = json!({"verdict": "invalid", "began_ns": 500, "anomalies": [
        {"kind": "unavailable", "key": null, "ops": [], "sentence": "nobody was answered"}]});
    let sent = json!({"event": "sent", "to": "n1"});
    let halted = json!({"event": "halted", "why": "its disk is full"});
    let story = run(Some(&silence), with_n2(&[(9, sent), (1_009, halted)])).story();
    assert_eq!(story.headline, "A node stopped unexpectedly");
    let expected = "n2 stopped working permanently at 0.000 s: its disk is full; the last thing it had logged was \"sent: to n1\"";
    assert_eq!(story.findings[0].sentence, expected);
}

#[test]
fn a_node_that_exited_is_told_with_its_last_words() {
    let exit = json!({"verdict": "invalid", "began_ns": 500, "anomalies": [{
        "kind": "departed", "key": null, "ops": [], "at_ns": 5_500_000_000_u64,
        "sentence": "n1 exited by itself at 5.500 s (exit code 101); see n1/stderr.log"}]});
    let mut run = run(Some(&exit), n1());
    run.stderr.insert("n1".to_owned(), "panicked at disk.rs\nno space left\nnote: run again".to_owned());
    let story = run.story();
    let expected = "see n1/stderr.log, which ends with \"no space left\"; the last thing it had logged was \"took over: role primary, term 2, op 0\"";
    assert!(story.findings[0].sentence.ends_with(expected), "{story}");
    assert_eq!(story.nodes[0].state, "exited at 5.500 s");
}

#[test]
fn the_last_log_line_of_a_node_that_exited_is_quoted_in_full() {
    let exit = json!({"verdict": "invalid", "began_ns": 500, "anomalies": [{
        "kind": "departed", "key": null, "ops": [], "at_ns": 5_500_000_000_u64,
        "sentence": "n1 exited by itself at 5.500 s (exit code 1)"}]});
    let line = format!("cannot open {}appendonly.aof", "directory/".repeat(12));
    let logs = log("n1", &[(5_400_000_000, json!({"event": "said", "line": line}))]);
    let story = run(Some(&exit), logs).story();
    let expected = format!("see n1/stdout.log, which ends with \"{line}\"");
    assert!(story.findings[0].sentence.ends_with(&expected), "{story}");
}

#[test]
fn a_silence_is_told_with_the_faults_before_its_beginning() {
    let mut results = results();
    results["longest_unavailable_ns"] = json!(4_000_000_000_u64);
    results["anomalies"] = json!([{
        "kind": "unavailable", "key": null, "ops": [], "at_ns": 9_000_000_000_u64, "sentence": "nobody was answered"}]);
    let story = story(&results);
    assert_eq!(story.faults, ["n1 was killed at 4.000 s and started again at 4.900 s"]);
    assert_eq!(story.nodes[0].state, "backup in term 3, log position 0");
}

#[test]
fn headline_and_signature_name_the_reason_and_not_the_difference_it_makes() {
    let mut results = results();
    let found = |kind: &str, at_ns: u64| json!({"kind": kind, "key": null, "ops": [], "at_ns": at_ns, "sentence": kind});
    results["anomalies"] = json!([found("divergent-state", 5_000_000_000), found("hole", 5_000_100_000)]);
    assert_eq!(run(Some(&results), BTreeMap::new()).story().headline, "A position of the log was skipped");
    results["cause"] = json!("violation");
    results["anomalies"][1] = found("hole", 7_000_000_000);
    let later = run(Some(&results), BTreeMap::new());
    assert_eq!(later.story().headline, "A position of the log was skipped");
    assert_eq!(Signature::of(&later.results).unwrap().to_string(), "shop/hole");
}

#[test]
fn a_run_that_was_never_judged_can_be_read() {
    let run = run(None, BTreeMap::new());
    assert_eq!((run.results.verdict.name(), run.results.ops.ok, run.clients), ("unknown", 4, 2));
    assert!(run.story().headline.contains("has not been judged"));
}

#[test]
fn a_timeline_shows_what_was_asked_for() {
    let run = run(Some(&results()), with_n2(&[(9, json!({"event": "halted"}))]));
    let around = Some(Moment(5_000_000_000));
    let of = |selection| Timeline::of(&run, &selection).to_string();
    let key = of(Selection { key: Some("k1".into()), ..Selection::default() });
    assert!(key.contains("k1: read = []  (1.0 ms by n2, journal line 6)"), "{key}");
    assert!(!key.contains("k2") && !key.contains("took over"), "{key}");
    let node = of(Selection { node: Some("n1".into()), around, ..Selection::default() });
    assert!(node.contains("took over") && !node.contains("client"), "{node}");
    let answered = of(Selection { node: Some("n2".into()), around, ..Selection::default() });
    assert!(answered.contains("k1: read = []") && !answered.contains("append"), "{answered}");
    let process = of(Selection { process: Some(1), around, ..Selection::default() });
    assert!(process.contains("append t2") && !process.contains("append t1"), "{process}");
}

#[test]
fn the_page_tells_which_faults_were_injected_and_which_were_skipped() {
    let mut results = results();
    results["faults"][1]["fault"] = json!("final-kill");
    let skipped = json!({"family": "partition", "fault": "one", "skipped": "no node was left"});
    results["faults"].as_array_mut().expect("it is a list").extend([skipped.clone(), skipped]);
    results["checkers"] = json!([{"name": "oracles", "verdict": "invalid", "checked_keys": 4321}]);
    let run = run(Some(&results), BTreeMap::new());
    let page = report::page(&run, &run.story(), "tribunal replay latest");
    assert!(page.contains("<dt>Faults</dt><dd>1; n1 killed at the end; "), "{page}");
    assert!(page.contains("<dt>Skipped</dt><dd>partition one: no node was left (2 times)</dd>"), "{page}");
    // Oracles check events.
    assert!(!page.contains("4321 keys"), "{page}");
}
