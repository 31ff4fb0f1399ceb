//! What cannot be simulated ends the simulation with the name of a system call.

use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{fs, thread};

use procsim::{Config, Error, Obstacle, Preemption};

use crate::cluster::{A, Cluster, config};

fn check(probe: &str, spin_limit: Duration, expected: &Obstacle) {
    let Some(mut cluster) = Cluster::new(&Config { spin_limit, ..config(1, Preemption::Never) }) else {
        return;
    };
    cluster.probe(A, probe);
    match cluster.try_run_until(60.0) {
        Err(Error::Program { host, obstacle, .. }) => assert_eq!((&*host, &obstacle), ("a", expected)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_unsupported_call_is_named() {
    check("unsupported", Duration::MAX, &Obstacle::Unsupported("msgget".to_owned()));
}

#[test]
#[ignore = "long"]
fn a_spin_loop_that_never_ends_is_named_by_the_call_before_it() {
    check("spin", Duration::from_millis(300), &Obstacle::Spin("write".to_owned()));
}

#[test]
#[ignore = "long"]
fn a_call_that_blocks_in_the_kernel_is_named() {
    check("full_counter", Duration::MAX, &Obstacle::Hang("write".to_owned()));
}

#[test]
fn a_program_that_overwrites_the_shared_page_is_named() {
    check("stray_write", Duration::MAX, &Obstacle::Overwrite);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the interruption comes from outside, in real time")]
fn an_interruption_ends_an_endless_computation() {
    let config = Config { spin_limit: Duration::MAX, ..config(1, Preemption::Never) };
    let Some(mut cluster) = Cluster::new(&config) else { return };
    cluster.probe(A, "spin");
    let output = cluster.simulation.storage(A).join("output");
    let interrupter = thread::spawn(move || {
        while fs::metadata(&output).is_ok_and(|output| output.len() == 0) {
            thread::yield_now();
        }
        config.interrupted.store(true, Ordering::Relaxed);
    });
    assert!(matches!(cluster.try_run_until(60.0), Err(Error::Interrupted)));
    interrupter.join().expect("it does not panic");
}
