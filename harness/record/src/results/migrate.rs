//! Turns the results of earlier versions into the present form. They have some facts in other places, and some only as sentences, as
//! a journal does.

use histories::{Anomaly, AnomalyKind};
use nemesis_policy::fault::{FunctionName, UNNAMED_FUNCTION};
use nemesis_policy::{Effect, FaultFamily, Impact};
use replication::NodeId;
use serde::Deserialize;

use super::{AnomalyDetail, InvolvedNodes, NodeExit, Results, Undecided};
use crate::fault::FaultRecord;

/// The name of a checker that was listed only to carry `otherwise_unknown`.
const PLACEHOLDER: &str = "coverage";

/// The format of a file, and the fields that have moved.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct OlderFields {
    pub(super) format: Option<u32>,
    checkers: Vec<OlderChecker>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OlderChecker {
    details: Vec<AnomalyDetail>,
    otherwise_unknown: Option<Undecided>,
}

impl OlderFields {
    pub(super) fn move_to(self, results: &mut Results) {
        for OlderChecker { details, otherwise_unknown } in self.checkers {
            results.details.extend(details);
            if otherwise_unknown.is_some() {
                results.otherwise_unknown = otherwise_unknown;
                results.checkers.retain(|checker| checker.name != PLACEHOLDER);
            }
        }
    }
}

impl Results {
    pub(super) fn complete_from_sentences(&mut self) {
        for fault in self
            .faults
            .iter_mut()
            .filter(|fault| fault.belongs_to(FaultFamily::Partition) && fault.impact.is_none())
        {
            fault.impact = impact(&fault.resolved);
        }
        self.faults.iter_mut().for_each(FaultRecord::complete_stall);
        for checker in self.checkers.iter_mut().filter(|checker| checker.workload.is_none()) {
            checker.workload = checker.name.split_once('/').map(|(workload, _)| workload.to_owned());
        }
        if self.exits.is_empty() {
            let departed = self.anomalies.iter().filter(|anomaly| anomaly.kind == AnomalyKind::Departed);
            self.exits = departed.filter_map(|anomaly| exit(&anomaly.sentence, anomaly.at_ns?)).collect();
        }
        if self.involved_nodes.is_none() {
            self.anomalies.iter_mut().for_each(rename_stale_answer);
            let in_logs = self.anomalies.iter().filter(|anomaly| anomaly.kind.is_inside());
            let involved: Vec<InvolvedNodes> =
                in_logs.filter_map(|anomaly| self.nodes_named_in(anomaly)).collect();
            if !involved.is_empty() {
                self.involved_nodes = Some(involved);
            }
        }
    }

    /// The replicas (`n1`) and the targets of faults that the sentence of `anomaly` names.
    fn nodes_named_in(&self, anomaly: &Anomaly) -> Option<InvolvedNodes> {
        let is_replica =
            |word: &str| word.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok());
        let is_node = |word: &&str| is_replica(word) || self.faults.iter().any(|fault| fault.hits(word));
        let words = anomaly.sentence.split(|char: char| !char.is_alphanumeric());
        InvolvedNodes::of(anomaly, words.filter(is_node).filter_map(|name| name.parse().ok()))
    }
}

impl FaultRecord {
    /// Reads the function of a stall from `main.add (kv/store.go:12)`.
    pub(crate) fn complete_stall(&mut self) {
        if self.is_stall()
            && self.function.is_none()
            && let Some((function, _source_line)) = self.resolved.rsplit_once(" (")
            && function != UNNAMED_FUNCTION
        {
            self.function = FunctionName::of(function).map(|function| function.as_str().to_owned());
        }
    }
}

/// An answer from an old state used to count as `two-primaries`.
fn rename_stale_answer(anomaly: &mut Anomaly) {
    if anomaly.kind == AnomalyKind::TwoPrimaries && anomaly.sentence.contains(" answered a read ") {
        anomaly.kind = AnomalyKind::StaleAnswer;
    }
}

/// Reads `n3 was primary of view 2: cut off from n1, n2`. Reports show other shapes as they were written.
fn impact(resolved: &str) -> Option<Impact> {
    let (why, effect) = resolved.rsplit_once(": ")?;
    let after_any = |prefixes: [&str; 2]| prefixes.into_iter().find_map(|prefix| effect.strip_prefix(prefix));
    let effect = if effect == Effect::Isolated.to_string() {
        Effect::Isolated
    } else if let Some(others) = effect.strip_prefix("cut off from ") {
        Effect::CutOff(nodes(others)?)
    } else if let Some(others) = after_any(["receives nothing from ", "deaf to "]) {
        Effect::Deaf(nodes(others)?)
    } else if let Some(others) = after_any(["cannot send to ", "not heard by "]) {
        Effect::Unheard(nodes(others)?)
    } else {
        let (chosen, others) = effect.split_once(" | ")?;
        Effect::Split { chosen: nodes(chosen)?, others: nodes(others)? }
    };
    Some(Impact { why: why.to_owned(), effect })
}

