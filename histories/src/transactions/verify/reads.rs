//! What a transaction read of others.

use crate::transactions::history::{Access, History, Key, TxnId, Version};

/// A read, without what its transaction had written itself.
#[derive(Debug, Clone, Copy)]
pub(super) struct Read<'a> {
    pub(super) key: Key,
    pub(super) shown: Shown<'a>,
    pub(super) own: Own,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Shown<'a> {
    List(&'a [Version]),
    Value(Version),
}

/// Whether a read showed what its transaction had written before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Own {
    Seen,
    Missed,
}

/// A write of the same transaction, and its place there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Write {
    key: Key,
    position: usize,
    version: Version,
}

/// The reads of `txn`, in its order.
pub(super) fn reads(history: &History, txn: TxnId) -> impl Iterator<Item = Read<'_>> {
    let accesses = history.accesses(txn);
    let last_read = accesses.iter().rposition(|access| matches!(access, Access::Read(..) | Access::List(..)));
    let writes = sorted_writes(&accesses[..last_read.unwrap_or(0)]);
    accesses.iter().enumerate().filter_map(move |(position, access)| match *access {
        Access::List(key, list) => {
            Some(read_list(earlier(&writes, key, position), key, history.list(key, list)))
        }
        Access::Read(key, version) => {
            let own = earlier(&writes, key, position).last().map(|write| write.version);
            let own_seen = if own.is_none() { Own::Seen } else { Own::Missed };
            (own != Some(version)).then_some(Read { key, shown: Shown::Value(version), own: own_seen })
        }
        Access::Append(..) | Access::Write(..) => None,
    })
}

fn sorted_writes(accesses: &[Access]) -> Vec<Write> {
    let mut writes = Vec::new();
    for (position, access) in accesses.iter().enumerate() {
        if let Access::Append(key, version) | Access::Write(key, version) = *access {
            writes.push(Write { key, position, version });
        }
    }
    writes.sort_unstable();
    writes
}

/// The `writes` to `key` before `position`.
fn earlier(writes: &[Write], key: Key, position: usize) -> &[Write] {
    let from = writes.partition_point(|write| write.key < key);
    let to = writes.partition_point(|write| (write.key, write.position) < (key, position));
    &writes[from..to]
}

fn read_list<'a>(own: &[Write], key: Key, list: &'a [Version]) -> Read<'a> {
    let (others, end) = list.split_at(list.len().saturating_sub(own.len()));
    if own.iter().map(|write| &write.version).eq(end) {
        Read { key, shown: Shown::List(others), own: Own::Seen }
    } else {
        Read { key, shown: Shown::List(list), own: Own::Missed }
    }
}
