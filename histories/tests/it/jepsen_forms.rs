//! The forms in which Jepsen's test suites record operations: a correct system is valid in each, and a wrong one is not.

use std::collections::BTreeSet;

use fastrand::Rng;
use histories::format::jepsen_run::{JepsenRun, Source, WeakChecker};
use histories::format::{ReadOptions, Vocabulary};
use histories::promise::Consistency;
use histories::read_from;
use histories::{HistoryError, Limits, Promise, Recording, Verdict, judge};
use serde_json::json;

/// Operations that follow each other, separated by `;`. Each is `PROCESS F ARGUMENT > TYPE VALUE`, and may end with `| FIELDS` of its
/// completion.
fn edn(operations: &str) -> String {
    let events = |operation: &str| {
        let (call, completion) = operation.trim().split_once(" > ").expect("it has a completion");
        let (completion, fields) = completion.split_once(" | ").unwrap_or((completion, ""));
        let (process, call) = call.split_once(' ').expect("it has a process");
        let (f, argument) = call.split_once(' ').expect("it has an argument");
        let (kind, value) = completion.split_once(' ').expect("it has a value");
        format!(
            "{{:type :invoke, :process {process}, :f :{f}, :value {argument}}}\n{{:type :{kind}, :process {process}, :f :{f}, :value {value} {fields}}}\n"
        )
    };
    operations.split(';').filter(|operation| !operation.trim().is_empty()).map(events).collect()
}

fn read(text: &str, options: &ReadOptions) -> Result<Recording, HistoryError> {
    read_from(text.as_bytes(), "file", options.clone())
}

/// The verdict with its reason or its first anomaly, the model, and the assumptions.
fn outcome(text: &str, consistency: Option<Consistency>) -> String {
    let recording = match read(text, &ReadOptions::default()) {
        Ok(recording) => recording,
        Err(error) => return format!("refused: {error}"),
    };
    let judged = match judge(&recording, &Promise { consistency, ..Promise::default() }, &Limits::default()) {
        Ok(judged) => judged,
        Err(unfit) => return format!("refused: {unfit}"),
    };
    let verdict = match &judged.verdict {
        Verdict::Valid => "valid".to_owned(),
        Verdict::Invalid(anomalies) => format!("invalid: {}", anomalies[0].sentence),
        Verdict::Unknown(reason) => format!("unknown: {reason}"),
    };
    let assumptions: Vec<String> = judged.assumptions.iter().map(ToString::to_string).collect();
    format!("{verdict}; as {}; {}", judged.subject, assumptions.join("; "))
}

/// `expected` is a verdict, and perhaps a colon and words of the outcome.
#[track_caller]
fn check_text(text: &str, consistency: Option<Consistency>, expected: &str) {
    let actual = outcome(text, consistency);
    let (verdict, words) = expected.split_once(": ").unwrap_or((expected, ""));
    assert!(actual.starts_with(verdict) && actual.contains(words), "{actual}\n{text}");
}

#[track_caller]
fn check(operations: &str, expected: &str) {
    check_text(&edn(operations), None, expected);
}

#[track_caller]
fn check_eventual(operations: &str, expected: &str) {
    check_text(&edn(&operations.replace(" final", " | :final? true")), Some(Consistency::Eventual), expected);
}

#[test]
fn a_conditional_operation_that_is_answered_with_false_was_refused() {
    for answer in ["false", "[2 9 false]", "[[2 9] false]", "[false 6]", "{:succeeded? false}"] {
        check(&format!("0 write 6 > ok 6; 0 cas [2 9] > ok {answer}; 1 read nil > ok 6"), "valid: refused");
        check(&format!("0 write 2 > ok 2; 0 cas [2 9] > ok {answer}; 1 read nil > ok 2"), "invalid");
    }
    let keyed = "0 write [1 6] > ok [1 6]; 0 cas [1 [2 9]] > ok [1 false]; 0 cas [1 [6 7]] > ok [1 true]";
    check(&format!("{keyed}; 1 read [1 nil] > ok [1 7]"), "valid");
    check("0 acquire nil > ok true; 1 acquire nil > ok false; 0 release nil > ok true", "valid");
    check("0 write true > ok true; 0 cas [true false] > ok [true false]; 1 read nil > ok false", "valid");
    check("0 enqueue 1 > ok true; 0 enqueue 2 > ok false; 1 drain nil > ok [1]", "valid: unknown");
}

