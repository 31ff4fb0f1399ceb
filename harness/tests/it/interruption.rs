//! Ctrl-C ends every long command with exit code 2, and prints what it has found so far.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::home::{Ended, Home, contains};

/// Calls the program in `home`, and interrupts it once it prints a line with `begun`. Checks the exit code, and returns everything it printed.
fn interrupted(home: &Home, line: &str, begun: &str) -> String {
    interrupted_when(home, line, |text| text.contains(begun))
}

/// The same as soon as its output so far shows that it `has_begun`.
fn interrupted_when(home: &Home, line: &str, has_begun: impl Fn(&str) -> bool) -> String {
    let mut command = Command::new("sh");
    // A command that does not end fails its test; it must not hold up all others.
    let limited = r#"exec timeout --foreground --signal KILL 300 "$0" "$@" 2>&1"#;
    command.args(["-c", limited, env!("CARGO_BIN_EXE_tribunal")]);
    command.args(line.split(' ')).current_dir(home.path()).stdout(Stdio::piped());
    let mut running = command.spawn().expect("the program can be started");
    let mut out = BufReader::new(running.stdout.take().expect("it is piped"));
    let mut text = String::new();
    while !has_begun(&text) {
        let read = out.read_line(&mut text).expect("the program writes text");
        assert_ne!(read, 0, "{line} ended early: {text}");
    }
    kill_process(Pid::from_child(&running), Signal::INT).expect("it runs");
    out.read_to_string(&mut text).expect("the program writes text");
    assert_eq!(running.wait().expect("it ends").code(), Some(2), "{text}");
    text
}

/// Increments of random amounts, all with unknown outcomes, and then a read that no sum explains. To decide that takes forever.
fn hard() -> String {
    let amount = |process: u64| 2 * ((process * process * 7_919 + process * 104_729) % 1_000_003 + 1);
    let inc =
        |process| format!("{{:type :invoke, :f :inc, :value {}, :process {process}}}\n", amount(process));
    let read = "{:type :invoke, :f :read, :value nil, :process 99}\n{:type :ok, :f :read, :value 27777777, :process 99}\n";
    (0..60).map(inc).chain([read.to_owned()]).collect()
}

#[test]
fn an_interrupted_check_keeps_the_verdicts_so_far() {
    let easy =
        "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}\n";
    let home = Home::with(&[("easy.edn", easy), ("hard.edn", &hard())]);
    let line = "check easy.edn hard.edn easy.edn --memory 16GiB --budget 600s";
    let out = interrupted(&home, line, "easy.edn");
    assert!(out.starts_with("VALID  easy.edn"), "{out}");
    // The signal may arrive before the search.
    let has_ended = ["UNKNOWN  hard.edn", "hard.edn: not checked"].iter().any(|words| out.contains(words));
    assert!(has_ended, "{out}");
    assert!(out.contains("easy.edn: not checked, because of the interruption"), "{out}");
}

/// A pipe whose other end stays silent takes as long to read as the largest file.
#[test]
fn a_check_is_interrupted_while_it_reads() {
    let home = Home::with(&[("easy.edn", &hard())]);
    Ended::of(Command::new("mkfifo").arg(home.path().join("endless.edn"))).prints(0, &[]);
    let out = interrupted(&home, "check easy.edn endless.edn --budget 1ms", "easy.edn");
    assert!(out.contains("endless.edn: not checked, because of the interruption"), "{out}");
}

#[test]
#[ignore = "long"]
fn an_interrupted_campaign_keeps_the_searches_so_far() {
    let line = "campaign --flaws --system pb --repetitions 1000 --progress plain";
    // On a busy machine, the first line of progress comes before any search has ended.
    let has_a_search_ended =
        |text: &str| text.split("searches for flaws ").skip(1).any(|count| !count.starts_with('0'));
    let out = interrupted_when(&Home::new(), line, has_a_search_ended);
    contains(&out, &["interrupted\n", "The same command continues", "flaws caught"]);
}

#[test]
#[ignore = "long"]
fn an_interrupted_shrinking_keeps_the_run_of_the_smallest_case() {
    let home = Home::new();
    let run = "run --world sim --system pb --workload append --nemesis kill --nemesis-interval 1s --rate 50 --flaw vs-volatile --seed 2 --time-limit 30s --progress none";
    home.run(run).prints(1, &[]);
    let out = interrupted(&home, "shrink latest", "cases tried");
    let kept = out.lines().find_map(|line| line.split_once("tribunal replay ")).expect("a smaller case").1;
    let directory = home.path().join(kept.trim());
    assert!(directory.join("schedule.toml").exists() && directory.join("journal.jsonl").exists(), "{out}");
}
