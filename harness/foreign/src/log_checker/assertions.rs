//! Judges the assertions of all nodes and incarnations together.

use std::collections::{BTreeMap, BTreeSet};

use histories::{Anomaly, AnomalyKind, plain};
use record::results::{AnomalyDetail, Property, PropertyKind, PropertyStatus, Unobserved};
use replication::NodeId;

use super::moment;
use crate::antithesis::{Assertion, AssertionKind, Evaluation, Outcome};

/// What the nodes have logged about their assertions.
#[derive(Debug, Default)]
pub(super) struct Assertions(BTreeMap<Assertion, Decisive>);

/// The earliest evaluation with the greatest outcome, and all nodes that had this outcome.
#[derive(Debug)]
struct Decisive {
    evaluation: Evaluation,
    node: NodeId,
    /// By the machine's clock.
    t: u64,
    nodes: BTreeSet<NodeId>,
}

impl Assertions {
    pub(super) fn note(&mut self, node: NodeId, t: u64, evaluation: Evaluation) {
        let mut next = Decisive { evaluation, node, t, nodes: BTreeSet::from([node]) };
        match self.0.get_mut(&next.evaluation.assertion) {
            Some(known) if next.evaluation.outcome < known.evaluation.outcome => {}
            Some(known) if next.evaluation.outcome == known.evaluation.outcome => {
                if t < known.t {
                    std::mem::swap(known, &mut next);
                }
                known.nodes.append(&mut next.nodes);
            }
            Some(_) | None => drop(self.0.insert(next.evaluation.assertion.clone(), next)),
        }
    }

    pub(super) fn anomalies(&self, began_ns: u64) -> impl Iterator<Item = Anomaly> {
        self.failures().map(move |failure| failure.anomaly(began_ns))
    }

    pub(super) fn details(&self, began_ns: u64) -> impl Iterator<Item = AnomalyDetail> {
        self.failures()
            .map(move |failure| AnomalyDetail::of(&failure.anomaly(began_ns), failure.property().name))
    }

    fn failures(&self) -> impl Iterator<Item = &Decisive> {
        self.0.values().filter(|it| it.evaluation.outcome == Outcome::Failed)
    }

    pub(super) fn properties(&self) -> impl Iterator<Item = Property> {
        self.0.values().map(Decisive::property)
    }
}

impl Decisive {
    fn anomaly(&self, began_ns: u64) -> Anomaly {
        let Evaluation { assertion, location, details, .. } = &self.evaluation;
        let mut sentence = format!("`{assertion}` failed on {} at {}", self.node, moment(self.t, began_ns));
        sentence.extend(location.iter().map(|location| format!(", in {location}")));
        sentence.extend(details.iter().map(|details| format!(", with {details}")));
        let sentence = plain(&sentence);
        let at_ns = self.t.checked_sub(began_ns);
        Anomaly { kind: AnomalyKind::FailedAssertion, key: None, ops: Vec::new(), sentence, at_ns }
    }

    fn property(&self) -> Property {
        let Evaluation { assertion, outcome, location, .. } = &self.evaluation;
        let nodes = Vec::from_iter(self.nodes.iter().map(NodeId::as_str)).join(" ");
        let (status, mut detail) = match (outcome, assertion.kind) {
            (Outcome::Failed, _) => (PropertyStatus::Violated, format!("failed on {nodes}")),
            (Outcome::Passed, _) => (PropertyStatus::Held, format!("passed on {nodes}")),
            (Outcome::NotYet, _) => (PropertyStatus::NotExercised, "never true".to_owned()),
            (Outcome::Declared, AssertionKind::AlwaysOrUnreachable | AssertionKind::Unreachable) => {
                (PropertyStatus::Held, "never reached".to_owned())
            }
            (
                Outcome::Declared,
                AssertionKind::Always | AssertionKind::Sometimes | AssertionKind::Reachable,
            ) => (PropertyStatus::NotExercised, "never reached".to_owned()),
        };
        detail.extend(location.iter().map(|location| format!(", {location}")));
        // The other kinds either allow that, or only measure coverage.
        let is_unreached_check = *outcome == Outcome::Declared && assertion.kind == AssertionKind::Always;
        Property {
            unobserved: if is_unreached_check { Unobserved::Forbidden } else { Unobserved::No },
            kind: PropertyKind::Assertion,
            name: plain(&assertion.to_string()),
            status,
            detail: plain(&detail),
        }
    }
}

#[cfg(test)]
mod tests {
    use AssertionKind::{Always, AlwaysOrUnreachable, Reachable, Sometimes, Unreachable};
    use PropertyStatus::{Held, NotExercised, Violated};

    use super::*;
    use crate::antithesis::parse;
    use crate::antithesis::tests::line;

    /// An assertion that is declared, and evaluated with each of the `conditions` on another node, each earlier than the last.
    fn evaluated(kind: AssertionKind, conditions: &[bool]) -> Assertions {
        let mut assertions = Assertions::default();
        for (index, condition) in conditions.iter().copied().map(Some).chain([None]).enumerate() {
            let evaluation = parse(&line(kind, "no holes", condition)).remove(0).unwrap();
            assertions.note(NodeId::replica(index + 1), (9 - index as u64) * 1_000_000_000, evaluation);
        }
        assertions
    }

    #[test]
    fn each_kind_of_assertion_is_judged_over_all_nodes() {
        let cases: [(_, &[bool], _); 13] = [
            (Always, &[], NotExercised),
            (Always, &[true], Held),
            (Always, &[true, false, true], Violated),
            (AlwaysOrUnreachable, &[], Held),
            (AlwaysOrUnreachable, &[false], Violated),
            (Sometimes, &[], NotExercised),
            (Sometimes, &[false], NotExercised),
            (Sometimes, &[false, true, false], Held),
            (Reachable, &[], NotExercised),
            (Reachable, &[true], Held),
            (Unreachable, &[], Held),
            (Unreachable, &[false], Violated),
            (Unreachable, &[true], Violated),
        ];
        for (kind, conditions, status) in cases {
            let assertions = evaluated(kind, conditions);
            assert_eq!(
                Vec::from_iter(assertions.properties().map(|it| it.status)),
                [status],
                "{kind:?} {conditions:?}"
            );
            let is_unobserved = assertions.properties().all(|it| it.unobserved == Unobserved::Forbidden);
            assert_eq!(is_unobserved, kind == Always && conditions.is_empty());
            assert_eq!(assertions.anomalies(0).count(), usize::from(status == Violated));
        }
    }

    #[test]
    fn the_earliest_failure_is_the_evidence() {
        let assertions = evaluated(Always, &[false, false]);
        let expected = r#"`always: no holes` failed on n2 at 8.000 s, in log.rs:12, with {"index":7}"#;
        assert_eq!(assertions.anomalies(0).next().unwrap().sentence, expected);
        assert_eq!(assertions.properties().next().unwrap().detail, "failed on n1 n2, log.rs:12");
    }
}
