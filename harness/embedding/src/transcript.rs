//! What the nodes of one run received, sent, stored and logged, in the words of their `Debug` output.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::{self, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use replication::NodeId;

/// Longer texts are cut.
const TEXT_BYTES_MAX: usize = 1_000;

/// Of more lines, the earliest are dropped.
const LINES_MAX: usize = 500_000;

/// A handle of the lines of a run. The nodes, the simulator and the capture of `tracing` events all write to it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Transcript(Arc<Mutex<Written>>);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Line {
    /// By the clock of the event logs.
    pub(crate) t: u64,
    pub(crate) node: NodeId,
    pub(crate) kind: Kind,
    pub(crate) text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Something that the node received or logged.
    Input,
    Timeout,
    /// A message, an answer or a report.
    Effect,
    Record,
    /// The text says between which effects the node crashed.
    Crash,
}

#[derive(Debug, Default)]
struct Written {
    lines: VecDeque<Line>,
    /// The time and the node of the next line.
    position: Option<(u64, NodeId)>,
    /// Of each node since its start.
    last_effect: BTreeMap<NodeId, String>,
    first_withheld: BTreeMap<NodeId, String>,
}

/// Takes text up to the limit, and then fails, so that a large value is not formatted to its end.
struct Limited(String);

impl Transcript {
    /// The lines that follow are those of `node` at time `t`.
    pub(crate) fn move_to(&self, t: u64, node: NodeId) {
        self.written().position = Some((t, node));
    }

    pub(crate) fn add_input(&self, text: fmt::Arguments<'_>) {
        self.add(Kind::Input, limited(text));
    }

    pub(crate) fn add_timeout(&self, text: fmt::Arguments<'_>) {
        self.add(Kind::Timeout, limited(text));
    }

    pub(crate) fn add_effect(&self, node: NodeId, kind: Kind, text: String) {
        self.written().last_effect.insert(node, text.clone());
        self.add(kind, text);
    }

    /// Notes an effect that the coming crash of `node` keeps from happening.
    pub(crate) fn withhold(&self, node: NodeId, text: String) {
        self.written().first_withheld.entry(node).or_insert(text);
    }

    pub(crate) fn add_crash(&self, node: NodeId, next: Option<String>, lost_writes: usize) {
        let last = self.written().last_effect.remove(&node);
        let next = self.written().first_withheld.remove(&node).or(next);
        let mut text = match (last, next) {
            (Some(last), Some(next)) => format!("crashes\nafter it {last}\nbefore it {next}"),
            (None, Some(next)) => format!("crashes\nbefore it {next}"),
            (Some(last), None) => format!("crashes\nafter it {last}"),
            (None, None) => "crashes".to_owned(),
        };
        match lost_writes {
            0 => {}
            1 => text.push_str("\nits last record was not durable yet, and is lost"),
            _ => {
                text.push_str(&format!("\nits last {lost_writes} records were not durable yet, and are lost"))
            }
        }
        self.add(Kind::Crash, text);
    }

    pub(crate) fn take_lines(&self) -> Vec<Line> {
        std::mem::take(&mut self.written().lines).into()
    }

    fn add(&self, kind: Kind, text: String) {
        let mut written = self.written();
        let Some((t, node)) = written.position else { return };
        if written.lines.len() == LINES_MAX {
            written.lines.pop_front();
        }
        written.lines.push_back(Line { t, node, kind, text });
    }

    fn written(&self) -> MutexGuard<'_, Written> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Write for Limited {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for char in text.chars() {
            if TEXT_BYTES_MAX <= self.0.len() {
                return Err(fmt::Error);
            }
            self.0.push(if char.is_control() { ' ' } else { char });
        }
        Ok(())
    }
}

/// `text` on one line, cut if it is too long.
pub(crate) fn limited(text: fmt::Arguments<'_>) -> String {
    let mut out = Limited(String::new());
    if out.write_fmt(text).is_err() {
        out.0.push('…');
    }
    out.0
}
