//! The operations that show the state of a system after the last fault. One that fails is repeated.

use std::collections::VecDeque;
use std::ops::Range;

use contract::Object;
use histories::history::PRECONDITION_FAILED;
use histories::{Completion, Function, Invocation, Key, Outcome, Process};
use serde_json::{Value, json};

use crate::Test;
use crate::generator::Op;
use crate::workload::custom::{Step, WorkloadChoice};
use crate::workload::{Recovered, lock};

/// The final reads that have not been answered yet.
#[derive(Debug, Clone)]
pub(crate) struct Reads {
    waiting: VecDeque<Read>,
    /// Of locks that were acquired.
    releases: Vec<Invocation>,
    unanswered: usize,
}

#[derive(Debug, Clone)]
struct Read {
    f: Function,
    key: Key,
    value: Value,
    /// The index of the client that has to do it. `None` if any client may.
    client: Option<u64>,
}

impl Read {
    /// Reads `key` with `f`. A queue is emptied, and a lock is acquired and released.
    fn of(key: &Key, f: Function) -> Self {
        let value = if f == Function::Txn { json!([["r", key.0, null]]) } else { Value::Null };
        Self { f, key: key.clone(), value, client: None }
    }

    /// Each of these `clients` does all `operations` of a custom workload, in their order.
    fn by_each(clients: Range<u64>, operations: &[Step]) -> impl Iterator<Item = Self> {
        operations.iter().flat_map(move |Step { f, value }| {
            clients.clone().map(|client_index| Self {
                f: Function::Txn,
                key: f.as_str().into(),
                value: value.clone(),
                client: Some(client_index),
            })
        })
    }
}

impl FromIterator<Read> for Reads {
    fn from_iter<T: IntoIterator<Item = Read>>(reads: T) -> Self {
        let waiting = VecDeque::from_iter(reads);
        Self { unanswered: waiting.len(), waiting, releases: Vec::new() }
    }
}

impl Reads {
    /// The final reads of all workloads of `test`, whose operations have used these `keys`.
    pub(crate) fn after(test: &Test, keys: &[Key]) -> Self {
        Self::of_workloads(test, keys, |_| true)
    }

    /// The same, but only of the objects that hold data.
    pub(crate) fn of_data(test: &Test, keys: &[Key]) -> Self {
        Self::of_workloads(test, keys, holds_data)
    }

    fn of_workloads(test: &Test, keys: &[Key], is_wanted: fn(&WorkloadChoice) -> bool) -> Self {
        let mut reads = Vec::new();
        for (workload, clients) in test.workloads().into_iter().filter(|(workload, _)| is_wanted(workload)) {
            let definition = workload.kind().definition();
            let is_own =
                |key: &&Key| test.mix().is_none() || Object::of_mixed_key(&key.0) == Some(definition.object);
            let keys = keys.iter().filter(is_own);
            match definition.recovered {
                Recovered::Answers(f) => reads.extend(keys.map(|key| Read::of(key, f))),
                Recovered::Level => reads.extend(keys.map(|key| Read::of(key, Function::Read))),
                Recovered::Settled => {
                    let custom =
                        workload.own().expect("a test that was checked has the file of its workload");
                    reads.extend(Read::by_each(clients, &custom.file().last));
                }
            }
        }
        Self::from_iter(reads)
    }

    pub(crate) const fn are_answered(&self) -> bool {
        self.unanswered == 0
    }

    pub(crate) fn take_releases(&mut self) -> Vec<Invocation> {
        std::mem::take(&mut self.releases)
    }

    /// The next read of `process`, whose client index is `client_index`.
    pub(crate) fn take(&mut self, process: Process, client_index: u64) -> Option<Invocation> {
        let next =
            self.waiting.iter().position(|read| read.client.is_none_or(|client| client == client_index))?;
        let Read { f, key, value, .. } = self.waiting.remove(next)?;
        let op = match f {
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
        let is_of_lock = matches!(f, Function::Acquire | Function::Release);
        // The node of this client may be dead, so any client may repeat it. After a release that timed out, the lock is acquired again.
        let again = || Read {
            f: if is_of_lock { Function::Acquire } else { *f },
            key: key.clone(),
            value: value.clone(),
            client: None,
        };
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
            Outcome::Fail { error, .. } if is_of_lock && error == PRECONDITION_FAILED => {
                self.unanswered = self.unanswered.saturating_sub(1);
            }
            Outcome::Fail { .. } if *f == Function::Release => self.releases.push(invocation.clone()),
            Outcome::Fail { .. } | Outcome::Info { .. } => self.waiting.push_back(again()),
        }
    }
}

/// Whether the final reads of `workload` show what its objects hold. Locks hold nothing, and only a custom workload knows its objects.
pub(super) fn holds_data(workload: &WorkloadChoice) -> bool {
    !matches!(
        workload.kind().definition().recovered,
        Recovered::Answers(Function::Acquire) | Recovered::Settled
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_client_does_every_last_operation_with_its_own_argument() {
        let last = ["a", "b"].map(|it| Step { f: "poll".into(), value: json!(it) });
        let mut reads = Reads::from_iter(Read::by_each(0..2, &last));
        for client_index in [1, 0] {
            let taken = std::iter::from_fn(|| reads.take(Process(client_index + 2), client_index));
            assert_eq!(taken.map(|read| read.value).collect::<Vec<Value>>(), ["a", "b"]);
        }
    }
}
