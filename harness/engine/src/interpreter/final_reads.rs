//! The operations that show the state of a system after the last fault. One that fails is repeated.

use std::collections::VecDeque;

use histories::history::PRECONDITION_FAILED;
use histories::{Completion, Function, Invocation, Key, Outcome, Process};
use serde_json::{Value, json};

use crate::generator::Op;
use crate::workload::custom::Step;
use crate::workload::lock;

/// The final reads that have not been answered yet.
#[derive(Debug, Clone)]
pub(crate) struct Reads {
    f: Function,
    waiting: VecDeque<Read>,
    /// Of locks that were acquired.
    releases: Vec<Invocation>,
    unanswered: usize,
}

#[derive(Debug, Clone)]
struct Read {
    key: Key,
    value: Value,
    /// The index of the client that has to do it. `None` if any client may.
    client: Option<u64>,
}

impl Reads {
    /// Reads each of `keys` with `f`. A queue is emptied, and a lock is acquired and released.
    pub(crate) fn of(keys: &[Key], f: Function) -> Self {
        let value = |key: &Key| if f == Function::Txn { json!([["r", key.0, null]]) } else { Value::Null };
        Self::new(f, keys.iter().map(|key| Read { key: key.clone(), value: value(key), client: None }))
    }

    /// Each of this many `clients` does all `operations` of a custom workload, in their order.
    pub(crate) fn by_each(clients: u64, operations: &[Step]) -> Self {
        let reads = operations.iter().flat_map(|Step { f, value }| {
            (0..clients).map(|client_index| Read {
                key: f.as_str().into(),
                value: value.clone(),
                client: Some(client_index),
            })
        });
        Self::new(Function::Txn, reads)
    }

    fn new(f: Function, reads: impl Iterator<Item = Read>) -> Self {
        let waiting: VecDeque<Read> = reads.collect();
        Self { f, unanswered: waiting.len(), waiting, releases: Vec::new() }
    }

    pub(crate) const fn are_answered(&self) -> bool {
        self.unanswered == 0
    }

    /// Whether they return what a replica holds, so that the replicas can be compared.
    pub(crate) const fn show_whole_objects(&self) -> bool {
        !matches!(self.f, Function::Acquire | Function::Txn)
    }

    pub(crate) fn take_releases(&mut self) -> Vec<Invocation> {
        std::mem::take(&mut self.releases)
    }

    /// The next read of `process`, whose client index is `client_index`.
    pub(crate) fn take(&mut self, process: Process, client_index: u64) -> Option<Invocation> {
        let next =
            self.waiting.iter().position(|read| read.client.is_none_or(|client| client == client_index))?;
        let Read { key, value, .. } = self.waiting.remove(next)?;
        let op = match self.f {
            Function::Acquire => lock::acquire(key, process),
            f => Op { f, key, value },
        };
        Some(op.by(process))
    }

    pub(crate) fn into_unread(self) -> Vec<Key> {
        self.waiting.into_iter().map(|read| read.key).collect()
    }

    pub(crate) fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        let Invocation { process, f, key, value } = invocation;
        // The node of this client may be dead, so any client may repeat it.
        let again = || Read { key: key.clone(), value: value.clone(), client: None };
        match &completion.outcome {
            // The queue may hold more elements.
            Outcome::Ok(value) if *f == Function::Dequeue && !value.is_null() => {
                self.waiting.push_front(again());
            }
            Outcome::Ok(fence) if *f == Function::Acquire => {
                self.releases.push(lock::release(key.clone(), *process, fence).by(*process));
            }
            Outcome::Ok(_) => self.unanswered = self.unanswered.saturating_sub(1),
            // A refusal because the lock is held is also an answer.
            Outcome::Fail { error, .. } if self.f == Function::Acquire && error == PRECONDITION_FAILED => {
                self.unanswered = self.unanswered.saturating_sub(1);
            }
            Outcome::Fail { .. } if *f == Function::Release => self.releases.push(invocation.clone()),
            Outcome::Fail { .. } | Outcome::Info { .. } => self.waiting.push_back(again()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_client_does_every_last_operation_with_its_own_argument() {
        let mut reads = Reads::by_each(2, &["a", "b"].map(|it| Step { f: "poll".into(), value: json!(it) }));
        for client_index in [1, 0] {
            let taken = std::iter::from_fn(|| reads.take(Process(client_index + 2), client_index));
            assert_eq!(taken.map(|read| read.value).collect::<Vec<Value>>(), ["a", "b"]);
        }
    }
}
