//! Registers: every written value is unique, so that every read identifies the write it saw.

use std::time::Duration;

use contract::Object;
use hashbrown::HashMap;
use histories::{Completion, Function, Invocation, Key, ModelName, Outcome, Process};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use rustc_hash::FxBuildHasher;
use serde_json::{Value, json};

use super::Keys;
use super::definition::{Attempt, Defaults, Definition, Recovered, of_model};
use super::readers::Readers;
use crate::generator::{Generator, Next, Op};
use crate::workload::Params;
use crate::workload::coverage::Situation;

pub(crate) const REGISTER: Definition = Definition {
    description: "unique writes, reads, and cas that returns what it saw, on registers; judged for linearizability",
    object: Object::Register,
    model: ModelName::CasRegister,
    functions: &[Function::Read, Function::Write],
    situations: &[Situation::SuccessIfOffered(Function::Cas), Situation::RefusedCas, Situation::ReadBack],
    can_show: |consistency| consistency.level().is_none(),
    checkers: |criteria| of_model(criteria, None),
    generator: |settings, rng| Box::new(RegisterGenerator::new(&settings.params(), rng)),
    last_write: Attempt::number(Function::Write),
    recovered: Recovered::Answers(Function::Read),
    operation_bytes: 64,
    defaults: Defaults { nodes: None, clients_per_node: 2, rate: 500.0, time_limit: Duration::from_secs(30) },
};

/// Shares of reads and writes, in percent, among the operations of a process that does not only read. The others are compare-and-sets.
const READS_PERCENT: u32 = 20;
const WRITES_PERCENT: u32 = 45;

/// One compare-and-set in N is meant to be refused, beginning with the second.
const MISMATCH_ONE_IN: u64 = 4;

/// Draws reads, unique writes, and compare-and-sets. Most of these expect the last seen value.
struct RegisterGenerator {
    keys: Keys,
    readers: Readers,
    offers_cas: bool,
    rng: ChaCha12Rng,
    written: u64,
    seen: HashMap<Key, Value, FxBuildHasher>,
    /// For each key, the value that was seen before the last one.
    replaced: HashMap<Key, Value, FxBuildHasher>,
    /// Number of compare-and-sets so far.
    compared: u64,
}

impl RegisterGenerator {
    fn new(params: &Params, rng: ChaCha12Rng) -> Self {
        let offers_cas = params.offers_cas;
        Self {
            keys: Keys::of(params),
            readers: Readers::of(params),
            offers_cas,
            rng,
            written: 0,
            seen: HashMap::default(),
            replaced: HashMap::default(),
            compared: 0,
        }
    }

    fn unique(&mut self) -> u64 {
        self.written += 1;
        self.written
    }

    fn draw(&mut self, process: Process) -> Op {
        let key = self.keys.draw(&mut self.rng);
        let die = self.rng.random_range(0..100);
        if self.readers.includes(process) || die < READS_PERCENT {
            return Op { f: Function::Read, key, value: Value::Null };
        }
        match self.seen.get(&key).cloned() {
            Some(old) if self.offers_cas && READS_PERCENT + WRITES_PERCENT <= die => {
                self.compare_and_set(key, old)
            }
            _ => Op { f: Function::Write, key, value: json!(self.unique()) },
        }
    }

    fn compare_and_set(&mut self, key: Key, last_seen: Value) -> Op {
        let number = self.compared;
        self.compared += 1;
        let (key, expected) = if number % MISMATCH_ONE_IN == 1 {
            self.mismatch(key, number / MISMATCH_ONE_IN)
        } else {
            (key, last_seen)
        };
        Op { f: Function::Cas, key, value: json!([expected, self.unique()]) }
    }

    /// A key, and a value that it does not have. In turn: a value that nobody wrote, one that was replaced, and a key that nobody wrote.
    fn mismatch(&mut self, key: Key, number: u64) -> (Key, Value) {
        match (number % 3, self.replaced.get(&key)) {
            (1, Some(replaced)) => (key, replaced.clone()),
            (2, _) => (self.keys.unused(), json!(self.unique())),
            _ => (key, json!(self.unique())),
        }
    }
}

impl Generator for RegisterGenerator {
    fn next(&mut self, _now: Duration, process: Process) -> Next {
        Next::Op(self.draw(process))
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        let value = match (&completion.outcome, invocation.f) {
            (Outcome::Ok(_), Function::Cas) => invocation.value.get(1).cloned(),
            (Outcome::Ok(value), _) => Some(value.clone()),
            (Outcome::Fail { saw, .. }, _) => saw.clone(),
            (Outcome::Info { .. }, _) => None,
        };
        let Some(value) = value.filter(|value| !value.is_null()) else { return };
        if let Some(previous) = self.seen.insert(invocation.key.clone(), value.clone())
            && previous != value
        {
            self.replaced.insert(invocation.key.clone(), previous);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::SeedableRng;

    use super::*;
    use crate::fixtures;
    use crate::workload::WorkloadSettings;

    #[test]
    fn no_value_is_written_twice_and_all_three_operations_occur() {
        let mut load = RegisterGenerator::new(&fixtures::test("vr").params(), ChaCha12Rng::seed_from_u64(3));
        let mut values = BTreeSet::new();
        let mut kinds = BTreeSet::new();
        for _ in 0..1_000 {
            let op = load.draw(Process(0));
            kinds.insert(op.f);
            let new = match op.f {
                Function::Write => op.value.as_u64(),
                Function::Cas => op.value[1].as_u64(),
                _ => None,
            };
            assert!(new.is_none_or(|new| values.insert(new)), "{op:?} repeats a value");
            let invocation = op.by(Process(0));
            let outcome = Outcome::Ok(invocation.value.clone());
            load.learn(&invocation, &Completion { process: Process(0), outcome, node: None });
        }
        assert_eq!(kinds, BTreeSet::from([Function::Read, Function::Write, Function::Cas]));
    }
}
