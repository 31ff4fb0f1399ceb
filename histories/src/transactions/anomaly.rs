//! Turns findings into verdicts and anomalies, as the other checkers report theirs.

use crate::journal::Index;
use crate::transactions::explanation::Explanation;
use crate::transactions::finding::{Dependency, Finding, Proof};
use crate::transactions::history::{History, Status};
use crate::transactions::judgement::Judgement;
use crate::transactions::level::Level;
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::verdict::{Anomaly, AnomalyKind, Verdict};

impl Judgement {
    /// The verdict on one level of `history`.
    #[must_use]
    pub fn verdict(&self, history: &History, level: Level) -> Verdict {
        let breaks = |finding: &&Finding| level.forbids(finding.phenomenon, finding.reach);
        let anomalies: Vec<Anomaly> =
            self.findings.iter().filter(breaks).map(|finding| anomaly(history, finding)).collect();
        if !anomalies.is_empty() {
            return Verdict::Invalid(anomalies);
        }
        if history.ids().all(|txn| history.status(txn) != Status::Committed) {
            return Verdict::Unknown("vacuous: the history holds no transaction that committed".to_owned());
        }
        match self.undecided.iter().find(|undecided| level.implies(**undecided)) {
            Some(undecided) => Verdict::Unknown(format!(
                "{undecided}: there are too many orders of the writes to try them all within the limits"
            )),
            None => Verdict::Valid,
        }
    }

    /// The findings that break `level`; if none does, those that break a stronger one.
    #[must_use]
    pub fn notable(&self, level: Level) -> Vec<&Finding> {
        let (breaking, others): (Vec<_>, _) =
            self.findings.iter().partition(|finding| level.forbids(finding.phenomenon, finding.reach));
        if breaking.is_empty() { others } else { breaking }
    }
}

fn anomaly(history: &History, finding: &Finding) -> Anomaly {
    let explanation = Explanation::of(history, finding);
    let reasons = explanation.reasons.iter().map(|reason| reason.trim().to_owned());
    let names = explanation.transactions.iter().map(|(name, text)| format!("{name} is {text}"));
    let mut sentence = String::new();
    for part in reasons.chain(names) {
        // An assumption ends with a colon, and what follows from it comes next.
        let pause = if sentence.ends_with(':') { " " } else { "; " };
        sentence.extend([if sentence.is_empty() { "" } else { pause }, &part]);
    }
    let ops = finding.transactions().into_iter().map(|txn| Index(history.event(txn).into())).collect();
    Anomaly { kind: kind(history, finding), key: None, ops, sentence, at_ns: None }
}

fn kind(history: &History, finding: &Finding) -> AnomalyKind {
    let is_stale = |proof: &Proof| match proof {
        Proof::Cycle(steps) => steps.len() == 2 && steps.iter().any(|step| step.because == Dependency::Time),
        _ => false,
    };
    match (finding.reach, finding.phenomenon) {
        (Reach::Time, _) if is_stale(&finding.proof) => AnomalyKind::StaleRead,
        (Reach::Time, _) => AnomalyKind::NotLinearizable,
        (_, Phenomenon::Causal) => AnomalyKind::CausalViolation,
        (Reach::Sessions, _) => AnomalyKind::NotSequential,
        (_, Phenomenon::Phantom | Phenomenon::FutureRead) => AnomalyKind::Phantom,
        (_, Phenomenon::Duplicate) => AnomalyKind::DuplicateAppend,
        (_, Phenomenon::G1a) => AnomalyKind::AbortedRead,
        (_, Phenomenon::G1b) => AnomalyKind::IntermediateRead,
        (_, Phenomenon::IncompatibleOrder) if finding.loss(history).is_some() => AnomalyKind::LostAppend,
        (_, Phenomenon::IncompatibleOrder) => AnomalyKind::Reordered,
        (_, Phenomenon::G0) => AnomalyKind::WriteCycle,
        (_, Phenomenon::G1c) => AnomalyKind::InformationCycle,
        (_, Phenomenon::Internal | Phenomenon::MissedOwnWrite | Phenomenon::Nonmonotonic) => {
            AnomalyKind::SplitRead
        }
        (_, Phenomenon::Fractured) => AnomalyKind::FracturedRead,
        (_, Phenomenon::LostUpdate) => AnomalyKind::OverwrittenUpdate,
        (_, Phenomenon::GSingle) => AnomalyKind::ReadSkew,
        (_, Phenomenon::GNonadjacent) => AnomalyKind::LongFork,
        (_, Phenomenon::G2Item) => AnomalyKind::WriteSkew,
    }
}
