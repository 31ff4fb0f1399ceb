//! Measures how many instances of 1,000 bytes per second the Paxos log commits at all of five nodes, and which resource limits it: `cargo
//! bench -p tribunal --bench paxos`.
//!
//! Five real processes (`tribunal node instances -i RANK -o 1 -l RATE -t 5`) talk over loopback and write to disk; the leader changes every
//! second. The requested rate doubles until a higher rate commits no more. For each rate, the benchmark also prints how much of each
//! resource was used: CPU time of all nodes (`/proc/PID/stat`) and of the whole machine (`/proc/stat`), and commits of a node's write-ahead
//! file (its frames: one write and one fdatasync each) together with the time that a single commit takes on this disk.
#![expect(
    clippy::disallowed_methods,
    reason = "a benchmark reads the clock, starts processes and waits for them"
)]

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use procfs_core::FromRead;
use procfs_core::process::Stat;
use replication::codec::{self, FRAME_PAYLOAD_MAX, Parsed, Position};

const RANKS: usize = 5;
const SECONDS: u64 = 5;
const RATES: [u64; 7] = [2_500, 5_000, 10_000, 20_000, 40_000, 80_000, 160_000];
/// A rate is reached when this share of it is committed at all nodes.
const MET: f64 = 0.95;
/// A doubled rate must commit at least this many times as much, or the benchmark ends.
const MORE: f64 = 1.1;
/// A resource that is used for this share of the time is the limit.
const BUSY: f64 = 0.8;
/// Number of fdatasyncs to time.
const SYNCS: u32 = 200;
/// First port of the first run. Each run uses other ports, so that it need not wait until those of the last run are free.
const FIRST_PORT: u64 = 21_000;
const PORTS_PER_RUN: u64 = 100;
/// Clock ticks per second in `/proc/PID/stat`; the same on every Linux.
const TICKS_PER_SECOND: f64 = 100.0;

/// The measurements of a run.
struct Measured {
    /// The smallest number of instances that a node has committed.
    committed: u64,
    /// CPU seconds of each node.
    processor_s: Vec<f64>,
    /// Share of all CPUs' time that was used by any process.
    machine: f64,
    /// The most commits of any node's write-ahead file, and its length in bytes.
    syncs: u64,
    bytes: u64,
    /// Time of a single commit of the mean size, in seconds.
    sync_s: f64,
}

fn main() -> io::Result<()> {
    let cores = std::thread::available_parallelism()?.get();
    println!(
        "{cores} processors; asked and committed are instances a second at every node, over {SECONDS} s"
    );
    let mut before = 0;
    for (number, rate) in (0..).zip(RATES) {
        let measured = measure(rate, FIRST_PORT + number * PORTS_PER_RUN)?;
        report(rate, cores, &measured);
        if (measured.committed as f64) < MORE * before as f64 {
            break;
        }
        before = measured.committed;
    }
    Ok(())
}

fn report(rate: u64, cores: usize, measured: &Measured) {
    let Measured { committed, processor_s, machine, syncs, bytes, sync_s } = measured;
    let seconds = SECONDS as f64;
    let all: f64 = processor_s.iter().sum();
    let most = processor_s.iter().copied().fold(0.0, f64::max);
    let busy = all / (seconds * cores as f64);
    let syncing = *syncs as f64 * sync_s / seconds;
    let written = *bytes as f64 / seconds / 1e6;
    let met = MET * (rate * SECONDS) as f64 <= *committed as f64;
    let bound = if met {
        "the rate asked for"
    } else if BUSY <= syncing {
        "fdatasync"
    } else if BUSY <= busy {
        "the processors"
    } else if BUSY <= *machine {
        "the processors, which others used"
    } else {
        "waiting: the change of leaders, and round trips"
    };
    println!(
        "asked {rate}: committed {:.0}; processors {:.0} % busy with nodes ({all:.1} s in all, {most:.1} s at most in one), {:.0} % with anything; \
         {syncs} fdatasyncs at most in one node, {:.2} ms each alone, {:.0} % of the time; {written:.1} MB/s to its disk; bound: {bound}",
        *committed as f64 / seconds,
        busy * 100.0,
        machine * 100.0,
        sync_s * 1e3,
        syncing * 100.0,
    );
}

