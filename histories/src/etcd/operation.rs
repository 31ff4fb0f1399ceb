//! A request to etcd with its answer, as the reports have it.

use serde::Deserialize;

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
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Delete {
    pub(super) key: String,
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

    /// Everything that it read.
    pub(super) fn found(&self) -> impl Iterator<Item = &KeyValue> {
        self.accesses().map(|(_, answer)| answer).chain(&self.output.range).flat_map(Answer::found)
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

impl Range {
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
