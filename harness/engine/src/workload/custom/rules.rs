//! Judges the answers of a custom workload by its rules, and says what a history lacks to test them.
//!
//! No rule skips a value: one that it cannot read makes the verdict unknown.

mod echoes;
mod effect;
mod findings;
mod grows;
mod kafka;
mod keeps;
mod lease;
pub(super) mod model;
mod program;
mod spelling;
mod sum;
#[cfg(test)]
mod tests;
mod total;
mod unique;

use contract::client::NOT_OFFERED;
use histories::history::Ending;
use histories::{Checker, History, Limits, Report, Verdict, plain};
use record::results::{AnomalyDetail, Gap, NamedAnomaly, RULES};

use self::effect::Changes;
use self::lease::Leases;
use super::CustomWorkload;
use super::answered::{OkOperation, answered, name, settled};
use super::file::{Additions, Rule};

/// Judges a history by the rules of a workload.
#[derive(Debug, Clone)]
pub struct Rules(pub CustomWorkload);

impl Checker for Rules {
    fn name(&self) -> &'static str {
        RULES
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let checked_keys = self.0.file().rules.len() as u64;
        Report {
            name: self.name(),
            verdict: self.judge(history, limits),
            checked_keys,
            certificates: Vec::new(),
        }
    }
}

impl Rules {
    /// What `history` lacks so that each rule has values to judge.
    pub(crate) fn gaps(&self, history: &History) -> Vec<Gap> {
        self.gaps_by(|_| true, history)
    }

    /// A warning if the rules accept values in `history` that the checkers of Jepsen and Maelstrom would not.
    pub fn leniency(&self, history: &History) -> Option<String> {
        self.0.file().rules.iter().find_map(|rule| {
            let (Rule::Keeps(additions) | Rule::Sum(additions)) = rule else { return None };
            spelling::strings_for_numbers(history, additions)
        })
    }

    /// The anomalies of logs in `history` under their own names, which a [`Report`] has no room for.
    pub(crate) fn named_anomalies(&self, history: &History, limits: &Limits<'_>) -> Vec<NamedAnomaly> {
        let file = self.0.file();
        let findings = file.log_rules().flat_map(|rule| kafka::check(rule, file, history, limits).findings);
        let of_watches = file.watch_rule().map(|rule| kafka::check_watches(rule, history, limits).findings);
        findings.chain(of_watches.into_iter().flatten()).map(NamedAnomaly::from).collect()
    }

    /// The rules that `history` breaks, apart from those whose anomalies have names of their own.
    pub(crate) fn broken(&self, history: &History, limits: &Limits<'_>) -> Vec<AnomalyDetail> {
        let mut details: Vec<AnomalyDetail> = Vec::new();
        for rule in &self.0.file().rules {
            let subject = match rule {
                Rule::Total(f) | Rule::Unique(f) | Rule::Grows(f) | Rule::Echoes(f) | Rule::Program(f) => {
                    f.clone()
                }
                Rule::Keeps(Additions { added, read }) | Rule::Sum(Additions { added, read }) => {
                    format!("{added}, {read}")
                }
                Rule::Lease(_) => "early expiry".to_owned(),
                Rule::Model(_) | Rule::Kafka(_) | Rule::Watch(_) => continue,
            };
            let Verdict::Invalid(mut anomalies) = self.judge_by(rule, history, limits) else { continue };
            anomalies.sort_by_key(|anomaly| anomaly.kind);
            anomalies.dedup_by_key(|anomaly| anomaly.kind);
            let name = plain(&format!("{}: {subject}", <&str>::from(rule)));
            details.extend(anomalies.iter().map(|anomaly| AnomalyDetail::of(anomaly, name.clone())));
        }
        details
    }

    fn gaps_by(&self, is_wanted: fn(&Rule) -> bool, history: &History) -> Vec<Gap> {
        let rules = &self.0.file().rules;
        if rules.is_empty() && !self.0.is_code() {
            return vec![Gap::essential("a rule".to_owned()).because("the workload has no [[rules]]")];
        }
        rules.iter().filter(|rule| is_wanted(rule)).flat_map(|rule| self.gaps_of(rule, history)).collect()
    }

    /// The worst verdict of all rules. A rule that had nothing to judge is not known to hold.
    fn judge(&self, history: &History, limits: &Limits<'_>) -> Verdict {
        let mut worst = self.not_offered(history).unwrap_or(Verdict::Valid);
        for rule in &self.0.file().rules {
            worst = match (worst, self.judge_by(rule, history, limits)) {
                (first @ Verdict::Unknown(_), Verdict::Unknown(_)) => first,
                (worst, next) => worst.and(next),
            };
        }
        if worst != Verdict::Valid {
            return worst;
        }
        // A model judges every operation, so it always had something to judge. What else it needs is a matter of coverage.
        let gaps = self.gaps_by(|rule| !matches!(rule, Rule::Model(_)), history);
        Gap::reason(&gaps).map_or(Verdict::Valid, Verdict::Unknown)
    }

