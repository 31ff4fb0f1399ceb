//! Breakpoints stall threads and show which functions run, and change nothing else.

use std::path::{Path, PathBuf};
use std::process::Command;

use binaries::coverage;
use procsim::{Preemption, Site, StallId, Summary};

use crate::cluster::{A, Cluster, config};
use crate::debug::build;

const SIGNALS: &str = "blocked 1\nhandled\n";

fn program(flags: &[&str]) -> PathBuf {
    let name = format!("breakpoints{}", flags.concat());
    build(&name, Command::new("cc").args(["-O2", "-w", "-pthread"]).args(flags), "breakpoints.c")
        .expect("there is a C compiler")
}

fn run(program: &Path, coverage: Option<&Path>) -> Option<(String, Summary)> {
    let mut cluster = Cluster::new(&config(1, Preemption::Seeded))?;
    coverage.iter().for_each(|directory| cluster.simulation.measure_coverage(directory.into()));
    cluster.start(A, program, &[]);
    cluster.run_until(2.0);
    Some((cluster.output(A), cluster.simulation.finish().expect("nothing is written")))
}

/// Checks which of the program's own functions are unreached if it is built with these `flags`.
#[track_caller]
fn check_unreached(flags: &[&str], expected: &[&str]) {
    let program = program(flags);
    let directory = tempfile::tempdir().expect("there is room for temporary files");
    let Some(measured) = run(&program, Some(directory.path())) else { return };
    assert!(measured.0.starts_with(SIGNALS), "{}", measured.0);
    assert_eq!(run(&program, None), Some(measured));
    let servers = coverage::unreached(directory.path()).expect("the directory can be read");
    let functions = servers.iter().flat_map(|server| &server.parts).flat_map(|part| &part.unreached);
    let is_own = |name: &&str| include_str!("../programs/breakpoints.c").contains(&format!(" {name}("));
    assert_eq!(Vec::from_iter(functions.map(|function| function.name.as_str()).filter(is_own)), expected);
}

/// Stalls a thread from 0.1 s to 0.6 s. Returns where, and how often the second thread had counted when the first was done.
fn stall(program: &Path, site: Option<Site>, seed: u64) -> Option<(Site, String, u32)> {
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.start(A, program, &[]);
    cluster.run_until(0.1);
    cluster.simulation.request_stall(A, StallId(1), site, seed);
    cluster.run_until(0.6);
    let thread = cluster.simulation.stalled_thread(A, StallId(1)).expect("both threads run").clone();
    cluster.simulation.end_stall(A, StallId(1));
    cluster.run_until(2.0);
    let count = cluster.output(A).split_whitespace().last()?.parse().expect("it prints two numbers");
    Some((thread.site.clone(), thread.place(), count))
}

#[test]
#[ignore = "long"]
fn measuring_changes_no_call_and_lists_no_function_that_has_run() {
    check_unreached(&["-g"], &["large_and_unused", "small_and_unused"]);
    check_unreached(&["-g", "-gz"], &["large_and_unused", "small_and_unused"]);
    check_unreached(&["-static"], &["large_and_unused"]);
    check_unreached(&["-s"], &[]);
}

#[test]
fn a_stall_holds_one_thread_at_a_place_that_runs() {
    let program = program(&["-g"]);
    let mut held = Vec::new();
    for seed in 0..8 {
        let Some((site, place, count)) = stall(&program, None, seed) else { return };
        let is_second = place.contains("second (");
        assert!(if is_second { count < 95 } else { 105 < count }, "{place}: {count}");
        assert!(place.contains("programs/breakpoints.c:"), "{place}");
        assert_eq!(stall(&program, Some(site.clone()), 0).map(|(site, ..)| site), Some(site));
        held.push(is_second);
    }
    assert!(held.contains(&true) && held.contains(&false));
}
