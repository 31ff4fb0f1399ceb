//! Describes operations in plain words.

use serde_json::Value;

use crate::history::{History, Operation, OperationId};
use crate::journal::Index;
use crate::op::{Function, Key};
use crate::plain;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind};

#[derive(Debug, Clone, Copy)]
pub(crate) struct Narrator<'a> {
    history: &'a History,
    /// The position around which long lists are shown; otherwise their end is shown.
    focus: Option<usize>,
    /// Longer lists show only this many items.
    items_max: usize,
}

/// The evidence for an anomaly.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Proof<'a> {
    pub(crate) kind: AnomalyKind,
    pub(crate) ops: &'a [OperationId],
}

impl<'a> Narrator<'a> {
    pub(crate) const fn new(history: &'a History) -> Self {
        Self { history, focus: None, items_max: ITEMS_MAX }
    }

    pub(crate) const fn focused(self, focus: Option<usize>) -> Self {
        Self { focus, ..self }
    }

    pub(crate) const fn showing(self, items_max: usize) -> Self {
        Self { items_max, ..self }
    }

    pub(crate) fn operation(self, id: OperationId) -> Operation<'a> {
        self.history.operation(id)
    }

    pub(crate) fn value(self, symbol: Symbol) -> String {
        self.history.values().show(symbol).to_string()
    }

    /// The accesses of a transaction: `r k1 [.. 7], append k2 8`.
    pub(crate) fn transaction(self, accesses: Datum<'_>) -> String {
        let Datum::Many(accesses) = accesses else { return self.datum(accesses) };
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let access = |symbol: &Symbol| {
            let access = self.history.values().get(*symbol);
            let value = match &access[2] {
                Value::Null => String::new(),
                // The offset and the message of a send to a log.
                Value::Array(pair) if access[0] == "send" && pair.len() == 2 => {
                    format!(" {} at {}", text(&pair[1]), text(&pair[0]))
                }
                Value::Array(items) if 1 < items.len() => format!(" [.. {}]", items[items.len() - 1]),
                value => format!(" {}", text(value)),
            };
            if access[0] == "poll" && access[1].is_null() {
                return text(&access[0]);
            }
            format!("{} {}{value}", text(&access[0]), text(&access[1]))
        };
        accesses.iter().map(access).collect::<Vec<String>>().join(", ")
    }

    pub(crate) fn text(self, symbol: Symbol) -> Option<&'a str> {
        self.history.values().text(symbol)
    }

    /// The call: `write 7`, `cas [5, 7]`, `read`.
    pub(crate) fn describe_call(self, id: OperationId) -> String {
        let operation = self.operation(id);
        let f = self
            .own_name(&operation)
            .map_or_else(|| operation.f.to_string(), |name| plain(&name.0).to_string());
        match operation.value {
            Datum::NULL => f,
            value => format!("{f} {}", self.datum(value)),
        }
    }

    /// The name of an operation of a workload that a user has written. In a history it is a transaction without accesses, whose key is its name.
    pub(crate) fn own_name<'b>(self, operation: &Operation<'b>) -> Option<&'b Key> {
        let is_access = |symbol: &Symbol| self.history.values().get(*symbol).is_array();
        let is_own = match operation.value {
            Datum::One(_) => true,
            Datum::Many(accesses) => !accesses.iter().all(is_access),
        };
        if operation.f == Function::Txn && is_own { operation.key } else { None }
    }

    /// The operation with its process, its times and its answer.
    pub(crate) fn describe(self, id: OperationId) -> String {
        let operation = self.operation(id);
        let call = self.describe_call(id);
        let process = operation.process;
        let ret = operation.ret.unwrap_or(operation.call);
        let [called, returned] = self.history.clock().show([operation.call, ret]);
        match (operation.f, operation.answer()) {
            (f, Some(answer)) if f.has_answer() || operation.is_answered() => {
                let answer = self.datum(*answer);
                format!(
                    "the {call} of process {process} (called at {called}, returned {answer} at {returned})"
                )
            }
            _ if operation.is_indeterminate() => {
                format!("the {call} of process {process} (called at {called}, outcome unknown)")
            }
            (_, Some(_)) => {
                format!("the {call} of process {process} (called at {called}, acknowledged at {returned})")
            }
            (_, None) => {
                format!("the {call} of process {process} (called at {called}, refused at {returned})")
            }
        }
    }

    /// The operation with its process and the time of its call: `the acquire of process 3 at 1.204 s`.
    pub(crate) fn briefly(self, id: OperationId) -> String {
        let Operation { f, process, .. } = self.operation(id);
        format!("the {f} of process {process} at {}", self.called(id))
    }

    pub(crate) fn called(self, id: OperationId) -> String {
        let [at] = self.history.clock().show([self.operation(id).call]);
        at
    }

    /// When the first returned and when the second was called, with enough digits to tell them apart.
    pub(crate) fn returned_called(self, first: OperationId, second: OperationId) -> [String; 2] {
        let first = self.operation(first);
        let second = self.operation(second);
        self.history.clock().show([first.ret.unwrap_or(first.call), second.call])
    }

    pub(crate) fn anomaly(self, proof: Proof<'_>, sentence: String) -> Anomaly {
        let mut ops: Vec<Index> = proof.ops.iter().map(|&id| self.operation(id).index).collect();
        ops.sort_unstable();
        ops.dedup();
        let key = proof.ops.first().and_then(|&id| self.operation(id).key);
        Anomaly { kind: proof.kind, key: key.map(ToString::to_string), ops, sentence, at_ns: None }
    }

    pub(crate) fn datum(self, datum: Datum<'_>) -> String {
        match datum {
            Datum::One(symbol) => self.value(symbol),
            Datum::Many(symbols) => {
                let last = symbols.len().saturating_sub(self.items_max);
                let from =
                    self.focus.map_or(last, |focus| focus.saturating_sub(self.items_max / 2).min(last));
                let shown: Vec<String> =
                    symbols[from..].iter().take(self.items_max).map(|&symbol| self.value(symbol)).collect();
                let before = if from == 0 { "" } else { ".., " };
                let after = if from == last { "" } else { ", .." };
                format!("[{before}{}{after}]", shown.join(", "))
            }
        }
    }
}

/// By default, longer lists show only this many items.
pub(crate) const ITEMS_MAX: usize = 6;
