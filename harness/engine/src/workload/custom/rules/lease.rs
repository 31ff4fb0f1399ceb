//! The rule `lease`: the key of a lease exists for a TTL after each acknowledged grant or renewal, expires after the last one, and
//! never returns.
//!
//! The TTL counts from the call of the renewal, and a key is known to be gone only at the end of the read that missed it. So a slow or
//! paused client can hide an early expiry, but cannot cause one. An operation with an unknown outcome promises nothing. A refused renewal
//! proves nothing either, because the node that refused it may be behind.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::History;
use histories::history::Time;
use record::results::Gap;

use super::findings::Findings;
use crate::workload::custom::answered::{OkOperation, answered, broken_by, shown};

/// The share of its TTL that a lease must last. Under the fault `drift`, a correct node measures a TTL in two thirds of the time.
const GUARANTEED_SHARE: f64 = 0.6;

/// What is known of the leases that were granted, by key.
pub(super) struct Leases<'a> {
    ttl: Duration,
    leases: BTreeMap<String, Lease<'a>>,
    findings: Findings,
}

struct Lease<'a> {
    grant: OkOperation<'a>,
    /// The acknowledged renewal that was called last.
    renewal: Option<OkOperation<'a>>,
    /// The read that found the key and was called last.
    hit: Option<OkOperation<'a>>,
    /// The read after the grant that missed the key and ended first.
    miss: Option<OkOperation<'a>>,
}

impl<'a> Leases<'a> {
    pub(super) fn of(history: &'a History, ttl: Duration) -> Self {
        let key = |operation: &OkOperation<'_>| shown(&operation.argument()["key"]);
        let granted = |grant| (key(&grant), Lease { grant, renewal: None, hit: None, miss: None });
        let mut leases: BTreeMap<_, _> = answered(history, "grant").into_iter().map(granted).collect();
        let mut findings = Findings::default();
        let mut answer = |operation: &OkOperation<'_>| {
            let answer = operation.answer().as_bool();
            if answer.is_none() {
                findings.unreadable(format!("{operation} returned {}, not true or false", operation.shown()));
            }
            answer
        };
        for renewal in answered(history, "renew") {
            if let (Some(true), Some(lease)) = (answer(&renewal), leases.get_mut(&key(&renewal))) {
                lease.renewal = Some(renewal);
            }
        }
        for read in answered(history, "exists") {
            if let (Some(exists), Some(lease)) = (answer(&read), leases.get_mut(&key(&read))) {
                if exists {
                    lease.hit = Some(read);
                } else if lease.grant.operation.precedes(&read.operation)
                    && lease.miss.is_none_or(|miss| read.completed < miss.completed)
                {
                    lease.miss = Some(read);
                }
            }
        }
        Self { ttl, leases, findings }
    }

    pub(super) fn check(self) -> Findings {
        let Self { ttl, leases, mut findings } = self;
        let mut ended: Vec<_> = leases.iter().filter_map(|(key, it)| Some((it.miss?, key, it))).collect();
        ended.sort_by_key(|(miss, ..)| miss.completed);
        for (miss, key, lease) in ended {
            let promise = lease.renewal.unwrap_or(lease.grant);
            let age = between(promise.operation.call, miss.completed);
            if age < ttl.mul_f64(GUARANTEED_SHARE) {
                let when = if miss.operation.precedes(&promise.operation) {
                    "before".to_owned()
                } else {
                    format!("at most {:.3} s after", age.as_secs_f64())
                };
                let sentence = format!(
                    "a lease of {} s expired early: {promise} was acknowledged, but {when} its call, {miss} found that {key} was gone",
                    ttl.as_secs()
                );
                findings.violation(broken_by(&[&promise, &miss], sentence));
            }
        }
        for (key, Lease { grant, renewal, hit, miss }) in &leases {
            let Some(hit) = hit else { continue };
            if let Some(miss) = miss
                && miss.operation.precedes(&hit.operation)
            {
                let sentence = format!(
                    "an expired key returned: {miss} found that {key} was gone, but later {hit} found it"
                );
                findings.violation(broken_by(&[miss, hit], sentence));
            } else if hit.argument()["overdue"] == true {
                let promise = renewal.as_ref().unwrap_or(grant);
                let sentence = format!(
                    "a lease of {} s never expired: after {promise} and the end of all faults, {hit} still found {key}",
                    ttl.as_secs()
                );
                findings.violation(broken_by(&[promise, hit], sentence));
            }
        }
        findings
    }

    pub(super) fn gaps(&self) -> Vec<Gap> {
        let has_outlived_ttl = |lease: &Lease<'_>| {
            lease.renewal.is_some()
                && lease.hit.is_some_and(|hit| self.ttl < between(lease.grant.completed, hit.operation.call))
        };
        let mut gaps = Vec::new();
        if !self.leases.values().any(has_outlived_ttl) {
            gaps.push(Gap::essential("a lease that outlived its TTL through renewals".to_owned()));
        }
        if self.leases.values().all(|lease| lease.miss.is_none()) {
            gaps.push(Gap::essential("a lease that expired after its last renewal".to_owned()));
        }
        gaps
    }
}

const fn between(first: Time, second: Time) -> Duration {
    Duration::from_nanos(second.0.saturating_sub(first.0))
}

