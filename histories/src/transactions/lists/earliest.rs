//! Moves findings from the longest read of a list, which is usually the last one, to the first read that shows the same.

use std::collections::BTreeMap;

use crate::transactions::finding::{Finding, Proof};
use crate::transactions::history::{Access, Clock, History, Key, Status, TxnId, Version};
use crate::transactions::lists::versions::is_prefix;
use crate::transactions::phenomenon::Phenomenon;

/// The longest read of each key.
#[derive(Clone, Copy)]
pub(super) struct Longest<'a> {
    pub(super) lists: &'a [&'a [Version]],
    pub(super) readers: &'a [TxnId],
}

/// A read that is a prefix of the longest one.
struct Prefix {
    reader: TxnId,
    len: usize,
}

/// Replaces the reader of the `longest` list in each of the `findings`.
pub(super) fn anchor(history: &History, longest: Longest<'_>, findings: &mut [Finding]) {
    let prefixes = prefixes(history, longest, findings);
    for Finding { phenomenon, proof, .. } in findings {
        let Proof::Read { reader, key, version, other } = proof else { continue };
        let list = longest.lists[key.0 as usize];
        let last_reader = longest.readers[key.0 as usize];
        let mut positions = (0..list.len()).filter(|position| list[*position] == *version);
        let first_with = |position: usize, is_eligible: &dyn Fn(TxnId) -> bool| {
            let found =
                prefixes[key].iter().find(|prefix| position < prefix.len && is_eligible(prefix.reader));
            found.map_or(last_reader, |prefix| prefix.reader.min(last_reader))
        };
        if *phenomenon == Phenomenon::IncompatibleOrder && *other == Some(last_reader) {
            // An element that is only in another position must not look lost, nor a lost one concurrent.
            let Some(differs) = first_difference(history, *reader, *key, list) else { continue };
            let position = positions.next().unwrap_or(differs).max(differs);
            let is_after = |txn: TxnId| {
                history.clock() == Clock::Time && history.span(*reader).end < history.span(txn).call
            };
            *other =
                Some(first_with(position, &|txn| txn != *reader && is_after(txn) == is_after(last_reader)));
        } else if *reader == last_reader {
            let position = if *phenomenon == Phenomenon::Duplicate {
                positions.nth(1)
            } else if *phenomenon == Phenomenon::Phantom {
                positions.next()
            } else {
                None
            };
            *reader = position.map_or(last_reader, |position| first_with(position, &|_| true));
        }
    }
}

/// For each key with a finding, its committed reads that are prefixes of the longest one, in the order of their calls.
fn prefixes(history: &History, longest: Longest<'_>, findings: &[Finding]) -> BTreeMap<Key, Vec<Prefix>> {
    let mut prefixes: BTreeMap<Key, Vec<Prefix>> = BTreeMap::new();
    for finding in findings {
        if let Proof::Read { key, .. } = finding.proof {
            prefixes.entry(key).or_default();
        }
    }
    if prefixes.is_empty() {
        return prefixes;
    }
    for (reader, _, accesses) in history.txns().filter(|(_, status, _)| *status == Status::Committed) {
        for access in accesses {
            let Access::List(key, list) = *access else { continue };
            let Some(of_key) = prefixes.get_mut(&key) else { continue };
            let list = history.list(key, list);
            if is_prefix(list, longest.lists[key.0 as usize]) {
                of_key.push(Prefix { reader, len: list.len() });
            }
        }
    }
    prefixes
}

/// The last of the positions at which the reads of `key` by `reader` first differ from the `longest` list.
fn first_difference(history: &History, reader: TxnId, key: Key, longest: &[Version]) -> Option<usize> {
    let differences = history.accesses(reader).iter().filter_map(|access| match *access {
        Access::List(read, list) if read == key => {
            history.list(key, list).iter().zip(longest).position(|(one, other)| one != other)
        }
        Access::List(..) | Access::Read(..) | Access::Append(..) | Access::Write(..) => None,
    });
    differences.max()
}