    fn judge_by(&self, rule: &Rule, history: &History, limits: &Limits<'_>) -> Verdict {
        let settle = self.0.file().settle;
        let findings = match rule {
            Rule::Total(f) => total::check(&self.answers(history, f)),
            Rule::Unique(f) => unique::check(&self.answers(history, f)),
            Rule::Grows(f) => grows::check(&self.answers(history, f)),
            Rule::Echoes(f) => echoes::check(&self.answers(history, f)),
            Rule::Keeps(Additions { added, read }) => {
                let additions = answered(history, added);
                let reads = self.answers(history, read);
                keeps::check(history, read, &additions, &reads, settled(history, &reads, &additions, settle))
            }
            Rule::Sum(Additions { added, read }) => {
                let additions = answered(history, added);
                let reads = self.answers(history, read);
                sum::check(history, added, &reads, settled(history, &reads, &additions, settle))
            }
            Rule::Model(name) => return model::check(*name, history, limits),
            Rule::Kafka(rule) => return kafka::check(rule, self.0.file(), history, limits).into_verdict(),
            Rule::Watch(rule) => return kafka::check_watches(rule, history, limits).into_verdict(),
            Rule::Lease(rule) => Leases::of(history, rule.ttl).check(),
            Rule::Program(_) if history.was_stopped_early() => {
                return Verdict::Unknown(
                    "the run stopped early, and a program may need its last operations".to_owned(),
                );
            }
            Rule::Program(command) => return program::check(command, self.0.directory(), history, limits),
        };
        findings.verdict(rule.into())
    }

    fn gaps_of(&self, rule: &Rule, history: &History) -> Vec<Gap> {
        let changes = |reads: &[OkOperation<'_>], f| Changes::between(reads, f, self.0.file(), history);
        let gap = match rule {
            Rule::Total(f) => {
                let reads = self.answers(history, f);
                total::gap(f, &reads, changes(&reads, f))
            }
            Rule::Grows(f) => {
                let reads = self.answers(history, f);
                grows::gap(f, &reads, changes(&reads, f))
            }
            Rule::Unique(f) => unique::gap(f, &self.answers(history, f)),
            Rule::Echoes(f) => echoes::gap(f, &self.answers(history, f)),
            Rule::Keeps(additions) => self.unsettled(rule, additions, history),
            Rule::Sum(additions) => self
                .unsettled(rule, additions, history)
                .or_else(|| sum::gap(&additions.read, &self.answers(history, &additions.read))),
            Rule::Model(name) => return model::gaps(*name, history),
            Rule::Lease(rule) => return Leases::of(history, rule.ttl).gaps(),
            // These say in their verdict that they had nothing to judge.
            Rule::Program(_) | Rule::Kafka(_) | Rule::Watch(_) => None,
        };
        Vec::from_iter(gap)
    }

    /// The gap if nothing was added, or nothing was read once the system had settled.
    fn unsettled(
        &self,
        rule: &Rule,
        Additions { added, read }: &Additions,
        history: &History,
    ) -> Option<Gap> {
        let rule: &str = rule.into();
        let additions = answered(history, added);
        if additions.is_empty() {
            return Some(Gap::essential(format!("an acknowledged `{added}`, for the rule `{rule}`")));
        }
        let reads = self.answers(history, read);
        if settled(history, &reads, &additions, self.0.file().settle).is_empty() {
            let situation = format!("an answer of `{read}` after the last `{added}` and the time `settle`");
            return Some(Gap::essential(format!("{situation}, for the rule `{rule}`")));
        }
        None
    }

    /// The answers of `f` that rules judge: all, but for the nulls of an operation that is `nullable`.
    fn answers<'a>(&self, history: &'a History, f: &str) -> Vec<OkOperation<'a>> {
        let mut answers = answered(history, f);
        if self.0.file().operations.get(f).is_some_and(|operation| operation.nullable) {
            answers.retain(|answer| !answer.is_null());
        }
        answers
    }

    /// Unknown if the client does not know an operation that the workload needs.
    fn not_offered(&self, history: &History) -> Option<Verdict> {
        let refused = history.operations().iter().find(|operation| {
            matches!(operation.ending, Ending::Fail { error: NOT_OFFERED, .. })
                && !self.0.file().is_optional(name(operation))
        })?;
        let name = plain(name(&refused));
        Some(Verdict::Unknown(format!("the client does not offer `{name}`, which this workload needs")))
    }
}
