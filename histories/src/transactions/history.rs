//! The transactions of a history, in little memory: ten million accesses take some hundred megabytes.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};

use rustc_hash::FxHasher;

use crate::lookup::Lookup;

/// A transaction, by its index in the order of the calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TxnId(pub u32);

/// The name of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Key(pub u32);

/// A value that was written to one key, or read from it. The same value of another key is another version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version(pub u32);

impl Version {
    /// The value of a register that nobody has written, as far as the history shows.
    pub const INITIAL: Self = Self(u32::MAX);
}

/// What a transaction did to one object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// It added an element to a list.
    Append(Key, Version),
    /// It replaced the value of a register.
    Write(Key, Version),
    /// It read a whole list.
    List(Key, List),
    /// It read a register.
    Read(Key, Version),
}

impl Access {
    /// The object.
    #[must_use]
    pub const fn key(self) -> Key {
        match self {
            Self::Append(key, _) | Self::Write(key, _) | Self::List(key, _) | Self::Read(key, _) => key,
        }
    }
}

/// A list that was read. Nearly every one is the beginning of a longer list of the same key, so only its length is kept; the others have
/// `List::NOT_A_PREFIX` and a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct List(pub(crate) u32);

impl List {
    pub(crate) const NOT_A_PREFIX: u32 = 1 << 31;
}

/// How a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    Committed,
    Aborted,
    /// It may have taken effect.
    Unknown,
}

/// When a transaction was called and when it ended, as indexes in the order of all events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    pub call: u32,
    /// [`u32::MAX`] if it may take effect at any later time.
    pub end: u32,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Row {
    pub(crate) from: u32,
    pub(crate) to: u32,
    pub(crate) session: u32,
    pub(crate) span: Span,
    pub(crate) status: Status,
    /// The number of the event that called it.
    pub(crate) event: u32,
}

/// What a history tells of the order of its transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Clock {
    /// Calls and ends are in time order.
    #[default]
    Time,
    /// Only the order within each session is known, and every level has to keep it.
    Sessions,
}

/// A recorded history of transactions.
#[derive(Debug, Clone, Default)]
pub struct History {
    pub(crate) rows: Vec<Row>,
    pub(crate) accesses: Vec<Access>,
    /// The longest list of each key.
    pub(crate) longest: Vec<Vec<Version>>,
    /// The elements of all lists that do not begin as it does, joined, and the end of each list.
    pub(crate) elements: Vec<Version>,
    pub(crate) ends: Vec<u64>,
    pub(crate) keys: Names,
    pub(crate) values: Names,
    /// The key and the value of each version.
    pub(crate) versions: Vec<(Key, u32)>,
    pub(crate) clock: Clock,
    pub(crate) start: Start,
    /// The name of each session.
    pub(crate) clients: Vec<String>,
    /// What [`Version::INITIAL`] is for the keys that did not start empty.
    pub(crate) start_values: BTreeMap<Key, String>,
    /// Whether nil was written, so that a read of [`Version::INITIAL`] may have seen that write.
    pub(crate) has_deletions: bool,
    /// Whether a transaction may have written unknown values.
    pub(crate) has_unknown_writes: bool,
}

/// What is known of the keys before the first transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Start {
    /// What was read and never written may have been there.
    #[default]
    Unknown,
    /// No key had a value.
    Empty,
}

impl History {
    /// The same history with this knowledge of its `start`.
    #[must_use]
    pub fn starting(self, start: Start) -> Self {
        Self { start, ..self }
    }

    /// The versions that can only have been there at the start, because nobody wrote them.
    #[must_use]
    pub fn unwritten(&self) -> Vec<Version> {
        let mut is_written = vec![false; self.versions.len()];
        for access in &self.accesses {
            if let Access::Append(_, version) | Access::Write(_, version) = access {
                is_written[version.0 as usize] = true;
            }
        }
        (0..)
            .zip(is_written)
            .filter(|(_, is_written)| !is_written)
            .map(|(version, _)| Version(version))
            .collect()
    }

    /// Whether some key is a list.
    pub(crate) fn has_lists(&self) -> bool {
        self.accesses.iter().any(|access| matches!(access, Access::Append(..) | Access::List(..)))
    }

    /// Adds a version that differs from all others, whatever its value.
    pub(crate) fn add_version(&mut self, key: Key, value: &str) -> Version {
        self.versions.push((key, self.values.push(value)));
        Version(id(self.versions.len() - 1))
    }

    /// Stores a list with all its elements.
    pub(crate) fn add_list(&mut self, elements: &[Version]) -> List {
        self.elements.extend(elements);
        self.ends.push(self.elements.len() as u64);
        List(List::NOT_A_PREFIX + id(self.ends.len() - 1))
    }

    /// The number of transactions.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// All transactions, in the order of their calls.
    pub fn ids(&self) -> impl DoubleEndedIterator<Item = TxnId> + use<> {
        (0..id(self.rows.len())).map(TxnId)
    }

