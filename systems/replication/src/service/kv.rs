//! The key-value store that the protocols replicate: strings, with operations that use them as numbers and queues, and locks.
//!
//! The limits are part of the service, so that every replica refuses the same operations.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::replica::ClientId;
use crate::service::lock::{self, Locks};
use crate::service::{Footprint, Service};

/// Maximum length of a key, in bytes.
pub const KEY_BYTES_MAX: usize = 512;
/// Maximum length of a value, in bytes, both of an argument and of the result of an append.
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// Maximum size of all keys and values together, in bytes: a whole store is encoded in one step (about 4 ms per megabyte), and a node must
/// not seem dead during that time.
pub const STORE_BYTES_MAX: usize = 64 << 20;

/// An operation on a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Op {
    /// Read the value.
    Get { key: String },
    /// Replace the value.
    Put { key: String, value: String },
    /// Append to the value; a key without a value counts as empty.
    Append { key: String, value: String },
    /// Replace the value by `to` if it is `from`.
    Cas {
        key: String,
        /// The expected value; `None` for a key without a value.
        from: Option<String>,
        to: String,
    },
    /// Add to the number that the value is; a key without a value counts as 0.
    Add { key: String, by: i64 },
    /// Remove the beginning of the value through the first `end`, and return it.
    Take { key: String, end: char },
    /// An operation on a lock. A lock and a value can have the same name.
    Lock(lock::Op),
    /// Several operations on several keys at once. If one breaks a rule, none takes effect.
    Transaction(Vec<Access>),
}

/// A part of a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Access {
    /// Read the value.
    Get { key: String },
    /// Replace the value.
    Put { key: String, value: String },
    /// Append to the value; a key without a value counts as empty.
    Append { key: String, value: String },
}

/// The answer to an operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    /// The operation took effect (put, append, or a compare-and-set that matched).
    Done,
    /// The value (get), or the removed part (take); `None` if there is none.
    Value(Option<String>),
    /// The compare-and-set did not match and changed nothing.
    Mismatch { saw: Option<String> },
    /// The operation breaks a rule and changed nothing.
    Refused(Rule),
    /// The answer about a lock.
    Lock(lock::Answer),
    /// What each read of a transaction returned, in their order.
    Values(Vec<Option<String>>),
}

/// The rule that an operation breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rule {
    /// A key has at least one byte.
    EmptyKey,
    /// A key has at most [`KEY_BYTES_MAX`] bytes.
    KeyTooLong,
    /// A value has at most [`VALUE_BYTES_MAX`] bytes, also after appending.
    ValueTooLong,
    /// A store holds at most [`STORE_BYTES_MAX`] bytes.
    StoreFull,
    /// Numbers can be added to integers of 64 bits only, and so must the result be.
    NoNumber,
}

/// The store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyValue {
    values: BTreeMap<String, String>,
    bytes: usize,
    locks: Locks,
    /// The notices to clients after the last operation.
    #[serde(skip)]
    pub notices: Vec<(ClientId, Answer)>,
}

impl Op {
    pub fn key(&self) -> &str {
        match self {
            Self::Get { key }
            | Self::Put { key, .. }
            | Self::Append { key, .. }
            | Self::Cas { key, .. }
            | Self::Add { key, .. }
            | Self::Take { key, .. } => key,
            Self::Lock(op) => op.lock(),
            Self::Transaction(accesses) => accesses.first().map_or("", Access::key),
        }
    }

    /// Size of its arguments including the key, in bytes.
    pub fn bytes(&self) -> usize {
        let arguments = match self {
            Self::Get { .. } | Self::Take { .. } | Self::Lock(_) => 0,
            Self::Put { value, .. } | Self::Append { value, .. } => value.len(),
            Self::Cas { from, to, .. } => from.as_ref().map_or(0, String::len) + to.len(),
            Self::Add { .. } => size_of::<i64>(),
            Self::Transaction(accesses) => {
                accesses.iter().map(|access| access.key().len() + access.argument().len()).sum()
            }
        };
        self.key().len() + arguments
    }

