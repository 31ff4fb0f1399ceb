//! Registers: every written value is unique, so that every read identifies the write it saw.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::Object;
use histories::{Completion, Function, Invocation, Key, ModelName, Outcome, Process};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use super::definition::{Attempt, Defaults, Definition, Recovered, of_model};
use super::{Keys, only_reads};
use crate::Test;
use crate::generator::{Generator, Next, Op};

pub(crate) const REGISTER: Definition = Definition {
    description: "unique writes, reads, and cas that returns what it saw, on registers; judged for linearizability",
    object: Object::Register,
    model: ModelName::CasRegister,
    functions: &[Function::Read, Function::Write],
    can_show: |consistency| consistency.level().is_none(),
    checkers: |test| of_model(test, None),
    generator: |test, rng| Box::new(RegisterLoad::new(test, rng)),
    last_write: Attempt::number(Function::Write),
    recovered: Recovered::Answers(Function::Read),
    operation_bytes: 64,
    defaults: Defaults { nodes: None, clients_per_node: 2, rate: 500.0, time_limit: Duration::from_secs(30) },
};

/// Shares of reads and writes, in percent, among the operations of a process that does not only read. The others are compare-and-sets.
const READS_PERCENT: u32 = 20;
const WRITES_PERCENT: u32 = 45;

/// Draws reads, unique writes, and compare-and-sets from the last seen value.
struct RegisterLoad {
    keys: Keys,
    offers_cas: bool,
    rng: ChaCha12Rng,
    written: u64,
    seen: BTreeMap<Key, Value>,
}

impl RegisterLoad {
    fn new(test: &Test, rng: ChaCha12Rng) -> Self {
        let offers_cas = test.system.offers(Function::Cas);
        Self { keys: Keys::of(test), offers_cas, rng, written: 0, seen: BTreeMap::new() }
    }

    fn unique(&mut self) -> u64 {
        self.written += 1;
        self.written
    }

    fn draw(&mut self, process: Process) -> Op {
        let key = self.keys.draw(&mut self.rng);
        let die = self.rng.random_range(0..100);
        if only_reads(process) || die < READS_PERCENT {
            return Op { f: Function::Read, key, value: Value::Null };
        }
        match self.seen.get(&key).cloned() {
            Some(old) if self.offers_cas && READS_PERCENT + WRITES_PERCENT <= die => {
                Op { f: Function::Cas, key, value: json!([old, self.unique()]) }
            }
            _ => Op { f: Function::Write, key, value: json!(self.unique()) },
        }
    }
}

impl Generator for RegisterLoad {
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
        if let Some(value) = value.filter(|value| !value.is_null()) {
            self.seen.insert(invocation.key.clone(), value);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::SeedableRng;

    use super::*;
    use crate::fixtures;

    #[test]
    fn no_value_is_written_twice_and_all_three_operations_occur() {
        let mut load = RegisterLoad::new(&fixtures::test("vr"), ChaCha12Rng::seed_from_u64(3));
        let (mut values, mut kinds) = (BTreeSet::new(), BTreeSet::new());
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
