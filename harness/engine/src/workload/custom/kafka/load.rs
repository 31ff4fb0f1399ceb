//! The load on logs. Every process is a producer of all logs that are in use, and a consumer of a few.
//!
//! A new log replaces one that has got enough messages, so that a consumer never has to read much to catch up.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::client::REFUSED;
use histories::{Invocation, Outcome, Process};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use serde_json::Value;

use super::final_polls::{FinalPolls, Log};
use super::requests::{self, Offsets, Seek};
use crate::generator::Op;
use crate::workload::Params;
use crate::workload::custom::file::LogOperations;

/// The number of logs that a consumer has at a time.
const ASSIGNED_LOGS: usize = 3;

/// The probability that a consumer changes its logs although they are still in use.
const REASSIGN_PROBABILITY: f64 = 0.02;

#[derive(Debug)]
pub(in crate::workload::custom) struct LogLoad {
    operations: LogOperations,
    sizes: Sizes,
    /// All logs so far, by name.
    logs: BTreeMap<String, Log>,
    in_use: Vec<String>,
    last_message: u64,
    /// By client index.
    consumers: BTreeMap<u64, Consumer>,
}

/// The settings of a run that shape the load.
#[derive(Debug, Clone, Copy)]
pub(in crate::workload::custom) struct Sizes {
    pub(in crate::workload::custom) clients: u64,
    /// Also the number of keys or leases.
    pub(in crate::workload::custom) logs_in_use: u64,
    sends_per_log: u64,
    txn_length_max: usize,
}

#[derive(Debug)]
struct Consumer {
    process: Process,
    positions: Offsets,
    /// What its last poll returned, until it has tried to commit that.
    uncommitted: Offsets,
    has_caught_up: bool,
}

impl LogLoad {
    pub(in crate::workload::custom) fn new(operations: LogOperations, sizes: Sizes) -> Self {
        let in_use: Vec<String> = (0..sizes.logs_in_use).map(|number| number.to_string()).collect();
        let logs = in_use.iter().map(|name| (name.clone(), Log::default())).collect();
        Self { operations, sizes, logs, in_use, last_message: 0, consumers: BTreeMap::new() }
    }

    pub(in crate::workload::custom) fn next(&mut self, process: Process, rng: &mut ChaCha12Rng) -> Op {
        let operations = self.operations;
        let client = process.0 % self.sizes.clients;
        // A new process may get a client program that still has the positions of another.
        let Some(consumer) = self.consumers.get_mut(&client).filter(|it| it.process == process) else {
            return self.assign(Seek::ToBeginning, rng);
        };
        if !consumer.uncommitted.0.is_empty() {
            return requests::commit(&std::mem::take(&mut consumer.uncommitted));
        }
        let has_old_log = consumer.positions.0.keys().any(|log| !self.in_use.contains(log));
        if has_old_log && consumer.has_caught_up || rng.random_bool(REASSIGN_PROBABILITY) {
            self.assign(Seek::Resume, rng)
        } else if operations == LogOperations::Transactions {
            let length = rng.random_range(1..=self.sizes.txn_length_max);
            requests::transaction((0..length).map(|_| self.access(rng)).collect())
        } else if rng.random_bool(0.5) {
            operations.poll(&consumer.positions)
        } else {
            let log = self.log_for_message(rng);
            operations.send(&log, self.next_message())
        }
    }

    pub(in crate::workload::custom) fn learn(&mut self, request: &Invocation, outcome: &Outcome) {
        let client = request.process.0 % self.sizes.clients;
        match outcome {
            Outcome::Ok(result) if requests::is_assignment(request) => {
                self.consumers.insert(client, Consumer::assigned(request, result));
            }
            Outcome::Ok(result) => {
                for (name, offset) in Offsets::sent(request, result).0 {
                    self.logs.entry(name).and_modify(|log| log.end = log.end.max(Some(offset)));
                }
                let polled = Offsets::polled(request, result);
                if let Some((consumer, polled)) = self.consumers.get_mut(&client).zip(polled) {
                    consumer.has_caught_up = !consumer.positions.advance(&polled);
                    if self.operations == LogOperations::Offsets {
                        consumer.uncommitted = polled;
                    }
                }
            }
            // After a refused connection, the process continues with another node and another client program.
            Outcome::Fail { error, .. } if error == REFUSED => drop(self.consumers.remove(&client)),
            Outcome::Fail { .. } | Outcome::Info { .. } => {}
        }
    }

    /// A client gives up if the system has not let it make progress for the time `recovery`.
    pub(in crate::workload::custom) fn final_polls(&self, recovery: Duration) -> FinalPolls {
        FinalPolls::new(self.operations, self.logs.clone(), self.sizes.clients, recovery)
    }

    fn assign(&self, seek: Seek, rng: &mut ChaCha12Rng) -> Op {
        let logs: Vec<String> = self.in_use.sample(rng, ASSIGNED_LOGS).cloned().collect();
        self.operations.assign(&logs, seek)
    }

    fn access(&mut self, rng: &mut ChaCha12Rng) -> Value {
        if rng.random_bool(0.5) {
            return requests::poll_access();
        }
        let log = self.log_for_message(rng);
        requests::send_access(&log, self.next_message())
    }

    fn log_for_message(&mut self, rng: &mut ChaCha12Rng) -> String {
        let index = rng.random_range(0..self.in_use.len());
        let name = self.in_use[index].clone();
        let log = self.logs.get_mut(&name).expect("a log that is in use is known");
        log.sends += 1;
        if self.sizes.sends_per_log <= log.sends {
            self.in_use[index] = self.logs.len().to_string();
            self.logs.insert(self.in_use[index].clone(), Log::default());
        }
        name
    }

    const fn next_message(&mut self) -> u64 {
        self.last_message += 1;
        self.last_message
    }
}

impl Sizes {
    /// For a generator that belongs to no run. Every process is a client of its own.
    pub(in crate::workload::custom) const DEFAULT: Self =
        Self { clients: u64::MAX, logs_in_use: 3, sends_per_log: 200, txn_length_max: 4 };

    pub(in crate::workload::custom) fn of(params: &Params) -> Self {
        Self {
            clients: params.clients,
            logs_in_use: params.keys,
            sends_per_log: params.ops_per_key,
            txn_length_max: params.max_txn_length.unwrap_or(Self::DEFAULT.txn_length_max),
        }
    }
}

impl Consumer {
    /// It begins at the committed offsets, if the `result` lists them.
    fn assigned(request: &Invocation, result: &Value) -> Self {
        let committed = Offsets::listed(result).0;
        let logs = request.value["keys"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let positions = logs.map(|log| (log.to_owned(), committed.get(log).map_or(0, |it| 0.max(*it))));
        Self {
            process: request.process,
            positions: Offsets(positions.collect()),
            uncommitted: Offsets::default(),
            has_caught_up: false,
        }
    }
}
