//! Judges the values that nodes have reported by an invariant of the manifest.
//!
//! A violation is always a pair of reports, so a lost report can hide one but never cause one. The time at which a report was read only
//! places the evidence: the order of two reports is known if they come from one source, or from two incarnations of a node.

use std::collections::{BTreeMap, BTreeSet};

use histories::{Anomaly, AnomalyKind, plain};
use record::results::{InvolvedNodes, Property, PropertyKind, PropertyStatus, Unobserved};
use record::story::FINDINGS_PER_KIND_MAX;
use replication::NodeId;
use replication::replica::Incarnation;

use super::data_loss::DataLosses;
use super::moment;
use crate::manifest::{Invariant, NodeValue, Rule, Survives};
use crate::report::{Report, Source};

/// A report with its origin.
#[derive(Debug)]
pub(super) struct Sample {
    pub(super) node: NodeId,
    pub(super) incarnation: Incarnation,
    /// When it was read, by the machine's clock.
    pub(super) t: u64,
    pub(super) report: Report,
}

/// What the reports of a run show about one invariant.
#[derive(Debug)]
pub(super) struct Finding {
    pub(super) property: Property,
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) involved_nodes: Vec<InvolvedNodes>,
    pub(super) warning: Option<String>,
}

/// Compares the reports to which one invariant applies.
struct InvariantChecker<'a> {
    invariant: &'a Invariant,
    losses: &'a DataLosses,
    began_ns: u64,
    /// Number of comparisons that could have shown a violation.
    comparisons: u64,
    /// The earlier and the later report of each violation.
    violations: Vec<[&'a Sample; 2]>,
}

/// What a node has reported so far of one value.
#[derive(Default)]
struct ValueHistory<'a> {
    incarnation: Option<Incarnation>,
    /// The last report of each source in this incarnation.
    last: BTreeMap<Option<Source>, &'a Sample>,
    /// The last report that showed the value as stored, in any incarnation.
    stored: Option<&'a Sample>,
    /// The same, before this incarnation.
    inherited: Option<&'a Sample>,
}

/// Judges `samples`, in which those of each node are in the order of its event log.
pub(super) fn judge(
    invariant: &Invariant,
    samples: &[Sample],
    losses: &DataLosses,
    began_ns: u64,
) -> Finding {
    let names = invariant.names();
    let applies = |sample: &&Sample| {
        let values = &sample.report.values;
        names.iter().all(|name| values.contains_key(*name)) && invariant.condition.is_met_by(values)
    };
    let mut judge = InvariantChecker { invariant, losses, began_ns, comparisons: 0, violations: Vec::new() };
    let (samples, unreadable): (Vec<&Sample>, Vec<&Sample>) =
        samples.iter().filter(applies).partition(|sample| judge.can_read(sample));
    match &invariant.rule {
        Rule::OnePrimary => judge.one_primary(&samples),
        Rule::Equal(_) => judge.equal(&samples),
        Rule::NeverDecreases(value) | Rule::NeverChanges(value) => judge.over_time(value, &samples),
    }
    judge.violations.sort_by_key(|[_, later]| later.t);
    let warning = |sample: &&Sample| {
        plain(&format!(
            "`{invariant}` skips values that are not integers, such as {:?} of {}",
            judge.value(sample),
            sample.node
        ))
    };
    let reported = &judge.violations[..judge.violations.len().min(FINDINGS_PER_KIND_MAX)];
    let anomalies: Vec<Anomaly> = reported.iter().map(|pair| judge.anomaly(*pair)).collect();
    let involved_nodes = anomalies
        .iter()
        .zip(reported)
        .filter_map(|(anomaly, pair)| InvolvedNodes::of(anomaly, pair.map(|sample| sample.node)))
        .collect();
    Finding {
        property: judge.property(&samples),
        anomalies,
        involved_nodes,
        warning: unreadable.first().map(warning),
    }
}

