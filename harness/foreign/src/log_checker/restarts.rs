//! Judges the commands that exited by themselves, and that `restart` started again.

use std::collections::{BTreeMap, BTreeSet};

use contract::log_checker::{AnomalyDetail, NodeExit};
use histories::Anomaly;
use replication::NodeId;

/// The exits of all nodes, in the order in which each node logged them.
#[derive(Debug, Default)]
pub(super) struct Restarts(Vec<Exit>);

#[derive(Debug)]
pub(super) struct Exit {
    pub(super) node: NodeId,
    /// By the machine's clock.
    pub(super) t: u64,
    pub(super) code: u8,
    /// Whether it is harmless even after the load has begun.
    pub(super) is_excused: bool,
}

impl Restarts {
    pub(super) fn note(&mut self, exit: Exit) {
        self.0.push(exit);
    }

    /// The first exit of each node that counts, if the load began at `began_ns`.
    pub(super) fn anomalies(&self, began_ns: u64) -> Vec<Anomaly> {
        let mut first = BTreeMap::new();
        for exit in self.0.iter().filter(|exit| exit.counts(began_ns)) {
            first.entry(exit.node).or_insert(exit);
        }
        first.into_values().map(|exit| exit.anomaly(began_ns)).collect()
    }

    /// The first exit that counts with each code.
    pub(super) fn details(&self, began_ns: u64) -> impl Iterator<Item = AnomalyDetail> {
        let mut first = BTreeMap::new();
        for exit in self.0.iter().filter(|exit| exit.counts(began_ns)) {
            first.entry(exit.code).or_insert(exit);
        }
        first.into_values().map(move |exit| {
            AnomalyDetail::of(&exit.anomaly(began_ns), format!("exit status: {}", exit.code))
        })
    }

    /// The exits that do not count.
    pub(super) fn warnings(&self, began_ns: u64) -> BTreeSet<String> {
        let warning = |Exit { node, code, .. }: &Exit| {
            format!("{node}: its command exited with {code}, and was restarted")
        };
        self.0.iter().filter(|exit| !exit.counts(began_ns)).map(warning).collect()
    }
}

impl Exit {
    fn anomaly(&self, began_ns: u64) -> Anomaly {
        let status =
            format!("exit code {}; if it may do that, set `restart = \"always\"` in the manifest", self.code);
        NodeExit { node: self.node, at_ns: self.t - began_ns, status, message: None }.anomaly()
    }

    const fn counts(&self, began_ns: u64) -> bool {
        !self.is_excused && began_ns <= self.t
    }
}
