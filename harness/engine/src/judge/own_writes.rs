//! Warns of transactions that do not read their own writes. The weakest isolation levels allow that, but hardly a system means to.

use histories::{Function, History};
use report::wording::Note;
use serde_json::Value;

pub(super) fn warning(history: &History, level: &str) -> Option<String> {
    let transactions = history.operations().iter().filter(|operation| operation.f == Function::Txn);
    let answers = transactions.filter_map(|operation| Some(history.values().json(operation.answer()?)));
    let count = answers.filter(misses_own_write).count() as u64;
    (0 < count).then(|| Note::OwnWritesMissed { transactions: count, level }.to_string())
}

fn misses_own_write(transaction: &Value) -> bool {
    let accesses = transaction.as_array().map(Vec::as_slice).unwrap_or_default();
    accesses.iter().enumerate().filter(|(_, access)| access[0] == "r").any(|(index, read)| {
        let last_write = accesses[..index].iter().rfind(|access| access[0] != "r" && access[1] == read[1]);
        last_write.is_some_and(|write| match &read[2] {
            Value::Array(list) => !list.contains(&write[2]),
            value => *value != write[2],
        })
    })
}
