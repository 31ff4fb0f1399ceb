//! The rule `keeps`: once the system has settled, a read lists every acknowledged addition. No read ever lists a value that nobody sent.

use std::collections::{BTreeMap, BTreeSet};

use histories::history::{Ending, Time};
use histories::values::{Datum, Symbol};
use histories::{Anomaly, AnomalyKind, History};
use serde_json::Value;

use super::findings::Findings;
use crate::workload::custom::answered::{OkOperation, broken_by, name, shown};
use crate::workload::custom::identity::{Identity, look_up};

/// When each value was first sent, in an operation that did not fail.
struct Sent(BTreeMap<Identity, Time>);

pub(super) fn check(
    history: &History,
    read: &str,
    additions: &[OkOperation<'_>],
    reads: &[OkOperation<'_>],
    settled_reads: &[OkOperation<'_>],
) -> Findings {
    let sent = Sent::in_history(history, read);
    let mut findings = Findings::default();
    find_lost(history, &sent, additions, settled_reads, &mut findings);
    find_phantoms(history, &sent, reads, &mut findings);
    findings
}

fn find_lost(
    history: &History,
    sent: &Sent,
    additions: &[OkOperation<'_>],
    settled_reads: &[OkOperation<'_>],
    findings: &mut Findings,
) {
    let added: Vec<Identity> = additions.iter().map(|addition| Identity::of(&addition.argument())).collect();
    for read in settled_reads {
        let Some(elements) = elements(read) else { continue };
        let listed = elements.iter().filter_map(|element| look_up(&sent.0, &history.values().get(*element)));
        let listed: BTreeSet<&Identity> = listed.map(|(identity, _)| identity).collect();
        let mut lost = additions.iter().zip(&added).filter(|(_, value)| !listed.contains(value));
        let Some((first, _)) = lost.next() else { continue };
        let sentence = format!(
            "{read} lacks {} of {} acknowledged values, among them {} of {first}",
            1 + lost.count(),
            additions.len(),
            shown(&first.argument())
        );
        // A value is usually lost while it is passed on. So the faults of that time matter, not those before the read.
        let at_ns = Some(first.completed.0);
        findings.violation(Anomaly { at_ns, ..broken_by(&[first, read], sentence) });
    }
}

fn find_phantoms(history: &History, sent: &Sent, reads: &[OkOperation<'_>], findings: &mut Findings) {
    // Reads repeat the same elements, so each is looked up once.
    let mut sent_at: BTreeMap<Symbol, Option<Time>> = BTreeMap::new();
    let mut is_phantom = |element: Symbol, read: &OkOperation<'_>| {
        let first_call = || look_up(&sent.0, &history.values().get(element)).map(|(_, call)| *call);
        sent_at.entry(element).or_insert_with(first_call).is_none_or(|call| read.completed < call)
    };
    for read in reads {
        let Some(elements) = elements(read) else {
            findings.unreadable(format_args!("{read} returned {}, which is not a list", read.shown()));
            continue;
        };
        if let Some(phantom) = elements.iter().find(|element| is_phantom(**element, read)) {
            let value = shown(&history.values().get(*phantom));
            let sentence =
                format!("{read} lists {value}, which nobody had sent, or only in an operation that failed");
            findings.violation(Anomaly { kind: AnomalyKind::Phantom, ..broken_by(&[read], sentence) });
        }
    }
}

/// The elements of the list that `read` returned. Null is an empty list.
fn elements<'a>(read: &OkOperation<'a>) -> Option<&'a [Symbol]> {
    match read.datum {
        Datum::Many(elements) => Some(elements),
        Datum::NULL => Some(&[]),
        Datum::One(_) => None,
    }
}

impl Sent {
    /// Any operation but the `read` may add values, also several at a time. So all their arguments count, and the parts of these.
    fn in_history(history: &History, read: &str) -> Self {
        let mut sent = Self(BTreeMap::new());
        for operation in history.operations() {
            if name(&operation) != read && !matches!(operation.ending, Ending::Fail { .. }) {
                sent.add(&history.values().json(operation.value), operation.call);
            }
        }
        sent
    }

    fn add(&mut self, value: &Value, call: Time) {
        match value {
            // An operation without an argument sends nothing.
            Value::Null => return,
            Value::Array(items) => items.iter().for_each(|item| self.add(item, call)),
            Value::Object(fields) => fields.values().for_each(|field| self.add(field, call)),
            Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
        }
        self.0.entry(Identity::of(value)).or_insert(call);
    }
}
