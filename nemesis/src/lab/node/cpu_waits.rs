//! How long threads have waited for a CPU, as the kernel counts it.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use procfs_core::process::Schedstat;

use super::processes;
use super::state::{numbered_entries, read_process};

/// The time that each thread has waited for a CPU while it was runnable. Time in which it slept or was stopped does not count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CpuWaits(BTreeMap<ThreadId, Duration>);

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
        let since = |(thread, wait): (&ThreadId, &Duration)| {
            wait.saturating_sub(earlier.0.get(thread).copied().unwrap_or_default())
        };
        self.0.iter().map(since).max().unwrap_or_default()
    }
}

fn threads(process: u32, directory: &Path) -> impl Iterator<Item = (ThreadId, Duration)> + use<> {
    numbered_entries(&directory.join("task")).filter_map(move |(thread, directory)| {
        let schedstat: Schedstat = read_process(directory.join("schedstat"))?;
        Some((ThreadId { process, thread }, Duration::from_nanos(schedstat.run_delay)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waits(threads: &[(u32, u64)]) -> CpuWaits {
        let wait = |&(thread, ms)| (ThreadId { process: 7, thread }, Duration::from_millis(ms));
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