    /// What a transaction did, in its order. Of one that did not commit, only the writes are known.
    #[must_use]
    pub fn accesses(&self, txn: TxnId) -> &[Access] {
        let row = self.rows[txn.0 as usize];
        &self.accesses[row.from as usize..row.to as usize]
    }

    /// All transactions with how they ended and what they did.
    pub(crate) fn txns(&self) -> impl DoubleEndedIterator<Item = (TxnId, Status, &[Access])> {
        let accesses = |row: &Row| &self.accesses[row.from as usize..row.to as usize];
        self.rows.iter().enumerate().map(move |(txn, row)| (TxnId(id(txn)), row.status, accesses(row)))
    }

    /// The indexes of these accesses among those of all transactions.
    pub(crate) fn positions(&self, txn: TxnId) -> std::ops::Range<usize> {
        let row = self.rows[txn.0 as usize];
        row.from as usize..row.to as usize
    }

    pub(crate) const fn access(&self, position: usize) -> Access {
        self.accesses.as_slice()[position]
    }

    pub(crate) const fn access_count(&self) -> usize {
        self.accesses.len()
    }

    /// How it ended.
    #[must_use]
    pub fn status(&self, txn: TxnId) -> Status {
        self.rows[txn.0 as usize].status
    }

    /// When it was called and when it ended.
    #[must_use]
    pub fn span(&self, txn: TxnId) -> Span {
        self.rows[txn.0 as usize].span
    }

    /// The client that called it. A session has one transaction at a time.
    #[must_use]
    pub fn session(&self, txn: TxnId) -> u32 {
        self.rows[txn.0 as usize].session
    }

    /// One more than the highest number of a session.
    pub(crate) fn session_count(&self) -> usize {
        self.rows.iter().map(|row| row.session as usize + 1).max().unwrap_or(0)
    }

    /// The name of the client that called it, as the history has it; empty if it has none.
    #[must_use]
    pub fn client(&self, txn: TxnId) -> String {
        let session = self.session(txn);
        self.clients.get(session as usize).map_or_else(|| session.to_string(), String::clone)
    }

    /// The number of the event that called it.
    #[must_use]
    pub fn event(&self, txn: TxnId) -> u32 {
        self.rows[txn.0 as usize].event
    }

    /// The elements of a list that was read of `key`.
    #[must_use]
    pub fn list(&self, key: Key, List(number): List) -> &[Version] {
        if number < List::NOT_A_PREFIX {
            return &self.longest[key.0 as usize][..number as usize];
        }
        let number = number - List::NOT_A_PREFIX;
        let ends = &self.ends;
        let from = number.checked_sub(1).map_or(0, |before| ends[before as usize]);
        &self.elements[from as usize..ends[number as usize] as usize]
    }

    /// Number of keys.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.keys.len()
    }

    /// Number of versions.
    #[must_use]
    pub const fn version_count(&self) -> usize {
        self.versions.len()
    }

    /// The key of a version.
    #[must_use]
    pub fn key_of(&self, version: Version) -> Key {
        self.versions[version.0 as usize].0
    }

    /// The name of a key.
    #[must_use]
    pub fn key_name(&self, key: Key) -> &str {
        self.keys.text(key.0)
    }

    /// The value of a version, as text.
    #[must_use]
    pub fn value(&self, version: Version) -> &str {
        match version {
            Version::INITIAL => "nil",
            _ => self.values.text(self.versions[version.0 as usize].1),
        }
    }

    /// What is known of the order of the transactions.
    #[must_use]
    pub const fn clock(&self) -> Clock {
        self.clock
    }
}

/// A number for the index of something that is in memory. There are always fewer than four billion, because longer texts are refused.
pub(crate) fn id(position: usize) -> u32 {
    u32::try_from(position).unwrap_or(u32::MAX)
}

/// Texts with a number each.
#[derive(Clone, Default)]
pub(crate) struct Names {
    texts: String,
    ends: Vec<usize>,
    index: Lookup<u32>,
}

impl Names {
    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    pub(crate) fn text(&self, number: u32) -> &str {
        let from = number.checked_sub(1).map_or(0, |before| self.ends[before as usize]);
        &self.texts[from..self.ends[number as usize]]
    }

    /// Adds a text that [`Self::number`] need not find.
    fn push(&mut self, text: &str) -> u32 {
        self.texts.push_str(text);
        self.ends.push(self.texts.len());
        id(self.ends.len() - 1)
    }

    pub(crate) fn number(&mut self, text: &str) -> u32 {
        let hash = hash(&text);
        if let Some(known) = self.index.find(hash, |number| self.text(number) == text) {
            return known;
        }
        let number = self.push(text);
        self.index.insert(hash, number);
        number
    }
}

impl fmt::Debug for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} names", self.len())
    }
}

pub(crate) fn hash(value: &impl Hash) -> u64 {
    let mut hasher = FxHasher::default();
    value.hash(&mut hasher);
    hasher.finish()
}
