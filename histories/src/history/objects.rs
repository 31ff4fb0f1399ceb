//! The objects of a history, and the operations of each.

use std::ops::Range;
use std::sync::OnceLock;

use super::row::{NO_KEY, Row};
use super::{History, OperationId};
use crate::op::Key;

/// The objects in the order of their keys. Objects are independent: a history is linearizable if and only if each object is (Herlihy and
/// Wing 1990, locality).
///
/// Without any key there is one object. If only some operations have none, they belong to every object, as in Jepsen.
#[derive(Debug)]
pub(crate) struct Objects<'a> {
    history: &'a History,
    /// The number of each object's key.
    keys: Vec<u32>,
    /// The object of each key; the last entry is the object without a key.
    indexes: Vec<u32>,
    /// Where the operations of each object begin in `ids`, and the end.
    starts: Vec<u32>,
    /// All operations, sorted by object; computed on demand.
    ids: OnceLock<Vec<OperationId>>,
}

impl<'a> Objects<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let tables = &history.tables;
        let number = |index: usize| u32::try_from(index).expect("events are limited to EVENTS_MAX");
        let mut keys: Vec<u32> = (0..number(tables.keys.len())).collect();
        keys.sort_unstable_by_key(|&key| tables.keys.text(key));
        let mut shared = tables.keyless;
        if keys.is_empty() && shared > 0 {
            keys.push(NO_KEY);
            shared = 0;
        }
        let mut indexes = vec![0; tables.keys.len() + 1];
        let mut starts = vec![0];
        for (index, &key) in keys.iter().enumerate() {
            indexes[tables.keys.len().min(key as usize)] = number(index);
            let count = tables.asked.get(key as usize).copied().unwrap_or(tables.keyless);
            starts.push(starts[index] + count + shared);
        }
        Self { history, keys, indexes, starts, ids: OnceLock::new() }
    }

    pub(crate) const fn len(&self) -> usize {
        self.keys.len()
    }

    pub(crate) fn key(&self, object: usize) -> Option<&'a Key> {
        let key = self.keys[object];
        (key != NO_KEY).then(|| self.history.tables.keys.get(key))
    }

    /// The number of operations on an object.
    pub(crate) fn count(&self, object: usize) -> usize {
        self.range(object).len()
    }

    /// All operations in the order of their invocations, each after its object.
    pub(crate) fn operations(&self) -> impl Iterator<Item = (usize, OperationId)> {
        let rows = (0..).map(OperationId).zip(self.history.rows.iter());
        rows.flat_map(|(id, row)| self.objects(row).map(move |object| (object, id)))
    }

    /// The operations of an object, in the order of their invocations.
    pub(crate) fn ids(&self, object: usize) -> &[OperationId] {
        &self.ids.get_or_init(|| self.sorted())[self.range(object)]
    }

    fn sorted(&self) -> Vec<OperationId> {
        let mut next = self.starts.clone();
        let mut ids = vec![OperationId(0); self.starts[self.keys.len()] as usize];
        for (index, row) in (0..).zip(self.history.rows.iter()) {
            for object in self.objects(row) {
                let at = &mut next[object];
                ids[*at as usize] = OperationId(index);
                *at += 1;
            }
        }
        ids
    }

    fn range(&self, object: usize) -> Range<usize> {
        self.starts[object] as usize..self.starts[object + 1] as usize
    }

    #[inline]
    fn objects(&self, row: &Row) -> Range<usize> {
        if row.key == NO_KEY && self.indexes.len() > 1 {
            return 0..self.keys.len();
        }
        let object = self.indexes[(self.indexes.len() - 1).min(row.key as usize)] as usize;
        object..object + 1
    }
}
