//! Builds the history of a few transactions.

use histories::transactions::{Access, Builder, Clock, History, Status, Version};

use super::schedules::{Op, Txn};

/// The history of `txns`, which are in the order of their calls.
pub(crate) fn history(txns: &[Txn], clock: Clock) -> History {
    let mut builder = Builder::new(clock);
    let is_register = txns.iter().flat_map(|txn| &txn.ops).any(|op| matches!(op, Op::Write(..)));
    let mut edges: Vec<(u32, bool, usize)> = Vec::new();
    for (index, txn) in txns.iter().enumerate() {
        edges.extend([(txn.span.0, false, index), (txn.span.1, true, index)]);
    }
    edges.sort_unstable();
    let mut ids = vec![None; txns.len()];
    for (number, (_, is_end, index)) in (0..).zip(edges) {
        builder.time(None);
        let txn = &txns[index];
        if !is_end {
            // The judge examines 16 sessions at a time.
            ids[index] = Some(builder.call(9 * txn.session, number));
            continue;
        }
        for op in &txn.ops {
            match op {
                Op::Append(key, value) => {
                    let key = builder.key(&key.to_string());
                    let version = builder.version(key, &value.to_string());
                    builder.access(Access::Append(key, version));
                }
                Op::Write(key, value) => {
                    let key = builder.key(&key.to_string());
                    let version = builder.version(key, &value.to_string());
                    builder.access(Access::Write(key, version));
                }
                // Nobody knows what a transaction read that did not commit.
                Op::Read(..) if txn.status != Status::Committed => {}
                Op::Read(key, list) if is_register => {
                    let key = builder.key(&key.to_string());
                    let version = list.first().map(|value| builder.version(key, &value.to_string()));
                    builder.access(Access::Read(key, version.unwrap_or(Version::INITIAL)));
                }
                Op::Read(key, list) => {
                    let key = builder.key(&key.to_string());
                    builder.begin_list(key);
                    list.iter().for_each(|value| builder.element(&value.to_string()));
                    builder.end_list();
                }
            }
        }
        builder.end(ids[index].expect("it was called"), txn.status);
    }
    builder.finish()
}
