//! The processes of a run: a fixed number at a time. Each has one operation at a time, and is retired when the outcome of an operation is
//! unknown.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use histories::{Completion, Invocation, Outcome, Process};

/// The free processes, the idle ones that must wait, and the operations of the busy ones.
#[derive(Debug)]
pub(crate) struct ProcessPool {
    size: u64,
    free: VecDeque<Process>,
    /// Free from this time on.
    resting: BTreeSet<(Duration, Process)>,
    /// Their operations and when they began, the oldest first.
    busy: VecDeque<(Duration, Invocation)>,
}

impl ProcessPool {
    /// Processes `0..size`, all free.
    pub(crate) fn new(size: u64) -> Self {
        Self { size, free: (0..size).map(Process).collect(), resting: BTreeSet::new(), busy: VecDeque::new() }
    }

    /// The process that has been free for the longest time.
    pub(crate) fn free(&mut self, now: Duration) -> Option<Process> {
        while let Some(&(until, process)) = self.resting.first().filter(|(until, _)| *until <= now) {
            self.resting.remove(&(until, process));
            self.free.push_back(process);
        }
        self.free.front().copied()
    }

    /// All free processes, in the same order.
    pub(crate) fn all_free(&mut self, now: Duration) -> Vec<Process> {
        self.free(now);
        self.free.iter().copied().collect()
    }

    /// Ends every rest, and replaces free processes until all have had equally many predecessors. A successor talks to another node, so
    /// they are then spread over the nodes as the first ones were. Returns the retired processes.
    pub(crate) fn align(&mut self) -> Vec<Process> {
        let free = self.all_free(Duration::MAX);
        let first = free.iter().map(|process| process.0 - self.client_index(*process)).max().unwrap_or(0);
        self.free = free.iter().map(|process| Process(first + self.client_index(*process))).collect();
        free.into_iter().filter(|process| process.0 < first).collect()
    }

    pub(crate) fn end_rests(&mut self) {
        self.free(Duration::MAX);
    }

    /// Orders the free processes by their client index, after all others if they `come_last`.
    pub(crate) fn sort_free(&mut self, come_last: impl Fn(Process) -> bool) {
        let size = self.size;
        self.free.make_contiguous().sort_by_key(|process| (come_last(*process), process.0 % size));
    }

    /// Lets a free process rest.
    pub(crate) fn rest(&mut self, process: Process, until: Duration) {
        self.free.retain(|free| *free != process);
        self.resting.insert((until, process));
    }

    /// Lets `process` rest, or its successor if it has retired.
    pub(crate) fn rest_client_of(&mut self, process: Process, until: Duration) {
        let index = self.client_index(process);
        if let Some(&current) = self.free.iter().find(|free| self.client_index(**free) == index) {
            self.rest(current, until);
        }
    }

    /// When the next resting process becomes free.
    pub(crate) fn next_rested(&self) -> Option<Duration> {
        self.resting.first().map(|(until, _)| *until)
    }

    /// Number of processes at a time.
    pub(crate) const fn size(&self) -> u64 {
        self.size
    }

    /// The client index of `process`. Its successors have the same index.
    pub(crate) const fn client_index(&self, process: Process) -> u64 {
        process.0 % self.size
    }

    /// Retires a free process. Returns its successor.
    pub(crate) fn replace(&mut self, process: Process) -> Process {
        let successor = Process(process.0 + self.size);
        self.replace_with(process, successor);
        successor
    }

    /// Retires a free process. Its successor talks to the same one of the `nodes` as the first process with its index did.
    pub(crate) fn restart(&mut self, process: Process, nodes: u64) {
        let life = (process.0 / self.size + 1).next_multiple_of(nodes);
        self.replace_with(process, Process(life * self.size + self.client_index(process)));
    }

