//! Groups the findings of a run: one that is a symptom of another is reported with it, and every other one by itself.

use record::story::EvidenceSource;

use super::findings::Found;
use super::suspects;
use crate::run::Run;

/// Crashes, alarms and failed checks that are at most this far apart belong together.
const TOGETHER_NS: u64 = 2_000_000_000;

/// A finding and its symptoms.
pub(super) struct Incident<'a> {
    pub cause: &'a Found,
    pub symptoms: Vec<&'a Found>,
}

/// The incidents among `findings`, in their order.
pub(super) fn of<'a>(run: &Run, findings: &'a [Found]) -> Vec<Incident<'a>> {
    let mut incidents: Vec<Incident<'a>> = Vec::new();
    for found in findings {
        match incidents.iter_mut().find(|incident| explains(run, findings, incident.cause, found)) {
            Some(incident) => incident.symptoms.push(found),
            None => incidents.push(Incident { cause: found, symptoms: Vec::new() }),
        }
    }
    incidents
}

impl<'a> Incident<'a> {
    /// The cause, then its symptoms.
    pub(super) fn all(&self) -> impl Iterator<Item = &'a Found> {
        [self.cause].into_iter().chain(self.symptoms.iter().copied())
    }

    /// The finding whose operations prove it. An operation that only the logs blame proves nothing by itself.
    pub(super) fn proof(&self) -> Option<&'a Found> {
        let (blaming, proofs): (Vec<&Found>, Vec<&Found>) = self
            .all()
            .filter(|found| !found.finding.ops.is_empty())
            .partition(|found| found.finding.seen == EvidenceSource::Inside);
        let about_blamed =
            blaming.iter().find_map(|blame| proofs.iter().find(|proof| proof.shares_operation_with(blame)));
        about_blamed.or(proofs.first()).copied()
    }
}

/// Whether `other` is probably a symptom of `cause`. Both are among `findings`.
fn explains(run: &Run, findings: &[Found], cause: &Found, other: &Found) -> bool {
    let times = cause.finding.at.zip(other.finding.at);
    if other.is_unspecific() {
        let is_close = times.is_some_and(|(one, other)| one.0.abs_diff(other.0) <= TOGETHER_NS);
        return cause.is_unspecific() && is_close;
    }
    let is_later = times.is_none_or(|(cause, other)| cause <= other);
    match (cause.finding.seen, other.finding.seen) {
        // Divergent replicas at the end of the run have no time.
        (_, EvidenceSource::Inside) if other.finding.at.is_none() => true,
        (EvidenceSource::Inside, EvidenceSource::Silence) => is_later,
        (EvidenceSource::Inside, EvidenceSource::Inside) => !cause.is_unspecific(),
        (EvidenceSource::Inside, EvidenceSource::ByClients) => {
            let proves_cause = |found: &Found| {
                found.finding.seen == EvidenceSource::ByClients && found.shares_operation_with(cause)
            };
            !cause.is_unspecific() && (cause.finding.ops.is_empty() || findings.iter().any(proves_cause))
        }
        (EvidenceSource::ByClients, EvidenceSource::ByClients) => is_same_event(run, cause, other),
        (EvidenceSource::ByClients, EvidenceSource::Inside | EvidenceSource::Silence)
        | (EvidenceSource::Silence, _) => false,
    }
}

/// Whether two checkers have described one event: with the same operations, or on the same key under the same faults.
fn is_same_event(run: &Run, one: &Found, other: &Found) -> bool {
    let has_same_faults = || {
        let faults = suspects::of(run, one);
        !faults.is_empty() && faults == suspects::of(run, other)
    };
    one.shares_operation_with(other) || one.anomaly.key == other.anomaly.key && has_same_faults()
}