impl<'a> InvariantChecker<'a> {
    fn one_primary(&mut self, samples: &[&'a Sample]) {
        let mut firsts: BTreeMap<Vec<&str>, &Sample> = BTreeMap::new();
        let mut claims = BTreeSet::new();
        for sample in by_time(samples) {
            let first = *firsts.entry(self.key(sample)).or_insert(sample);
            let is_new = claims.insert((self.key(sample), sample.node));
            if is_new && first.node != sample.node {
                self.violations.push([first, sample]);
            }
        }
        self.comparisons = claims.len().saturating_sub(1) as u64;
    }

    fn equal(&mut self, samples: &[&'a Sample]) {
        let mut firsts: BTreeMap<Vec<&str>, &Sample> = BTreeMap::new();
        let mut seen = BTreeSet::new();
        for sample in by_time(samples) {
            let first = *firsts.entry(self.key(sample)).or_insert(sample);
            self.comparisons += u64::from(first.node != sample.node);
            let is_new = seen.insert((self.key(sample), self.value(sample)));
            if is_new && self.value(first) != self.value(sample) {
                self.violations.push([first, sample]);
            }
        }
    }

    fn over_time(&mut self, value: &NodeValue, samples: &[&'a Sample]) {
        let mut pasts: BTreeMap<(NodeId, Vec<&str>), ValueHistory<'a>> = BTreeMap::new();
        for &sample in samples {
            let past = pasts.entry((sample.node, self.key(sample))).or_default();
            if past.incarnation != Some(sample.incarnation) {
                let survived = |stored: &&Sample| {
                    !self.losses.may_undo(value.survives, sample.node, stored.t..=sample.t)
                };
                let stored = past.stored.filter(survived);
                *past = ValueHistory {
                    incarnation: Some(sample.incarnation),
                    last: BTreeMap::new(),
                    stored,
                    inherited: stored,
                };
            }
            // A value that never changes is the same in any order.
            let source = self.is_of_numbers().then_some(sample.report.source);
            if let Some(earlier) = past.last.insert(source, sample).or(past.inherited) {
                self.comparisons += 1;
                if !self.may_follow(earlier, sample) {
                    self.violations.push([earlier, sample]);
                    (past.stored, past.inherited) = (None, None);
                }
            }
            if value.survives != Survives::Nothing && value.stored_if.is_met_by(&sample.report.values) {
                past.stored = Some(sample);
            }
        }
        if !self.is_of_numbers() {
            // A correct node may report each key only once, as it does with its vote in a term. A further key could have been a repetition.
            let nodes: BTreeSet<NodeId> = pasts.keys().map(|(node, _)| *node).collect();
            self.comparisons += (pasts.len() - nodes.len()) as u64;
        }
    }

    fn may_follow(&self, earlier: &'a Sample, later: &'a Sample) -> bool {
        let earlier = self.value(earlier);
        let later = self.value(later);
        if self.is_of_numbers() { integer(earlier) <= integer(later) } else { earlier == later }
    }

    const fn is_of_numbers(&self) -> bool {
        matches!(self.invariant.rule, Rule::NeverDecreases(_))
    }

    fn can_read(&self, sample: &'a Sample) -> bool {
        !self.is_of_numbers() || integer(self.value(sample)).is_some()
    }

    /// The values on which reports must agree to be compared.
    fn key(&self, sample: &'a Sample) -> Vec<&'a str> {
        self.invariant.per.iter().map(|name| sample.report.values[name].as_str()).collect()
    }

    /// The value that is compared; empty if the rule compares only nodes.
    fn value<'s>(&self, sample: &'s Sample) -> &'s str {
        self.invariant.rule.value().map_or("", |name| &sample.report.values[name])
    }

    fn property(&self, samples: &[&Sample]) -> Property {
        let violations = self.violations.len();
        let comparisons = self.comparisons;
        let reports = samples.len();
        let (status, detail) = match (violations, comparisons) {
            (1.., _) => (PropertyStatus::Violated, format!("{violations} of {reports} reports")),
            (0, 1..) => (PropertyStatus::Held, format!("{reports} reports")),
            (0, 0) if samples.is_empty() => {
                (PropertyStatus::NotExercised, "no node reported its values".to_owned())
            }
            (0, 0) => (PropertyStatus::NotExercised, "no two reports to compare".to_owned()),
        };
        let unobserved = match samples {
            [] if self.invariant.is_optional => Unobserved::Allowed,
            [] => Unobserved::Forbidden,
            [_, ..] => Unobserved::No,
        };
        let name = plain(&self.invariant.to_string());
        Property { kind: PropertyKind::Invariant, name, status, detail, unobserved }
    }

    fn anomaly(&self, [earlier, later]: [&'a Sample; 2]) -> Anomaly {
        let old = self.value(earlier);
        let new = self.value(later);
        let first = earlier.node;
        let node = later.node;
        let key =
            self.invariant.per.iter().zip(self.key(later)).map(|(name, value)| format!("{name} {value}"));
        let key = Vec::from_iter(key).join(" and ");
        let key = if key.is_empty() { key } else { format!(" for {key}") };
        let restart = if earlier.incarnation == later.incarnation { "" } else { " after a restart" };
        let (kind, what) = match &self.invariant.rule {
            Rule::OnePrimary => {
                (AnomalyKind::TwoPrimaries, format!("{first} and {node} were both primary{key}"))
            }
            Rule::Equal(name) => {
                (AnomalyKind::ValuesDiffer, format!("{name}{key} is {old} on {first} but {new} on {node}"))
            }
            Rule::NeverDecreases(NodeValue { name, .. }) => (
                AnomalyKind::ValueDecreased,
                format!("{name}{key} went from {old} back to {new} on {node}{restart}"),
            ),
            Rule::NeverChanges(NodeValue { name, .. }) => (
                AnomalyKind::ValueChanged,
                format!("{name}{key} changed from {old} to {new} on {node}{restart}"),
            ),
        };
        let quote =
            |it: &Sample| format!("{} at {}: `{}`", it.node, moment(it.t, self.began_ns), it.report.text);
        let sentence = plain(&format!("{what}; {}; {}", quote(earlier), quote(later)));
        Anomaly { kind, key: None, ops: Vec::new(), sentence, at_ns: later.t.checked_sub(self.began_ns) }
    }
}

fn by_time<'a>(samples: &[&'a Sample]) -> Vec<&'a Sample> {
    let mut samples = samples.to_vec();
    samples.sort_by_key(|sample| sample.t);
    samples
}

/// A decimal integer, or a hexadecimal one after `0x`.
fn integer(text: &str) -> Option<i128> {
    match text.strip_prefix("0x") {
        Some(digits) => i128::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    }
}
