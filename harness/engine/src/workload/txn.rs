//! Transactions on append-only lists or registers, as Elle's generator draws them: a few lists at a time, some of them used far more often than others.
//!
//! Some transactions stay open for seconds while the others continue. Such a transaction reads a list that the others change, waits, and
//! then changes a list of its own. Soon after it has begun, another transaction reads that list and changes the first one. No order allows
//! both, so one of the two has to fail. A database that forgets what transactions had read lets both commit.

use std::collections::BTreeSet;
use std::time::Duration;

use contract::Object;
use histories::promise::Consistency;
use histories::transactions::Level;
use histories::transactions::{Start, WAIT};
use histories::{Completion, Function, Invocation, Key, ModelName, Outcome, Process};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use super::Keys;
use super::definition::{Attempt, Defaults, Definition, Recovered};
use super::readers::Readers;
use super::register::REGISTER;
use crate::generator::{Generator, Next, Op};
use crate::judge::transactions::Transactions;
use crate::workload::Params;
use crate::workload::coverage::Situation;

pub(super) const TXN: Definition = Definition {
    description: "transactions on append-only lists, some of which stay open for seconds; judged for the isolation level of --consistency",
    object: Object::Database,
    model: ModelName::MultiRegister,
    functions: &[Function::Txn],
    situations: &[Situation::ReadBack, Situation::ConcurrentTransactions],
    can_show: |consistency| consistency == Consistency::Linearizable || consistency.level().is_some(),
    checkers: |criteria| {
        let consistency = match criteria.consistency {
            Consistency::Linearizable => Consistency::Isolation(Level::StrictSerializable),
            level => level,
        };
        vec![Box::new(Transactions { consistency, start: Start::Empty })]
    },
    generator: |settings, rng| load(&settings.params(), Length::Mixed, "append", rng),
    last_write: Some(Attempt { f: Function::Txn, value: |key, tried| json!([["append", key, tried]]) }),
    recovered: Recovered::Answers(Function::Txn),
    operation_bytes: 128,
    // Many short transactions while others stay open.
    defaults: Defaults { clients_per_node: 8, rate: 1_000.0, ..REGISTER.defaults },
};

pub(super) const TXN_SHORT: Definition = Definition {
    description: "txn without transactions that stay open",
    generator: |settings, rng| load(&settings.params(), Length::Short, "append", rng),
    ..TXN
};

pub(super) const TXN_REGISTER: Definition = Definition {
    description: "txn-short on registers with unique values instead of lists",
    generator: |settings, rng| load(&settings.params(), Length::Short, "w", rng),
    last_write: Some(Attempt { f: Function::Txn, value: |key, tried| json!([["w", key, tried]]) }),
    ..TXN
};

/// The most accesses of a transaction, unless the test says otherwise.
const ACCESSES_MAX: usize = 4;

/// One process in N keeps its transactions open.
const LONG_RUNNING_ONE_IN: u64 = 5;

/// How long, in milliseconds.
const OPEN_MS: std::ops::RangeInclusive<u64> = 500..=5_000;

/// The name prefix of the lists that only long-running transactions change.
const OWN: &str = "own";

/// When the other transaction follows.
const CONFLICT_AFTER: Duration = Duration::from_millis(50);

/// How long transactions take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Length {
    /// Some of them stay open.
    Mixed,
    Short,
}

/// Draws transactions.
struct TxnGenerator {
    keys: Keys,
    readers: Readers,
    length: Length,
    accesses_max: usize,
    /// The access by which transactions change an object.
    change: &'static str,
    rng: ChaCha12Rng,
    last: u64,
    conflicting: Option<ConflictingTxn>,
    /// The lists that only long-running transactions change, once they exist. What nobody has written yet may be remembered in another way.
    own: BTreeSet<Key>,
}

/// A transaction that contradicts an open one.
struct ConflictingTxn {
    /// The list that the open transaction is going to change.
    reads: Key,
    /// The list that it has read.
    changes: Key,
    due: Duration,
}

fn load(params: &Params, length: Length, change: &'static str, rng: ChaCha12Rng) -> Box<dyn Generator> {
    Box::new(TxnGenerator {
        keys: Keys::of(params),
        readers: Readers::of(params),
        length,
        accesses_max: params.max_txn_length.unwrap_or(ACCESSES_MAX),
        change,
        rng,
        last: 0,
        conflicting: None,
        own: BTreeSet::new(),
    })
}

impl TxnGenerator {
    fn read(key: &Key) -> Value {
        json!(["r", key.0, null])
    }

    fn change(&mut self, key: &Key) -> Value {
        self.last += 1;
        json!([self.change, key.0, self.last])
    }

    fn long_running(&mut self, now: Duration, process: Process) -> Vec<Value> {
        let own_key = Key::from(format!("{OWN}{}", process.0).as_str());
        if !self.own.contains(&own_key) {
            return vec![self.change(&own_key)];
        }
        let read = self.keys.draw_skewed(&mut self.rng);
        let wait = json!([WAIT, self.rng.random_range(OPEN_MS), null]);
        self.conflicting =
            Some(ConflictingTxn { reads: own_key.clone(), changes: read.clone(), due: now + CONFLICT_AFTER });
        vec![Self::read(&read), wait, self.change(&own_key)]
    }

    fn usual(&mut self, process: Process) -> Vec<Value> {
        let mut accesses = Vec::new();
        for _ in 0..self.rng.random_range(1..=self.accesses_max) {
            let key = self.keys.draw_skewed(&mut self.rng);
            let is_read = self.readers.includes(process) || self.rng.random_range(0..2) == 0;
            accesses.push(if is_read { Self::read(&key) } else { self.change(&key) });
        }
        accesses
    }
}

impl Generator for TxnGenerator {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        let is_patient =
            self.length == Length::Mixed && process.0 % LONG_RUNNING_ONE_IN == LONG_RUNNING_ONE_IN - 1;
        let accesses = if is_patient {
            self.long_running(now, process)
        } else if let Some(ConflictingTxn { reads, changes, .. }) =
            self.conflicting.take_if(|conflicting| conflicting.due <= now)
        {
            vec![Self::read(&reads), self.change(&changes)]
        } else {
            self.usual(process)
        };
        let key = Key::from(accesses[0][1].as_str().expect("a transaction begins with a key"));
        Next::Op(Op { f: Function::Txn, key, value: Value::Array(accesses) })
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        if matches!(completion.outcome, Outcome::Ok(_)) && invocation.key.0.starts_with(OWN) {
            self.own.insert(invocation.key.clone());
        }
    }
}
