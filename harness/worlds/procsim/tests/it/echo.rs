//! Servers in three languages repeat exactly, through a kill, a partition and a pause.

use std::fs::File;
use std::path::Path;
use std::process::Command;

use procsim::{Preemption, Simulation, Summary};

use crate::cluster::{A, B, Cluster, ECHO, alone, built, config, source};

/// The seconds in which the server is down, cut off or paused.
const FAULTY: [u64; 3] = [1, 3, 5];

/// Returns the trace and what the client has printed.
fn run(
    server: &Path,
    args: &[&str],
    seed: u64,
    set_up: impl FnOnce(&mut Simulation),
) -> Option<(Summary, String)> {
    let mut cluster = Cluster::new(&config(seed, Preemption::Seeded))?;
    set_up(&mut cluster.simulation);
    cluster.start(A, server, args);
    cluster.start(B, &ECHO, &["10.0.0.1"]);
    cluster.run_until(0.99);
    cluster.simulation.kill(A).expect("it runs");
    cluster.run_until(2.0);
    cluster.start(A, server, args);
    cluster.run_until(2.99);
    cluster.simulation.cut(A, B);
    cluster.run_until(4.0);
    cluster.simulation.heal(A, B);
    cluster.run_until(4.99);
    cluster.simulation.pause(A);
    cluster.run_until(6.0);
    cluster.simulation.resume(A);
    cluster.run_until(7.0);
    assert_eq!(cluster.output(A), "", "the server has nothing to complain about");
    Some((cluster.simulation.finish().expect("nothing is written"), cluster.output(B)))
}

fn check(server: &Path, args: &[&str]) {
    let Some((trace, replies)) = run(server, args, 1, |_| {}) else { return };
    for second in 0..7 {
        let count = replies
            .lines()
            .filter(|line| line.starts_with(&format!("{second}.")) && line.contains(" ok "))
            .count();
        assert_eq!(count == 0, FAULTY.contains(&second), "{count} replies in second {second}:\n{replies}");
    }
    assert!(!replies.contains("wrong"), "{replies}");
    assert_eq!(run(server, args, 1, |_| {}), Some((trace.clone(), replies.clone())));
    let (other_trace, other_replies) = run(server, args, 2, |_| {}).expect("it ran before");
    assert_ne!(other_trace.hash, trace.hash);
    assert_ne!(other_replies, replies);
}

#[test]
fn a_server_in_c_repeats() {
    check(&built("echo"), &[]);
}

#[test]
#[ignore = "long"]
fn a_server_in_python_repeats() {
    let python = Path::new("/usr/bin/python3");
    if !python.exists() {
        return skipped::because("python3", "there is no /usr/bin/python3");
    }
    check(python, &[source("echo.py").to_str().expect("the path is text")]);
}

#[test]
#[ignore = "long"]
fn a_server_in_go_repeats() {
    let server = built("echo-go");
    let mut go = Command::new("go");
    go.args(["build", "-o"]).arg(&server).arg(source("echo.go")).env("CGO_ENABLED", "0");
    let alone = alone();
    let status = go.status();
    drop(alone);
    let Ok(status) = status else { return skipped::because("go", "Go is not installed") };
    assert!(status.success());
    check(&server, &[]);
}

#[test]
#[ignore = "long"]
fn a_second_run_names_the_first_call_that_differs() {
    let checksums = tempfile::NamedTempFile::new().expect("there is a temporary directory");
    let open = || Box::new(File::options().read(true).write(true).open(checksums.path()).expect("it exists"));
    if run(&built("echo"), &[], 1, |simulation| simulation.record_checksums(open())).is_none() {
        return;
    }
    let divergence = |seed| {
        run(&built("echo"), &[], seed, |simulation| simulation.compare_checksums(open()))?.0.divergence
    };
    assert_eq!(divergence(1), None);
    let divergence = divergence(2).expect("another seed gives another run");
    assert!(divergence.call.contains(" by thread "), "{divergence}");
}
