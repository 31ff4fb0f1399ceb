//! A simulation that is forked goes on as it would have, in the parent, in each child, and in their children.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use nix::unistd::{ForkResult, fork};
use procsim::{Config, Forked, HostId, MaskedCpu, Preemption, Software, Surroundings};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustix::process::{WaitOptions, wait};

use crate::cluster::{A, B, COMPARED, Cluster, ECHO, GENERATED, INHERITED, alone, config};

/// A cluster that stops at some moments, and may be forked there.
struct Run<'a> {
    cluster: Cluster,
    /// In seconds, the next one last.
    moments: Vec<f64>,
    /// How many of those are forks.
    forks_left: usize,
    /// That of the file with its outcome. It lists the moments of the forks that have led to this process.
    name: String,
    directory: &'a Path,
}

impl Run<'_> {
    fn until(&mut self, seconds: f64) {
        while let Some(moment) = self.moments.pop_if(|moment| *moment <= seconds) {
            self.cluster.run_until(moment);
            if 0 < self.forks_left {
                self.forks_left -= 1;
                self.fork(moment);
            }
        }
        self.cluster.run_until(seconds);
    }

    fn fork(&mut self, moment: f64) {
        let name = format!("{} {moment}", self.name);
        let surroundings = Surroundings { prepare: &|_, _| Ok(()), pipes: &[] };
        match self.cluster.simulation.fork(surroundings).expect("the machine has the resources") {
            Forked::Parent(_) => fs::File::create_new(self.directory.join(name + " began")).map(drop),
            Forked::Refused(reason) => fs::write(self.directory.join(name + " refused"), reason),
            Forked::Child => {
                // Only the first child has one of its own.
                self.forks_left = usize::from(
                    self.name == "parent" && fs::read_dir(self.directory).map_or(0, Iterator::count) <= 2,
                );
                self.name = name;
                Ok(())
            }
        }
        .expect("the directory is writable");
    }

    fn finish(mut self) {
        let summary = self.cluster.simulation.finish().expect("nothing is written");
        let output = |host| {
            fs::read_to_string(self.cluster.simulation.storage(host).join("output")).unwrap_or_default()
        };
        let outcome = format!("{}{}{summary:?}", output(A), output(B));
        fs::write(self.directory.join(&self.name), outcome).expect("the directory is writable");
    }
}

/// Runs `work` in a process with one thread, which waits for its children.
fn in_own_process(directory: &Path, work: impl FnOnce()) {
    // SAFETY: the caller keeps the other tests from running, and the child never returns.
    match unsafe { fork() }.expect("the machine has the resources") {
        ForkResult::Parent { child } => drop(nix::sys::wait::waitpid(child, None)),
        ForkResult::Child => {
            if let Err(panic) = catch_unwind(AssertUnwindSafe(work)) {
                let _ = fs::write(directory.join("panic"), format!("{:?}", panic.downcast_ref::<String>()));
            }
            while wait(WaitOptions::empty()).is_ok() {}
            // SAFETY: it has no preconditions.
            unsafe { libc::_exit(0) }
        }
    }
}

