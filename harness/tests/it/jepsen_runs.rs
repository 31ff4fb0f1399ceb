//! `check` on the runs of Jepsen and Maelstrom: it finds their workloads and consistency models, and judges them by the shipped rules.

use std::process::Command;

use crate::home::Home;

/// Operations that follow each other, each as its process, name, argument and answer. A name that ends with `!` is a final operation.
fn edn(operations: &[(u32, &str, &str, &str)]) -> String {
    let events = |(process, f, argument, answer): &(u32, &str, &str, &str)| {
        let f = f.replace('!', ", :final? true");
        let event = |kind, value| format!("{{:type :{kind}, :process {process}, :f :{f}, :value {value}}}\n");
        event("invoke", argument) + &event("ok", answer)
    };
    operations.iter().map(events).collect()
}

fn log(arguments: &str) -> String {
    format!("INFO [main] jepsen.core: Command line:\nlein run test {arguments}\n")
}

#[test]
fn the_names_of_operations_choose_a_shipped_workload() {
    let broadcast = |last| {
        edn(&[
            (0, "read", "nil", "[]"),
            (0, "broadcast", "1", "1"),
            (1, "read", "nil", "[]"),
            (1, "read!", "nil", last),
            (0, "read!", "nil", "[1]"),
        ])
    };
    let echo = |answer| edn(&[(0, "echo", "\"a\"", answer)]);
    let home = Home::with(&[
        ("kept.edn", &broadcast("[1]")),
        ("lost.edn", &broadcast("[]")),
        ("ids.edn", &edn(&[(0, "generate", "nil", "41"), (1, "generate", "nil", "41")])),
        ("echo.edn", &echo("{:type \"echo_ok\", :echo \"a\"}")),
        ("garbled.edn", &echo("{:type \"echo_ok\", :echo \"b\"}")),
    ]);
    let note = "the workload is broadcast, according to the names of the operations";
    home.run("check kept.edn --consistency eventual").prints(0, &["of the workload broadcast", note]);
    home.run("convert kept.edn --rename broadcast=add --to jsonl")
        .complains(0, &[":final? marks are not converted"]);
    home.run("check lost.edn").prints(1, &["lacks 1 of 1 acknowledged values"]);
    home.run("check kept.edn --consistency linearizable").complains(254, &["its own rules", "--rename"]);
    home.run("check kept.edn --rename broadcast=add").prints(1, &["as set"]);
    assert_eq!(
        home.run("check ids.edn --json").prints(1, &["both returned 41"]).json()[0]["workload"],
        "unique-ids"
    );
    home.run("check echo.edn").prints(0, &["of the workload echo"]);
    home.run("check garbled.edn").prints(1, &["instead of"]);
}

#[test]
fn a_kafka_history_shows_the_anomalies_of_its_logs() {
    let send = |process, call, answer| (process, "txn", call, answer);
    let history = edn(&[
        send(0, "[[:send \"a\" 1]]", "[[:send \"a\" [0 1]]]"),
        send(1, "[[:send \"a\" 2]]", "[[:send \"a\" [0 2]]]"),
        (2, "poll", "[[:poll]]", "[[:poll {\"a\" [[0 2]]}]]"),
    ]);
    let home = Home::with(&[("h.edn", &history)]);
    home.run("check h.edn").prints(1, &["of the workload kafka", "inconsistent-offsets"]);
    home.run("check h.edn --json").prints(1, &["inconsistent-offsets"]);
}

#[test]
fn without_marks_and_times_the_last_read_of_each_process_is_final() {
    let lines = "0 :invoke :broadcast 1\n0 :ok :broadcast 1\n1 :invoke :read nil\n1 :ok :read []\n";
    let home = Home::with(&[
        ("lost.txt", lines),
        ("kept.txt", &format!("{lines}1 :invoke :read nil\n1 :ok :read [1]\n")),
        ("unread.txt", &format!("{lines}1 :invoke :read nil\n1 :fail :read nil :timeout\n")),
        ("cut.log", &format!("INFO jepsen.core: Running test:\n{lines}")),
    ]);
    home.run("check lost.txt").prints(1, &["no read is marked with :final?"]);
    home.run("check kept.txt").prints(0, &[]);
    home.run("check unread.txt cut.log").prints(2, &[]).omits(&["VALID"]);
}

