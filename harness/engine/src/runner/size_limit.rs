//! Ends a simulated run before its record fills the memory.

use std::io;

use histories::journal::FaultEdge;
use histories::{Completion, Invocation, Outcome, Recorder};
use serde_json::Value;

/// The largest record. The whole run takes several times as much memory.
const BYTES_MAX: usize = 256 << 20;

/// The length of an event without its value.
const EVENT_BYTES: usize = 100;

/// Passes events on to a recorder until their length as text reaches a limit.
pub struct SizeLimited<'a> {
    recorder: &'a mut dyn Recorder,
    bytes_left: usize,
}

impl<'a> SizeLimited<'a> {
    /// Limits what is passed on to `recorder`.
    pub const fn new(recorder: &'a mut dyn Recorder) -> Self {
        Self { recorder, bytes_left: BYTES_MAX }
    }

    fn take(&mut self, value: &Value) -> io::Result<()> {
        let left = self.bytes_left.checked_sub(EVENT_BYTES + length(value));
        self.bytes_left = left.ok_or_else(|| {
            io::Error::other(format!(
                "the record of a simulated run is limited to {} MiB; reads of long lists make it grow: choose more --keys, fewer --ops-per-key, or a shorter --time-limit",
                BYTES_MAX >> 20
            ))
        })?;
        Ok(())
    }
}

impl Recorder for SizeLimited<'_> {
    fn invoke(&mut self, t_ns: u64, invocation: &Invocation) -> io::Result<()> {
        self.take(&invocation.value)?;
        self.recorder.invoke(t_ns, invocation)
    }

    fn complete(&mut self, t_ns: u64, invocation: &Invocation, completion: &Completion) -> io::Result<()> {
        match &completion.outcome {
            Outcome::Ok(answer) => self.take(answer)?,
            Outcome::Fail { .. } | Outcome::Info { .. } => self.take(&invocation.value)?,
        }
        self.recorder.complete(t_ns, invocation, completion)
    }

    fn fault(&mut self, t_ns: u64, edge: &FaultEdge) -> io::Result<()> {
        self.recorder.fault(t_ns, edge)
    }

    fn note(&mut self, t_ns: u64, name: &str, value: &Value) -> io::Result<()> {
        self.recorder.note(t_ns, name, value)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.recorder.flush()
    }
}

/// The approximate length of `value` as text.
fn length(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len() + "\"\",".len(),
        Value::Array(items) => items.iter().map(length).sum(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => "12345,".len(),
    }
}

#[cfg(test)]
mod tests {
    use histories::{Function, History, Process};
    use serde_json::json;

    use super::*;

    #[test]
    fn a_record_ends_at_its_limit_with_advice() {
        let mut history = History::builder();
        let mut limited = SizeLimited { recorder: &mut &mut history, bytes_left: 2 * EVENT_BYTES + 10 };
        let process = Process(0);
        let key = "k".into();
        let read = Invocation { process, f: Function::Read, key, value: Value::Null };
        limited.invoke(1, &read).expect("there is room");
        let answer = Completion { process, outcome: Outcome::Ok(json!(["a", "b", "c"])), node: None };
        let refused = limited.complete(2, &read, &answer).expect_err("there is no more room").to_string();
        assert!(refused.contains("--ops-per-key"), "{refused}");
        let history = history.finish();
        assert_eq!(history.operations().get(0).and_then(|read| read.completed), None);
    }
}
