//! How many attempts each decision takes, and what their counts prove. Nothing here runs a case or reads a
//! clock, so tests measure how often each decision is wrong.

use std::io;

use record::finding::Rate;

/// The measurement of a rate ends after 10 failures, or after 1,000 attempts.
const RATE_FAILURES: u64 = 10;
const RATE_ATTEMPTS_MAX: u64 = 1_000;

/// A retest adds to an uncertain rate until it has 6 failures. Further ones would cost more attempts than they save.
const EXTENDED_RATE_FAILURES: u64 = 6;

/// Every decision gives up after 40 attempts in a row that do not count.
const MISSES_IN_A_ROW_MAX: u64 = 40;

/// A case is reliable if 3 of its first 5 attempts fail.
pub(super) const RELIABLE_FAILURES: u64 = 3;
const RELIABLE_PASSES_MAX: u64 = 2;
const RELIABLE_MISSES_MAX: u64 = 20;

/// A milder fault gets as many attempts as would fail 8 times with the original fault.
const MILDER_EXPECTED_FAILURES: f64 = 8.0;

/// A milder fault suffices after 2 failures. A single failure may be of another, rarer bug.
const MILDER_FAILURES_MIN: u64 = 2;

/// The greatest p-value that confirms a need, and the p-value at which the comparison ends early.
const SIGNIFICANCE: f64 = 0.01;
const EARLY_SIGNIFICANCE: f64 = 0.001;

/// Independent attempts at one case.
pub(super) trait Attempts {
    /// How the next attempt has ended. `None` once the time is up.
    fn next_ending(&mut self) -> io::Result<Option<Ending>>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Failed,
    Passed,
    /// It has shown only another failure, which nothing excuses.
    OtherFailure,
    /// It has passed, but a fault of the case did not take place.
    Missed,
    /// It has no verdict, or an excused exit or downtime has left the failure no chance to show.
    Undecided,
}

/// How some attempts have ended.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) rate: Rate,
    other_failures: u64,
    missed: u64,
    undecided: u64,
    misses_in_a_row: u64,
}

/// What a comparison with a milder fault says about the original fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Necessity {
    Needed,
    NotNeeded,
    Undecided,
}

impl Tally {
    pub(super) const fn add(&mut self, ending: Ending) {
        self.misses_in_a_row += 1;
        match ending {
            Ending::Failed => self.rate.count_failure(),
            Ending::Passed => self.rate.count_pass(),
            Ending::OtherFailure => {
                self.rate.count_pass();
                self.other_failures += 1;
            }
            Ending::Missed => return self.missed += 1,
            Ending::Undecided => return self.undecided += 1,
        }
        self.misses_in_a_row = 0;
    }

    /// The number of attempts that are not part of the rate.
    pub(super) const fn uncounted(self) -> u64 {
        self.missed + self.undecided
    }

    pub(super) const fn has_given_up(self) -> bool {
        self.misses_in_a_row >= MISSES_IN_A_ROW_MAX
    }
}

/// `watch` gets each new rate.
pub(super) fn measure_rate(attempts: &mut dyn Attempts, watch: &mut dyn FnMut(Rate)) -> io::Result<Rate> {
    let tally = count_until(attempts, |Tally { rate, .. }| {
        watch(rate);
        rate.failed >= RATE_FAILURES || rate.attempts >= RATE_ATTEMPTS_MAX
    })?;
    Ok(tally.rate)
}

/// About how many attempts are left on both builds until a verdict, if the measurement goes on at this `rate`. Without any failure
/// so far, that is a lower bound.
pub(super) fn attempts_until_verdict(rate: Rate) -> u64 {
    let attempts = (RATE_FAILURES * rate.attempts / rate.failed.max(1)).max(rate.attempts);
    let needed = Rate { failed: RATE_FAILURES, attempts }.attempts_needed().unwrap_or_default();
    attempts - rate.attempts + needed
}

/// Adds further `attempts` to an `earlier` measurement. `watch` gets each new sum.
pub(super) fn extend_rate(
    earlier: Rate,
    attempts: &mut dyn Attempts,
    watch: &mut dyn FnMut(Rate),
) -> io::Result<Rate> {
    let tally = count_until(attempts, |tally| {
        let sum = earlier + tally.rate;
        watch(sum);
        sum.failed >= EXTENDED_RATE_FAILURES || sum.attempts >= RATE_ATTEMPTS_MAX
    })?;
    Ok(earlier + tally.rate)
}

