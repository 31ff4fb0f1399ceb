//! Histories of transactions on the command line, and the workload that makes them.

use std::process::Command;

use crate::home::{Ended, Home, contains};

/// Two transactions that missed each other's writes.
const WRITE_SKEW: &str = "\
{:type :invoke, :f :txn, :process 0, :value [[:r 1 nil] [:append 2 7]]}
{:type :invoke, :f :txn, :process 1, :value [[:r 2 nil] [:append 1 8]]}
{:type :ok, :f :txn, :process 0, :value [[:r 1 []] [:append 2 7]]}
{:type :ok, :f :txn, :process 1, :value [[:r 2 []] [:append 1 8]]}
{:type :invoke, :f :txn, :process 2, :value [[:r 1 nil] [:r 2 nil]]}
{:type :ok, :f :txn, :process 2, :value [[:r 1 [8]] [:r 2 [7]]]}
";

fn check(text: &str, name: &str, options: &str) -> Ended {
    Home::with(&[(name, text)]).run(&format!("check {name} {options}"))
}

/// The call and the success of an operation.
fn done(process: u64, f: &str, value: &str) -> String {
    ["invoke", "ok"]
        .map(|kind| format!("{{:type :{kind}, :f :{f}, :process {process}, :value {value}}}\n"))
        .concat()
}

/// A transfer between two reads of all accounts, the second with these `balances`.
fn bank(balances: &str) -> String {
    let transfer = done(1, "transfer", "{:from 0, :to 1, :amount 1}");
    [done(0, "read", "{0 7, 1 3}"), transfer, done(0, "read", balances)].concat()
}

#[test]
fn a_write_skew_keeps_snapshots_and_is_explained() {
    check(WRITE_SKEW, "history.edn", "--consistency snapshot-isolation").prints(0, &[]);
    let message = [
        "keeps     strong-snapshot-isolation",
        "breaks    repeatable-read",
        "G2-item",
        "Write skew",
        "T1   event 0 of client 0: read 1 = [], append 7 to 2",
        "T1 read 1 before T2 appended 8 to it",
        "T2 read 2 before T1 appended 7 to it",
    ];
    check(WRITE_SKEW, "history.edn", "--consistency serializable").prints(1, &message);
    let judged = &check(WRITE_SKEW, "history.edn", "--json").json()[0];
    assert_eq!(judged["consistency"], "strict-serializable", "{judged}");
    assert_eq!(judged["anomalies"][0]["kind"], "write-skew", "{judged}");
}

