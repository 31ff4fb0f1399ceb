//! Says when clients called fewer operations than was wanted, and why, and when most were refused.

use record::results::Results;

use super::{Pace, TestFacts};

/// Share of the wanted rate above which it counts as reached.
const REACHED: f64 = 0.9;

/// Operations are drawn at random times, so a run may have this many standard deviations fewer by chance.
const DEVIATIONS_MAX: f64 = 3.0;

/// Share of refused operations above which a run shows little.
const REFUSED_MAX: f64 = 0.5;

/// `2233 of 2340 operations were refused (95 %)` with the most frequent reason, if there were that many.
pub(super) fn refusals(results: &Results) -> Option<String> {
    let refused = results.refused.as_ref()?;
    let count = refused.operations;
    let all = results.ops.invoked;
    let reason = &refused.reason;
    let percent = 100.0 * Some(count as f64 / all as f64).filter(|share| REFUSED_MAX <= *share)?;
    Some(format!(
        "{count} of {all} operations were refused ({percent:.0} %), most often with {reason:?}: the run shows little"
    ))
}

/// `only 2828 of the wanted 100000 operations per second (3 %): ..` with the reason. `None` if the rate was reached, or changed during the
/// run.
pub(super) fn shortfall(test: &TestFacts, results: &Results) -> Option<String> {
    let called = results.called_per_s;
    let wanted = test.rate.get();
    let load_s = results.durations_ms.load / 1_000.0;
    if (wanted - called) * load_s < DEVIATIONS_MAX * (wanted * load_s).sqrt() {
        return None;
    }
    let share = Some(called / wanted)
        .filter(|share| 0.0 < *share && *share < REACHED && test.pace == Pace::Steady)?;
    let percent = 100.0 * share;
    let reason = reason(test, results, 1.0 - share);
    Some(format!(
        "only {called:.0} of the wanted {wanted:.0} operations per second ({percent:.0} %): {reason}"
    ))
}

/// Why the share `missing` of the operations was not called. A client that is free calls the next operation at once if any is overdue.
fn reason(test: &TestFacts, results: &Results, missing: f64) -> String {
    let missing_s = missing * results.durations_ms.load / 1_000.0;
    let downtime_s = results.longest_unavailable_ns as f64 / 1e9;
    if results.injected().next().is_some() && missing_s / 2.0 < downtime_s {
        return format!("no client was answered for {downtime_s:.1} s");
    }
    let clients = test.clients;
    let each_ms = clients as f64 * 1_000.0 / results.called_per_s;
    format!(
        "each of the {clients} clients took {each_ms:.1} ms for an operation; more may reach it (--concurrency)"
    )
}