#[test]
fn an_unknown_answer_of_a_cas_is_not_blamed() {
    for answer in ["0", "6", ":mismatch", "{:rows 0}"] {
        let history = format!("0 write 6 > ok 6; 0 cas [2 9] > ok {answer}; 1 read nil > ok 6");
        check(&history, "unknown: which is not a known form");
    }
    check("0 write 6 > ok 6; 0 cas [6 9] > ok :ok; 1 read nil > ok 6", "invalid");
    check("0 write 1 > ok 1; 0 write 6 > ok 6; 0 cas [6 9] > ok 1; 1 read nil > ok 6", "invalid");
}

#[test]
fn a_failed_precondition_counts_in_every_form() {
    let refused = |error: &str| {
        format!("0 write 3 > ok 3; 1 cas [3 4] > fail [3 4] | :error {error}; 2 read nil > ok 3")
    };
    for error in [
        "[:precondition-failed \"differs\"]",
        "{:type :precondition-failed}",
        "{:type :rpc-error, :code 22}",
        "\":precondition-failed\"",
        ":store/precondition-failed",
    ] {
        check(&refused(error), "invalid: did not match");
    }
    check(&refused("[:timeout :precondition-failed]"), "valid");
    let text = "0 :invoke :write 3\n0 :ok :write 3\n1 :invoke :cas [3 4]\n1 :fail :cas [3 4] [:precondition-failed \"x\"]\n";
    check_text(text, None, "invalid");
}

#[test]
fn processes_may_have_names_and_times_may_be_missing() {
    check(":ann write 1 > ok 1; :ann write 2 > ok 2; \"bob\" read nil > ok 1", "invalid");
    check(":ann write 1 > info 1; :bob read nil > ok 1", "valid");
    let timed = edn("0 write 1 > ok 1 | :time nil; 0 read nil > ok 1").replacen('{', "{:time 5, ", 1);
    check_text(&timed, None, "valid: the order of the lines counts");
}

#[test]
fn the_versions_of_a_register_are_checked_apart_from_its_values() {
    let written = "0 write [4 [nil 8]] > ok [4 [1 8]]; 1 cas [4 [nil [8 6]]] > ok [4 [2 [8 6]]]";
    let then = |rest: &str, expected| check(&format!("{written}; {rest}"), expected);
    then(
        "2 read [4 [nil nil]] > ok [4 [2 6]]; 2 read [5 [nil nil]] > ok [5 [nil nil]]",
        "valid: [version value]",
    );
    then("0 write [4 [nil 1]] > info [4 [nil 1]]; 2 read [4 [nil nil]] > ok [4 [3 1]]", "valid");
    then("2 read [4 [nil nil]] > ok [4 [1 8]]", "invalid");
    then("2 read [4 [nil nil]] > ok [4 [1 6]]", "invalid: one version has two values");
    then("2 write [4 [nil 6]] > ok [4 [2 6]]", "invalid: both wrote the same version");
    then(
        "2 write [4 [nil 6]] > ok [4 [3 6]]; 2 read [4 [nil nil]] > ok [4 [2 6]]",
        "invalid: after the first had returned",
    );
    then("2 write [4 [nil 7]] > ok [4 [9 7]]", "unknown: at most 3");
    check(
        "0 write [nil 8] > ok [1 8]; 1 cas [nil [8 6]] > ok [2 [8 6]]; 2 read [nil nil] > ok [2 6]",
        "valid",
    );
    check("0 write [4 [nil 8]] > ok [4 [nil 8]]; 1 read [4 nil] > ok [4 [nil 9]]", "invalid");
}

