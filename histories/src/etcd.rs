//! The reports of etcd's own robustness tests (`client-*/operations.json`). etcd numbers its states: every answer has the revision of the
//! state that it shows, and every value that of the transaction that wrote it. So one look at each answer decides, however many there are.

mod operation;
mod store;

use std::collections::BTreeMap;

use operation::{Kind, Operation};
use store::Store;

use crate::history::{Defect, HistoryError};
use crate::values::one_line;

/// What the requests to etcd show.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Requests {
    pub count: usize,
    /// Number of requests whose answer is missing.
    pub unanswered: usize,
    /// The highest revision that was seen.
    pub revision: i64,
    /// What no order of the transactions explains: the index of the request in the reports, and a sentence.
    pub wrong: Vec<(u32, String)>,
}

/// The requests of all clients.
#[derive(Debug, Default)]
pub struct Reports(Vec<Operation>);

/// What the requests show, and what they leave open.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Examined {
    pub requests: Requests,
    /// The first answer that is right only if the report of some client is missing.
    pub unexplained: Option<(u32, String)>,
}

impl Reports {
    /// Whether a file that begins with `head` is the report of a client.
    pub(crate) fn recognises(head: &[u8]) -> bool {
        let first = &head[..head.len().min(FIRST_FIELDS_BYTES)];
        let has = |field: &[u8]| first.windows(field.len()).any(|part| part == field);
        first.trim_ascii_start().starts_with(b"{") && has(b"\"ClientId\"") && has(b"\"Input\"")
    }

    /// Adds the requests in `text`; `file` is used in errors.
    ///
    /// # Errors
    /// If the text has anything else.
    pub fn add(&mut self, text: &str, file: &str) -> Result<(), HistoryError> {
        let mut operations = serde_json::Deserializer::from_str(text).into_iter::<Operation>();
        while let Some(operation) = operations.next() {
            let operation = operation.map_err(|error| {
                let reason = error.to_string();
                let reason = one_line(reason.split(" at line ").next().unwrap_or_default());
                let defect = Defect::Syntax(format!("not a request to etcd: {reason}"));
                HistoryError { file: file.to_owned(), line: Some(error.line() as u64), defect }
            })?;
            if let Some(part) = operation.unknown_part() {
                let line = text[..operations.byte_offset()].lines().count() as u64;
                let defect =
                    Defect::Syntax(format!("{} of this request to etcd is not known", one_line(&part)));
                return Err(HistoryError { file: file.to_owned(), line: Some(line), defect });
            }
            self.0.push(operation);
        }
        Ok(())
    }

    /// The number of requests that tried to write, if none of them was answered and nothing was found.
    pub(crate) fn futile_writes(&self) -> Option<usize> {
        let shows_write = |it: &Operation| {
            it.output.is_known() && (it.changes().next().is_some() || it.found().next().is_some())
        };
        if self.0.iter().any(shows_write) {
            return None;
        }
        Some(self.0.iter().filter(|it| it.possible_accesses().any(|access| access.kind == Kind::Put)).count())
    }

    /// Judges the requests. `None` if none was answered.
    #[must_use]
    pub fn examine(&self) -> Option<Examined> {
        let operations = &self.0;
        let known: Vec<_> =
            (0..).zip(operations).filter(|(_, operation)| operation.output.is_known()).collect();
        let revision = known.iter().map(|(_, operation)| operation.output.revision).max()?;
        let violations = |store: &Store<'_>| -> Vec<(u32, String)> {
            known
                .iter()
                .filter_map(|(number, operation)| Some((*number, store.violation(operation)?)))
                .collect()
        };
        let store = Store::of(operations, revision);
        let wrong = shared_revisions(&known).chain(violations(&store)).chain(old_states(&known)).collect();
        let unexplained =
            store.if_nothing_is_missing().and_then(|store| violations(&store).into_iter().next());
        let unanswered = operations.len() - known.len();
        Some(Examined {
            requests: Requests { count: operations.len(), unanswered, revision, wrong },
            unexplained,
        })
    }
}

/// The names of the first fields of a request stand within this many bytes.
const FIRST_FIELDS_BYTES: usize = 200;

/// Requests that made the same revision as another one.
fn shared_revisions(known: &[(u32, &Operation)]) -> impl Iterator<Item = (u32, String)> {
    let mut writers = BTreeMap::new();
    let writes = known.iter().filter(|(_, operation)| operation.changes().next().is_some());
    writes.filter_map(move |(number, Operation { output, .. })| {
        let other = writers.insert(output.revision, number)?;
        Some((*number, format!("it wrote revision {}, and so did request {other}", output.revision)))
    })
}

