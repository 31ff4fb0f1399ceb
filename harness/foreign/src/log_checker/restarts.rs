//! Judges the commands that exited by themselves, and that `restart` started again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use histories::Anomaly;
use record::aggregate::symptoms::exit_detail;
use record::crash::{SIGNAL_CODE_MIN, error_line, last_words};
use record::results::{AnomalyDetail, NodeExit};
use replication::NodeId;

/// The error of a program is looked for among so many of its last lines.
const LINES_MAX: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Restarts {
    /// The exits of all nodes, in the order in which each node logged them.
    exits: Vec<Exit>,
    /// What each node has printed last, since its latest start.
    output: BTreeMap<NodeId, VecDeque<String>>,
}

#[derive(Debug)]
pub(super) struct Exit {
    pub(super) node: NodeId,
    /// By the machine's clock.
    pub(super) t: u64,
    pub(super) code: u8,
    /// Whether it is harmless even after the load has begun.
    pub(super) is_excused: bool,
    /// The error with which the program has ended.
    pub(super) message: Option<String>,
}

impl Restarts {
    pub(super) fn note_start(&mut self, node: NodeId) {
        self.output.remove(&node);
    }

    pub(super) fn note_line(&mut self, node: NodeId, line: String) {
        let lines = self.output.entry(node).or_default();
        lines.push_back(line);
        if LINES_MAX < lines.len() {
            lines.pop_front();
        }
    }

    /// The error with which the program of `node` has just ended. After a signal, its last line is arbitrary.
    pub(super) fn take_error(&mut self, node: NodeId, code: u8) -> Option<String> {
        let output = Vec::from(self.output.remove(&node)?).join("\n");
        error_line(&output).or_else(|| if code < SIGNAL_CODE_MIN { last_words(&output) } else { None })
    }

    pub(super) fn note(&mut self, exit: Exit) {
        self.exits.push(exit);
    }

    /// The first exit of each node that counts, if the load began at `began_ns`.
    pub(super) fn anomalies(&self, began_ns: u64) -> Vec<Anomaly> {
        let mut first = BTreeMap::new();
        for exit in self.exits.iter().filter(|exit| exit.counts(began_ns)) {
            first.entry(exit.node).or_insert(exit);
        }
        first.into_values().map(|exit| exit.anomaly(began_ns)).collect()
    }

    /// The first exit that counts with each code and error.
    pub(super) fn details(&self, began_ns: u64) -> impl Iterator<Item = AnomalyDetail> {
        let mut first = BTreeMap::new();
        for exit in self.exits.iter().filter(|exit| exit.counts(began_ns)) {
            first.entry(exit.detail()).or_insert(exit);
        }
        first.into_iter().map(move |(detail, exit)| AnomalyDetail::of(&exit.anomaly(began_ns), detail))
    }

    /// The exits that do not count.
    pub(super) fn warnings(&self, began_ns: u64) -> BTreeSet<String> {
        let warning = |Exit { node, code, .. }: &Exit| {
            format!("{node}: its command exited with {code}, and was restarted")
        };
        self.exits.iter().filter(|exit| !exit.counts(began_ns)).map(warning).collect()
    }
}

impl Exit {
    fn anomaly(&self, began_ns: u64) -> Anomaly {
        let code = self.code;
        let status = match &self.message {
            Some(message) => format!("exit code {code}, after \"{message}\""),
            None => {
                format!("exit code {code}; if it may do that, set `restart = \"always\"` in the manifest")
            }
        };
        NodeExit { node: self.node, at_ns: self.t - began_ns, status, message: None }.anomaly()
    }

    fn detail(&self) -> String {
        exit_detail(format!("exit status: {}", self.code), self.message.as_deref())
    }

    const fn counts(&self, began_ns: u64) -> bool {
        !self.is_excused && began_ns <= self.t
    }
}