    /// The rule that it breaks in any state of the store.
    pub fn broken_rule(&self) -> Option<Rule> {
        let (shortest, longest) = match self {
            Self::Transaction(accesses) => {
                let lengths = accesses.iter().map(|access| access.key().len());
                (lengths.clone().min().unwrap_or(0), lengths.max().unwrap_or(0))
            }
            _ => (self.key().len(), self.key().len()),
        };
        match longest {
            _ if shortest == 0 => Some(Rule::EmptyKey),
            ..=KEY_BYTES_MAX => (self.longest_argument() > VALUE_BYTES_MAX).then_some(Rule::ValueTooLong),
            _ => Some(Rule::KeyTooLong),
        }
    }

    fn longest_argument(&self) -> usize {
        match self {
            Self::Get { .. } | Self::Add { .. } | Self::Take { .. } | Self::Lock(_) => 0,
            Self::Put { value, .. } | Self::Append { value, .. } => value.len(),
            Self::Cas { from, to, .. } => from.as_ref().map_or(0, String::len).max(to.len()),
            Self::Transaction(accesses) => {
                accesses.iter().map(|access| access.argument().len()).max().unwrap_or(0)
            }
        }
    }
}

impl Access {
    pub fn key(&self) -> &str {
        match self {
            Self::Get { key } | Self::Put { key, .. } | Self::Append { key, .. } => key,
        }
    }

    fn argument(&self) -> &str {
        match self {
            Self::Get { .. } => "",
            Self::Put { value, .. } | Self::Append { value, .. } => value,
        }
    }
}

impl KeyValue {
    pub fn get(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str)
    }

    /// The answer to `op`; `None` if `op` is not a read.
    pub fn read(&self, op: &Op) -> Option<Answer> {
        let Op::Get { key } = op else { return None };
        Some(Answer::Value(self.get(key).map(str::to_owned)))
    }

    fn put(&mut self, key: &str, value: &str) -> Answer {
        let held = self.values.get_mut(key);
        let before = held.as_ref().map_or(0, |old| key.len() + old.len());
        let bytes = self.bytes.saturating_sub(before) + key.len() + value.len();
        if bytes > STORE_BYTES_MAX {
            return Answer::Refused(Rule::StoreFull);
        }
        self.bytes = bytes;
        match held {
            Some(held) => *held = value.to_owned(),
            None => drop(self.values.insert(key.to_owned(), value.to_owned())),
        }
        Answer::Done
    }

    fn append(&mut self, key: &str, value: &str) -> Answer {
        let Some(held) = self.values.get_mut(key) else {
            return self.put(key, value);
        };
        if held.len() + value.len() > VALUE_BYTES_MAX {
            return Answer::Refused(Rule::ValueTooLong);
        }
        if self.bytes + value.len() > STORE_BYTES_MAX {
            return Answer::Refused(Rule::StoreFull);
        }
        held.push_str(value);
        self.bytes += value.len();
        Answer::Done
    }

    fn compare_and_set(&mut self, key: &str, from: Option<&str>, to: &str) -> Answer {
        let saw = self.get(key);
        if saw == from { self.put(key, to) } else { Answer::Mismatch { saw: saw.map(str::to_owned) } }
    }

    fn add(&mut self, key: &str, by: i64) -> Answer {
        let held = self.get(key).map_or(Ok(0), str::parse::<i64>).ok();
        match held.and_then(|held| held.checked_add(by)) {
            Some(sum) => self.put(key, &sum.to_string()),
            None => Answer::Refused(Rule::NoNumber),
        }
    }

    fn take(&mut self, key: &str, end: char) -> Answer {
        let held = self.values.get_mut(key);
        let taken = held.and_then(|held| {
            let length = held.find(end)? + end.len_utf8();
            Some(held.drain(..length).collect::<String>())
        });
        self.bytes -= taken.as_ref().map_or(0, String::len);
        Answer::Value(taken)
    }

    /// Carries out all accesses, or none.
    fn transact(&mut self, accesses: &[Access]) -> Answer {
        let before: Vec<(&str, Option<String>)> =
            accesses.iter().map(|access| (access.key(), self.get(access.key()).map(str::to_owned))).collect();
        let bytes = self.bytes;
        let mut values = Vec::new();
        for access in accesses {
            let answer = match access {
                Access::Get { key } => {
                    values.push(self.get(key).map(str::to_owned));
                    Answer::Done
                }
                Access::Put { key, value } => self.put(key, value),
                Access::Append { key, value } => self.append(key, value),
            };
            if answer != Answer::Done {
                for (key, value) in before {
                    match value {
                        Some(value) => drop(self.values.insert(key.to_owned(), value)),
                        None => drop(self.values.remove(key)),
                    }
                }
                self.bytes = bytes;
                return answer;
            }
        }
        Answer::Values(values)
    }

    fn lock(&mut self, op: &lock::Op) -> Answer {
        let answer = self.locks.apply(op);
        let notices = self.locks.notices().iter();
        self.notices = notices.map(|(client, notice)| (*client, Answer::Lock(notice.clone()))).collect();
        Answer::Lock(answer)
    }
}

