//! How long threads have waited for a CPU and how long they have run, as the kernel counts it.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use procfs_core::process::Schedstat;

use super::processes;
use super::state::{numbered_entries, read_process};

/// The time that each thread has waited for a CPU while it was runnable. Time in which it slept or was stopped does not count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CpuWaits(BTreeMap<ThreadId, Times>);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Times {
    waited: Duration,
    ran: Duration,
}

/// A thread of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ThreadId {
    process: u32,
    thread: u32,
}

impl CpuWaits {
    /// The threads of this process.
    pub fn of_this_process() -> Self {
        Self(threads(0, Path::new("/proc/self")).collect())
    }

    /// The threads of the node with this supervisor, without the supervisor itself.
    pub(crate) fn of_node(supervisor: u32) -> Self {
        Self(
            processes::of(supervisor)
                .into_iter()
                .flat_map(|(process, directory)| threads(process, &directory))
                .collect(),
        )
    }

    /// The longest time that a thread has waited since `earlier`.
    pub fn longest_since(&self, earlier: &Self) -> Duration {
        self.since(earlier).map(|times| times.waited).max().unwrap_or_default()
    }

    /// The CPU time that all threads have used since `earlier`.
    pub fn used_since(&self, earlier: &Self) -> Duration {
        self.since(earlier).map(|times| times.ran).sum()
    }

    fn since(&self, earlier: &Self) -> impl Iterator<Item = Times> {
        self.0.iter().map(|(thread, times)| {
            let before = earlier.0.get(thread).copied().unwrap_or_default();
            Times {
                waited: times.waited.saturating_sub(before.waited),
                ran: times.ran.saturating_sub(before.ran),
            }
        })
    }
}

fn threads(process: u32, directory: &Path) -> impl Iterator<Item = (ThreadId, Times)> + use<> {
    numbered_entries(&directory.join("task")).filter_map(move |(thread, directory)| {
        let schedstat: Schedstat = read_process(directory.join("schedstat"))?;
        let times = Times {
            waited: Duration::from_nanos(schedstat.run_delay),
            ran: Duration::from_nanos(schedstat.sum_exec_runtime),
        };
        Some((ThreadId { process, thread }, times))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waits(threads: &[(u32, u64)]) -> CpuWaits {
        let wait = |&(thread, ms)| {
            (ThreadId { process: 7, thread }, Times { waited: Duration::from_millis(ms), ..Times::default() })
        };
        CpuWaits(threads.iter().map(wait).collect())
    }

    #[test]
    fn the_thread_that_waited_most_counts_and_a_new_one_from_its_start() {
        let earlier = waits(&[(1, 900), (2, 10)]);
        let check = |later: &[(u32, u64)], ms| {
            assert_eq!(waits(later).longest_since(&earlier), Duration::from_millis(ms), "{later:?}");
        };
        check(&[(1, 905), (2, 40)], 30);
        check(&[(1, 900), (3, 50)], 50);
        check(&[], 0);
    }
}
