//! The executions of test commands, as the event logs of the nodes record them.

use std::collections::BTreeMap;

use record::Moment;
use record::fault::FaultRecord;
use serde_json::Value;

use crate::node_log::NodeLog;
use crate::run::Run;

/// One execution of a test command.
#[derive(Debug, Clone)]
pub(crate) struct Execution {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) begin: Moment,
    pub(crate) end: Moment,
    pub(crate) outcome: Outcome,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    Succeeded,
    Failed {
        output: String,
    },
    /// It was killed or inconclusive, or did not start.
    Unknown,
}

impl Run {
    /// Those that have ended before their node.
    pub(crate) fn executions(&self) -> Vec<Execution> {
        self.logs.iter().flat_map(executions).collect()
    }

    /// The failure of the command `name` that was noticed `at` this time.
    pub(crate) fn failed_execution(&self, name: &str, at: Moment) -> Option<Execution> {
        let is_failure = |it: &Execution| it.name == name && matches!(it.outcome, Outcome::Failed { .. });
        self.executions()
            .into_iter()
            .filter(is_failure)
            .min_by_key(|execution| execution.end.0.abs_diff(at.0))
    }
}

impl Execution {
    pub(crate) fn overlaps(&self, fault: &FaultRecord) -> bool {
        fault.begin() < self.end && self.begin < fault.end()
    }
}

fn executions(log: &NodeLog) -> Vec<Execution> {
    let mut begins = BTreeMap::new();
    let mut executions = Vec::new();
    for event in log.of_test_commands() {
        let Some(test) = event.test_command() else { continue };
        let id = test["id"].as_u64();
        if event.name == "test-started" {
            begins.insert(id, event.at);
        } else if let Some(begin) = begins.remove(&id) {
            let name = test["name"].as_str().unwrap_or_default().to_owned();
            executions.push(Execution {
                node: log.name.clone(),
                name,
                begin,
                end: event.at,
                outcome: outcome(&test["outcome"]),
            });
        }
    }
    executions
}

fn outcome(recorded: &Value) -> Outcome {
    let Some(failure) = recorded.get("failed") else {
        return if recorded == "succeeded" { Outcome::Succeeded } else { Outcome::Unknown };
    };
    let last_lines = || {
        Vec::from_iter(failure["output"].as_array().into_iter().flatten().filter_map(Value::as_str))
            .join("\n")
    };
    Outcome::Failed { output: failure["excerpt"].as_str().map_or_else(last_lines, str::to_owned) }
}
