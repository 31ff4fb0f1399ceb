//! Tests the command line as scripts use it: names, errors, exit codes. No test here starts a cluster.

use std::fs;

use crate::home::{Ended, Home, contains, items, text};

const BAD_ARGUMENTS: i32 = 254;
const HARNESS_FAILURE: i32 = 255;

const RUN_PB: &str = "run --system pb --workload append --progress none";

/// How the command `line` ends. It must write nothing.
#[track_caller]
fn without_trace(line: &str) -> Ended {
    let home = Home::new();
    let ended = home.run(line);
    assert!(home.is_empty(), "{line} left something behind");
    ended
}

/// Checks that `run` refuses these options in one sentence with `words`.
#[track_caller]
fn refused(options: &str, words: &[&str]) {
    without_trace(&format!("{RUN_PB} {options}")).expect_sentence(BAD_ARGUMENTS, words);
}

#[test]
#[ignore = "long"]
fn one_known_bug_is_searched_for_by_its_name() {
    let home = Home::new();
    let found = home.run("campaign --flaws --system pb --flaw pb-append-dedup-not-atomic");
    found.prints(0, &["1 of 1 flaws caught"]);
    let unknown = home.run("campaign --flaws --system pb --flaw pb-nothing");
    unknown.complains(BAD_ARGUMENTS, &["--flaw pb-nothing"]);
}

#[test]
fn the_error_for_an_unknown_name_lists_the_known_names_and_the_nearest() {
    let system = without_trace("run --system pbb --workload append");
    system.expect_sentence(BAD_ARGUMENTS, &["\"pbb\"", "did you mean \"pb\""]);
    let workload = without_trace("run --system pb --workload apend");
    workload.expect_sentence(BAD_ARGUMENTS, &["\"apend\"", "did you mean \"append\"", "register"]);
    refused(
        "--nemesis partition,paus",
        &["\"paus\"", "did you mean \"pause\"", "kill-all", "minority-third"],
    );
    refused("--flaw vs-volatil", &["\"vs-volatil\"", "did you mean \"vs-volatile\"", "pb-get-local-read"]);
}

#[test]
fn the_error_for_an_unknown_way_to_answer_reads_lists_the_known_ways() {
    refused("--reads lease", &["pb", "has no read modes"]);
    for run in ["run", "run --world sim"] {
        let ended = without_trace(&format!("{run} --system vr --workload register --reads quorum"));
        ended.expect_sentence(BAD_ARGUMENTS, &["vr", "\"quorum\"", "log or lease"]);
    }
}

#[test]
#[ignore = "long"]
fn the_help_says_what_leases_rely_on() {
    for line in ["run --help", "list systems"] {
        without_trace(line).prints(0, &["lease", "clocks"]);
    }
}

#[test]
fn membership_changes_are_refused_for_a_system_with_fixed_members_and_not_in_all() {
    let words = ["nemesis \"membership\" cannot be applied to pb: its members do not change"];
    refused("--nemesis kill,membership", &words);
    refused("--world sim --nemesis membership", &words);
    refused("--nemesis grow", &["nemesis \"grow\" cannot be applied to pb"]);
}

#[test]
fn impossible_settings_are_refused_before_anything_starts() {
    for option in ["--nodes", "--runs", "--keys", "--ops-per-key", "--concurrency", "--rate"] {
        refused(&format!("{option} 0"), &[&format!("{option} 0")]);
    }
    for setting in ["--rate NaN", "--nodes 4000000000", "--time-limit 0s", "--nemesis-interval 0s"] {
        refused(setting, &[setting]);
    }
    refused("--rate=-1", &["--rate -1"]);
    refused("--nodes 51", &["--nodes 51", "50"]);
    refused("--concurrency 0n", &["--concurrency 0n"]);
    refused("--concurrency n2", &["--concurrency n2", "2n"]);
    refused("--concurrency 99999999999999999999n", &["--concurrency 99999999999999999999n"]);
}

#[test]
fn a_nemesis_that_needs_more_nodes_is_refused_before_anything_starts() {
    refused("--nodes 2 --nemesis minority-third", &["minority-third", "needs 4 nodes"]);
    refused("--nodes 1 --nemesis bridge", &["bridge", "needs 3 nodes"]);
    refused("--nemesis none,pause", &["none"]);
    refused("--nemesis pause --nemesis-interval 1ms", &["interval"]);
    refused("--nemesis pause --time-limit 10ms", &["time limit"]);
}

#[test]
fn packets_of_a_simulation_are_refused() {
    refused("--world sim --pcap", &["--pcap", "a simulated run has no packets", "messages.jsonl"]);
}