/// Requests that met an older state than one that had been seen before they were called.
fn old_states(known: &[(u32, &Operation)]) -> impl Iterator<Item = (u32, String)> {
    let mut ends: Vec<_> = known.iter().map(|(number, it)| (it.ended, it.output.revision, *number)).collect();
    ends.sort_unstable();
    ends.dedup_by(|(_, later, _), (_, highest, _)| later <= highest);
    let current = known.iter().filter(|(_, operation)| operation.is_linearizable());
    current.filter_map(move |(number, operation)| {
        let (_, seen, other) = *ends[..ends.partition_point(|(ended, ..)| *ended < operation.call)].last()?;
        let met = operation.met();
        let sentence =
            || format!("it saw revision {met}, though request {other} had seen {seen} before it was called");
        (met < seen).then(|| (*number, sentence()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(value: u32, revision: i64, call: i64) -> String {
        format!(
            r#"{{"ClientId":1,"Input":{{"Type":"txn","Txn":{{"Conditions":null,"OperationsOnSuccess":[{{"Type":"put-operation",
            "Range":{{"Start":"","End":""}},"Put":{{"Key":"a","Value":{{"Value":"{value}"}},"LeaseID":0}},"Delete":{{"Key":""}}}}]}}}},
            "Call":{call},"Output":{{"Txn":{{"Failure":false,"Results":[{{"KVs":null,"Deleted":0}}]}},"Revision":{revision}}},"Return":{}}}"#,
            call + 5
        )
    }

    fn read(found: &str, revision: i64, call: i64) -> String {
        format!(
            r#"{{"ClientId":2,"Input":{{"Type":"range","Range":{{"Start":"a","End":"","Limit":0,"Revision":0}}}},"Call":{call},
            "Output":{{"Range":{{"KVs":[{found}],"Count":1}},"Revision":{revision}}},"Return":{}}}"#,
            call + 5
        )
    }

    fn found(value: u32, revision: i64) -> String {
        format!(r#"{{"Key":"a","Value":{{"Value":"{value}"}},"ModRevision":{revision}}}"#)
    }

    fn examined(text: &str) -> Option<Examined> {
        let mut reports = Reports::default();
        reports.add(text, "operations.json").ok()?;
        reports.examine()
    }

    fn judge_etcd(text: &str) -> Option<Requests> {
        examined(text).map(|examined| examined.requests)
    }

    fn wrong(requests: &[String]) -> usize {
        judge_etcd(&requests.join("\n")).expect("these are requests to etcd").wrong.len()
    }

    #[test]
    fn reads_of_the_latest_value_are_right_and_others_are_found() {
        let writes = [put(7, 2, 10), put(8, 3, 20)];
        let with = |read: String| wrong(&[writes[0].clone(), writes[1].clone(), read]);
        assert_eq!(with(read(&found(8, 3), 3, 30)), 0);
        assert_eq!(with(read(&found(7, 2), 3, 30)), 1, "it was replaced");
        assert_eq!(with(read(&found(7, 2), 2, 30)), 1, "the state is older than one that was seen before");
        assert_eq!(with(read(&found(7, 2), 2, 21)), 0, "the second write was in progress");
        assert_eq!(with(read(&found(9, 3), 3, 30)), 1, "another value was written");
        assert_eq!(with(read("", 3, 30)), 1, "it is missing");
        assert_eq!(judge_etcd("{:type :ok}"), None);
    }

    #[test]
    fn what_only_a_missing_report_explains_is_neither_right_nor_wrong() {
        for read in [read(&found(9, 3), 3, 30), read("", 3, 30)] {
            let examined = examined(&(put(7, 2, 10) + &read)).expect("these are requests to etcd");
            assert!(examined.requests.wrong.is_empty() && examined.unexplained.is_some(), "{examined:?}");
        }
        let harmless = examined(&(put(7, 2, 10) + &read(&found(7, 2), 3, 30)));
        assert_eq!(harmless.expect("these are requests to etcd").unexplained, None);
    }

    #[test]
    fn a_request_without_an_answer_explains_nothing_before_it_is_called() {
        let write = unanswered(&put(8, 0, 100));
        let delete = write.replace("put-op", "delete-op").replace(r#""Key":"""#, r#""Key":"a""#);
        assert_eq!(wrong(&[put(7, 2, 10), read(&found(8, 3), 3, 20), write]), 1);
        assert_eq!(wrong(&[put(7, 2, 10), read("", 3, 20), delete]), 1);
    }

    #[test]
    fn two_writes_with_one_revision_are_found() {
        assert_eq!(wrong(&[put(7, 2, 10), put(8, 2, 10)]), 1);
    }

    fn unanswered(request: &str) -> String {
        request.replace(r#""Output":{"#, r#""Output":{"Error":"timeout","#)
    }

    #[test]
    fn a_list_has_every_key_up_to_its_limit() {
        let list = |limit: u32| {
            let list =
                read(&found(7, 2), 3, 30).replace(r#""","Limit":0"#, &format!(r#""z","Limit":{limit}"#));
            wrong(&[put(7, 2, 10), put(8, 3, 20).replace(r#""a""#, r#""b""#), list])
        };
        assert_eq!([0, 1, 2].map(list), [1, 0, 1]);
    }

    #[test]
    fn a_transaction_succeeds_exactly_if_its_condition_holds() {
        let swap = |expected: i64, revision| {
            put(9, revision, 30).replacen(
                "null",
                &format!(r#"[{{"Key":"a","ExpectedRevision":{expected}}}]"#),
                1,
            )
        };
        let with = |swap: String| wrong(&[put(7, 2, 10), put(8, 3, 20), swap]);
        assert_eq!([0, 2, 3].map(|expected| with(swap(expected, 4))), [1, 1, 0]);
        assert_eq!([0, 2, 3].map(|expected| with(swap(expected, 3).replace("false", "true"))), [0, 0, 1]);
    }

    #[test]
    fn a_request_without_an_answer_explains_only_what_it_asked_for() {
        let with =
            |request: &str, found: &str| wrong(&[put(7, 2, 10), unanswered(request), read(found, 3, 30)]);
        let write = put(8, 0, 20);
        let delete = write.replace("put-op", "delete-op").replace(r#""Key":"""#, r#""Key":"a""#);
        assert_eq!([&found(8, 3), &found(9, 3), ""].map(|found| with(&write, found)), [0, 1, 1]);
        assert_eq!(with(&delete, ""), 0);
        assert_eq!(judge_etcd(&unanswered(&write)), None);
    }

    #[test]
    fn nobody_sees_a_write_before_it_is_called() {
        assert_eq!(wrong(&[read(&found(7, 2), 2, 10), put(7, 2, 20)]), 1);
    }
}