#[cfg(test)]
mod tests {
    use histories::{Checker, Function, Limits, Outcome, Verdict};
    use serde_json::json;

    use crate::fixtures::{Row, failure, history, timeout};
    use crate::workload::custom::{CustomWorkload, Rules};

    /// An operation on the lease `key`, with its times in milliseconds.
    fn row(times: [u64; 2], name: &'static str, key: &str, outcome: Outcome) -> Row<'static> {
        (times, times[0], Function::Txn, name, json!({"key": key}), outcome)
    }

    fn answer(times: [u64; 2], name: &'static str, answer: impl Into<serde_json::Value>) -> Row<'static> {
        row(times, name, "a", Outcome::Ok(answer.into()))
    }

    /// A lease of 2 s is granted at 0 s, renewed at 1.5 s and seen at 3 s. Then come the `rest`.
    #[track_caller]
    fn check(rest: &[Row<'static>], expected: &str) {
        let grant = row([0, 10], "grant", "a", Outcome::Ok(json!(7)));
        let first = [grant, answer([1_500, 1_510], "renew", true), answer([3_000, 3_010], "exists", true)];
        check_only(&[&first, rest].concat(), expected);
    }

    #[track_caller]
    fn check_only(rows: &[Row<'static>], expected: &str) {
        let rules = Rules(CustomWorkload::shipped("lease").expect("it is shipped"));
        let said = match rules.check(&history(rows.to_vec()), &Limits::default()).verdict {
            Verdict::Valid => "valid".to_owned(),
            Verdict::Unknown(reason) => format!("unknown: {reason}"),
            Verdict::Invalid(anomalies) => format!("invalid: {}", anomalies[0].sentence),
        };
        assert!(said.starts_with(expected), "{said}");
    }

    #[test]
    fn a_lease_lasts_after_an_acknowledged_renewal() {
        let sentence = "invalid: a lease of 2 s expired early: the renew of process 3100 at 3.100 s was acknowledged, \
                        but at most 0.410 s after its call, the exists of process 3500 at 3.500 s found that \"a\" was gone";
        check(&[answer([3_100, 3_110], "renew", true), answer([3_500, 3_510], "exists", false)], sentence);
    }

    #[test]
    fn a_lease_lasts_after_its_grant() {
        let grant = |times| row(times, "grant", "b", Outcome::Ok(json!(8)));
        let miss = row([4_100, 4_110], "exists", "b", Outcome::Ok(json!(false)));
        let expiry = answer([5_000, 5_010], "exists", false);
        check(&[grant([4_000, 4_010]), miss.clone(), expiry.clone()], "invalid");
        check(&[grant([4_000, 4_200]), miss, expiry], "valid");
    }

    #[test]
    fn a_lease_that_is_gone_cannot_be_renewed() {
        check(&[answer([4_000, 4_010], "exists", false), answer([4_500, 4_510], "renew", true)], "invalid");
    }

    #[test]
    fn only_an_acknowledged_renewal_promises_anything() {
        for outcome in [timeout(), failure("no leader"), Outcome::Ok(json!(false))] {
            let renewal = row([3_100, 3_110], "renew", "a", outcome);
            check(&[renewal, answer([3_500, 3_510], "exists", false)], "valid");
        }
    }

    #[test]
    fn a_paused_client_and_a_fast_clock_are_no_early_expiry() {
        check(&[answer([3_100, 6_000], "renew", true), answer([6_001, 6_010], "exists", false)], "valid");
        check(&[answer([3_100, 3_110], "renew", true), answer([3_200, 6_000], "exists", false)], "valid");
        check(&[answer([3_100, 3_110], "renew", true), answer([4_430, 4_434], "exists", false)], "valid");
    }

    #[test]
    fn a_lease_must_outlive_its_ttl_and_one_must_expire() {
        check(&[], "unknown: not exercised: a lease that expired");
        let short = [
            row([0, 10], "grant", "a", Outcome::Ok(json!(7))),
            answer([500, 510], "renew", true),
            answer([1_900, 1_910], "exists", true),
            answer([2_600, 2_610], "exists", false),
        ];
        check_only(&short, "unknown: not exercised: a lease that outlived its TTL");
    }

    #[test]
    fn an_answer_of_another_type_is_not_guessed() {
        let read = row([3_100, 3_110], "exists", "a", Outcome::Ok(json!(0)));
        check(&[read], "unknown: the rule `lease` cannot read a value");
    }

    #[test]
    fn an_expired_key_does_not_return() {
        let miss = answer([4_000, 4_010], "exists", false);
        check(&[miss.clone(), answer([4_020, 4_030], "exists", true)], "invalid: an expired key returned");
        check(&[miss, answer([4_005, 4_030], "exists", true)], "valid");
    }

    #[test]
    fn an_overdue_key_is_gone() {
        let read = |exists| {
            (
                [20_000, 20_010],
                1,
                Function::Txn,
                "exists",
                json!({"key": "a", "overdue": true}),
                Outcome::Ok(exists),
            )
        };
        check(&[read(json!(true))], "invalid: a lease of 2 s never expired");
        check(&[read(json!(false))], "valid");
    }
}
