//! `explain`, on planted bugs that print the time of their faulty line.

use std::ops::RangeInclusive;

use super::branches::{LOAD, first_failure, planted};
use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("explain_points_near_the_line_that_a_fault_exposes", exposed_lines),
    Test::long("explain_points_at_the_planted_line", planted_line),
    Test::long("explain_finds_the_one_message_that_a_failure_needs", needed_message),
    Test::long("explain_admits_that_there_is_no_jump", no_jump),
    Test::short("explain_refuses_what_it_cannot_explain", refusals),
];

const TOLERANCE_NS: i64 = 200_000_000;

/// When the faulty line first did damage that was not repaired, since the start of the load.
fn faulty_line_ns(workdir: &Workdir, run: &str) -> i64 {
    let log = workdir.read(&format!("{run}/n1/stdout.log"));
    let lasting = log.split("doomed at ").skip(1).find(|rest| !rest.contains("repaired"));
    let time: Option<i64> = lasting.and_then(|rest| rest.lines().next()?.parse().ok());
    let began = workdir.json(&format!("{run}/results.json"))["began_ns"].as_i64();
    time.expect("it has printed the time") - began.expect("the load has begun")
}

fn jump_ns(workdir: &Workdir, run: &str) -> RangeInclusive<i64> {
    let jump = &workdir.json(&format!("{run}/causality.json"))["jump"];
    let [before, after] = ["before", "after"].map(|side| jump[side]["at_ns"].as_i64().expect("it is a time"));
    before..=after
}

fn exposed_lines() {
    let compacting = planted("none");
    compacting.write("planted.toml", include_str!("compacting.toml"));
    let cases = [
        ("rewrite", planted("rewrite"), "--nemesis kill --time-limit 4s"),
        ("hasty", planted("hasty"), "--nemesis kill,pause --time-limit 4s"),
        ("compacts", compacting, "--nemesis kill --time-limit 10s --nemesis-interval 4s"),
    ];
    for (bug, workdir, options) in cases {
        let series = workdir.call(&format!("{LOAD} {options} --seed 1 --runs 8 --fail-fast --json")).exits(1);
        let (run, _) = first_failure(&workdir, &series.printed);
        workdir.call(&format!("explain {run}")).exits(1);
        let (line, jump) = (faulty_line_ns(&workdir, &run), jump_ns(&workdir, &run));
        let distance = (jump.start().midpoint(*jump.end()) - line).abs();
        assert!(distance <= TOLERANCE_NS, "{bug}: {line} is not near {jump:?}");
    }
}

fn planted_line() {
    let workdir = planted("rare");
    let series =
        workdir.call(&format!("{LOAD} --time-limit 4s --seed 1 --runs 100 --fail-fast --json")).exits(1);
    let (run, _) = first_failure(&workdir, &series.printed);
    workdir.call(&format!("explain {run}")).exits(1).says(&["became inevitable between", "> n1  doomed at"]);

    let (line, jump) = (faulty_line_ns(&workdir, &run), jump_ns(&workdir, &run));
    assert!(jump.contains(&line) && jump.end() - jump.start() <= TOLERANCE_NS, "{line}: {jump:?}");
    let window = &workdir.json(&format!("{run}/causality.json"))["window"];
    let [open, closed] = ["open", "closed"].map(|side| window[side]["at_ns"].as_i64().expect("it is a time"));
    assert!((open..closed + TOLERANCE_NS).contains(&line), "{line}: {window}");
    let page = workdir.read(&format!("{run}/report.html"));
    assert!(page.contains("<h2>The failure became inevitable between"));
    assert!(page.contains("<h2>When it was decided</h2>"));
    assert!(page.contains("serving\n"), "each line of a log is a line of the page");
    assert!(workdir.read(&format!("{run}/written.json")).contains("causality.json"));
}

fn needed_message() {
    let workdir = Workdir::new();
    workdir.write("poisoned.py", include_str!("poisoned.py"));
    workdir.write(
        "kv.toml",
        "run = 'exec python3 -S poisoned.py {name}'\nready = 'grep -q up {log}'\ntests.ok = 'true'\nalarms = ['ALARM']",
    );
    workdir.run("-s kv.toml --world sim --nemesis none -c 1 -r 2 --time-limit 3s --seed 1").exits(1);
    let explained = workdir.call("explain latest --json");
    let needed = &explained.json()["needed"]["messages"];
    let [message] = &needed.as_array().expect("it is a list")[..] else { panic!("{needed}") };
    assert_eq!([&message["from"], &message["to"], &message["kind"]], ["n1", "n2", "poison"]);
    workdir.call("explain latest").says(&["Messages that the failure needs", "n1 -> n2  poison"]);
    assert!(workdir.read("store/latest/report.html").contains("n1 -&gt; n2  poison"));
}

fn no_jump() {
    let workdir = planted("certain");
    workdir.call(&format!("{LOAD} --time-limit 4s --seed 1")).exits(1);
    workdir.call("explain latest").exits(2).says(&["There is no jump: every future fails"]);
}

fn refusals() {
    let workdir = planted("none");
    workdir.call("run --world sim --system vr --workload register --time-limit 1s --seed 1").exits(0);
    workdir.call("explain latest").exits(254).says(&["nothing to explain"]);
}
