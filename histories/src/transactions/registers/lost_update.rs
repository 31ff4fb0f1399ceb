//! Finds two transactions that read the same version of a key and both overwrite it. That takes one pass, however many transactions write
//! the key, whereas the polygraph has a choice for each pair of them.

use std::collections::BTreeSet;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::transactions::registers::accesses::Registers;
use crate::transactions::version_order::NONE;

/// The first two such transactions, with the one that wrote the version unless it is the initial one.
pub(super) fn first(registers: &Registers<'_>) -> Option<BTreeSet<u32>> {
    let mut overwriters: HashMap<(u32, u32), u32, FxBuildHasher> = HashMap::default();
    for txn in registers.history.ids() {
        for read in registers.reads(txn).iter().filter(|read| registers.written(txn, read.key).is_some()) {
            let overwriter = *overwriters.entry((read.key.0, read.writer)).or_insert(txn.0);
            if overwriter != txn.0 {
                return Some(
                    [read.writer, overwriter, txn.0].into_iter().filter(|txn| *txn != NONE).collect(),
                );
            }
        }
    }
    None
}
