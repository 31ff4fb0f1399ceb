//! Random sequences of calls have the same results in the simulation as on the kernel of this machine.

use std::process::Command;

use procsim::Preemption;

use crate::cluster::{A, Cluster, GENERATED, alone, config};

const CALLS: &str = "1000";

/// The number of lines that are shown before a difference.
const CONTEXT_LINES: usize = 10;

fn native(seed: &str) -> String {
    let _alone = alone();
    let directory = tempfile::tempdir().expect("there is a temporary directory");
    let output = Command::new(&*GENERATED).args([seed, CALLS]).current_dir(&directory).output();
    String::from_utf8_lossy(&output.expect("it was compiled").stdout).into_owned()
}

/// With an odd seed, the files are on a disk that can lose power, which must have followed every call.
fn simulated(seed: u64) -> Option<String> {
    let mut cluster = Cluster::new(&config(seed, Preemption::Seeded))?;
    let data = cluster.simulation.storage(A).join("data");
    std::fs::create_dir(&data).expect("the storage is writable");
    let has_disk = seed % 2 == 1;
    if has_disk {
        cluster.simulation.add_disk(A, vec![data]).expect("the directory exists");
    }
    let command = format!("cd data && exec {:?} {seed} {CALLS}", *GENERATED);
    cluster.start(A, "/bin/sh".as_ref(), &["-c", &command]);
    cluster.run_until(60.0);
    if has_disk {
        cluster
            .simulation
            .lose_power(A, nemesis_policy::disk::Loss::Whole)
            .expect("the disk has missed nothing");
    }
    Some(cluster.output(A))
}

/// The first line that differs, with the earlier calls on its slot.
fn difference(seed: u64) -> Option<String> {
    let simulated = simulated(seed)?;
    let native = native(&seed.to_string());
    assert!(native.ends_with("done\n"), "seed {seed}: {native}");
    let same =
        native.lines().zip(simulated.lines()).take_while(|(native, simulated)| native == simulated).count();
    let expected = native.lines().nth(same)?;
    let slot = expected.split([' ', ':']).find(|word| word.parse::<u8>().is_ok()).unwrap_or_default();
    let earlier: Vec<&str> =
        native.lines().take(same).filter(|line| line.contains(&format!(" {slot}:"))).collect();
    let earlier = earlier[earlier.len().saturating_sub(CONTEXT_LINES)..].join("; ");
    Some(format!(
        "seed {seed}, line {same}: Linux printed {expected:?}, and the simulation {:?}, after {earlier}",
        simulated.lines().nth(same)
    ))
}

#[test]
fn random_calls_have_the_results_of_linux() {
    let differences: Vec<String> = skipped::seeds(0..30).filter_map(difference).collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