#[test]
fn an_invalid_duration_is_refused() {
    let home = Home::new();
    let check = |options: &[&str], words: &[&str]| {
        Ended::of(home.command(RUN_PB).args(options)).complains(BAD_ARGUMENTS, words);
        assert!(home.is_empty(), "{options:?} left something behind");
    };
    for option in ["--time-limit", "--nemesis-interval", "--recovery"] {
        check(&[option, "3 weeks"], &[option, "3 weeks", "unit"]);
        check(&[option, "soon"], &[option, "soon"]);
        check(&[option, "1000000h"], &[option, "1000000h", "days"]);
    }
    check(&["--seed=-1"], &["--seed"]);
    check(&["--world", "moon"], &["moon", "real"]);
}

#[test]
fn the_error_for_an_unknown_command_or_option_lists_the_known_ones() {
    let home = Home::new();
    home.run("runn").complains(BAD_ARGUMENTS, &["runn", "run"]);
    home.run("run --sytem pb").complains(BAD_ARGUMENTS, &["--sytem", "--system"]);
    home.call(&[]).complains(BAD_ARGUMENTS, &["Usage", "run", "doctor"]);
    home.run("list planets").complains(BAD_ARGUMENTS, &["planets", "systems"]);
}

#[test]
fn a_schedule_that_cannot_be_read_is_refused_with_its_name() {
    refused("--schedule no/such/file.toml", &["no/such/file.toml", "No such file"]);
    refused("--schedule .", &["schedule"]);
}

/// Checks that a schedule is refused with its file, the line and `words`, and that no store was made.
fn malformed(options: &str, text: &str, line: usize, words: &[&str]) {
    let home = Home::with(&[("faults.toml", text)]);
    let result = home.run(&format!("{RUN_PB} {options} --schedule faults.toml"));
    result.expect_sentence(BAD_ARGUMENTS, &[words, &[&format!("faults.toml, line {line}")]].concat());
    assert!(!home.path().join("store").exists(), "a store was made for {text:?}");
}

#[test]
fn a_malformed_schedule_is_refused_with_file_and_line() {
    let fault = |fault: &str| format!("format = 1\n\n[[fault]]\nfrom = \"1s\"\nuntil = \"2s\"\n{fault}\n");
    let check = |text: &str, line, words: &[&str]| malformed("", text, line, words);
    check("format = 1\nfault = [[[\n", 2, &[]);
    check("format = 9\n", 1, &["format 9"]);
    check(&fault("fault = \"earthquake\""), 3, &["earthquake"]);
    check(&fault("fault = \"pause\"\ntarget = [\"n9\"]"), 3, &["n9"]);
    check(&fault("fault = \"pause\"\nmood = \"bad\""), 7, &["mood"]);
    check(&fault("fault = \"pause\"").replace("\"2s\"", "\"1s\""), 3, &["fault 1", "1"]);
    check(&fault("fault = \"pause\"").replace("\"2s\"", "\"2 fortnights\""), 3, &["fortnights"]);
}

#[test]
fn a_schedule_that_names_missing_nodes_is_refused() {
    let text = "[[fault]]\nfrom = \"1s\"\nuntil = \"2s\"\nfault = \"pause\"\ntarget = [\"n3\"]\n";
    malformed("--nodes 2", text, 1, &["n3"]);
}

#[test]
#[ignore = "long"]
fn a_store_that_cannot_be_created_is_named_in_one_sentence() {
    let home = Home::with(&[("taken", "this is a file")]);
    fs::create_dir_all(home.path().join("stale/latest/something")).expect("the directory can be written");
    // On a machine that cannot run real clusters, the sentence is about that.
    let can_run = home.run("doctor").code == 0;
    for store in ["taken/store", "stale"] {
        let words: &[&str] = if can_run { &[store] } else { &[] };
        home.run(&format!("{RUN_PB} --store {store}")).expect_sentence(HARNESS_FAILURE, words);
    }
}

