//! A request to etcd with its answer, as the reports have it.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The types of requests whose revision is that of the member that answered, and may be behind.
const LOCAL_TYPES: [&str; 2] = ["defragment", "compact"];

/// The other types of requests.
const LINEARIZABLE_TYPES: [&str; 4] = ["range", "txn", "leaseGrant", "leaseRevoke"];

/// The fields of a request that have no meaning here.
#[derive(Debug, Clone, Default, Deserialize)]
pub(super) struct UnknownOptions(BTreeMap<String, serde_json::Value>);

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Operation {
    pub(super) input: Input,
    pub(super) call: i64,
    pub(super) output: Output,
    #[serde(rename = "Return")]
    pub(super) ended: i64,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Input {
    #[serde(default, rename = "Type")]
    kind: Option<String>,
    #[serde(default)]
    pub(super) range: Option<Range>,
    #[serde(default)]
    pub(super) txn: Option<Txn>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Range {
    pub(super) start: String,
    #[serde(default)]
    pub(super) end: String,
    #[serde(default)]
    pub(super) limit: usize,
    #[serde(default)]
    pub(super) revision: i64,
    /// Whether the answer leaves out the values.
    #[serde(default)]
    pub(super) keys_only: bool,
    /// Whether the answer has only the number of keys.
    #[serde(default)]
    pub(super) count_only: bool,
    /// Whether the answer may be stale.
    #[serde(default)]
    serializable: bool,
    #[serde(flatten)]
    unknown: UnknownOptions,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Txn {
    pub(super) conditions: Option<Vec<Condition>>,
    #[serde(default)]
    pub(super) operations_on_success: Option<Vec<Access>>,
    #[serde(default)]
    pub(super) operations_on_failure: Option<Vec<Access>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Condition {
    pub(super) key: String,
    /// 0 if the key must not exist.
    #[serde(default)]
    pub(super) expected_revision: i64,
    /// Counts instead of the revision, unless it is 0.
    #[serde(default)]
    pub(super) expected_version: i64,
    #[serde(flatten)]
    unknown: UnknownOptions,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Access {
    #[serde(rename = "Type")]
    pub(super) kind: Kind,
    pub(super) range: Range,
    pub(super) put: Put,
    pub(super) delete: Delete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub(super) enum Kind {
    #[serde(rename = "range-operation")]
    Range,
    #[serde(rename = "put-operation")]
    Put,
    #[serde(rename = "delete-operation")]
    Delete,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Put {
    pub(super) key: String,
    pub(super) value: Value,
    #[serde(default, rename = "LeaseID")]
    pub(super) lease: i64,
    #[serde(flatten)]
    unknown: UnknownOptions,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Delete {
    pub(super) key: String,
    #[serde(flatten)]
    unknown: UnknownOptions,
}

/// A short value, or the hash of a long one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Value {
    #[serde(default)]
    pub(super) value: String,
    #[serde(default)]
    pub(super) hash: u32,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Output {
    #[serde(default)]
    pub(super) txn: Option<Answers>,
    #[serde(default)]
    pub(super) range: Option<Answer>,
    #[serde(default)]
    pub(super) revision: i64,
    #[serde(default)]
    pub(super) partial_response: bool,
    #[serde(default)]
    pub(super) persisted: bool,
    #[serde(default)]
    pub(super) error: String,
    #[serde(default)]
    pub(super) client_error: String,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Answers {
    #[serde(default)]
    pub(super) failure: bool,
    #[serde(default)]
    pub(super) results: Option<Vec<Answer>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Answer {
    #[serde(default, rename = "KVs")]
    pub(super) kvs: Option<Vec<KeyValue>>,
    #[serde(default)]
    pub(super) deleted: i64,
    #[serde(default)]
    pub(super) count: usize,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct KeyValue {
    pub(super) key: String,
    #[serde(default)]
    pub(super) value: Value,
    #[serde(default)]
    pub(super) mod_revision: i64,
}

impl Output {
    /// Whether the client knows what happened.
    pub(super) const fn is_known(&self) -> bool {
        !self.partial_response
            && !self.persisted
            && self.error.is_empty()
            && self.client_error.is_empty()
            && 0 < self.revision
    }
}

impl Operation {
    /// The accesses of a transaction that were carried out, with their answers.
    pub(super) fn accesses(&self) -> impl Iterator<Item = (&Access, &Answer)> {
        self.input.txn.iter().zip(&self.output.txn).flat_map(|(request, answers)| {
            let chosen =
                if answers.failure { &request.operations_on_failure } else { &request.operations_on_success };
            chosen.iter().flatten().zip(answers.results.iter().flatten())
        })
    }

    /// The accesses of both branches of a transaction.
    pub(super) fn possible_accesses(&self) -> impl Iterator<Item = &Access> {
        let branches =
            self.input.txn.iter().flat_map(|txn| [&txn.operations_on_success, &txn.operations_on_failure]);
        branches.flatten().flatten()
    }

    /// The keys that it changed, each with its new value unless it was deleted.
    pub(super) fn changes(&self) -> impl Iterator<Item = (&str, Option<&Value>)> {
        self.accesses().filter_map(|(access, answer)| access.change(answer))
    }

    /// Everything that it read, each with its value unless it asked only for keys.
    pub(super) fn found(&self) -> impl Iterator<Item = (&KeyValue, Option<&Value>)> {
        let in_transaction = self.accesses().map(|(access, answer)| (&access.range, answer));
        let reads = in_transaction.chain(self.input.range.iter().zip(&self.output.range));
        reads.flat_map(|(range, answer)| answer.found().iter().map(|found| (found, range.value_of(found))))
    }

    /// Whether it has to see every change that was acknowledged before it was called.
    pub(super) fn is_linearizable(&self) -> bool {
        let is_local = self.input.kind.as_deref().is_some_and(|kind| LOCAL_TYPES.contains(&kind));
        !is_local && self.input.range.as_ref().is_none_or(|range| range.revision == 0 && !range.serializable)
    }

    /// The first part of the request whose meaning is not known, such as "the option `SortOrder`".
    pub(super) fn unknown_part(&self) -> Option<String> {
        if let Some(kind) = self.input.kind.as_deref()
            && !LOCAL_TYPES.contains(&kind)
            && !LINEARIZABLE_TYPES.contains(&kind)
        {
            return Some(format!("the type `{kind}`"));
        }
        let conditions = self.input.txn.iter().flat_map(|txn| txn.conditions.iter().flatten());
        let mut options = self
            .input
            .range
            .iter()
            .map(|range| &range.unknown)
            .chain(conditions.map(|condition| &condition.unknown))
            .chain(
                self.possible_accesses()
                    .flat_map(|it| [&it.range.unknown, &it.put.unknown, &it.delete.unknown]),
            );
        options.find_map(UnknownOptions::first_in_use).map(|name| format!("the option `{name}`"))
    }

    /// The revision of the state that it met. A change makes the next one.
    pub(super) fn met(&self) -> i64 {
        self.output.revision.saturating_sub(i64::from(self.changes().next().is_some()))
    }
}

impl Access {
    pub(super) fn change(&self, answer: &Answer) -> Option<(&str, Option<&Value>)> {
        match self.kind {
            Kind::Put => Some((&self.put.key, Some(&self.put.value))),
            Kind::Delete if 0 < answer.deleted => Some((&self.delete.key, None)),
            Kind::Delete | Kind::Range => None,
        }
    }
}

impl UnknownOptions {
    /// The name of the first one that does not have the zero value of its type.
    fn first_in_use(&self) -> Option<&str> {
        let is_zero =
            |value: &serde_json::Value| value.is_null() || *value == false || *value == 0 || *value == "";
        self.0.iter().find(|(_, value)| !is_zero(value)).map(|(name, _)| name.as_str())
    }
}

impl Range {
    /// The value in its answer, unless it asked only for keys.
    pub(super) fn value_of<'a>(&self, found: &'a KeyValue) -> Option<&'a Value> {
        (!self.keys_only).then_some(&found.value)
    }

    pub(super) fn covers(&self, key: &str) -> bool {
        match self.end.as_str() {
            "" => self.start == key,
            end => self.start.as_str() <= key && (key < end || end == "\0"),
        }
    }
}

impl Answer {
    pub(super) fn found(&self) -> &[KeyValue] {
        self.kvs.as_deref().unwrap_or_default()
    }
}