/// Ends at the first failure, or after `attempts_max` attempts, whether they count or not. `watch` gets each new rate.
pub(super) fn find_failure(
    attempts: &mut dyn Attempts,
    attempts_max: u64,
    watch: &mut dyn FnMut(Rate),
) -> io::Result<Tally> {
    count_until(attempts, |tally| {
        watch(tally.rate);
        tally.rate.failed > 0 || tally.rate.attempts + tally.uncounted() >= attempts_max
    })
}

pub(super) fn is_reliable(attempts: &mut dyn Attempts) -> io::Result<bool> {
    let tally = count_until(attempts, |tally| {
        let Rate { failed, attempts } = tally.rate;
        failed >= RELIABLE_FAILURES
            || attempts - failed > RELIABLE_PASSES_MAX
            || tally.uncounted() >= RELIABLE_MISSES_MAX
    })?;
    Ok(tally.rate.failed >= RELIABLE_FAILURES)
}

/// Compares a case that fails at this `rate` with attempts that have a `milder` fault.
///
/// After 10 failures in 10 attempts, 4 passes confirm the need. After 1 failure in 9 attempts, 72 passes do
/// not: that failure falls among the first 9 of 81 attempts in one of nine cases anyway.
pub(super) fn test_need(rate: Rate, milder: &mut dyn Attempts) -> io::Result<Necessity> {
    let tally = count_until(milder, |tally| {
        let milder = milder_rate(tally);
        milder.failed >= MILDER_FAILURES_MIN
            || p_value(rate, milder) <= EARLY_SIGNIFICANCE
            || rate.share() * milder.attempts as f64 >= MILDER_EXPECTED_FAILURES
    })?;
    Ok(if tally.rate.failed >= MILDER_FAILURES_MIN {
        Necessity::NotNeeded
    } else if p_value(rate, milder_rate(tally)) <= SIGNIFICANCE {
        Necessity::Needed
    } else {
        Necessity::Undecided
    })
}

/// Adds to an `earlier` tally until `needed` attempts count, or `failures_max` have failed. `watch` gets each new rate.
pub(super) fn test_fix(
    earlier: Tally,
    attempts: &mut dyn Attempts,
    needed: u64,
    failures_max: u64,
    watch: &mut dyn FnMut(Rate),
) -> io::Result<Tally> {
    add_until(earlier, attempts, |tally| {
        watch(tally.rate);
        // After another failure, the verdict can no longer be that the bug is fixed.
        let uncounted = if tally.other_failures > 0 { tally.uncounted() } else { 0 };
        tally.rate.failed >= failures_max.max(1) || tally.rate.attempts + uncounted >= needed
    })
}

fn count_until(attempts: &mut dyn Attempts, is_enough: impl FnMut(Tally) -> bool) -> io::Result<Tally> {
    add_until(Tally::default(), attempts, is_enough)
}

fn add_until(
    mut tally: Tally,
    attempts: &mut dyn Attempts,
    mut is_enough: impl FnMut(Tally) -> bool,
) -> io::Result<Tally> {
    while !is_enough(tally) && !tally.has_given_up() {
        let Some(ending) = attempts.next_ending()? else { break };
        tally.add(ending);
    }
    Ok(tally)
}

/// A missed attempt counts as a pass here, because the event of a later fault may need the original fault.
const fn milder_rate(tally: Tally) -> Rate {
    Rate { failed: tally.rate.failed, attempts: tally.rate.attempts + tally.missed }
}

/// Fisher's exact test, one-sided: the probability of so few `milder` failures if the fault made no difference.
fn p_value(original: Rate, milder: Rate) -> f64 {
    let failed = original.failed + milder.failed;
    let all_ways = ln_choose(original.attempts + milder.attempts, failed);
    let mut probability = 0.0;
    for of_milder in failed.saturating_sub(original.attempts)..=milder.failed {
        let ways = ln_choose(milder.attempts, of_milder) + ln_choose(original.attempts, failed - of_milder);
        probability += (ways - all_ways).exp();
    }
    probability
}

/// The logarithm of the binomial coefficient.
fn ln_choose(count: u64, chosen: u64) -> f64 {
    (1..=chosen).map(|index| ((count - chosen + index) as f64 / index as f64).ln()).sum()
}

#[cfg(test)]
mod tests;
