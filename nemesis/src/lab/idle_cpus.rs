//! How long the CPUs that this process may use have been idle, as `/proc/stat` says.

use std::time::Duration;

use rustix::thread::{CpuSet, sched_getaffinity};

/// `USER_HZ` is 100 on all supported machines.
const TICK_MS: u64 = 10;

/// The sum over those CPUs since the machine has started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct IdleCpus {
    pub count: u32,
    pub time: Duration,
}

impl IdleCpus {
    /// `None` if the kernel does not tell.
    pub fn read() -> Option<Self> {
        let allowed = sched_getaffinity(None).ok()?;
        let stat = std::fs::read_to_string("/proc/stat").ok()?;
        let idle = Self::parse(&stat, |cpu| cpu < CpuSet::MAX_CPU && allowed.is_set(cpu));
        (0 < idle.count).then_some(idle)
    }

    fn parse(stat: &str, is_allowed: impl Fn(usize) -> bool) -> Self {
        let mut sum = Self::default();
        for (_, ticks) in stat.lines().filter_map(idle_ticks).filter(|(cpu, _)| is_allowed(*cpu)) {
            sum.count += 1;
            sum.time += Duration::from_millis(ticks.saturating_mul(TICK_MS));
        }
        sum
    }
}

/// The number of the CPU that `line` describes, and the sum of its columns `idle` and `iowait`.
fn idle_ticks(line: &str) -> Option<(usize, u64)> {
    let mut words = line.split_whitespace();
    let cpu = words.next()?.strip_prefix("cpu")?.parse().ok()?;
    let ticks: Option<u64> = words.skip(3).take(2).map(|word| word.parse::<u64>().ok()).sum();
    Some((cpu, ticks?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_allowed_cpus_count() {
        let stat = "cpu  9 9 9 999 9 0\ncpu0 1 1 1 100 1 0\ncpu1 1 1 1 200 2 0\ncpu2 1 1 1 300 3 0\nintr 5";
        assert_eq!(
            IdleCpus::parse(stat, |cpu| cpu != 1),
            IdleCpus { count: 2, time: Duration::from_millis(4_040) }
        );
    }
}
