//! A user's program that draws the operations of a workload.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use contract::line_protocol::LineProtocol;
use histories::{Invocation, Outcome, Process};
use serde::Deserialize;
use serde_json::{Value, json};

use super::answered::shown;
use super::file::Step;

/// The process for which the first operation is drawn.
const FIRST: Process = Process(0);

#[derive(Debug)]
pub(super) struct Program {
    protocol: LineProtocol,
    seed: u64,
    interrupted: Arc<AtomicBool>,
    /// Its first answer, which showed that it had started. `None` once a process has got it.
    first: Option<Drawn>,
    is_first_process_retired: bool,
    /// What became of each process' last operation.
    outcomes: BTreeMap<Process, Value>,
}

/// What the program answers.
#[derive(Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub(super) enum Drawn {
    Operation(Step),
    Wait { wait_s: f64 },
    Done { done: bool },
}

impl Program {
    pub(super) fn start(command: &str, directory: &Path, seed: u64) -> Result<Self, String> {
        let protocol = LineProtocol::start(command, directory)
            .map_err(|error| format!("`{command}` cannot be started: {error}"))?;
        Ok(Self {
            protocol,
            seed,
            interrupted: Arc::default(),
            first: None,
            is_first_process_retired: false,
            outcomes: BTreeMap::new(),
        })
    }

    /// Waits for its first answer, so that a slow start is not part of the load.
    pub(super) fn await_start(&mut self, interrupted: &Arc<AtomicBool>) -> Result<(), String> {
        self.interrupted = Arc::clone(interrupted);
        self.first = Some(self.ask(Duration::ZERO, FIRST)?);
        Ok(())
    }

    /// What `process` does next.
    pub(super) fn draw(&mut self, now: Duration, process: Process) -> Result<Drawn, String> {
        if self.first.is_some() && process != FIRST && !self.is_first_process_retired {
            // Operations begin in the order in which they were drawn.
            return Ok(Drawn::Done { done: false });
        }
        match self.first.take() {
            Some(first) => Ok(first),
            None => self.ask(now, process),
        }
    }

    /// Notes the outcome of an operation that it drew.
    pub(super) fn learn(&mut self, invocation: &Invocation, outcome: &Outcome) {
        let (name, answer) = match outcome {
            Outcome::Ok(answer) => ("ok", answer.clone()),
            Outcome::Fail { error, .. } => ("fail", json!(error)),
            Outcome::Info { error } => ("info", json!(error)),
        };
        let outcome = json!({"f": invocation.key.0, "value": invocation.value, name: answer});
        self.outcomes.insert(invocation.process, outcome);
    }

    /// Notes that `process` will not ask for an operation.
    pub(super) fn retire(&mut self, process: Process) {
        self.is_first_process_retired |= process == FIRST;
    }

    fn ask(&mut self, now: Duration, process: Process) -> Result<Drawn, String> {
        let question = json!({
            "process": process.0,
            "time_s": now.as_secs_f64(),
            "seed": self.seed,
            "last": self.outcomes.get(&process),
        });
        let answer = self
            .protocol
            .ask_while(&question, &|| !self.interrupted.load(Ordering::Relaxed))
            .map_err(|error| error.to_string())?;
        contract::json::parse(answer.as_bytes()).and_then(serde_json::from_value).map_err(|_| {
            let answer = shown(&json!(answer));
            format!("the program that draws operations printed {answer} instead of an operation such as {{\"f\": \"read\"}}")
        })
    }
}