    /// The processes that can take over from `process`, in order.
    pub(crate) fn successors(&self, process: Process) -> impl Iterator<Item = Process> {
        (1..).map(move |lives| Process(process.0 + lives * self.size))
    }

    /// Retires a free process in favour of one of its successors, which is the next to get an operation.
    pub(crate) fn replace_with(&mut self, process: Process, successor: Process) {
        self.free.retain(|free| *free != process);
        self.free.push_front(successor);
    }

    /// The same, but the successor waits for its turn.
    pub(crate) fn replace_in_turn(&mut self, process: Process, successor: Process) {
        self.free.iter_mut().filter(|free| **free == process).for_each(|free| *free = successor);
    }

    /// Number of busy processes.
    pub(crate) fn busy(&self) -> usize {
        self.busy.len()
    }

    /// The operation that has been open for the longest time, and since when.
    pub(crate) fn oldest(&self) -> Option<(Duration, &Invocation)> {
        self.busy.front().map(|(since, invocation)| (*since, invocation))
    }

    /// The processes whose operations have been open since `time` or longer.
    pub(crate) fn busy_since(&self, time: Duration) -> Vec<Process> {
        self.busy
            .iter()
            .take_while(|(since, _)| *since <= time)
            .map(|(_, invocation)| invocation.process)
            .collect()
    }

    /// Records that a free process started `invocation` at `now`, which is not before any other start.
    pub(crate) fn start(&mut self, now: Duration, invocation: Invocation) {
        if let Some(index) = self.free.iter().position(|process| *process == invocation.process) {
            self.free.remove(index);
        }
        self.busy.push_back((now, invocation));
    }

    /// Records the end of an operation, and returns when it began and its invocation. `None` if the process was not busy. After an unknown
    /// outcome the process retires; its successor has its number plus the size of the pool.
    pub(crate) fn complete(
        &mut self,
        Completion { process, outcome, .. }: &Completion,
    ) -> Option<(Duration, Invocation)> {
        let index = self.busy.iter().position(|(_, invocation)| invocation.process == *process)?;
        let retires = matches!(outcome, Outcome::Info { .. });
        self.free.push_back(if retires { Process(process.0 + self.size) } else { *process });
        self.busy.remove(index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use histories::Function;
    use serde_json::Value;

    #[test]
    fn an_unknown_outcome_retires_the_process_and_keeps_its_thread() {
        let read = |process| Invocation { process, f: Function::Read, key: "k".into(), value: Value::Null };
        let mut pool = ProcessPool::new(2);
        let process = pool.free(Duration::ZERO).unwrap();
        pool.start(Duration::ZERO, read(process));
        assert_eq!((pool.free(Duration::ZERO), pool.busy()), (Some(Process(1)), 1));
        let completion = Completion { process, outcome: crate::fixtures::timeout(), node: None };
        assert_eq!(pool.complete(&completion), Some((Duration::ZERO, read(process))));
        assert!(pool.complete(&completion).is_none(), "an operation ends once");
        pool.start(Duration::ZERO, read(Process(1)));
        assert_eq!(pool.free(Duration::ZERO), Some(Process(2)), "0 is replaced by 0 + 2");
    }

    #[test]
    fn aligned_processes_have_had_equally_many_predecessors() {
        let mut pool = ProcessPool::new(3);
        pool.replace(Process(1));
        pool.rest(Process(2), Duration::from_secs(60));
        assert_eq!(pool.align(), [0, 2].map(Process));
        assert_eq!(pool.all_free(Duration::ZERO), [4, 3, 5].map(Process));
    }

    #[test]
    fn a_process_that_rests_is_free_again_in_time() {
        let mut pool = ProcessPool::new(1);
        let end = Duration::from_secs(1);
        pool.rest(Process(0), end);
        assert_eq!((pool.free(Duration::ZERO), pool.next_rested()), (None, Some(end)));
        assert_eq!((pool.free(end), pool.next_rested()), (Some(Process(0)), None));
    }
}