/// Forks `scenario` at `moments`. Returns its output, and the reason of each refusal.
fn check(seed: u64, moments: &[f64], scenario: impl Fn(&mut Run<'_>)) -> Option<(String, Vec<String>)> {
    check_with(&config(seed, Preemption::Seeded), moments, scenario)
}

fn check_with(
    config: &Config,
    moments: &[f64],
    scenario: impl Fn(&mut Run<'_>),
) -> Option<(String, Vec<String>)> {
    let seed = config.seed;
    drop(Cluster::new(config)?);
    let _alone = alone();
    LazyLock::force(&COMPARED);
    LazyLock::force(&INHERITED);
    let directory = tempfile::tempdir().expect("there is a temporary directory");
    let directory = directory.path();
    for (name, forks_left) in [("without forks", 0), ("parent", moments.len())] {
        let moments = moments.iter().rev().copied().collect();
        in_own_process(directory, || {
            let mut run = Run {
                cluster: Cluster::in_own_process(config),
                moments,
                forks_left,
                name: name.to_owned(),
                directory,
            };
            scenario(&mut run);
            run.finish();
        });
    }
    let read = |name: &str| {
        fs::read_to_string(directory.join(name))
            .unwrap_or_else(|_| panic!("seed {seed}: {name} has not ended"))
    };
    assert!(!directory.join("panic").exists(), "seed {seed}: {}", read("panic"));
    let expected = read("without forks");
    let mut refusals = Vec::new();
    let names =
        fs::read_dir(directory).expect("it exists").map(|entry| entry.expect("it exists").file_name());
    for name in names.map(|name| name.to_string_lossy().into_owned()) {
        if name.ends_with(" refused") {
            refusals.push(read(&name));
            continue;
        }
        let actual = read(name.trim_end_matches(" began"));
        let difference = actual.lines().zip(expected.lines()).find(|(actual, expected)| actual != expected);
        assert!(actual == expected, "seed {seed}, {name}: {difference:?}");
    }
    Some((expected, refusals))
}

/// So many random moments before `end`, in their order.
fn moments(seed: u64, count: usize, end: f64) -> Vec<f64> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut moments = Vec::from_iter((0..count).map(|_| rng.random_range(0.0..end)));
    moments.sort_by(f64::total_cmp);
    moments
}

fn shell(run: &mut Run<'_>, host: HostId, command: &str) {
    run.cluster.start(host, "/bin/sh".as_ref(), &["-c", command]);
}

/// The program `inherited` sleeps from 0.1 s to 1 s between setting something up and looking at it.
fn check_inherited(probe: &str) -> Option<Vec<String>> {
    let (output, refusals) = check(1, &[0.5, 0.6], |run| {
        run.cluster.start(A, &INHERITED, &[probe]);
        run.until(10.0);
    })?;
    assert!(output.contains("done\n"), "{probe}: {output}");
    Some(refusals)
}

#[test]
#[ignore = "long"]
fn a_copy_has_what_the_kernel_keeps_for_its_original() {
    for probe in [
        "memory",
        "signals",
        "family",
        "files",
        "locks",
        "buffers",
        "ready_list",
        "named_sockets",
        "bound_sockets",
        "shared_memory",
        "watches",
        "temporary_file",
    ] {
        let Some(refusals) = check_inherited(probe) else { return };
        assert_eq!(refusals, [""; 0], "{probe}");
    }
}

#[test]
fn what_cannot_be_copied_is_refused_by_name_and_stays_unchanged() {
    for (probe, reason) in [
        ("unread_event", "inotify"),
        ("passed_descriptor", "descriptors or credentials"),
        ("detached_segment", "no process has attached"),
    ] {
        let Some(refusals) = check_inherited(probe) else { return };
        assert!(
            refusals.len() == 2 && refusals.iter().all(|refusal| refusal.contains(reason)),
            "{refusals:?}"
        );
    }
}

#[test]
#[ignore = "long"]
fn random_calls_go_on_after_a_fork() {
    let mut refused = Vec::new();
    let mut forks = 0;
    for seed in skipped::seeds(0..16) {
        let Some((output, refusals)) = check(seed, &moments(seed, 4, 0.3), |run| {
            let data = run.cluster.simulation.storage(A).join("data");
            fs::create_dir(&data).expect("the storage is writable");
            run.cluster.simulation.add_disk(A, vec![data]).expect("the directory exists");
            shell(run, A, &format!("cd data && exec {:?} {seed} 500", *GENERATED));
            run.until(1.0);
            run.cluster
                .simulation
                .lose_power(A, nemesis_policy::disk::Loss::Whole)
                .expect("the disk has missed nothing");
            shell(run, A, "ls -ilRU data");
            run.until(2.0);
        }) else {
            return;
        };
        assert!(output.contains("done\n"), "seed {seed}: {output}");
        forks += 4;
        refused.extend(refusals);
    }
    // The program uses `sendfile`, whose messages cannot be copied.
    assert!(refused.iter().all(|reason| reason.contains("unread messages of a socket")), "{refused:#?}");
    assert!(refused.len() < forks, "{refused:#?}");
}

#[test]
fn a_server_and_its_client_go_on_after_forks_during_faults() {
    let Some((output, refusals)) = check(1, &[0.2, 0.4, 0.7, 0.9, 1.3], |run| {
        run.cluster.start(A, &ECHO, &[]);
        run.cluster.start(B, &ECHO, &["10.0.0.1"]);
        run.until(0.3);
        run.cluster.simulation.kill(A).expect("it runs");
        run.until(0.5);
        run.cluster.start(A, &ECHO, &[]);
        run.until(0.6);
        run.cluster.simulation.cut(A, B);
        run.until(0.8);
        run.cluster.simulation.heal(A, B);
        run.until(1.2);
        run.cluster.simulation.pause(A);
        run.until(1.4);
        run.cluster.simulation.resume(A);
        run.until(2.0);
    }) else {
        return;
    };
    assert!(output.contains(" ok "), "{output}");
    assert_eq!(refusals, [""; 0]);
}

/// These take a few milliseconds or sleep, so the moments are spread over several scales.
#[test]
#[ignore = "long"]
fn the_probes_go_on_after_forks_in_the_middle_of_their_calls() {
    let compared = [
        "write_after_reset",
        "wait_for_all",
        "two_signalfds",
        "robust_mutex",
        "main_thread",
        "interrupted_calls",
        "duplicated_timer",
        "deadlock",
        "large_sendfile",
        "file_times",
        "fifo",
        "listed_socket",
        "rewritten_site",
    ];
    let others = ["timers", "signals", "locks", "race", "spin_on_flag", "machine", "interpreter"];
    for (seed, probe) in (0..).zip(compared.into_iter().chain(others)) {
        let moments = Vec::from_iter(
            moments(seed, 5, 1.0).into_iter().map(|moment| 0.0008 * 200_f64.powf(moment * moment)),
        );
        let Some((_, refusals)) = check(seed, &moments, |run| {
            if compared.contains(&probe) {
                run.cluster.start(A, &COMPARED, &[probe]);
            } else {
                run.cluster.probe(A, probe);
            }
            run.until(Duration::from_mins(1).as_secs_f64());
        }) else {
            return;
        };
        assert!(refusals.len() < moments.len(), "{probe}: {refusals:?}");
    }
}

#[test]
#[ignore = "long"]
fn a_host_that_hides_the_machine_masks_its_cpu_also_in_a_copy() {
    if MaskedCpu::of_machine().is_none() {
        return skipped::because("cpuid-faulting", "this CPU cannot trap cpuid");
    }
    let mut config = config(1, Preemption::Seeded);
    config.hosts[0].software = Software::OwnProgram;
    let checked = check_with(&config, &[0.5], |run| {
        run.cluster.probe(A, "cpu");
        run.until(3.0);
    });
    let Some((output, refusals)) = checked else { return };
    assert_eq!(refusals, [""; 0]);
    assert!(output.starts_with(&"Simulated CPU; AVX-512 0; L2 524288; SSE4.2 1\n".repeat(2)), "{output}");
}