#[test]
#[ignore = "long"]
fn every_list_has_the_same_names_as_text_and_as_json() {
    let check = |what: &str, expected: &str| {
        let [shown, json] = ["", "--json"].map(|form| without_trace(&format!("list {what} {form}")));
        let rows = json.prints(0, &[]).json();
        let listed: Vec<&str> = items(&rows).map(|row| text(&row["name"])).collect();
        assert!(expected.split(' ').all(|name| listed.contains(&name)), "{what}: {listed:?}");
        let heads = shown.prints(0, &[]).out.lines().filter(|line| !line.starts_with(' '));
        assert_eq!(heads.filter_map(|line| line.split_whitespace().next()).collect::<Vec<_>>(), listed);
        assert!(items(&rows).all(|row| !text(&row["description"]).is_empty()), "{what} lack a description");
    };
    check("systems", "pb");
    check("workloads", "append register");
    check("nemeses", "partition pause kill kill-all bridge primary-from-service");
    check(
        "flaws",
        "pb-get-local-read pb-restarted-backup-not-resynced pb-sole-primary-restart-serves vs-volatile",
    );
}

#[test]
#[ignore = "long"]
fn every_command_has_help_with_an_example() {
    let program = <tribunal::cli::Cli as clap::CommandFactory>::command();
    let commands: Vec<_> = program.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    assert!(18 <= commands.len());
    for command in commands.into_iter().map(clap::Command::get_name) {
        // It has no options but those of its only command.
        let command = if command == "maelstrom" { "maelstrom test" } else { command };
        let Ended { code, out, err } = without_trace(&format!("{command} --help"));
        assert_eq!((code, err.as_str()), (0, ""), "{command}");
        assert!(out.contains("Example") || out.contains("\n  tribunal "), "there is no example in\n{out}");
        assert!(out.contains(&format!("tribunal {command} ")) || command == "doctor", "{out}");
    }
    let not_for_people = ["\n  engine ", "\n  node "];
    without_trace("--help").prints(0, &["run", "check", "list", "doctor"]).omits(&not_for_people);
}

const HISTORY: &str = r#"{"t":1,"type":"invoke","process":0,"f":"write","key":"k","value":1}
{"t":2,"type":"ok","process":0,"f":"write","key":"k","value":1}
{"t":3,"type":"invoke","process":0,"f":"read","key":"k","value":null}
{"t":4,"type":"ok","process":0,"f":"read","key":"k","value":1}
"#;

fn with_history() -> Home {
    Home::with(&[("history.jsonl", HISTORY)])
}

#[test]
fn a_valid_history_gets_a_certificate_that_is_verified_without_the_checker() {
    let home = with_history();
    let what = "history.jsonl: 2 operations on 1 key as register";
    let checked = home.run("check history.jsonl");
    checked.begins(0, &format!("VALID  {what}")).prints(0, &["history.jsonl.certificate"]);
    assert_eq!(checked.err, "");
    home.run("verify history.jsonl").begins(0, &format!("HOLDS  {what}"));
    let text = home.read("history.jsonl.certificate");
    home.write("other", &text.replace("[0,1]", "[1,0]"));
    home.run("verify history.jsonl other").begins(1, "DOES NOT HOLD");
    home.write("torn", &text[..text.len() / 2]);
    home.run("verify history.jsonl torn").expect_sentence(BAD_ARGUMENTS, &["torn line "]);
    home.run("verify history.jsonl nowhere").expect_sentence(BAD_ARGUMENTS, &["nowhere", "tribunal check"]);
}

#[test]
fn the_certificate_is_written_where_the_option_says() {
    let home = with_history();
    home.run("check history.jsonl --certificate none").prints(0, &[]);
    home.run("check history.jsonl --certificate here").prints(0, &[]);
    assert!(home.path().join("here").is_file());
    // The history is still valid.
    home.run("check history.jsonl --certificate no/such/folder")
        .prints(0, &["not written to no/such/folder"]);
    home.write("verdicts.tsv", "history.jsonl\tok\n");
    assert_eq!(home.run("check --expect verdicts.tsv").out, "1 of 1 histories are as expected\n");
    assert!(!home.path().join("history.jsonl.certificate").exists());
}

#[test]
fn a_history_is_never_overwritten() {
    let home = with_history();
    let kept = |line: &str| {
        home.run(line).expect_sentence(BAD_ARGUMENTS, &["history.jsonl is the history itself"]);
        assert_eq!(home.read("history.jsonl"), HISTORY, "{line}");
    };
    kept("convert history.jsonl --to edn ./history.jsonl");
    kept("check history.jsonl --certificate history.jsonl");
    kept("check history.jsonl --report history.jsonl");
}

#[test]
fn the_verdict_comes_before_a_page_that_cannot_be_written() {
    let Ended { out, err, .. } = with_history().run("check history.jsonl --report no/dir/x.html");
    assert!(out.starts_with("VALID  history.jsonl"), "{out}");
    contains(&err, &["failed to write no/dir/x.html: "]);
}