/// Operations as Hazelcast's tests record them. Each is `PROCESS F CLIENT FENCE`, or `PROCESS F ? ?` if its outcome is unknown.
fn requests(operations: &str) -> String {
    let request = |(id, operation): (usize, &str)| match operation.split_whitespace().collect::<Vec<_>>()[..]
    {
        [process, f, "?", _] => format!("{process} {f} \"r{id}\" > info \"r{id}\";"),
        [process, f, client, fence] => {
            format!("{process} {f} \"r{id}\" > ok {{:client \"{client}\", :fence {fence}, :uid \"r{id}\"}};")
        }
        _ => panic!("{operation}"),
    };
    operations.split(';').enumerate().map(request).collect()
}

#[test]
fn the_holder_of_a_lock_is_not_the_id_of_a_request() {
    let then =
        |rest: &str, expected| check(&requests(&format!("0 acquire a 11; 0 release a 0; {rest}")), expected);
    then("1 acquire b 12; 1 release b 0", "valid: as fenced-lock");
    then("1 acquire b 10; 1 release b 0", "invalid");
    then("1 acquire b 12; 0 acquire a 13", "invalid");
    then("1 acquire b 12; 0 release a 0", "invalid");
    then("1 acquire b 12; 1 acquire b 12; 1 release b 0; 1 release b 0", "valid: as reentrant-lock");
    then("1 acquire b 12; 1 acquire b 12; 1 release b 0; 0 acquire a 13", "invalid");
    then("1 acquire ? ?; 3 release b 0; 0 acquire a 13", "valid");
    check(&requests("0 acquire a 0; 1 acquire b 0"), "refused: --model semaphore");
    check("0 acquire 1 > ok 1; 0 release 2 > ok 2; 1 acquire 3 > ok 3; 1 release 4 > ok 4", "valid");
    check("0 acquire 1 > ok 1; 1 acquire 2 > ok 2; 0 release 3 > ok 3; 1 release 4 > ok 4", "invalid");
    check("0 acquire \"a\" > ok \"a\"; 0 release \"b\" > ok \"b\"", "invalid");
}

#[test]
fn every_final_read_is_judged_and_no_early_one() {
    let added = "0 add 5 > ok 5; 1 read nil > ok 0; 0 add 8 > ok 8";
    let then = |rest: &str, expected| check_eventual(&format!("{added}; {rest}"), expected);
    then("0 read nil > ok 5 final; 1 read nil > ok 13 final", "invalid: a final read returned 5");
    then("0 read nil > ok 5; 0 read nil > ok 13 final; 1 read nil > info nil final", "valid");
    then("0 read nil > ok 5; 1 read nil > info nil final", "unknown: may be stale");
    then("0 read nil > ok 5; 1 read nil > fail nil", "unknown: may be stale");
    then("", "unknown: changed after its last answered read");
    check_eventual("0 add 1 > ok 1; 0 read nil > ok [] final; 1 read nil > ok [1] final", "invalid");
    check(&format!("{added}; 1 read nil > ok 13 | :final? true"), "valid: only the reads that are marked");
}

#[test]
fn final_reads_agree_even_if_writes_were_concurrent() {
    let event =
        |kind, process| format!("{{:type :{kind}, :process {process}, :f :write, :value {process}}}\n");
    let finals = edn("1 read nil > ok 1 | :final? true; 2 read nil > ok 2 | :final? true");
    let history =
        |second| event("invoke", 1) + &event("invoke", 2) + &event("ok", 1) + &event(second, 2) + &finals;
    check_text(&history("ok"), Some(Consistency::Eventual), "invalid: differ");
    check_text(&history("info"), Some(Consistency::Eventual), "valid");
}

#[test]
fn a_history_without_a_successful_write_or_read_is_unknown() {
    let twelve = |operations: &str| {
        (1..=12).map(|n| operations.replace('N', &n.to_string()) + ";").collect::<String>()
    };
    let vacuous = "unknown: none of 12 writes succeeded";
    check(&twelve("0 write N > fail N; 0 read nil > ok nil"), vacuous);
    check(&twelve("N add N > info N; 0 read nil > ok []"), vacuous);
    check(&twelve("N add 1 > info 1; 0 read nil > ok 0"), vacuous);
    check(
        &twelve("N txn [[:append 1 N] [:append 2 N]] > fail nil; 0 txn [[:r 1 nil]] > ok [[:r 1 []]]"),
        vacuous,
    );
    check(&twelve("0 write N > ok N; N read nil > fail nil"), "unknown: none of 12 reads succeeded");
    check(&twelve("N write N > info N; 0 read nil > ok N"), "valid");
    check(&(twelve("0 write N > fail N") + "0 read nil > ok 3"), "invalid");
}

