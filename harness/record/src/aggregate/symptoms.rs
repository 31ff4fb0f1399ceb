//! The different failures that a run shows, each with its [`Identity`].

use std::collections::BTreeSet;

use histories::{Anomaly, AnomalyKind, plain};
use serde::{Deserialize, Serialize};

use crate::aggregate::identity::{Identity, IdentitySet, details_match, split_place, with_place};
use crate::aggregate::signature::Signature;
use crate::finding::is_wrong_answer;
use crate::results::{AnomalyDetail, NodeExit, Results};
use crate::text::wording;

/// Stands between the status of an exit and its error.
const BEFORE_MESSAGE: &str = ", after: ";

/// The failures of a run, the one nearest to the cause first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Symptoms(Vec<Symptom>);

/// One failure of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Symptom {
    pub kind: AnomalyKind,
    #[serde(flatten)]
    pub identity: Identity,
    /// Its first occurrence.
    pub sentence: String,
}

impl Symptoms {
    /// Those of the run with these `results`.
    pub fn of(results: &Results) -> Self {
        let mut anomalies: Vec<&Anomaly> = results.anomalies.iter().collect();
        anomalies.sort_by_key(|anomaly| anomaly.distance());
        let details = details(results);
        let mut kinds = BTreeSet::new();
        let mut symptoms: Vec<Symptom> = Vec::new();
        for &Anomaly { kind, ref sentence, .. } in anomalies {
            let is_first_of_kind = kinds.insert(kind);
            if !is_first_of_kind {
                continue;
            }
            let symptom = |detail: Option<&String>, sentence: &String| {
                let signature = Signature::of_kind(&results.system, kind);
                Symptom {
                    kind,
                    identity: Identity { signature, detail: detail.cloned() },
                    sentence: sentence.clone(),
                }
            };
            let count_before = symptoms.len();
            for known in details.iter().filter(|known| known.kind == kind) {
                let next = symptom(Some(&known.detail), &known.sentence);
                if symptoms.iter().all(|earlier| earlier.identity != next.identity) {
                    symptoms.push(next);
                }
            }
            if symptoms.len() == count_before {
                symptoms.push(symptom(None, sentence));
            }
        }
        Self(symptoms)
    }

    /// All of them, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Symptom> {
        self.0.iter()
    }

    /// The identity of each.
    pub fn identities(&self) -> BTreeSet<Identity> {
        self.iter().map(|symptom| symptom.identity.clone()).collect()
    }

    /// Whether it has this failure, which an earlier version may have recorded.
    pub fn has(&self, Identity { signature, detail }: &Identity) -> bool {
        self.iter().any(|it| {
            it.identity.signature == *signature && is_same(detail.as_deref(), it.identity.detail.as_deref())
        })
    }

    /// The first wrong answer that a client got.
    pub fn seen_by_clients(&self) -> Option<&Symptom> {
        self.iter().find(|symptom| !symptom.kind.is_inside() && is_wrong_answer(&symptom.identity))
    }

    /// Whether only oracles have found anything. An alarm, an exit or an assertion of a user speaks for itself.
    pub fn are_only_in_logs(&self) -> bool {
        !self.0.is_empty() && self.iter().all(|it| it.kind.is_inside() && it.identity.detail.is_none())
    }

    /// The first one that is not among the `known` failures.
    pub fn first_beyond(&self, known: &IdentitySet) -> Option<&Symptom> {
        self.iter().find(|symptom| !known.contains(&symptom.identity))
    }

    /// Drops those that have none of these `identities`.
    pub fn retain(&mut self, identities: &BTreeSet<Identity>) {
        self.0.retain(|symptom| identities.contains(&symptom.identity));
    }

    /// Keeps only the failures that match `pattern`, under that identity.
    pub fn narrow_to(&mut self, pattern: &Identity) {
        self.0.retain(|symptom| pattern.matches(&symptom.identity));
        self.0.iter_mut().for_each(|symptom| symptom.identity = pattern.clone());
    }

    /// Whether one of its failures of this `kind` is among the `other` ones too. Those may be of a system with another name.
    pub fn recurs_in(&self, kind: AnomalyKind, other: &Self) -> bool {
        let details = |symptoms: &Self| -> Vec<Option<String>> {
            symptoms.iter().filter(|it| it.kind == kind).map(|it| it.identity.detail.clone()).collect()
        };
        let later = details(other);
        details(self).iter().any(|own| later.iter().any(|later| is_same(own.as_deref(), later.as_deref())))
    }
}

/// The runs of earlier versions lack most details. An exit without a message may be any with its status.
fn is_same(recorded: Option<&str>, later: Option<&str>) -> bool {
    let is_status_of = |status: Option<&str>, exit: Option<&str>| {
        status == exit.and_then(|exit| exit.split(BEFORE_MESSAGE).next())
    };
    recorded.is_none()
        || details_match(recorded, later)
        || is_status_of(recorded, later)
        || is_status_of(later, recorded)
}

