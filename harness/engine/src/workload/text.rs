//! Strings of a key-value store. Every text is unique, so a string shows which operations took effect, and in which order.

use contract::Object;
use histories::promise::Consistency;
use histories::{Function, ModelName};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use super::Keys;
use super::definition::{Attempt, Definition, Recovered};
use super::readers::Readers;
use super::register::REGISTER;
use crate::generator::{Generator, Op};
use crate::workload::Params;
use crate::workload::coverage::Situation;

pub(super) const KV: Definition = Definition {
    description: "gets, puts and appends of unique strings; judged for linearizability",
    object: Object::Text,
    model: ModelName::Kv,
    functions: &[Function::Get, Function::Put, Function::Append],
    situations: &[Situation::ReadBack],
    can_show: |consistency| consistency == Consistency::Linearizable,
    generator: |settings, rng| load(&settings.params(), rng),
    last_write: Attempt::text(Function::Put),
    recovered: Recovered::Answers(Function::Get),
    ..REGISTER
};

/// Shares of gets and puts, in percent, among the operations of a process that does not only read. The others are appends.
const GETS_PERCENT: u32 = 20;
const PUTS_PERCENT: u32 = 10;

/// Draws gets, puts of unique texts, and appends of unique texts.
fn load(params: &Params, mut rng: ChaCha12Rng) -> Box<dyn Generator> {
    let mut keys = Keys::of(params);
    let mut written = 0_u64;
    let readers = Readers::of(params);
    Box::new(move |process| {
        let key = keys.draw(&mut rng);
        let die = rng.random_range(0..100);
        if readers.includes(process) || die < GETS_PERCENT {
            return Op { f: Function::Get, key, value: Value::Null };
        }
        written += 1;
        // The letter ends the number before it, so that no two sequences of texts form the same string.
        let (f, letter) =
            if die < GETS_PERCENT + PUTS_PERCENT { (Function::Put, 'p') } else { (Function::Append, 'a') };
        Op { f, key, value: json!(format!("{letter}{written}")) }
    })
}