fn measure(rate: u64, port: u64) -> io::Result<Measured> {
    let directory = tempfile::tempdir()?;
    let mut nodes = (0..RANKS)
        .map(|rank| start(rank, rate, port, directory.path()))
        .collect::<io::Result<Vec<Child>>>()?;
    let before = machine()?;
    let processor_s = watch(&mut nodes)?;
    let after = machine()?;
    let mut committed = u64::MAX;
    let mut most_frames = (0, 0);
    for rank in 0..RANKS {
        let log = fs::read_to_string(directory.path().join(format!("instancelog{rank}.log")))?;
        committed = committed.min(log.lines().filter(|line| line.starts_with("commit ")).count() as u64);
        most_frames = most_frames.max(frames(&directory.path().join(format!("rank{rank}/log")))?);
    }
    let (syncs, bytes) = most_frames;
    let sync_s = time_of_a_sync(directory.path(), bytes / syncs.max(1))?;
    let machine = 1.0 - (after.idle - before.idle) / (after.all - before.all).max(1.0);
    Ok(Measured { committed, processor_s, machine, syncs, bytes, sync_s })
}

fn start(rank: usize, rate: u64, port: u64, directory: &Path) -> io::Result<Child> {
    Command::new(env!("CARGO_BIN_EXE_tribunal"))
        .args(["node", "instances", "-o", "1"])
        .args(["-i", &rank.to_string()])
        .args(["-l", &rate.to_string()])
        .args(["-t", &SECONDS.to_string()])
        .args(["--base-port", &port.to_string()])
        .arg("--directory")
        .arg(directory)
        .stderr(Stdio::null())
        .spawn()
}

/// Waits for all nodes to exit. Returns the CPU time of each when it was last seen.
fn watch(nodes: &mut [Child]) -> io::Result<Vec<f64>> {
    let mut used = vec![0.0; nodes.len()];
    loop {
        let mut running = false;
        for (node, used) in nodes.iter_mut().zip(&mut used) {
            if node.try_wait()?.is_none() {
                running = true;
                *used = processor_s(node.id())?.max(*used);
            }
        }
        if !running {
            return Ok(used);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// User and system time of a process so far.
fn processor_s(process: u32) -> io::Result<f64> {
    let stat = Stat::from_file(format!("/proc/{process}/stat")).map_err(io::Error::other)?;
    Ok((stat.utime + stat.stime) as f64 / TICKS_PER_SECOND)
}

/// Time of all CPUs since the machine was started, in clock ticks.
struct Machine {
    idle: f64,
    all: f64,
}

fn machine() -> io::Result<Machine> {
    let stat = fs::read_to_string("/proc/stat")?;
    let first = stat.lines().next().unwrap_or_default();
    let ticks: Vec<f64> = first.split_whitespace().filter_map(|field| field.parse().ok()).collect();
    // The fourth is idle, the fifth waits for the disk.
    Ok(Machine { idle: ticks.iter().skip(3).take(2).sum(), all: ticks.iter().sum() })
}

/// Number of frames and of bytes in a write-ahead file.
fn frames(log: &Path) -> io::Result<(u64, u64)> {
    let bytes = fs::read(log)?;
    let mut count = 0;
    let mut at = 0;
    while let Ok(Parsed::Whole(payload)) = codec::parse(&bytes[at..], Position(at as u64), FRAME_PAYLOAD_MAX)
    {
        at += payload.end;
        count += 1;
    }
    Ok((count, bytes.len() as u64))
}

/// Time to append this many bytes and make them durable, while no other process does.
fn time_of_a_sync(directory: &Path, bytes: u64) -> io::Result<f64> {
    let mut file = File::create(directory.join("sync"))?;
    let data = vec![7_u8; usize::try_from(bytes).unwrap_or(1)];
    let begin = Instant::now();
    for _ in 0..SYNCS {
        file.write_all(&data)?;
        file.sync_data()?;
    }
    Ok(begin.elapsed().as_secs_f64() / f64::from(SYNCS))
}
