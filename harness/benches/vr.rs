//! Compares a replicated group with a single server: `cargo bench -p tribunal --bench vr`.
//!
//! Real replicas run in the lab, connected by the switch, each with its own directory on disk. Each client has one write in progress at a
//! time. The single server is a group of one: the same program and disk, but no other replicas to wait for.
//!
//! `cargo bench -p tribunal --bench vr -- long 1000000` sends this many writes to a group of five. While it runs, it prints the rate, and
//! how much memory and disk the replicas use. Snapshots limit both, so neither grows with the number of writes. The benchmark needs what
//! the lab needs; run it on a quiet machine.
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]
#![expect(clippy::unwrap_used, reason = "what fails ends the benchmark")]

use std::cell::Cell;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::{Duration, Instant};

use contract::{Client, Object};
use histories::{Function, Invocation, Outcome, Process};
use procfs_core::FromRead;
use procfs_core::process::Stat;
use serde_json::json;

mod group;

use group::{Group, processes};

const REPLICAS: usize = 5;
/// Nothing is measured during this time, in which views start and connections are made.
const WARM_UP: Duration = Duration::from_secs(1);
const MEASURED: Duration = Duration::from_secs(5);
/// Length of a clock tick in /proc; the same on all x86-64 machines.
const TICK_MS: u64 = 10;
const LONG_CLIENTS: u64 = 64;
/// Number of keys that a long run writes to, one after another.
const LONG_KEYS: u64 = 1_000;
/// Number of progress reports of a long run.
const LONG_STEPS: u64 = 10;

fn main() -> ExitCode {
    group::confined(|words| match words {
        [] => compare(),
        ["long", count] => endure(count.parse().unwrap()),
        _ => panic!("{words:?} is neither nothing nor `long COUNT`"),
    })
}

/// Whether commands are sent in batches: values of `--batching` of `tribunal node`.
const BATCHING: [&str; 2] = ["on", "off"];

fn compare() {
    println!(
        "{:>7} {:>8} {:>9}   writes/s       p50       p99  processor time a write",
        "clients", "batching", "replicas"
    );
    for clients in [1, 10, 64] {
        for batching in BATCHING {
            let [single, group] = [1, REPLICAS].map(|replicas| measure(replicas, batching, clients));
            for (replicas, figures) in [(1, &single), (REPLICAS, &group)] {
                let Figures { per_second, p50_ms, p99_ms, processor_ms } = figures;
                print!("{clients:>7} {batching:>8} {replicas:>9} {per_second:>10.0} ");
                println!("{p50_ms:>6.2} ms {p99_ms:>6.2} ms {processor_ms:>20.3} ms");
            }
            let throughput = group.per_second / single.per_second;
            let latency = group.p50_ms / single.p50_ms;
            let processor = group.processor_ms / single.processor_ms;
            println!("{:>27} {throughput:>9.2} x {latency:>6.2} x {processor:>30.2} x", "ratio");
        }
    }
}

struct Figures {
    per_second: f64,
    p50_ms: f64,
    p99_ms: f64,
    /// CPU time of all replicas, for each write.
    processor_ms: f64,
}

fn measure(replicas: usize, batching: &str, clients: u64) -> Figures {
    let group = Group::open("vr", replicas, Some(batching));
    let begin = Instant::now() + WARM_UP;
    let writes =
        group::all(group.clients(clients, Object::Register).map(|(process, mut client)| async move {
            // The time of each write, unless it began during the warm-up.
            let mut times = Vec::new();
            while Instant::now() < begin + MEASURED {
                let asked = Instant::now();
                write(&mut *client, process, process.0, times.len() as u64 + 1).await;
                times.push((begin <= asked).then(|| asked.elapsed()));
            }
            times
        }));
    let writes = writes.concat();
    let processor_ms = processor_time_ms() as f64 / writes.len().max(1) as f64;
    let mut times: Vec<Duration> = writes.into_iter().flatten().collect();
    times.sort_unstable();
    let [p50_ms, p99_ms] =
        [50, 99].map(|percent| times[(times.len() - 1) * percent / 100].as_secs_f64() * 1e3);
    Figures { per_second: times.len() as f64 / MEASURED.as_secs_f64(), p50_ms, p99_ms, processor_ms }
}

/// Sends `count` writes to a group.
fn endure(count: u64) {
    let group = Rc::new(Group::open("vr", REPLICAS, None));
    println!("   writes   writes/s   memory of a replica, most   disk of a replica, most");
    let done = Rc::new(Cell::new(0_u64));
    let begin = Instant::now();
    let last = Rc::new(Cell::new(begin));
    group::all(group.clients(LONG_CLIENTS, Object::Register).map(|(process, mut client)| {
        let done = Rc::clone(&done);
        let last = Rc::clone(&last);
        let group = Rc::clone(&group);
        async move {
            for number in 0..count / LONG_CLIENTS {
                write(&mut *client, process, (process.0 + number * LONG_CLIENTS) % LONG_KEYS, number).await;
                done.set(done.get() + 1);
                if done.get().is_multiple_of((count / LONG_STEPS).max(1)) {
                    let step = last.replace(Instant::now()).elapsed().as_secs_f64();
                    let per_second = (count / LONG_STEPS) as f64 / step;
                    let done = done.get();
                    let memory = group.memory_mib();
                    let disk = group.disk_mib();
                    println!("{done:>9} {per_second:>10.0} {memory:>23.1} MiB {disk:>21.1} MiB");
                }
            }
        }
    }));
    println!("{} writes in {:.0} s", done.get(), begin.elapsed().as_secs_f64());
}

/// The CPU time that all replicas have used so far.
fn processor_time_ms() -> u64 {
    let stats = processes().into_iter().filter_map(|path| Stat::from_file(path.join("stat")).ok());
    stats.map(|stat| stat.utime + stat.stime).sum::<u64>() * TICK_MS
}

/// Writes `value` to a key, and repeats that until it succeeds.
async fn write(client: &mut dyn Client, process: Process, key: u64, value: u64) {
    let key = format!("k{key}").as_str().into();
    let invocation = Invocation { process, f: Function::Write, key, value: json!(value) };
    while !matches!(client.invoke(&invocation).await, Outcome::Ok(_)) {}
}