impl Service for KeyValue {
    type Op = Op;
    type Answer = Answer;

    fn refuse(op: &Op) -> Option<Answer> {
        op.broken_rule().map(Answer::Refused)
    }

    fn footprint(op: &Op) -> Footprint {
        match op {
            Op::Get { .. } => Footprint::Reads,
            Op::Put { .. }
            | Op::Append { .. }
            | Op::Cas { .. }
            | Op::Add { .. }
            | Op::Take { .. }
            | Op::Lock(_)
            | Op::Transaction(_) => Footprint::Writes,
        }
    }

    fn apply(&mut self, op: &Op) -> Answer {
        self.notices.clear();
        match op {
            Op::Get { key } => Answer::Value(self.get(key).map(str::to_owned)),
            Op::Put { key, value } => self.put(key, value),
            Op::Append { key, value } => self.append(key, value),
            Op::Cas { key, from, to } => self.compare_and_set(key, from.as_deref(), to),
            Op::Add { key, by } => self.add(key, *by),
            Op::Take { key, end } => self.take(key, *end),
            Op::Lock(op) => self.lock(op),
            Op::Transaction(accesses) => self.transact(accesses),
        }
    }

    fn notices(&self) -> &[(ClientId, Answer)] {
        &self.notices
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::EmptyKey => f.write_str("the key is empty"),
            Self::KeyTooLong => write!(f, "the key has more than {KEY_BYTES_MAX} bytes"),
            Self::ValueTooLong => write!(f, "the value has more than {VALUE_BYTES_MAX} bytes"),
            Self::StoreFull => write!(f, "the store would hold more than {STORE_BYTES_MAX} bytes"),
            Self::NoNumber => {
                f.write_str("the value is no whole number of 64 bits, or the sum would be none")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Access, Answer, KEY_BYTES_MAX, KeyValue, Op, Rule, VALUE_BYTES_MAX};
    use crate::service::Service;

    fn put(key: &str, value: &str) -> Op {
        Op::Put { key: key.into(), value: value.into() }
    }

    fn append(key: &str, value: &str) -> Op {
        Op::Append { key: key.into(), value: value.into() }
    }

    fn cas(from: Option<&str>, to: &str) -> Op {
        Op::Cas { key: "k".into(), from: from.map(str::to_owned), to: to.into() }
    }

    fn answers(ops: &[Op]) -> Vec<Answer> {
        let mut store = KeyValue::default();
        ops.iter().map(|op| store.apply(op)).collect()
    }

    #[test]
    fn appending_to_nothing_starts_at_empty() {
        let mut store = KeyValue::default();
        store.apply(&append("k", "a"));
        store.apply(&append("k", "b"));
        assert_eq!(store.get("k"), Some("ab"));
    }

    #[test]
    fn a_compare_and_set_that_does_not_match_returns_the_actual_value() {
        let saw = |value: Option<&str>| Answer::Mismatch { saw: value.map(str::to_owned) };
        let ops = [cas(Some("1"), "2"), cas(None, "1"), cas(None, "3"), cas(Some("1"), "2")];
        assert_eq!(answers(&ops), [saw(None), Answer::Done, saw(Some("1")), Answer::Done]);
    }

    #[test]
    fn operations_that_break_a_rule_are_recognised_without_the_store() {
        let long = "x".repeat(VALUE_BYTES_MAX + 1);
        assert_eq!(put("", "v").broken_rule(), Some(Rule::EmptyKey));
        assert_eq!(put(&"k".repeat(KEY_BYTES_MAX + 1), "v").broken_rule(), Some(Rule::KeyTooLong));
        assert_eq!(put("k", &long).broken_rule(), Some(Rule::ValueTooLong));
        assert_eq!(put("k", &long[1..]).broken_rule(), None);
    }

    #[test]
    fn a_transaction_takes_effect_as_a_whole_or_not_at_all() {
        let access = |key: &str, value: &str| Access::Append { key: key.into(), value: value.into() };
        let read = |key: &str| Access::Get { key: key.into() };
        let mut store = KeyValue::default();
        let both = Op::Transaction(vec![access("a", "1"), read("a"), access("b", "2"), read("c")]);
        assert_eq!(store.apply(&both), Answer::Values(vec![Some("1".into()), None]));
        let before = store.clone();
        let too_long = Op::Transaction(vec![
            access("a", "x"),
            access("c", "x"),
            access("b", &"x".repeat(VALUE_BYTES_MAX)),
        ]);
        assert_eq!(store.apply(&too_long), Answer::Refused(Rule::ValueTooLong));
        assert_eq!(store, before);
    }

    #[test]
    fn appending_beyond_the_limit_changes_nothing() {
        let mut store = KeyValue::default();
        store.apply(&put("k", &"x".repeat(VALUE_BYTES_MAX)));
        assert_eq!(store.apply(&append("k", "y")), Answer::Refused(Rule::ValueTooLong));
        assert_eq!(store.get("k").map(str::len), Some(VALUE_BYTES_MAX));
    }

    #[test]
    fn numbers_are_added_to_numbers_only() {
        let add = |by| Op::Add { key: "k".into(), by };
        let get = || Op::Get { key: "k".into() };
        let seven = Answer::Value(Some("7".to_owned()));
        let refused = Answer::Refused(Rule::NoNumber);
        let ops = [add(9), add(-2), get(), add(i64::MAX), get(), put("k", "x"), add(1)];
        let expected =
            [Answer::Done, Answer::Done, seven.clone(), refused.clone(), seven, Answer::Done, refused];
        assert_eq!(answers(&ops), expected);
    }

    #[test]
    fn the_beginning_of_a_value_is_taken_once() {
        let take = || Op::Take { key: "k".into(), end: ' ' };
        let taken = |value: Option<&str>| Answer::Value(value.map(str::to_owned));
        let ops = [take(), append("k", "a "), append("k", "b c"), take(), take(), take()];
        let expected =
            [taken(None), Answer::Done, Answer::Done, taken(Some("a ")), taken(Some("b ")), taken(None)];
        assert_eq!(answers(&ops), expected);
    }

    #[test]
    fn the_size_of_the_store_is_counted_correctly() {
        let mut store = KeyValue::default();
        let take = Op::Take { key: "m".into(), end: 'y' };
        for op in [
            put("k", "123"),
            put("k", "1"),
            append("k", "23"),
            put("l", ""),
            cas(Some("123"), "9"),
            put("m", "xyz"),
            take,
        ] {
            store.apply(&op);
        }
        let held: usize = store.values.iter().map(|(key, value)| key.len() + value.len()).sum();
        assert_eq!((store.bytes, held), (5, 5));
    }
}