#[test]
fn an_initial_value_of_a_register_without_a_key_is_named_without_one() {
    let history = edn("0 read nil > ok 0; 0 write 1 > ok 1; 1 read nil > ok 1");
    check_text(&history, "monotonic-atomic-view".parse().ok(), "valid: such as 0, must have been there");
}

fn etcd(requests: &[&str]) -> String {
    let put = |key: &str, revision: i64, error: &str| {
        let access = json!({"Type": "put-operation", "Range": {"Start": ""}, "Put": {"Key": key, "Value": {"Value": "7"}}, "Delete": {"Key": ""}});
        json!({"ClientId": 1, "Input": {"Type": "txn", "Txn": {"Conditions": null, "OperationsOnSuccess": [access]}}, "Call": revision,
            "Output": {"Txn": {"Results": [{}]}, "Revision": revision, "Error": error}, "Return": revision})
    };
    let range = |request: &&str| {
        let (options, answer) = request.split_once(" > ").expect("it has an answer");
        format!(
            r#"{{"ClientId": 1, "Input": {{"Type": "range", "Range": {{"Start": "a", "End": "z", {options}}}}}, "Call": 9, "Output": {{"Range": {{{answer}}}, "Revision": 3}}, "Return": 9}}"#
        )
    };
    let lines = [put("a", 2, "").to_string(), put("b", 3, "timeout").to_string()];
    lines.into_iter().chain(requests.iter().map(range)).collect::<Vec<_>>().join("\n")
}

