//! Measures how often each decision is wrong. `docs/how-to/fix.md` quotes what these tests print.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::{Attempts, Ending, Necessity, Rate, Tally, io, measure_rate, p_value, test_fix, test_need};

/// The shares of the attempts that fail on the build with the bug.
const SHARES: [f64; 4] = [1.0, 0.5, 0.1, 0.02];

/// Attempts of which a known `share` fails, and for which there is only so much time.
struct Coin<'a> {
    rng: &'a mut ChaCha8Rng,
    share: f64,
    attempts_left: u64,
}

impl Attempts for Coin<'_> {
    fn next_ending(&mut self) -> io::Result<Option<Ending>> {
        if self.attempts_left == 0 {
            return Ok(None);
        }
        self.attempts_left -= 1;
        Ok(Some(if self.rng.random_bool(self.share) { Ending::Failed } else { Ending::Passed }))
    }
}

impl Attempts for std::iter::Repeat<Ending> {
    fn next_ending(&mut self) -> io::Result<Option<Ending>> {
        Ok(self.next())
    }
}

/// A bug that fails in a `share` of all attempts. Its rate is measured in at most `measured_max` attempts, and
/// then a change multiplies the share by `factor`.
#[derive(Debug, Clone, Copy)]
struct Bug {
    share: f64,
    measured_max: u64,
    factor: f64,
}

impl Bug {
    /// In how many percent of the `trials` the `decision` holds.
    fn percent(self, trials: u32, decision: fn(Rate, &mut dyn Attempts) -> bool) -> f64 {
        let rng = &mut ChaCha8Rng::seed_from_u64(1);
        let mut count = 0;
        for _ in 0..trials {
            let rate = measure_rate(
                &mut Coin { rng, share: self.share, attempts_left: self.measured_max },
                &mut |_| {},
            );
            let changed = &mut Coin { rng, share: self.share * self.factor, attempts_left: u64::MAX };
            count += u32::from(rate.as_ref().unwrap().failed > 0 && decision(rate.unwrap(), changed));
        }
        100.0 * f64::from(count) / f64::from(trials)
    }
}

fn is_called_fixed(rate: Rate, attempts: &mut dyn Attempts) -> bool {
    test_fix(Tally::default(), attempts, rate.attempts_needed().unwrap(), 1, &mut |_| {}).unwrap().rate.failed
        == 0
}

fn is_confirmed(rate: Rate, milder: &mut dyn Attempts) -> bool {
    test_need(rate, milder).unwrap() == Necessity::Needed
}

/// The highest percentage among bugs with these `shares`, with a complete measurement and with a short one.
fn worst(shares: &[f64], factor: f64, trials: u32, decision: fn(Rate, &mut dyn Attempts) -> bool) -> f64 {
    let bugs = shares
        .iter()
        .flat_map(|&share| [u64::MAX, 9].map(|measured_max| Bug { share, measured_max, factor }));
    bugs.map(|bug| bug.percent(trials, decision)).fold(0.0, f64::max)
}

fn check_error_rates(shares: &[f64], trials: u32) {
    let unchanged = worst(shares, 1.0, trials, is_called_fixed);
    let rarer = worst(shares, 0.2, trials, is_called_fixed);
    let needless = worst(shares, 1.0, trials, is_confirmed);
    let bugs = shares.iter().map(|&share| Bug { share, measured_max: u64::MAX, factor: 0.0 });
    let overlooked = bugs.map(|bug| 100.0 - bug.percent(trials, is_confirmed)).fold(0.0, f64::max);
    println!("an unchanged bug is fixed: {unchanged:.2} %\na five times rarer bug is fixed: {rarer:.2} %");
    println!("a needless fault is confirmed: {needless:.2} %\na needed fault is not: {overlooked:.2} %");
    assert!(unchanged < 0.1 && rarer < 5.0 && needless < 1.0 && overlooked < 1.0);
}

#[test]
fn decisions_about_frequent_failures_are_rarely_wrong() {
    check_error_rates(&SHARES[..2], 500);
}

#[test]
#[ignore = "long"]
fn error_rates_of_decisions() {
    check_error_rates(&SHARES, 5_000);
}

#[test]
fn one_failure_confirms_no_need() {
    let passes = &mut std::iter::repeat(Ending::Passed);
    assert_eq!(test_need(Rate { failed: 1, attempts: 9 }, passes).unwrap(), Necessity::Undecided);
}

#[test]
fn attempts_without_a_verdict_prove_nothing() {
    let certain = Rate { failed: 10, attempts: 10 };
    assert_eq!(test_need(certain, &mut std::iter::repeat(Ending::Undecided)).unwrap(), Necessity::Undecided);
    let tally =
        test_fix(Tally::default(), &mut std::iter::repeat(Ending::Missed), 30, 1, &mut |_| {}).unwrap();
    assert!(tally.has_given_up() && tally.rate.attempts == 0);
}

#[test]
fn the_p_value_is_that_of_the_lady_tasting_tea() {
    let p = p_value(Rate { failed: 3, attempts: 4 }, Rate { failed: 1, attempts: 4 });
    assert!((p - 17.0 / 70.0).abs() < 1e-12, "{p}");
}
