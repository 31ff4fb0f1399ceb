//! The nodes' clock at the beginning of the load, for real runs of earlier versions, which did not record it.
//!
//! A node executes a client's first request after the client has sent it. So each of these requests gives a latest possible beginning, and
//! the earliest of them is accurate to a few milliseconds.

use std::collections::BTreeMap;

use histories::History;
use record::results::Results;
use serde_json::Value;

use crate::event::Line;

/// At most this many lines of each log are searched.
const LINES_MAX: usize = 10_000;

/// What the nodes' clock showed when the load began.
pub(super) fn began_ns(results: &Results, history: &History, logs: &BTreeMap<String, Vec<u8>>) -> u64 {
    match results.began_ns {
        Some(recorded) => recorded,
        None if results.world == "real" => estimate(history, logs).unwrap_or(0),
        None => 0,
    }
}

fn estimate(history: &History, logs: &BTreeMap<String, Vec<u8>>) -> Option<u64> {
    let mut sent: BTreeMap<u64, u64> = BTreeMap::new();
    for operation in history.operations() {
        sent.entry(operation.process.0).or_insert(operation.call.0);
    }
    let lines = logs.values().flat_map(|log| log.split(|byte| *byte == b'\n').take(LINES_MAX));
    let latest = lines.filter_map(|line| {
        let Line { t, event } = serde_json::from_slice(line).ok()?;
        t.checked_sub(*sent.get(&first_request_of(&event)?)?)
    });
    latest.min()
}

/// The client whose first request was executed.
fn first_request_of(event: &Value) -> Option<u64> {
    let request = event.get("request").filter(|request| request.is_object()).unwrap_or(event);
    let number = request.get("request").or_else(|| request.get("number"))?;
    (number.as_u64()? == 1).then(|| request.get("client")?.as_u64())?
}