#[test]
fn a_value_that_nobody_wrote_is_a_phantom_in_a_run_and_a_stated_assumption_elsewhere() {
    for read in ["42", "[42]"] {
        let value = format!(r#""process":0,"f":"txn","key":"k","value":[["r","x",{read}],["r","y",null]]"#);
        let write = r#""process":0,"f":"txn","key":"k","value":[["append","z",1],["append","z",2]]"#;
        let write = if read == "42" { write.replace("append", "w") } else { write.to_owned() };
        let events = [("invoke", &value), ("ok", &value), ("invoke", &write), ("ok", &write)];
        let line =
            |(i, (kind, rest)): (u32, _)| format!("{{\"i\":{i},\"t\":{i},\"type\":\"{kind}\",{rest}}}\n");
        let events: String = (0..).zip(events).map(line).collect();
        let journal = |test: &str| format!("{{\"format\":1,\"test\":{test}}}\n{events}");
        let level = "--consistency read-committed";
        check(&journal("{}"), "journal.jsonl", level).prints(1, &["phantom"]);
        check(&journal(r#"{"initial":"unknown"}"#), "journal.jsonl", level).prints(0, &["such as 42 of x"]);
    }
}

#[test]
fn lists_that_differ_because_an_element_is_gone_show_a_loss() {
    let history = |last: &str| {
        let values = ["[:append 1 7] [:append 2 9]", "[:r 1 [7]]", "[:append 1 8]", last];
        values.map(|value| done(0, "txn", &format!("[{value}]"))).concat()
    };
    check(&history("[:r 1 [8]]"), "history.edn", "--json")
        .prints(1, &["lost-append", "read 7 in 1", "without it"]);
    let swapped = check(&history("[:r 1 [8 7]]"), "history.edn", "--json");
    // Nobody missed a write.
    swapped.prints(1, &["reordered", "another element", "G0-process"]).omits(&["G-nonadjacent"]);
}

#[test]
fn the_page_draws_the_cycle() {
    let home = Home::with(&[("history.edn", WRITE_SKEW)]);
    home.run("check history.edn --report page.html").prints(1, &[]);
    let drawn =
        ["<li class=\"proof\">append 7 to 2</li>", "<p>T1 read 1 before T2 appended 8 to it (rw)</p>"];
    contains(&home.read("page.html"), &drawn);
}

#[test]
fn the_order_of_a_valid_history_is_verified_without_the_judge() {
    let valid = WRITE_SKEW.replace(":process 1, :value [[:r 2 []]", ":process 1, :value [[:r 2 [7]]");
    let home = Home::with(&[("history.edn", &valid)]);
    home.run("check history.edn").prints(0, &["certificate verified"]);
    home.run("verify history.edn").begins(0, "HOLDS");
}

#[test]
fn a_weaker_level_has_a_certificate_too_and_a_changed_one_is_refused() {
    let home = Home::with(&[("history.edn", WRITE_SKEW)]);
    home.run("check history.edn --consistency snapshot-isolation --certificate proof")
        .prints(0, &["certificate verified"]);
    home.run("verify history.edn proof").prints(0, &["3 transactions keep snapshot-isolation"]);
    home.write("proof", &home.read("proof").replace("\"snapshots\":[0,0,2]", "\"snapshots\":[0,1,2]"));
    home.run("verify history.edn proof").begins(1, "DOES NOT HOLD");
}

#[test]
fn sessions_without_times_are_read() {
    let lost = "w 0 0\n=====\nr 0 0\nw 0 1\n=====\nr 0 0\nw 0 2\n";
    check(lost, "history.txt", "--consistency snapshot-isolation")
        .prints(1, &["lost-update", "keeps     causal"]);
}

#[test]
fn bank_accounts_keep_their_total() {
    assert_eq!(check(&bank("{0 6, 1 4}"), "bank.edn", "").code, 0);
    assert_eq!(check(&bank("{0 6, 1 5}"), "bank.edn", "").code, 1);
    assert_eq!(check(&bank("{0 11, 1 -1}"), "bank.edn", "").code, 1);
    assert_eq!(check(&bank("{0 11, 1 -1}"), "bank.edn", "--negative-balances").code, 0);
}

#[test]
fn expected_verdicts_are_those_of_a_plain_check() {
    let home = Home::with(&[("bank.edn", &bank("{0 6, 1 5}")), ("skew.edn", WRITE_SKEW)]);
    home.write("all.tsv", "bank.edn\tillegal\nskew.edn\tillegal\n");
    home.run("check --expect all.tsv").prints(0, &["2 of 2 histories are as expected"]);
}

#[test]
#[ignore = "long"]
fn our_systems_carry_out_transactions() {
    let line = "run --world sim --workload txn --nemesis partition,kill --time-limit 3s --seed 5 --rate 300";
    for system in ["pb", "vr", "paxos", "rsm"] {
        Home::new().run(&format!("{line} --system {system}")).prints(0, &["strict-serializable: valid"]);
    }
}

#[test]
fn transactions_that_all_failed_show_nothing() {
    assert_eq!(check(&WRITE_SKEW.replace(":ok", ":fail"), "history.edn", "").code, 2);
}

#[test]
fn transactions_of_one_access_may_stand_beside_others_in_a_file_that_is_not_plain() {
    let titled = format!("Write skew\n{WRITE_SKEW}{}", done(3, "txn", "[[:append 3 9]]"));
    assert_eq!(check(&titled, "history.edn", "--consistency serializable").code, 1);
}

#[test]
fn a_history_has_its_verdict_in_a_directory_and_in_an_archive() {
    let bank = bank("{0 6, 1 4}");
    for (text, message) in [(WRITE_SKEW, "G2-item"), (&bank, "10 together")] {
        let home = Home::with(&[("run/history.edn", text)]);
        Ended::of(Command::new("tar").args(["-czf", "run.tgz", "run"]).current_dir(home.path()))
            .prints(0, &[]);
        for path in ["run", "run.tgz", "run.tgz/run/history.edn"] {
            home.run(&format!("check {path} --consistency snapshot-isolation")).prints(0, &[message]);
        }
        if text == WRITE_SKEW {
            home.run("verify run.tgz").prints(0, &["HOLDS"]);
        }
    }
}

#[test]
fn a_register_that_holds_maps_is_no_bank() {
    let history = [done(0, "write", "{:a 1}"), done(0, "write", "{:a 2}"), done(0, "read", "{:a 1}")];
    check(&history.concat(), "history.edn", "").prints(1, &["register"]);
}

#[test]
fn a_history_without_a_commit_keeps_no_level() {
    let ended = check(&WRITE_SKEW.replace(":ok", ":fail"), "history.edn", "--json");
    assert!(
        !ended.prints(2, &["no transaction that committed"]).json()[0].to_string().contains("\"keeps\":[\"")
    );
}
