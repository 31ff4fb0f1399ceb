//! Histories that people bring: directories, archives, and lists of them with files that are no histories.

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::home::{Ended, Home, items};

const VALID: &str =
    "{:type :invoke, :f :write, :value 7, :process 3}\n{:type :ok, :f :write, :value 7, :process 3}\n";

const LINES: &str = "3\t:invoke\t:write\t7\n3\t:ok\t:write\t7\n";

#[test]
fn the_directory_of_a_jepsen_run_is_checked_verified_and_converted() {
    let directory = Home::with(&[("run/history.txt", LINES), ("run/results.edn", "{:valid? true}")]);
    let reason = "run/history.txt line 1: read, because there is no journal.jsonl or history.edn";
    directory.run("check run").prints(0, &["VALID  run/history.txt", reason]);
    directory.run("verify run").prints(0, &["HOLDS  run/history.txt"]);
    directory.run("convert run --to edn").prints(0, &[":write"]).complains(0, &[reason]);
}

#[test]
fn a_file_of_an_archive_has_its_certificate_beside_the_archive() {
    let directory = Home::with(&[("1/history.edn", VALID), ("2/history.edn", VALID)]);
    let packed = Command::new("tar").args(["-czf", "runs", "1", "2"]).current_dir(directory.path()).status();
    assert!(packed.expect("tar is installed").success());
    let several =
        "runs: there are 2 histories, 1/history.edn, 2/history.edn; choose one like runs/1/history.edn";
    directory.run("check runs").complains(254, &[several]);
    directory.run("check runs/2/history.edn").prints(0, &["runs.2.history.edn.certificate"]);
    directory.run("verify runs/2/history.edn").prints(0, &["HOLDS"]);
    let args = ["check", "runs/2/history.edn", "--certificate", "runs"];
    directory.call(&args).complains(254, &["runs is the history itself"]);
}

#[test]
fn expected_verdicts_go_on_after_a_file_that_is_refused() {
    let list =
        "file\tverdict\n# collected by hand\n\npage\trefused\tsaved by mistake\nlost.edn\tok\na.edn\tok\n";
    let directory =
        Home::with(&[("page", "<html></html>"), ("a.edn", VALID), ("list", list), ("typo", "a.edn\tko\n")]);
    let words = ["lost.edn: expected valid, found refused", "2 of 3 histories are as expected"];
    directory.run("check --expect list").prints(254, &words).complains(254, &["No such file"]);
    directory.run("check --expect typo").complains(254, &["typo line 1: \"ko\" is not one of"]);
}

#[test]
fn a_converted_history_may_start_with_a_value_only_if_its_source_may() {
    let directory = Home::with(&[("a.txt", &format!("3\t:invoke\t:read\tnil\n3\t:ok\t:read\t5\n{LINES}"))]);
    directory.run("check a.txt").prints(0, &["as register", "--initial"]);
    directory.run("convert a.txt --to jsonl open.jsonl").prints(0, &[]);
    directory.run("check open.jsonl").prints(0, &["--initial"]);
    directory.write("run.jsonl", &directory.read("open.jsonl").replace(r#"{"initial":"unknown"}"#, "null"));
    directory.run("convert run.jsonl --to jsonl again.jsonl").prints(0, &[]);
    directory.run("check again.jsonl").prints(1, &["phantom"]);
}

/// Checks the history that `text` is, through a pipe.
fn through_pipe(home: &Home, text: &[u8], options: &str) -> Ended {
    let mut command = home.command(&format!("check /dev/stdin --certificate none {options}"));
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().expect("the program can be started");
    child.stdin.take().expect("it is piped").write_all(text).expect("the program reads it");
    Ended::with(child.wait_with_output().expect("the program ends"))
}

fn done(f: &str, value: &str) -> String {
    ["invoke", "ok"].map(|kind| format!("{{:type :{kind}, :f :{f}, :process 0, :value {value}}}\n")).concat()
}

#[test]
fn every_kind_of_history_has_the_same_verdicts_through_a_pipe() {
    let stale = done("txn", "[[:w :a 1] [:w :b 1]]")
        + &done("txn", "[[:w :a 2] [:w :b 2]]")
        + &done("read", "[:a 1]");
    let bank = done("read", "{0 5, 1 5}") + &done("transfer", "{:amount 1}") + &done("read", "{0 4, 1 5}");
    let etcd = r#"{"ClientId":1,"Input":{"Range":{"Start":"a"}},"Call":1,"Output":{"Range":{},"Revision":1},"Return":2}"#;
    for (text, options, codes) in [
        (stale.as_str(), "--consistency serializable,strong-serializable", &["valid", "invalid"][..]),
        (&stale, "--model rw-register", &["invalid"]),
        (&bank, "", &["invalid"]),
        ("w 1 1\nw 2 1\n=====\nr 1 1\nw 1 2\nr 1 1\n", "--consistency read-committed", &["invalid"]),
        (etcd, "", &["valid"]),
    ] {
        let home = Home::with(&[("history", text)]);
        let options = format!("{options} --json");
        for ended in
            [home.run(&format!("check history {options}")), through_pipe(&home, text.as_bytes(), &options)]
        {
            let verdicts: Vec<Value> = items(&ended.json()).map(|answer| answer["verdict"].clone()).collect();
            assert_eq!(verdicts, codes, "{text}");
        }
    }
}

#[test]
fn no_control_character_of_a_history_is_printed() {
    let hidden = "\u{1b}[8m";
    let quoted = "\"\\u001b[8m\"";
    let texts = [
        format!(
            "w {hidden}k 1\nw 2 {hidden}\n-----\nw {hidden}k 2\nw 2 2\n=====\nr {hidden}k 2\nr 2 {hidden}\n"
        ),
        format!("w 1 1\n{hidden}\n"),
        done("txn", &format!("[[:r {quoted} {quoted}] [:w 1 1]]"))
            .replace(":process 0", &format!(":process {quoted}")),
        done("txn", &format!("[[:append {quoted} {quoted}] [:r {quoted} []]]")),
        done("write", &format!("[{quoted} {quoted}]")) + &done("read", &format!("[{quoted} nil]")),
        done("read", &format!("[{quoted} {quoted}]")),
        done("read", "{0 1}")
            + &done("transfer", "{}")
            + &done("read", &format!("{{{quoted} 1}}"))
            + &done("read", quoted),
    ];
    for text in texts {
        let home = Home::with(&[("history", &text)]);
        let ended = Ended::of(home.command("check history").env("CLICOLOR_FORCE", "1"));
        let printed = ended.out + &ended.err;
        assert!(printed.contains("[8m") && !printed.contains(hidden), "{printed:?}");
    }
}

#[test]
fn deep_nesting_is_refused() {
    for opening in ["^", "[", "#a ", "#_"] {
        let text =
            done("txn", "[[:w :a 1] [:w :b 1]]") + &format!("{{:value {}1}}\n", opening.repeat(200_000));
        Home::with(&[("history", &text)]).run("check history").complains(254, &["line 3"]);
    }
}

#[test]
fn an_option_without_an_effect_is_named() {
    let home = Home::with(&[("a.edn", VALID)]);
    home.run("check a.edn --negative-balances").prints(0, &["--negative-balances has no effect"]);
    home.run("check a.edn --model etcd").complains(254, &["not requests to etcd"]);
}
