//! Answers of a compare-and-set in a form that is not known, such as a count of rows, the value that it found, or a word. They count as
//! success, but a history is not invalid if it only takes another reading of them to make it valid.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::journal::Index;
use crate::values::{Datum, Symbol, one_line};
use crate::{Function, History, Operation};

/// Words that mean success, in lower case.
const SUCCESS_WORDS: [&str; 6] = ["ok", "cas_ok", "success", "succeeded", "swapped", "true"];

/// The operations whose answers may mean that they were refused.
pub(super) struct Doubts {
    /// The history in which they had no effect.
    pub(super) if_refused: History,
    /// Why the verdict is unknown if that history is valid.
    pub(super) reason: String,
}

impl Doubts {
    pub(super) fn of(history: &History) -> Option<Self> {
        let written = |operation: Operation<'_>| match (operation.f, operation.value) {
            (Function::Write, Datum::One(new)) | (Function::Cas, Datum::Many(&[_, new])) => Some(new),
            _ => None,
        };
        let swaps = || history.operations().iter().filter(|operation| operation.f == Function::Cas);
        swaps().find(|cas| matches!(cas.answer(), Some(Datum::One(answer)) if *answer != Symbol::NULL))?;
        let written: BTreeSet<Symbol> = history.operations().iter().filter_map(written).collect();
        // The answer 1 is then no value of the register.
        let written = if counts_rows(history) { BTreeSet::new() } else { written };
        let doubtful: Vec<Operation<'_>> =
            swaps().filter(|cas| may_be_refusal(history, cas, &written)).collect();
        let first = doubtful.first()?;
        let reason = format!(
            "operation {}: a `cas` was answered with {}, which is not a known form; the history is valid only if that means a refusal, which is recorded as `fail` or with the answer false",
            first.index.0,
            one_line(&history.values().json(first.answer()?).to_string())
        );
        let indexes: BTreeSet<Index> = doubtful.iter().map(|cas| cas.index).collect();
        Some(Self { if_refused: history.with_failures(&indexes), reason })
    }
}

fn may_be_refusal(history: &History, cas: &Operation<'_>, written: &BTreeSet<Symbol>) -> bool {
    let (Some(&Datum::One(answer)), Datum::Many(&[old, new])) = (cas.answer(), cas.value) else {
        return false;
    };
    let is_other_value = written.contains(&answer) && answer != old && answer != new;
    match history.values().get(answer) {
        Value::Null | Value::Bool(_) => false,
        Value::Number(number) => is_other_value || number.as_i64().is_some_and(|number| number <= 0),
        Value::String(word) if answer != old && answer != new => {
            !SUCCESS_WORDS.contains(&&*word.trim_start_matches(':').to_lowercase())
        }
        Value::String(_) => false,
        Value::Object(fields) => !fields.values().any(|field| *field == true),
        Value::Array(_) => is_other_value,
    }
}

/// Whether the answers are the numbers of rows that were changed.
fn counts_rows(history: &History) -> bool {
    let swaps = history.operations().iter().filter(|operation| operation.f == Function::Cas);
    let mut answers = swaps.filter_map(|cas| Some(history.values().json(cas.answer()?)));
    answers.all(|answer| answer == 0 || answer == 1)
}
