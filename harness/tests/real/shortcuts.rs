//! The shortcuts of the simulation never decide a verdict.

use super::list_server::{built, describe};
use super::program::{Ended, Workdir};
use super::runner::Test;

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("long_work_that_reads_the_clock_is_no_downtime", long_restart),
    Test::long("long_work_that_reads_the_clock_is_no_failed_start", long_start),
    Test::long("a_server_that_polls_for_ever_is_down_also_without_shortcuts", stuck),
];

const AT_RESTART: &str = r#"if (access("log", F_OK) == 0)"#;

/// Runs a server that begins with these statements, and kills it once.
fn run(startup: &str) -> (Workdir, Ended) {
    let workdir = built(&[&format!("-DSTARTUP={startup}")]);
    describe(&workdir, "run = ['./server', 'none']\nrecovers-within = '3s'");
    workdir.write("kill.toml", "[[fault]]\nfault = 'kill'\ntarget = ['n1']\nfrom = '1s'\nuntil = '1.2s'");
    let ended = workdir
        .run("kv.toml --workload append --world sim --seed 1 --rate 20 --time-limit 3s --schedule kill.toml");
    (workdir, ended)
}

fn long_restart() {
    let (workdir, ended) = run(&format!("{AT_RESTART} for (int step = 0; step < 2500000; step++) now();"));
    ended.exits(0);
    assert!(workdir.so_far("simulation.json").contains("full_speed"));
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
}

fn long_start() {
    run(r#"if (access("log", F_OK)) for (int step = 0; step < 10000000; step++) now();"#).1.exits(0);
}

fn stuck() {
    let (workdir, ended) = run(&format!("{AT_RESTART} for (;;) now();"));
    ended.exits(1).says(&["stopped answering"]);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}
