//! Values and keys that only the answers have, and unknown values.

use histories::format::{Format, Pairs, ReadOptions, read_with};
use histories::history::Parsed;
use histories::verify::verify;
use histories::{Limits, Linearizable, ModelName, Verdict};

/// Jepsen's history of these events: process, type, function, value.
fn history(events: &str) -> String {
    let event = |line: &str| {
        let mut fields = line.trim().splitn(4, ' ');
        let mut next = || fields.next().expect("process, type, f and value");
        let process = next();
        let kind = next();
        let f = next();
        let value = next();
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    events.lines().filter(|line| !line.trim().is_empty()).map(event).collect()
}

fn judged(text: &str, pairs: Pairs) -> (&'static str, Vec<String>) {
    let options = ReadOptions { format: Format::Edn, pairs, ..ReadOptions::default() };
    let Parsed { history, warnings, .. } =
        read_with(text.as_bytes(), "history.edn", &options).unwrap_or_else(|error| panic!("{error}\n{text}"));
    let model = ModelName::of(&history).expect("a model knows them all");
    let (report, starts) =
        Linearizable::new(model).judge_from_any_start(&history, &Limits::default()).expect("the model fits");
    let said = warnings.into_iter().map(|warning| warning.text);
    let assumed = starts.iter().map(|(key, start)| format!("{key} starts as {start}"));
    let said = said.chain(assumed).collect();
    if report.verdict == Verdict::Valid {
        verify(&history.starting_with(starts), model, &report.certificates).expect("the certificate holds");
    }
    (report.verdict.name(), said)
}

#[track_caller]
fn check(events: &str, expected: &str) {
    let (verdict, said) = judged(&history(events), Pairs::Recognised);
    assert_eq!(verdict, expected, "{events}\n{said:?}");
}

#[test]
fn an_answer_completes_its_call() {
    check("0 invoke write nil\n0 ok write 5\n1 invoke read nil\n1 ok read 5", "valid");
    check("0 invoke write nil\n0 ok write 5\n1 invoke read nil\n1 ok read nil", "invalid");
    check("0 invoke add nil\n0 ok add 7\n0 invoke read nil\n0 ok read [7]", "valid");
    check("0 invoke add nil\n0 ok add 7\n0 invoke read nil\n0 ok read []", "invalid");
    check("0 invoke append nil\n0 ok append 7\n0 invoke read nil\n0 ok read []", "invalid");
    check("0 invoke enqueue nil\n0 ok enqueue 7\n0 invoke dequeue nil\n0 ok dequeue 7", "valid");
    check("0 invoke push nil\n0 ok push 7\n0 invoke pop nil\n0 ok pop 7", "valid");
    check("0 invoke push nil\n0 ok push 7\n0 invoke pop nil\n0 ok pop nil", "invalid");
    let cas =
        "0 invoke write 1\n0 ok write 1\n0 invoke cas nil\n0 ok cas [1 2]\n1 invoke read nil\n1 ok read ";
    check(&format!("{cas}2"), "valid");
    check(&format!("{cas}1"), "invalid");
    let txn =
        "0 invoke txn nil\n0 ok txn [[:w x 1] [:w y 2]]\n1 invoke txn [[:r x nil] [:r y nil]]\n1 ok txn ";
    check(&format!("{txn}[[:r x 1] [:r y 2]]"), "valid");
    check(&format!("{txn}[[:r x 1] [:r y nil]]"), "invalid");
}

#[test]
fn an_answer_replaces_the_value_if_that_was_read() {
    let stored = "0 invoke write \"a\"\n0 ok write {:value \"a\" :version 1}\n1 invoke read nil\n1 ok read ";
    check(&format!("{stored}{{:value \"a\" :version 1}}"), "valid");
    check(&format!("{stored}nil"), "invalid");
    let counted =
        "0 invoke append a\n0 ok append 1\n0 invoke append b\n0 ok append 2\n1 invoke read nil\n1 ok read ";
    check(&format!("{counted}[a b]"), "valid");
    check(&format!("{counted}[b]"), "invalid");
    let actual = "0 invoke write 5\n0 ok write true\n1 invoke read nil\n1 ok read ";
    check(&format!("{actual}5"), "valid");
    check(&format!("{actual}nil"), "invalid");
}

#[test]
fn the_answers_of_increments_are_amounts_or_counts() {
    check("0 invoke add nil\n0 ok add 3\n0 invoke read nil\n0 ok read 3", "valid");
    check(
        "0 invoke add nil\n0 ok add 1\n0 invoke add nil\n0 ok add 2\n0 invoke read nil\n0 ok read 2",
        "valid",
    );
    check(
        "0 invoke add 5\n0 ok add 5\n0 invoke add 5\n0 ok add 10\n0 invoke read nil\n0 ok read 10",
        "valid",
    );
}

#[test]
fn a_value_that_nobody_knows_may_be_any_one_value() {
    let write =
        "0 invoke write nil\n0 info write nil\n1 invoke read nil\n1 ok read 5\n1 invoke read nil\n1 ok read ";
    check(&format!("{write}5"), "valid");
    check(&format!("9 invoke write 1\n9 ok write 1\n{write}6"), "invalid");
    let known = write.replace("info write nil", "info write 5");
    check(&format!("9 invoke write 1\n9 ok write 1\n{known}5"), "valid");
    let remove = "0 invoke add 7\n0 ok add 7\n0 invoke add 8\n0 ok add 8\n1 invoke remove nil\n1 info remove nil\n0 invoke read nil\n0 ok read ";
    check(&format!("{remove}[7]"), "valid");
    check(&format!("{remove}[]"), "invalid");
    let append = "0 invoke append 1\n0 ok append 1\n1 invoke append nil\n1 info append nil\n0 invoke append 2\n0 ok append 2\n0 invoke read nil\n0 ok read ";
    for (read, expected) in
        [("[1 2]", "valid"), ("[1 9 2]", "valid"), ("[9 1 2]", "invalid"), ("[1 8 9 2]", "invalid")]
    {
        check(&format!("{append}{read}"), expected);
    }
    let cas = "0 invoke write 1\n0 ok write 1\n1 invoke cas nil\n1 info cas nil\n0 invoke read nil\n0 ok read 4\n0 invoke read nil\n0 ok read ";
    check(&format!("{cas}4"), "valid");
    check(&format!("{cas}1"), "invalid");
    let push =
        "0 invoke push nil\n0 info push nil\n1 invoke pop nil\n1 ok pop 3\n1 invoke pop nil\n1 ok pop ";
    check(&format!("{push}nil"), "valid");
    check(&format!("{push}3"), "invalid");
    let txn = "1 invoke txn [[:w x 1] [:w y 1]]\n1 ok txn [[:w x 1] [:w y 1]]\n0 invoke txn nil\n0 info txn nil\n1 invoke txn [[:r x nil] [:r y nil]]\n1 ok txn [[:r x 3] [:r y 4]]\n1 invoke txn [[:r x nil] [:r y nil]]\n1 ok txn ";
    check(&format!("{txn}[[:r x 3] [:r y 4]]"), "valid");
    check(&format!("{txn}[[:r x 5] [:r y 4]]"), "invalid");
}

#[test]
fn a_key_may_stand_only_in_the_answer() {
    let write = "0 invoke write nil\n0 ok write [3 5]\n1 invoke read [3 nil]\n1 ok read ";
    check(&format!("{write}[3 5]"), "valid");
    check(&format!("{write}[3 nil]"), "invalid");
    let cas = "0 invoke write [3 1]\n0 ok write [3 1]\n0 invoke cas [3 1 2]\n0 ok cas [3 1 2]\n1 invoke read [3 nil]\n1 ok read ";
    check(&format!("{cas}[3 2]"), "valid");
    check(&format!("{cas}[3 1]"), "invalid");
}

#[test]
fn an_operation_without_a_key_belongs_to_every_object() {
    let writes = "0 invoke write [3 5]\n0 ok write [3 5]\n0 invoke write [4 5]\n0 ok write [4 5]\n1 invoke write 6\n1 ok write 6\n";
    let read = |key: u32, value: u32| format!("1 invoke read [{key} nil]\n1 ok read [{key} {value}]\n");
    check(&format!("{writes}{}{}", read(3, 6), read(4, 6)), "valid");
    check(&format!("{writes}{}{}", read(3, 6), read(4, 5)), "invalid");
}

#[test]
fn pairs_beside_reads_without_a_key_are_values() {
    let set = "0 invoke add [0 1]\n0 ok add [0 1]\n1 invoke read nil\n1 ok read ";
    check(&format!("{set}#{{[0 1]}}"), "valid");
    check(&format!("{set}#{{}}"), "invalid");
    check(&format!("0 invoke add 5\n0 ok add 5\n{set}[5 [0 1]]"), "valid");
    let (verdict, said) = judged(&history(&format!("{set}#{{}}")), Pairs::Recognised);
    assert_eq!(verdict, "invalid");
    assert!(said[0].contains("--pairs keys"), "{said:?}");
    assert_eq!(judged(&history(&format!("{set}#{{1}}")), Pairs::Keys).0, "valid");
    let register = "0 invoke write [0 1]\n0 ok write [0 1]\n0 invoke write [1 1]\n0 ok write [1 1]\n1 invoke read nil\n1 ok read [0 1]";
    assert_eq!(judged(&history(register), Pairs::Recognised).0, "valid", "each read says its key");
    assert_eq!(judged(&history(register), Pairs::Values).0, "invalid", "the register holds [1 1]");
}

#[test]
fn a_register_may_start_with_any_value() {
    let read = |value: &str| format!("0 invoke read nil\n0 ok read {value}\n");
    let write = |value: &str| format!("1 invoke write {value}\n1 ok write {value}\n");
    check(&(read("0") + &write("3") + &write("0")), "valid");
    check(&(read("0") + &write("3") + &read("0")), "invalid");
    check(&(read("0") + &read("1") + &write("3")), "invalid");
    check("0 invoke write 5\n0 fail write 5\n1 invoke read nil\n1 ok read 0", "valid");
    check("0 invoke write 5\n1 invoke read nil\n1 ok read 0\n0 ok write 5", "valid");
    check(
        "0 invoke write 5\n0 info write 5\n1 invoke read nil\n1 ok read 0\n1 invoke read nil\n1 ok read 5",
        "valid",
    );
    check("0 invoke cas [0 3]\n0 ok cas [0 3]\n1 invoke cas [3 0]\n1 ok cas [3 0]", "valid");
    let (_, said) = judged(&history(&(read("0") + &write("3") + &write("0"))), Pairs::Recognised);
    assert_eq!(said, [" starts as 0"]);
    let filled = "0 invoke read [1 nil]\n0 ok read [1 95]\n0 invoke read [4 nil]\n0 ok read [4 98]\n0 invoke write [4 1]\n0 ok write [4 1]";
    let (verdict, said) = judged(&history(filled), Pairs::Recognised);
    assert_eq!(
        (verdict, &said[..]),
        ("valid", &["1 starts as 95".to_owned(), "4 starts as 98".to_owned()][..])
    );
    let txn = "0 invoke txn [[:r x nil] [:r y nil]]\n0 ok txn [[:r x 1] [:r y 2]]\n0 invoke txn [[:w x 3] [:r y nil]]\n0 ok txn [[:w x 3] [:r y ";
    check(&format!("{txn}2]]"), "valid");
    check(&format!("{txn}1]]"), "invalid");
}

#[test]
fn the_proof_is_about_the_value_that_the_register_started_with() {
    let text = history(
        "0 invoke cas [4 0]\n0 ok cas [4 0]\n0 invoke write 4\n0 ok write 4\n1 invoke write 0\n1 ok write 0\n2 invoke cas [4 2]\n2 ok cas [4 2]",
    );
    let history = histories::format::read(text.as_bytes(), "history.edn", Format::Edn).unwrap().history;
    let (report, starts) = Linearizable::new(ModelName::CasRegister)
        .judge_from_any_start(&history, &Limits::default())
        .expect("the model fits");
    let Verdict::Invalid(anomalies) = report.verdict else { panic!("one write was ignored") };
    assert!(anomalies[0].ops.contains(&histories::journal::Index(6)), "{anomalies:?}");
    assert_eq!(starts[0].1, serde_json::json!(4));
}

#[test]
fn a_drain_may_record_its_dequeues_on_their_own() {
    let drain = "0 invoke enqueue 1\n0 ok enqueue 1\n0 invoke drain nil\n0 invoke dequeue nil\n0 ok dequeue 1\n0 invoke dequeue nil\n0 fail dequeue :exhausted\n0 ok drain :exhausted";
    check(drain, "valid");
    check(&format!("1 invoke enqueue 2\n1 ok enqueue 2\n{drain}"), "invalid");
}

#[test]
fn transactions_may_append_and_have_no_name() {
    let text = "{:type :invoke, :value [[:w :x 1] [:w :y 1]], :process 0, :index 1}\n{:type :ok, :value [[:w :x 1] [:w :y 1]], :process 0, :index 2}\n";
    assert_eq!(judged(text, Pairs::Recognised).0, "valid");
    let append = "0 invoke txn [[:append 3 1] [:append 5 2]]\n0 ok txn [[:append 3 1] [:append 5 2]]\n0 invoke txn [[:r 3 nil] [:r 5 nil]]\n0 ok txn ";
    check(&format!("{append}[[:r 3 [1]] [:r 5 [2]]]"), "valid");
    check(&format!("{append}[[:r 3 [1]] [:r 5 []]]"), "invalid");
}
