//! One measurement in its own process: time to a verdict, and memory in addition to the history.
//!
//! Time is CPU time of all threads together, so that it does not depend on other work of the machine. (The peer starts a thread for
//! each object, so with many objects and CPUs its user may wait less.)

use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

use histories::checker::linearizable::Method;
use histories::verify::verify;
use histories::{History, Limits, Linearizable, Verdict};
use porcupine_rs::CheckResult;

use crate::families::{self, Family};
use crate::peer;

/// Time limit of the peer for a history.
pub const PEER_SECONDS_MAX: u64 = 10;

/// A measurement is repeated until this time has passed or this number is reached.
const REPEAT_FOR: Duration = Duration::from_millis(500);
const REPEATS_MAX: usize = 9;

fn family(name: &str) -> Family {
    families::all().into_iter().find(|family| family.name == name).expect("a family of that name")
}

/// Measures our checker with `method`. Prints the verdict, the microseconds to judge, the kilobytes, the microseconds to verify the
/// certificates, and the number of operations in each proof.
pub fn measure_ours(name: &str, method: Method) {
    let family = family(name);
    let histories = family.histories();
    let checker = Linearizable::new(family.model).with_method(method);
    let judge = |history: &History| checker.judge(history, &Limits::default()).expect("the model fits");
    let judged = repeat(|| worst(histories.iter().map(|history| judge(history).verdict.name())));
    let reports: Vec<_> = histories.iter().map(judge).collect();
    let verified = repeat(|| {
        for (history, report) in histories.iter().zip(&reports) {
            if report.verdict == Verdict::Valid {
                verify(history, family.model, &report.certificates).expect("a certificate holds");
            }
        }
        "valid"
    });
    print!(
        "{} {} {} {}",
        judged.verdict,
        judged.took.as_micros(),
        judged.kilobytes,
        verified.took.as_micros()
    );
    for report in &reports {
        if let Verdict::Invalid(anomalies) = &report.verdict {
            anomalies.iter().for_each(|anomaly| print!(" {}", anomaly.ops.len()));
        }
    }
    println!();
}

fn worst(verdicts: impl Iterator<Item = &'static str>) -> &'static str {
    let rank = |verdict: &&str| ["valid", "unknown", "invalid"].iter().position(|name| name == verdict);
    verdicts.max_by_key(rank).unwrap_or("unknown")
}

/// Measures the peer. Prints the verdict, microseconds and kilobytes.
pub fn peer(name: &str) {
    let family = family(name);
    let histories: Vec<_> =
        family.histories().iter().map(|history| peer::operations(history, family.model)).collect();
    let limit = Duration::from_secs(PEER_SECONDS_MAX);
    let judge = |history: &Vec<_>| match porcupine_rs::check_operations_timeout(history, limit) {
        CheckResult::Ok => "valid",
        CheckResult::Illegal => "invalid",
        CheckResult::Unknown => "unknown",
    };
    let judged = repeat(|| worst(histories.iter().map(judge)));
    println!("{} {} {}", judged.verdict, judged.took.as_micros(), judged.kilobytes);
}

/// The result of a measurement.
pub struct Measured {
    pub verdict: &'static str,
    /// Processor time: the median of all repetitions.
    pub took: Duration,
    /// Additional memory at the peak, in the first repetition.
    pub kilobytes: u64,
}

fn repeat(mut run: impl FnMut() -> &'static str) -> Measured {
    let began = Instant::now();
    let first = measure_once(&mut run);
    let mut took = vec![first.took];
    while took.len() < REPEATS_MAX && began.elapsed() <= REPEAT_FOR {
        took.push(measure_once(&mut run).took);
    }
    took.sort_unstable();
    Measured { took: took[took.len() / 2], ..first }
}

/// Measures a single run.
pub fn measure_once(run: impl FnOnce() -> &'static str) -> Measured {
    // Writing 5 to this file makes the kernel reset the peak.
    let _ = std::fs::write("/proc/self/clear_refs", "5");
    let before = kilobytes("VmRSS:");
    let began = processor_time();
    let verdict = run();
    Measured {
        verdict,
        took: processor_time() - began,
        kilobytes: kilobytes("VmHWM:").saturating_sub(before),
    }
}

fn processor_time() -> Duration {
    let now = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(now.tv_sec.unsigned_abs(), now.tv_nsec.unsigned_abs() as u32)
}

fn kilobytes(field: &str) -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix(field));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}
