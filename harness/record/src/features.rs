//! `features.json`: what has happened in a run that is to be compared with similar ones.
//!
//! Only the attempts of a diagnosis and the futures of `explain` have this file, and they are removed afterwards.

use std::collections::BTreeMap;
use std::io;

use serde::{Deserialize, Serialize};

use crate::clues::{Comparison, Difference, FeatureKind};
use crate::store::{RunDirectory, files};

/// With fewer runs on either side, any difference may be chance.
const RUNS_MIN: u64 = 3;

/// A difference is reported if it is in so many of the failing runs, and in no more than so many of the passing ones.
const FAILING_SHARE_MIN: f64 = 0.8;
const PASSING_SHARE_MAX: f64 = 0.4;

const DIFFERENCES_PER_KIND_MAX: usize = 5;

/// The functions and log lines of a run, each with its size. Among equal differences, the larger is more likely
/// to contain a bug.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Features(BTreeMap<FeatureKind, BTreeMap<String, u64>>);

/// Counts the features of failing and passing runs.
#[derive(Debug, Clone, Default)]
pub struct Spectrum {
    failing_runs: u64,
    passing_runs: u64,
    counts: BTreeMap<(FeatureKind, String), Counts>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Counts {
    failing: u64,
    passing: u64,
    size: u64,
}

impl Features {
    /// `None` unless `run` has recorded them.
    pub fn of(run: &RunDirectory) -> Option<Self> {
        files::read_json(&run.features()).ok()
    }

    pub fn write(&self, run: &RunDirectory) -> io::Result<()> {
        files::write(&run.features(), serde_json::to_string(self)?)
    }

    pub fn add(&mut self, kind: FeatureKind, name: String, size: u64) {
        self.0.entry(kind).or_default().insert(name, size);
    }
}

impl Spectrum {
    pub fn add_failing(&mut self, features: Features) {
        self.failing_runs += 1;
        self.count(features, |counts| counts.failing += 1);
    }

    pub fn add_passing(&mut self, features: Features) {
        self.passing_runs += 1;
        self.count(features, |counts| counts.passing += 1);
    }

    /// `None` if there are too few runs, or no clear difference. A failing run ends early, so what it lacks says nothing.
    pub fn comparison(&self) -> Option<Comparison> {
        let &Self { failing_runs, passing_runs, .. } = self;
        if failing_runs.min(passing_runs) < RUNS_MIN {
            return None;
        }
        let shares = |counts: &Counts| {
            [counts.failing as f64 / failing_runs as f64, counts.passing as f64 / passing_runs as f64]
        };
        let mut separating = Vec::new();
        for ((kind, name), counts) in &self.counts {
            let [failing, passing] = shares(counts);
            if FAILING_SHARE_MIN <= failing && passing <= PASSING_SHARE_MAX {
                let difference = Difference {
                    kind: *kind,
                    name: name.clone(),
                    failing: counts.failing,
                    passing: counts.passing,
                };
                separating.push((failing - passing, counts.size, difference));
            }
        }
        separating.sort_by(|one, other| {
            one.2.kind.cmp(&other.2.kind).then(other.0.total_cmp(&one.0)).then(other.1.cmp(&one.1))
        });
        let by_kind = separating.chunk_by(|one, other| one.2.kind == other.2.kind);
        let first = by_kind.flat_map(|of_kind| of_kind.iter().take(DIFFERENCES_PER_KIND_MAX));
        let differences = Vec::from_iter(first.map(|(.., difference)| difference.clone()));
        (!differences.is_empty()).then_some(Comparison { failing_runs, passing_runs, differences })
    }

    fn count(&mut self, Features(features): Features, add: fn(&mut Counts)) {
        for (kind, names) in features {
            for (name, size) in names {
                add(self.counts.entry((kind, name)).or_insert(Counts { size, ..Counts::default() }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a function, whose size is its position in the alphabet.
    fn check(failing: &[&str], passing: &[&str], expected: &str) {
        let features = |letters: &&str| {
            let mut features = Features::default();
            letters
                .chars()
                .for_each(|letter| features.add(FeatureKind::Function, letter.into(), letter.into()));
            features
        };
        let mut spectrum = Spectrum::default();
        failing.iter().map(features).for_each(|run| spectrum.add_failing(run));
        passing.iter().map(features).for_each(|run| spectrum.add_passing(run));
        let differences = spectrum.comparison().into_iter().flat_map(|it| it.differences);
        assert_eq!(String::from_iter(differences.map(|it| it.name)), expected);
    }

    #[test]
    fn what_only_failing_runs_do_comes_first_and_among_equals_the_larger() {
        check(&["abcd", "abcd", "abcdx"], &["ad", "ay", "a"], "cbd");
    }

    #[test]
    fn too_few_runs_are_not_compared() {
        check(&["ab", "ab", "ab"], &["a", "a"], "");
    }
}
