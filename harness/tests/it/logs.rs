//! `check` on Jepsen's and Maelstrom's histories of Kafka-style logs.

use serde_json::json;

use crate::home::Home;

/// A `history.txt` in which the final poll has the `result`.
fn text(result: &str) -> String {
    let events = [
        "0 :invoke :send [[:send \"a\" 1]]",
        "0 :ok :send [[:send \"a\" [0 1]]]",
        "1 :invoke :poll [[:poll]]",
        "1 :ok :poll [[:poll {\"a\" [[0 1]]}]]",
        "0 :invoke :send [[:send \"a\" 2]]",
        "0 :ok :send [[:send \"a\" [1 2]]]",
        "0 :invoke :crash nil",
        "0 :info :crash nil",
        "1 :invoke :poll [[:poll]]",
    ];
    format!("{}\n1 :ok :poll [[:poll {result}]]\n", events.join("\n"))
}

/// The same as a `history.edn`.
fn edn(result: &str) -> String {
    let event = |line: &str| {
        let [process, kind, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        format!("{{:process {process}, :type {kind}, :f {f}, :value {value}}}\n")
    };
    text(result).lines().map(event).collect()
}

#[test]
fn anomalies_of_logs_have_jepsens_names() {
    let allowing = "[[rules]]\nkafka = { generate = 'assign', allow = ['duplicate'] }";
    let home = Home::with(&[("twice.edn", &edn("{\"a\" [[1 2] [2 2]]}")), ("allowing.toml", allowing)]);
    home.run("check twice.edn").prints(1, &["found 1 duplicate", "duplicate: in log a", "send a 2 at 1"]);
    let named = json!([{"name": "duplicate", "kind": "duplicate-append", "count": 1, "ops": [4, 8]}]);
    assert_eq!(home.run("check twice.edn --json").prints(1, &[]).json()[0]["named_anomalies"], named);
    home.run("check twice.edn --workload allowing.toml").prints(0, &[]);
}

#[test]
fn the_results_of_final_polls_may_be_only_in_the_text_file() {
    let home = Home::with(&[
        ("alone.edn", &edn("")),
        ("history.edn", &edn("")),
        ("history.txt", &text("{\"a\" [[1 2]]}")),
    ]);
    home.run("check alone.edn").prints(2, &["acknowledged messages in no recorded result: 1"]);
    home.run("check history.edn").prints(0, &["so history.txt is judged"]);
}