fn details(results: &Results) -> Vec<AnomalyDetail> {
    let commands = results.anomalies.iter().filter(|anomaly| anomaly.kind == AnomalyKind::FailedAssertion);
    let commands =
        commands.filter_map(|anomaly| Some(AnomalyDetail::of(anomaly, plain(anomaly.key.as_ref()?))));
    // The details name the tests that a command has failed.
    let commands = commands
        .filter(|command| results.details.iter().all(|it| split_place(&it.detail).0 != command.detail));
    let named = results.checkers.iter().flat_map(|checker| &checker.named_anomalies).map(|named| {
        let first = results.anomalies.iter().find(|it| it.kind == named.kind && it.ops == named.ops);
        let sentence = first.map_or_else(|| format!("found {}", named.name), |first| first.sentence.clone());
        AnomalyDetail { kind: named.kind, detail: named.name.clone(), sentence }
    });
    // An exit may be among the details already.
    let is_listed =
        |exit: &&NodeExit| results.details.iter().any(|it| it.sentence == exit.anomaly().sentence);
    let exits = results.exits.iter().filter(|exit| !is_listed(exit)).map(of_exit);
    commands.chain(named).chain(exits).chain(results.details.iter().cloned()).collect()
}

/// The status of a process is its code or its signal. That of a simulated protocol is the message of its panic.
fn of_exit(exit: &NodeExit) -> AnomalyDetail {
    let status =
        if exit.status.starts_with("exit status") { exit.status.clone() } else { wording(&exit.status) };
    let detail = match &exit.message {
        Some(message) => {
            with_place(format!("{status}{BEFORE_MESSAGE}{}", wording(message)), exit.place.as_deref())
        }
        None => status,
    };
    let mut described = AnomalyDetail::of(&exit.anomaly(), detail);
    if let Some(message) = &exit.message {
        described.sentence += &format!("; it ended with \"{}\"", plain(message));
    }
    described
}

#[cfg(test)]
mod tests {
    use AnomalyKind::{Alarm, Departed, FailedAssertion, StaleRead};
    use replication::NodeId;

    use super::*;

    /// A run in which n1 has logged `line` as an alarm, and then exited with `code`.
    fn symptoms(line: &str, code: u8) -> Symptoms {
        let status = format!("exit status: {code}");
        let exit =
            NodeExit { message: Some(line.to_owned()), ..NodeExit::new(NodeId::replica(1), 1, status) };
        let alarm = AnomalyDetail { kind: Alarm, detail: wording(line), sentence: line.to_owned() };
        Symptoms::of(&Results {
            exits: vec![exit],
            details: vec![alarm],
            ..Results::showing(&[Alarm, Departed])
        })
    }

    #[test]
    fn an_alarm_or_an_exit_recurs_only_with_the_same_words_and_status() {
        let first = symptoms("panic: 31 Dec: no entry 7 in 3fa9", 2);
        let check = |other: Symptoms, expected: [bool; 2]| {
            assert_eq!([Alarm, Departed].map(|kind| first.recurs_in(kind, &other)), expected);
        };
        check(symptoms("panic: 1 Jan: no entry 12 in 07c", 2), [true, true]);
        check(symptoms("panic: 31 Dec: no entry 7 in 3fa9", 137), [true, false]);
        check(symptoms("panic: 31 Dec: the disk is full", 2), [false, false]);
    }

    #[test]
    fn a_run_of_an_earlier_version_recurs_without_its_details() {
        let exit = NodeExit::new(NodeId::replica(1), 1, "exit status: 2".to_owned());
        let earlier = Symptoms::of(&Results { exits: vec![exit], ..Results::showing(&[Alarm, Departed]) });
        let recurs = |code| [Alarm, Departed].map(|kind| earlier.recurs_in(kind, &symptoms("panic", code)));
        assert_eq!([recurs(2), recurs(20)], [[true, true], [true, false]]);
    }

    #[test]
    fn a_panic_recurs_only_in_its_function_unless_that_was_not_recorded() {
        let panic_in = |place: Option<&str>| {
            let exit = NodeExit {
                message: Some("panic: nil map".to_owned()),
                place: place.map(str::to_owned),
                ..NodeExit::new(NodeId::replica(1), 1, "exit status: 2".to_owned())
            };
            Symptoms::of(&Results { exits: vec![exit], ..Results::showing(&[Departed]) })
        };
        let recurs = |place| panic_in(place).recurs_in(Departed, &panic_in(Some("main.get")));
        assert_eq!([Some("main.get"), Some("main.get2"), None].map(recurs), [true, false, true]);
    }

    #[test]
    fn each_assertion_and_test_command_has_an_identity_of_its_own() {
        let mut results = Results::showing(&[StaleRead, FailedAssertion, FailedAssertion]);
        results.anomalies[1].key = Some("audit".to_owned());
        results.details = vec![AnomalyDetail::of(&results.anomalies[2], "always: no holes".to_owned())];
        let identities = Vec::from_iter(Symptoms::of(&results).identities().iter().map(Identity::to_string));
        let expected =
            [r#"vr/failed-assertion "always: no holes""#, r#"vr/failed-assertion "audit""#, "vr/stale-read"];
        assert_eq!(identities, expected);
    }
}
