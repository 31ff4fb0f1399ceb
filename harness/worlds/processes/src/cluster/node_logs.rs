//! Follows what the nodes of a cluster write, and tells the observer and the nemesis.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use contract::LogObserver;
use contract::event_log::EventLog;
use contract::system::EVENT_LOG;
use contract::test_commands::CommandEvent;
use nemesis_policy::machine::TriggerWatch;
use nemesis_policy::runbook::{TaskEvent, TaskReport};
use nemesis_policy::{Event, safe_open};
use replication::NodeId;

/// The files to which the programs of a node print.
pub const OUTPUTS: [&str; 2] = ["stdout.log", "stderr.log"];

/// How much of a log is searched for its last line.
const LOG_TAIL_BYTES: u64 = 64 << 10;

/// The logs of all nodes.
#[derive(Debug)]
pub struct NodeLogs {
    pub observer: Box<dyn LogObserver>,
    /// The directory of each node.
    homes: BTreeMap<NodeId, PathBuf>,
    event_logs: BTreeMap<NodeId, EventLog>,
    /// What the nodes print. Read only while a fault waits for a line of it.
    outputs: Vec<(NodeId, EventLog)>,
    task_reports: Vec<TaskReport>,
}

impl NodeLogs {
    pub fn new(observer: Box<dyn LogObserver>, homes: BTreeMap<NodeId, PathBuf>) -> Self {
        let event_logs =
            homes.iter().map(|(node, home)| (*node, EventLog::new(home.join(EVENT_LOG)))).collect();
        Self { observer, homes, event_logs, outputs: Vec::new(), task_reports: Vec::new() }
    }

    /// Reads what `node` has written since the last call. Returns whether its event log had a new line.
    pub fn read(&mut self, node: NodeId, watch: &mut TriggerWatch) -> bool {
        // An unreadable log reports nothing new. Every wait for a report has a timeout.
        let lines = self.event_logs.get_mut(&node).and_then(|log| log.fresh_lines().ok()).unwrap_or_default();
        for line in &lines {
            if let Some(milestone) = self.observer.note(node, line) {
                watch.report_event(milestone, "", node);
            }
            for name in self.observer.take_changed_values() {
                watch.report_event(Event::Change, &name, node);
            }
            for report in self.observer.take_task_reports() {
                if report.event == TaskEvent::Began {
                    watch.report_event(Event::Task, &report.task.to_string(), node);
                }
                self.task_reports.push(report);
            }
            watch.report_event(Event::Log, line, node);
        }
        for (_, output) in self.outputs.iter_mut().filter(|(printer, _)| *printer == node) {
            for line in output.fresh_lines().unwrap_or_default() {
                watch.report_event(Event::Log, &line, node);
            }
        }
        !lines.is_empty()
    }

    /// Reads the outputs from now on, as long as a trigger of `watch` waits for a line.
    pub fn follow_outputs_for(&mut self, watch: &TriggerWatch) {
        if !watch.wants(Event::Log) {
            self.outputs.clear();
        } else if self.outputs.is_empty() {
            for (node, home) in &self.homes {
                self.outputs.extend(OUTPUTS.map(|name| (*node, EventLog::new(home.join(name)))));
            }
            // Lines that were printed before do not count.
            self.outputs.iter_mut().for_each(|(_, output)| drop(output.fresh_lines()));
        }
    }

    /// Takes those of the `waiting` nodes whose dependencies have come far enough for them to start.
    pub fn take_due(&self, waiting: &mut Vec<NodeId>) -> Vec<NodeId> {
        waiting.extract_if(.., |node| self.observer.may_start(*node)).collect()
    }

    /// Why a cluster that has not formed within this `limit` cannot be tested.
    pub fn not_formed(&self, limit: Duration) -> String {
        let missing = self.observer.missing().map(|what| format!(": {what}")).unwrap_or_default();
        format!("the cluster did not serve within {limit:?}{missing}")
    }

    pub fn take_task_reports(&mut self) -> Vec<TaskReport> {
        std::mem::take(&mut self.task_reports)
    }

    pub fn take_command_events(&mut self) -> Vec<(NodeId, CommandEvent)> {
        self.observer.commands().map(|observer| observer.take_events()).unwrap_or_default()
    }

    /// Those of the `running` nodes that can start a test command.
    pub fn ready_for_commands(&mut self, running: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        &self.observer.commands().map(|observer| observer.ready_nodes()).unwrap_or_default() & running
    }
}

/// The end of a sentence about the node in `home`, which has exited.
pub fn last_line_of_node(home: &Path) -> String {
    let line = OUTPUTS.iter().rev().find_map(|name| last_line(&home.join(name)));
    line.map_or_else(String::new, |line| format!("; its last log line: {line}"))
}

/// The error of a crash at the end of the file at `path`, or else its last words.
pub fn last_line(path: &Path) -> Option<String> {
    let text = safe_open::read_end(path, LOG_TAIL_BYTES).ok()?;
    let text = String::from_utf8_lossy(&text);
    record::crash::error_line(&text).or_else(|| record::crash::last_words(&text))
}
