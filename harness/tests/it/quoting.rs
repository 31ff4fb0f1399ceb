//! Whatever keys, values and file names contain, screens have only lines of text, and printed commands work when they are pasted.

use std::os::unix::fs::symlink;
use std::process::Command;

use serde_json::json;

use crate::home::{Ended, Home};

/// A directory that a shell must not see without quotes.
const ODD: &str = "it's my\n::error::store $HOME";

/// A key that clears the screen, changes the title of the window, and begins a command for GitHub.
const HOSTILE: &str = "k\u{1b}[2J\u{1b}]0;x\u{7}\n::error::owned <leader>\u{7f}";

/// Runs `line` in a shell in which `tribunal` is this program, in the directory `home`.
fn pasted(home: &Home, line: &str) -> Ended {
    let program = home.path().join("tribunal");
    if !program.exists() {
        symlink(env!("CARGO_BIN_EXE_tribunal"), program).expect("the directory is ours");
    }
    Ended::of(
        Command::new("bash").args(["-c", line]).env("PATH", home.search_path()).current_dir(home.path()),
    )
}

fn expect_plain(shown: &str) {
    for line in shown.lines() {
        assert!(!line.contains(char::is_control), "{line:?}");
        assert!(!line.trim_start().starts_with("::"), "{line:?}");
    }
}

#[test]
fn a_hostile_history_is_shown_as_text() {
    let event = |i: u64, kind: &str, f: &str, value: Option<&str>| json!({"i": i, "t": i, "type": kind, "process": i / 2, "f": f, "key": HOSTILE, "value": value, "error": null});
    let events = [
        event(0, "invoke", "write", Some(HOSTILE)),
        event(1, "ok", "write", Some(HOSTILE)),
        event(2, "invoke", "read", None),
        event(3, "ok", "read", None),
    ];
    let lines: String = events.iter().map(|event| format!("{event}\n")).collect();
    let path = format!("{ODD}/history.jsonl");
    let home = Home::with(&[(&path, &format!("{{\"format\":1}}\n{lines}"))]);
    expect_plain(&home.call(&["check", &path]).prints(1, &["stale-read"]).out);
    assert_eq!(home.call(&["check", "--json", &path]).json()[0]["anomalies"][0]["key"], HOSTILE);
    expect_plain(&home.call(&["check", &format!("{path}/none")]).err);
}

/// The command that a screen proposes in the line called `name`.
fn proposed(Ended { out, .. }: &Ended, name: &str) -> String {
    let command = out.lines().find_map(|line| line.trim_start().strip_prefix(name)?.strip_prefix(' '));
    command.unwrap_or_else(|| panic!("no {name} in {out}")).trim_start().to_owned()
}

#[test]
#[ignore = "long"]
fn printed_commands_work_when_they_are_pasted() {
    let home = Home::new();
    let run = "run --world sim --system pb --workload append --nemesis partition --flaw pb-execute-before-backup --time-limit 3s --seed 1";
    let invalid = Ended::of(home.command(run).args(["--store", ODD]));
    expect_plain(&invalid.out);
    let replayed = pasted(&home, &proposed(&invalid, "next"));
    let smaller = pasted(&home, &format!("{} --runs 20", proposed(replayed.prints(1, &[]), "next")));
    let inspected = pasted(&home, &proposed(&smaller, "run again").replace("replay", "inspect"));
    pasted(&home, &proposed(inspected.prints(0, &[]), "replay")).prints(1, &[]);
}

#[test]
#[ignore = "long"]
fn a_check_without_memory_ends_with_a_sentence() {
    let value = "x".repeat(80_000_000);
    let event =
        |kind| format!(r#"{{"type": "{kind}", "process": 0, "f": "write", "key": "k", "value": "{value}"}}"#);
    let lines = format!("{{\"format\":1}}\n{}\n{}\n", event("invoke"), event("ok"));
    let ended =
        pasted(&Home::with(&[("wide.jsonl", &lines)]), "ulimit -d 64000; exec tribunal check wide.jsonl");
    ended.expect_sentence(255, &[]);
    assert!(ended.err.starts_with("tribunal: out of memory"), "{ended:?}");
}
