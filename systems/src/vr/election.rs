//! The choice of the log with which a view starts. Every replica that has left its view reports the state of its log to the next primary,
//! which uses the newest log.
//!
//! The newest log is that of the latest view in which its replica was normal; of several such logs, the longest. The views of the entries
//! do not show this, because an entry that survives into a later view keeps its view. The reports contain no logs. The new primary fetches
//! missing entries from the replica that has them, whose log does not change in the meantime.

use std::collections::BTreeMap;

use replication::group::Members;
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;

use crate::slot::Slot;
use crate::vr::event::Event;
use crate::vr::message::Report;
use crate::vr::{Config, Node, View, rules};

/// The reports to the next primary. At other replicas there are none.
#[derive(Debug, Clone, Default)]
pub(super) struct Election {
    /// The reports so far, including its own.
    reports: BTreeMap<NodeId, Report>,
    /// The end of the chosen log.
    chosen: Option<Slot>,
}

/// Where the chosen log is.
#[derive(Debug, Clone, Copy)]
pub(super) enum Choice {
    /// The next primary has it.
    Own,
    /// The next primary has to fetch the entries after this slot.
    Other { source: NodeId, after: Slot },
}

impl Election {
    /// Counts a report. Returns whether a log must be chosen now.
    pub(super) fn note(&mut self, from: NodeId, report: Report, members: &Members) -> bool {
        if self.chosen.is_some() {
            return false;
        }
        self.reports.insert(from, report);
        members.majority() <= self.reports.len()
    }

    /// Chooses the log with which `me` starts `view`.
    pub(super) fn choose<S: Service>(
        &mut self,
        me: NodeId,
        view: View,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) -> Choice {
        let reports: Vec<(NodeId, Report)> = self.reports.clone().into_iter().collect();
        let best = reports.iter().max_by_key(|&&(node, report)| (rules::rank(report, config), node == me));
        let (own, &(from, best)) = self.reports.get(&me).zip(best).expect("a primary reports first");
        out.observe(Event::LogChosen { view, reports, from });
        self.chosen = Some(best.op);
        let shared = if best.log_view == own.log_view { own.op } else { own.commit };
        if from == me { Choice::Own } else { Choice::Other { source: from, after: shared.min(best.op) } }
    }

    /// The end of the chosen log, if one is chosen.
    pub(super) const fn chosen(&self) -> Option<Slot> {
        self.chosen
    }

    /// The highest committed slot in any report.
    pub(super) fn commit(&self) -> Slot {
        self.reports.values().map(|report| report.commit).max().unwrap_or_default()
    }

    /// The lowest committed slot in any report.
    pub(super) fn commit_min(&self) -> Slot {
        self.reports.values().map(|report| report.commit).min().unwrap_or_default()
    }
}