#[test]
fn expectations_must_not_be_empty() {
    let ended = Home::with(&[("verdicts.tsv", "\n")]).run("check --expect verdicts.tsv");
    ended.expect_sentence(BAD_ARGUMENTS, &["verdicts.tsv has no expected verdicts"]);
}

#[test]
fn registers_may_start_with_another_value() {
    let read = HISTORY.lines().skip(2).map(|line| format!("{line}\n")).collect::<String>();
    let later = HISTORY.replace("\"t\":", "\"t\":1").replace("\"value\":1", "\"value\":2");
    let home = Home::with(&[("history.jsonl", &(read + &later))]);
    home.run("check history.jsonl --model register").prints(0, &["registers are assumed to start as 1"]);
    assert_eq!(home.run("verify history.jsonl").code, 0);
    assert_eq!(home.run("check history.jsonl --model register --initial 2").code, 1);
    home.run("check history.jsonl --model counter --initial 2")
        .expect_sentence(BAD_ARGUMENTS, &["--initial: a counter always starts the same"]);
}

#[test]
fn an_invalid_history_is_drawn_in_the_terminal_and_on_a_page() {
    let stale = HISTORY.replace(r#""read","key":"k","value":1"#, r#""read","key":"k","value":null"#);
    let home = Home::with(&[("history.jsonl", &stale)]);
    let checked = home.run("check history.jsonl --report report.html");
    // Colours are for terminals.
    checked.prints(1, &["> 0  write 1      |", "> 0  read = null "]).omits(&["\x1b"]);
    let page = home.read("report.html");
    contains(&page, &["<!doctype html>", "</html>"]);
    contains(&page, &["A read returned an old value", "stale-read", "read returned null"]);
    for elsewhere in ["<link", " src=", "@import", "url("] {
        assert!(!page.contains(elsewhere), "{elsewhere} loads something");
    }
}

#[test]
#[ignore = "long"]
fn the_doctor_reports_success_or_what_is_missing_and_how_to_enable_it() {
    let result = Home::new().run("doctor");
    match result.code {
        0 => result.prints(0, &["can run real clusters"]).omits(&["MISSING"]),
        _ => result.prints(HARNESS_FAILURE, &["MISSING", "to enable it: "]),
    };
}

#[test]
fn shells_get_completions_and_man_gets_pages_of_every_command() {
    let home = Home::new();
    for shell in ["bash", "zsh", "fish"] {
        home.call(&["completions", shell]).prints(0, &["--nemesis"]);
    }
    home.run("man pages/man1").prints(0, &[]);
    contains(&home.read("pages/man1/tribunal-run.1"), &["time\\-limit"]);
}

#[test]
fn the_version_names_the_commit() {
    without_trace("--version").begins(0, "tribunal 0.").prints(0, &[" (commit "]);
}

#[test]
fn a_hidden_command_typed_by_hand_reports_what_is_missing() {
    let no_run = without_trace("engine no/such/run --started-ns 0 --progress none");
    no_run.expect_sentence(HARNESS_FAILURE, &["no/such/run"]);
    let node =
        |peer| without_trace(&format!("node own pb --name n1 --peer {peer} --data d --events e --seed 1"));
    node("n2=127.0.0.1:7000").expect_sentence(BAD_ARGUMENTS, &["n1"]);
    node("n1=nowhere").complains(BAD_ARGUMENTS, &["nowhere"]);
    without_trace("lab-init").complains(HARNESS_FAILURE, &["cannot be started by hand"]);
}

/// A line of an instance log.
fn instance(word: &str, data: &str, seq: u64) -> String {
    format!("{word} Instance[{data}] in seq {seq} at 1766000000000\n")
}

#[test]
fn instance_logs_are_judged_by_their_rules_up_to_the_last_position() {
    let home = Home::new();
    let both = |data: &str, seq| instance("generate", data, seq) + &instance("commit", data, seq);
    home.write("instancelog0.log", &(both("a", 0) + &both("b", 1)));
    home.write("instancelog1.log", &instance("commit", "a", 0));
    let result = home.run("check --model log .");
    result.prints(0, &["node 0 commits 2 times\nnode 1 commits 1 times\n"]);
    assert_eq!(result.out.matches("\npass\n").count(), 2, "{result:?}");

    home.write("instancelog1.log", &(instance("commit", "a", 0) + &both("c", 1)));
    home.run("check --model log instancelog0.log instancelog1.log").prints(1, &["not pass\n  in seq 1 "]);

    home.write("instancelog1.log", "commit something\n");
    assert_eq!(home.run("check --model log .").code, 254);
}
