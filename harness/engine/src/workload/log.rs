//! Instances for a replicated log: appends of unique tokens of a fixed length, and no reads before the end of the load. The oracles compare
//! slot by slot what the nodes commit; the final reads show that no acknowledged append is missing.

use std::time::Duration;

use histories::Function;
use serde_json::Value;

use super::append::APPEND;
use super::definition::{Defaults, Definition, Recovered};
use super::elements::Elements;

pub(super) const LOG: Definition = Definition {
    description: "unique tokens of 1000 bytes appended and read at the end only; then all nodes must have applied the same number of log positions",
    generator: |settings, rng| OPERATIONS.load(&settings.params(), rng),
    // The run would wait for the nodes to catch up with this write, too.
    last_write: None,
    recovered: Recovered::Level,
    operation_bytes: 1_100,
    ..APPEND
};

pub(super) const LOG_LOW: Definition = Definition {
    description: "log under low pressure: 5 nodes, 100 instances a second for 5 s",
    defaults: Defaults { nodes: Some(5), rate: 100.0, time_limit: Duration::from_secs(5), ..LOG.defaults },
    ..LOG
};

pub(super) const LOG_HIGH: Definition = Definition {
    description: "log under high pressure: 5 nodes, 10000 instances a second by 100 clients for 5 s",
    defaults: Defaults { clients_per_node: 20, rate: 10_000.0, ..LOG_LOW.defaults },
    ..LOG
};

const OPERATIONS: Elements = Elements { add: Function::Append, look: None, element: instance };
/// The length of an instance, in bytes.
const INSTANCE_BYTES: usize = 1000;

fn instance(number: u64) -> Value {
    let name = format!("i{number}-");
    let filling = "x".repeat(INSTANCE_BYTES - name.len());
    Value::String(name + &filling)
}
