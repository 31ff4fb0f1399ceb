//! Reads the operations of watches as those on one log: a put or a delete sends a message, and its revision is the offset.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Parser, integer, items, name, name_of};
use crate::History;
use crate::history::Operation;
use crate::kafka::step::{Access, Action, Entry, Location, LogId, Name, Notice, Poll, Step, shown};

pub(super) fn is_about_watches(name: &str) -> bool {
    matches!(name, "put" | "delete" | "watch" | "poll")
}

impl Parser {
    /// The error is the argument, if it cannot be read.
    pub(super) fn watch_step<'a>(
        &mut self,
        history: &History,
        operation: Operation<'a>,
    ) -> Result<Step<'a>, Value> {
        let argument = history.values().json(operation.value);
        let name = name(&operation);
        let Some(mut action) = self.watch_action(name, &argument, None) else { return Err(argument) };
        let mut malformed = None;
        if let Some(result) = operation.answer().map(|answer| history.values().json(*answer)) {
            match self.watch_action(name, &argument, Some(&result)) {
                Some(completed) => action = completed,
                None => malformed = Some(shown(&result.to_string())),
            }
        }
        Ok(Step { operation, action, malformed, rebalanced: BTreeSet::new() })
    }

    fn watch_action(&mut self, name: &str, argument: &Value, result: Option<&Value>) -> Option<Action> {
        let access = match (name, result) {
            ("watch", _) => {
                let offset = integer(&argument["from"])?;
                return Some(Action::Watch(Location { log: self.change_log(), offset }));
            }
            ("poll", Some(result)) => Access::Poll(self.events(result)?),
            ("poll", None) => {
                Access::Poll(Poll { starts: None, entries: Vec::new(), has_result: false, notice: None })
            }
            (_, Some(revision)) => {
                Access::Send(self.change(&argument["key"], &argument["value"], Some(integer(revision)?))?)
            }
            (_, None) => Access::Send(self.change(&argument["key"], &argument["value"], None)?),
        };
        Some(Action::Accesses(vec![access]))
    }

    /// `{"events": [[4, "a", 7], [5, "a", null]], "compacted": 9}`.
    fn events(&mut self, result: &Value) -> Option<Poll> {
        let mut entries = Vec::new();
        for event in items(result.get("events")?)? {
            let [revision, key, value] = event.as_array()?.as_slice() else { return None };
            entries.push(self.change(key, value, Some(integer(revision)?))?);
        }
        let notice = match [&result["compacted"], &result["cancelled"], &result["progress"]] {
            [Value::Null, Value::Null, Value::Null] => None,
            [Value::Null, Value::Null, revision] => Some(Notice::Progress(integer(revision)?)),
            [Value::Null, reason, Value::Null] => Some(Notice::Cancelled(shown(reason.as_str()?))),
            [revision, Value::Null, Value::Null] => Some(Notice::Compacted(integer(revision)?)),
            _ => return None,
        };
        Some(Poll { starts: None, entries, has_result: true, notice })
    }

    /// The `value` of a delete is null.
    fn change(&mut self, key: &Value, value: &Value, revision: Option<i64>) -> Option<Entry> {
        let key = key.as_str()?;
        let message =
            if value.is_null() { format!("delete {key}") } else { format!("put {key} {}", name_of(value)) };
        let log = self.change_log();
        Some(self.entry(log, &message.into(), revision))
    }

    fn change_log(&mut self) -> LogId {
        self.log(Name::Integer(0))
    }
}