#[test]
fn the_files_of_a_run_name_its_workload() {
    let counter = edn(&[(0, "add", "5", "5"), (1, "read", "nil", "0"), (1, "read", "nil", "5")]);
    let home = Home::with(&[
        ("bare/history.edn", &counter),
        ("g-counter/1/history.edn", &counter),
        ("logged/history.edn", &counter),
        ("logged/jepsen.log", &log("-w pn-counter --bin ./counter")),
        ("judged/history.edn", &counter),
        ("judged/results.edn", "{:workload {:valid? true, :final-reads (5), :acceptable ([5 5])}}"),
    ]);
    home.run("check bare").prints(1, &["as counter"]);
    home.run("check bare --workload g-counter").prints(0, &["of the workload g-counter"]);
    home.run("check g-counter").prints(0, &["g-counter, according to the name of its directory"]);
    home.run("check g-counter --consistency linearizable").prints(1, &["as counter"]);
    home.run("check judged").prints(0, &["pn-counter, according to results.edn"]);
    let packed = Command::new("tar").args(["-czf", "run.tgz", "logged"]).current_dir(home.path()).status();
    assert!(packed.expect("tar is installed").success());
    home.run("check run.tgz").prints(0, &["pn-counter, according to the command line in jepsen.log"]);
}

#[test]
fn the_log_of_a_run_names_its_consistency_and_its_initial_state() {
    let stale = edn(&[
        (0, "txn", "[[:w 1 1] [:w 2 1]]", "[[:w 1 1] [:w 2 1]]"),
        (1, "txn", "[[:r 1 nil]]", "[[:r 1 nil]]"),
    ]);
    let home = Home::with(&[
        ("txn/history.edn", &stale),
        ("lin-kv/1/history.edn", &edn(&[(0, "read", "[0 nil]", "[0 3]"), (0, "write", "[0 1]", "[0 1]")])),
    ]);
    home.run("check txn").prints(1, &[]);
    home.write("txn/jepsen.log", &log("--consistency-models read-committed"));
    home.run("check txn").prints(0, &["the consistency is read-committed, according to the command line"]);
    home.run("check txn --consistency strict-serializable").prints(1, &[]);
    home.write("txn/jepsen.log", &log("--consistency-models mostly-right"));
    home.run("check txn").complains(254, &["unknown consistency `mostly-right`", "--consistency"]);
    home.run("check lin-kv").prints(1, &["so the store starts empty"]);
    home.run("check lin-kv --initial 3").prints(0, &[]);
}

#[test]
fn unknown_operations_can_be_skipped_renamed_or_judged_by_a_file() {
    let history = edn(&[
        (0, "insert", "1", "1"),
        (0, "stats", "nil", "7"),
        (1, "read", "nil", "[1]"),
        (0, "stats", "nil", "6"),
    ]);
    let rules = "[operations.insert]\n[operations.read]\n[operations.stats]\n[[rules]]\ngrows = 'stats'";
    let home = Home::with(&[("h.edn", &history), ("own.toml", rules)]);
    home.run("check h.edn")
        .complains(254, &["unknown function `insert`", "--rename", "--skip", "--workload"]);
    home.run("check h.edn --rename insert=add --skip stats,stat")
        .prints(0, &["line 3: skipped 4 events of `stats`", "there is no operation `stat` to skip"]);
    home.run("verify h.edn --rename insert=add --skip stats").prints(0, &["HOLDS"]);
    home.run("check h.edn --rename insert=add --skip stats,read").prints(0, &["1 operation"]);
    home.run("check h.edn --workload own.toml").prints(1, &["returned 6 although"]);
    home.run("check h.edn --workload g-set").complains(254, &["has no operation `insert`"]);
}

#[test]
fn strings_that_stand_for_numbers_get_a_warning() {
    let broadcast = |read| edn(&[(0, "broadcast", "0", "0"), (0, "read!", "nil", read)]);
    let home = Home::with(&[("strings.edn", &broadcast("[\"0\"]")), ("numbers.edn", &broadcast("[0]"))]);
    home.run("check strings.edn")
        .prints(0, &["warning: `read` returned the string \"0\" where numbers were sent"]);
    assert_eq!(home.run("check numbers.edn --json").json()[0]["warnings"], serde_json::json!([]));
}

#[test]
fn lone_carriage_returns_and_a_log_without_a_model_are_named() {
    let history = "0\t:invoke\t:txn\t[[:append 1 7]]\r0\t:ok\t:txn\t[[:append 1 7]]\r\
        1\t:invoke\t:txn\t[[:r 1 nil]]\r1\t:ok\t:txn\t[[:r 1 []]]\r";
    let home = Home::with(&[
        ("cr/history.txt", history),
        ("empty/history.txt", &history.replace('\r', "\n")),
        ("empty/jepsen.log", ""),
    ]);
    home.run("check cr/history.txt").complains(254, &["its lines end with lone carriage returns"]);
    home.run("check empty/history.txt").prints(1, &["jepsen.log names no consistency model"]);
}
