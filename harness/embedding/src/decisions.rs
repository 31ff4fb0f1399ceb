//! The oracle of a user's protocol: no two nodes decide differently.

use std::collections::BTreeMap;

use contract::log_checker::RunFacts;
use contract::oracle::{Findings, Oracle};
use histories::{Anomaly, AnomalyKind};
use record::results::InvolvedNodes;
use replication::group::Response;
use replication::{ClientId, EventLine, NodeId};

use crate::event::Event;
use crate::hosted::Hosted;
use crate::operation::Operation;
use crate::protocol::Protocol;

#[derive(Debug, Default)]
pub(crate) struct Decisions {
    /// The first node that decided each subject, and its value.
    first: BTreeMap<String, (NodeId, String)>,
    findings: Findings,
}

impl<P: Protocol<O>, O: Operation> Oracle<Hosted<P, O>> for Decisions {
    fn note(&mut self, line: &EventLine<Event>) {
        let EventLine { t, node, event: Event::Decided { subject, value }, .. } = line else { return };
        let (first, decided) = self.first.entry(subject.clone()).or_insert_with(|| (*node, value.clone()));
        if decided != value {
            let sentence =
                format!("{node} decided that {subject} is {value} although {first} had decided on {decided}");
            self.findings.add_involving(*t, AnomalyKind::TwoValues, [*node, *first], sentence);
        }
    }

    fn answer(&mut self, _: u64, _: NodeId, _: ClientId, _: &Response<O::Answer>) {}

    fn involved_nodes(&self, run_facts: &RunFacts<'_>) -> Vec<InvolvedNodes> {
        self.findings.involved_nodes(run_facts)
    }

    fn conclude(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly> {
        self.findings.anomalies(run_facts)
    }
}
