//! Finds the numbers of names. Most names are so short that an entry contains all of them, which saves a look at the text.

use std::hash::Hasher;

use hashbrown::HashTable;
use rustc_hash::FxHasher;

#[derive(Debug, Clone, Default)]
pub(crate) struct Index(HashTable<Entry>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Entry {
    /// The first eight bytes, or zeros after the end.
    head: u64,
    length: u32,
    number: u32,
}

impl Index {
    /// The number of `name`, if it is known. `text` returns the name with a number.
    #[inline]
    pub(crate) fn find<'a>(&self, name: &[u8], text: impl Fn(u32) -> &'a str) -> Option<u32> {
        let head = head(name);
        let length = name.len() as u32;
        let is_same = |known: &Entry| {
            (known.head, known.length) == (head, length)
                && (length <= 8 || text(known.number).as_bytes() == name)
        };
        self.0.find(hash_of(head, name), is_same).map(|known| known.number)
    }

    /// Adds a name that is new.
    #[inline(never)]
    pub(crate) fn add<'a>(&mut self, name: &[u8], number: u32, text: impl Fn(u32) -> &'a str) {
        let head = head(name);
        let hash_of_entry = |known: &Entry| hash_of(known.head, text(known.number).as_bytes());
        let entry = Entry { head, length: name.len() as u32, number };
        self.0.insert_unique(hash_of(head, name), entry, hash_of_entry);
    }
}

/// The first eight bytes. After the end come zeros.
#[inline(always)]
fn head(name: &[u8]) -> u64 {
    if let Some(first) = name.first_chunk::<8>() {
        return u64::from_le_bytes(*first);
    }
    if let (Some(first), Some(last)) = (name.first_chunk::<4>(), name.last_chunk::<4>()) {
        let last = u64::from(u32::from_le_bytes(*last)) << (8 * (name.len() - 4));
        return u64::from(u32::from_le_bytes(*first)) | last;
    }
    name.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte))
}

#[inline(always)]
fn hash_of(head: u64, name: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_u64(head ^ (name.len() as u64) << 56);
    if let Some(rest @ [_, ..]) = name.get(8..) {
        hasher.write(rest);
    }
    hasher.finish()
}