fn nodes(list: &str) -> Option<Vec<NodeId>> {
    list.split(", ").map(|name| name.parse().ok()).collect()
}

/// Reads `n1 exited by itself at 1.000 s (signal: 6); see n1/stderr.log`.
fn exit(sentence: &str, at_ns: u64) -> Option<NodeExit> {
    let (node, rest) = sentence.split_once(' ')?;
    let status =
        rest.split_once('(').and_then(|(_, rest)| rest.rsplit_once(')')).map_or(rest, |(status, _)| status);
    Some(NodeExit::new(node.parse().ok()?, at_ns, status.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_earlier_versions_wrote_as_sentences_is_read_as_data() {
        let text = r#"{
            "faults": [{"family": "partition", "nodes": ["n1", "n2"], "resolved": "at sync: n1, n2 were named: n1, n2 | n3"}],
            "anomalies": [{"kind": "departed", "key": null, "ops": [], "at_ns": 5,
                "sentence": "n2 exited by itself at 0.000 s (signal: 6 (SIGABRT)); see n2/stderr.log"}]
        }"#;
        let results = Results::parse(text.as_bytes()).unwrap();
        let sentence = results.faults[0].sentence();
        assert!(
            sentence.ends_with("n1 and n2 were cut off from n3 (at sync: n1, n2 were named)"),
            "{sentence}"
        );
        let exit = NodeExit::new(NodeId::replica(2), 5, "signal: 6 (SIGABRT)".to_owned());
        assert_eq!(results.exits, [exit]);
    }

    #[test]
    fn the_function_of_a_stall_and_the_workload_of_a_checker_are_read_from_older_files() {
        let text = r#"{
            "faults": [
                {"family": "stall", "resolved": "main.(*Store).add (kv/store.go:12)"},
                {"family": "stall", "resolved": "a function without a name (kv+0x12)"},
                {"family": "stall", "resolved": "other words (kv.c:3)", "function": "append"},
                {"family": "kill", "resolved": "n1 was primary (view 3)"}],
            "checkers": [{"name": "lock/linearizable"}, {"name": "oracles"}]
        }"#;
        let results = Results::parse(text.as_bytes()).unwrap();
        let functions = Vec::from_iter(results.faults.iter().map(|fault| fault.function.as_deref()));
        assert_eq!(functions, [Some("main.Store.add"), None, Some("append"), None]);
        assert_eq!([0, 1].map(|index| results.checkers[index].workload.as_deref()), [Some("lock"), None]);
    }

    #[test]
    fn what_was_stored_with_the_checkers_belongs_to_the_results() {
        let text = r#"{"checkers": [
            {"name": "coverage", "otherwise_unknown": {"cause": "vacuous", "reason": "no read"}},
            {"name": "oracles", "details": [{"kind": "alarm", "detail": "slow disk", "sentence": ""}]}
        ]}"#;
        let results = Results::parse(text.as_bytes()).unwrap();
        assert_eq!(results.otherwise_unknown.unwrap().reason, "no read");
        assert_eq!(Vec::from_iter(results.details.iter().map(|it| &it.detail)), ["slow disk"]);
        assert_eq!(Vec::from_iter(results.checkers.iter().map(|it| &it.name)), ["oracles"]);
    }

    #[test]
    fn sentences_are_searched_for_nodes_only_if_the_file_does_not_list_them() {
        let anomalies = r#""anomalies": [{"kind": "two-primaries", "key": null, "ops": [], "at_ns": 5, "sentence": "n1 and n2 led"}]"#;
        let involved = |text: String| {
            let results = Results::parse(text.as_bytes()).unwrap();
            Vec::from_iter(results.nodes_involved_in(&results.anomalies[0]))
        };
        assert_eq!(involved(format!("{{{anomalies}}}")), [1, 2].map(NodeId::replica));
        let listed = r#""involved_nodes": [{"kind": "two-primaries", "at_ns": 5, "nodes": ["n3"]}]"#;
        assert_eq!(involved(format!("{{{anomalies}, {listed}}}")), [NodeId::replica(3)]);
    }
}
