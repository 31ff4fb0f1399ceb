//! How the repetitions of a run ended, compared with the recorded one.

use std::collections::BTreeMap;
use std::fmt;

use histories::AnomalyKind;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::exit_code::worse;
use record::finding::Retested;
use record::results::Results;
use serde::Serialize;

pub(super) struct Outcomes<'a> {
    before: Option<&'a Results>,
    /// Those of `before`.
    symptoms: Option<Symptoms>,
    /// Number of repetitions so far.
    times: u64,
    /// How many showed an anomaly of the recorded run, or ended as it did if it had none.
    alike: u64,
    /// How many showed each kind of anomaly of the recorded run.
    by_kind: BTreeMap<AnomalyKind, u64>,
    /// The worst exit code.
    pub code: u8,
    last: Option<Results>,
}

/// The output of `--json`.
#[derive(Serialize)]
pub(super) struct Replayed {
    pub(super) exit_code: u8,
    pub(super) runs: u64,
    pub(super) reproduced: u64,
    /// Of the last repetition.
    pub(super) results: Option<Results>,
    pub(super) retest: Option<Retested>,
}

impl<'a> Outcomes<'a> {
    pub(super) fn new(before: Option<&'a Results>) -> Self {
        let by_kind =
            before.iter().flat_map(|before| &before.anomalies).map(|anomaly| (anomaly.kind, 0)).collect();
        Self { before, symptoms: before.map(Symptoms::of), times: 0, alike: 0, by_kind, code: 0, last: None }
    }

    pub(super) fn finish(self) -> Replayed {
        Replayed {
            exit_code: self.code,
            runs: self.times,
            reproduced: self.alike,
            results: self.last,
            retest: None,
        }
    }

    pub(super) fn count(&mut self, results: &Results) {
        self.code = worse(self.code, results.exit_code());
        self.times += 1;
        self.last = Some(results.clone());
        let Some((before, recorded)) = self.before.zip(self.symptoms.as_ref()) else { return };
        let symptoms = Symptoms::of(results);
        let mut is_alike = self.by_kind.is_empty() && before.cause == results.cause;
        for (kind, count) in &mut self.by_kind {
            if recorded.recurs_in(*kind, &symptoms) {
                *count += 1;
                is_alike = true;
            }
        }
        self.alike += u64::from(is_alike);
    }
}

impl fmt::Display for Outcomes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { before, alike, times, by_kind, .. } = self;
        if let Some(before) = before {
            writeln!(f, "  before      {}", ending(before))?;
            writeln!(f, "  reproduced  {alike} of {times} times ({} %)", alike * 100 / times)?;
        }
        if 1 < by_kind.len() {
            by_kind
                .iter()
                .try_for_each(|(kind, count)| writeln!(f, "              {count} of {times}: {kind}"))?;
        }
        writeln!(f)
    }
}

/// The end of a run, in a few words.
pub(super) fn ending(results: &Results) -> String {
    let kinds = results.anomalies.iter().map(|anomaly| anomaly.kind).collect();
    let failure = results.cause.map_or_else(String::new, |cause| format!(" ({})", Failure { cause, kinds }));
    format!("{}{failure}", results.verdict)
}

#[cfg(test)]
mod tests {
    use AnomalyKind::{Departed, StaleRead};
    use histories::Anomaly;
    use record::results::Cause;

    use super::*;

    fn results(cause: Option<Cause>, kinds: &[AnomalyKind]) -> Results {
        let anomaly =
            |&kind| Anomaly { kind, key: None, ops: Vec::new(), sentence: String::new(), at_ns: None };
        Results { cause, anomalies: kinds.iter().map(anomaly).collect(), ..Results::default() }
    }

    #[test]
    fn a_crash_that_comes_back_counts_although_the_stale_read_does_not() {
        let before = results(Some(Cause::Violation), &[StaleRead, Departed]);
        let crash = results(Some(Cause::Unavailable), &[Departed]);
        let valid = results(None, &[]);
        let mut endings = Outcomes::new(Some(&before));
        [&crash, &valid, &crash, &valid, &valid].into_iter().for_each(|results| endings.count(results));
        let text = endings.to_string();
        for expected in ["reproduced  2 of 5 times (40 %)", "0 of 5: stale-read", "2 of 5: departed"] {
            assert!(text.contains(expected), "{text}");
        }
    }
}