#[test]
fn etcds_ranges_may_leave_out_values_and_keys() {
    let check = |requests: &[&str], expected| check_text(&etcd(requests), None, expected);
    let keys =
        r#""KeysOnly": true > "KVs": [{"Key": "a", "ModRevision": 2}, {"Key": "b", "ModRevision": 3}]"#;
    let values = keys.replace("true", "false").replace("\"Mod", "\"Value\": {\"Value\": \"7\"}, \"Mod");
    check(&[keys, &values], "valid");
    check(&[&keys.replace("true", "false")], "invalid");
    check(&[&keys.replace("\"b\"", "\"c\"")], "invalid: read c of revision 3");
    check(&[r#""KeysOnly": true > "KVs": []"#], "invalid: did not find a");
    check(&[r#""CountOnly": true, "SortOrder": 0 > "Count": 2"#], "valid");
    check(&[r#""CountOnly": true > "Count": 0"#], "invalid: counted 0 keys");
    check(&[r#""MinModRevision": 3 > "KVs": []"#], "refused: line 3: the option `MinModRevision`");
}

fn custom_if(names: &[&str]) -> ReadOptions {
    let vocabulary =
        Vocabulary::CustomIfAny(names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>());
    ReadOptions { vocabulary, ..ReadOptions::default() }
}

#[test]
fn operations_of_a_custom_workload_keep_their_names_values_and_fields() {
    let text =
        edn("0 txn [[:send 1 2]] > info [[:send 1 [0 2]]] | :rebalance-log [:lost]; 1 read nil > ok [3 5]");
    let recording = read(&text, &custom_if(&["send"])).expect("it is a history");
    let history = recording.history().expect("it has operations");
    let operations: Vec<_> = history.operations().iter().collect();
    let names: Vec<&str> = operations.iter().filter_map(|operation| Some(&*operation.key?.0)).collect();
    assert_eq!(names, ["txn", "read"]);
    assert_eq!(history.values().json(operations[0].value), json!([["send", 1, 2]]));
    assert_eq!(operations[1].answer().map(|answer| history.values().json(answer)), Some(json!([3, 5])));
    let annotations = history.annotations(&operations[0]).expect("it has some");
    assert_eq!(annotations.partial_answer, Some(json!([["send", 1, [0, 2]]])));
    assert_eq!(annotations.fields["rebalance-log"], json!(["lost"]));
}

#[test]
fn a_run_is_asked_for_its_settings() {
    let directory = tempfile::tempdir().expect("there is room for temporary files");
    let write =
        |name: &str, text: &str| std::fs::write(directory.path().join(name), text).expect("it is ours");
    let run = JepsenRun::of(&directory.path().join("history.edn"));
    assert_eq!((run.consistency_models(), run.weak_checker()), (None, None));
    let command = "INFO jepsen.core: Command line:\nlein run test -w g-set --consistency-models=a,b\n";
    write(
        "jepsen.log",
        &format!("{command}INFO jepsen.util: 0 :invoke :read nil\n :consistency-models [:late]"),
    );
    let models = run.consistency_models().expect("it has a command line");
    assert_eq!((models.value, models.source), (vec!["a".to_owned(), "b".to_owned()], Source::CommandLine));
    assert_eq!(run.workload_names()[0].value, "g-set");
    write(
        "jepsen.log",
        &format!("{command}{{:db #object[x \"0x1\"]\n :consistency-models\n (:c)\n :nodes [..."),
    );
    assert_eq!(run.consistency_models().map(|models| models.value), Some(vec!["c".to_owned()]));
    write("results.edn", "{:valid? true, :stale-count 3, :stable-count 9}");
    assert_eq!(run.weak_checker(), Some(WeakChecker::FinalElements));
    write("results.edn", "{:valid? false, :stale-count 3, :stable-count 9}");
    assert_eq!(run.weak_checker(), None);
}

#[test]
fn no_mixture_of_forms_makes_the_reader_or_the_judge_panic() {
    const FAMILIES: [&[&str]; 4] = [
        &["read", "write", "cas"],
        &["acquire", "release"],
        &["add", "read"],
        &["read", "echo", "txn", "send"],
    ];
    const VALUES: [&str; 16] = [
        "nil",
        "1",
        "2",
        "false",
        "\"r\"",
        "[]",
        "[nil nil]",
        "[nil 1]",
        "[1 1]",
        "[nil [1 2]]",
        "[2 [1 2]]",
        "[0 [nil 1]]",
        "[0 [-9223372036854775808 1]]",
        "[[:send 1 2]]",
        "{:client 1, :fence 0}",
        "{:echo 1, :ok false}",
    ];
    const FIELDS: [&str; 4] = [":node 1", ":final? true", ":error [:precondition-failed]", ":time 7"];
    for seed in 0..skipped::by_size(400, 100_000) {
        let mut rng = Rng::with_seed(seed);
        let family = FAMILIES[rng.usize(..FAMILIES.len())];
        let values: Vec<&str> = (0..3).map(|_| VALUES[rng.usize(..VALUES.len())]).collect();
        let count = rng.usize(1..5);
        let mut pick = |from: &[&str]| from[rng.usize(..from.len())].to_owned();
        let mut operation = || {
            let call = format!("{} {} {}", pick(&["0", "1", ":ann"]), pick(family), pick(&values));
            format!("{call} > {} {} | {};", pick(&["ok", "ok", "fail", "info"]), pick(&values), pick(&FIELDS))
        };
        let text = edn(&(0..count).map(|_| operation()).collect::<String>());
        drop(read(&text, &custom_if(&["echo", "send"])));
        for consistency in [None, Some(Consistency::Eventual)] {
            let outcome = outcome(&text, consistency);
            assert!(!outcome.contains("a bug in the checker"), "{outcome}\n{text}");
        }
    }
}

#[test]
fn a_counter_that_does_not_exist_yet_reads_as_nil() {
    check("0 read nil > ok nil; 0 add 4 > ok 4; 0 add 3 > ok 3; 1 read nil > ok 7", "valid: counter");
    check("0 add 4 > ok 4; 0 read nil > ok nil; 1 read nil > ok 4", "invalid: counter");
}
