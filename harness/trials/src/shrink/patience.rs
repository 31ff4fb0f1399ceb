//! When shrinking gives up on a large case of processes that does not get smaller.

use std::time::Duration;

use engine::Case;

/// A case with more faults is large. The attempts at a smaller one are cheap, and soon come to their own end.
pub(crate) const SMALL_FAULTS_MAX: usize = 8;

/// However slow the attempts are, 12 of them must pass in a row.
const PASSES_MIN: u64 = 12;

#[derive(Debug, Clone, Copy)]
pub struct Patience {
    timeout: Duration,
    /// When the smallest case so far has failed, by the machine's clock. `None` if that case is small.
    since: Option<Duration>,
    passes: u64,
}

impl Patience {
    /// Ends after this `timeout` without a smaller case than `case`.
    pub(crate) fn new(timeout: Duration, case: &Case, now: Duration) -> Self {
        let is_large = SMALL_FAULTS_MAX < case.schedule.episodes().len();
        Self { timeout, since: is_large.then_some(now), passes: 0 }
    }

    pub(super) fn note_smaller(&mut self, case: &Case, now: Duration) {
        *self = Self::new(self.timeout, case, now);
    }

    pub(super) const fn note_pass(&mut self) {
        self.passes += 1;
    }

    pub(super) fn is_over(&self, now: Duration) -> bool {
        PASSES_MIN <= self.passes && self.since.is_some_and(|since| since + self.timeout <= now)
    }
}

#[cfg(test)]
mod tests {
    use engine::Test;
    use engine::config::test::WorldKind;
    use engine::workload::Workload;

    use super::*;

    fn case_with(faults: usize) -> Case {
        let system = crate::Registry::builtin().look_up(&"vr".into()).expect("it is built in");
        let test = Test::new(system, Workload::Append, WorldKind::Real);
        let pause =
            |second| format!("[[fault]]\nfrom = '{second}s'\nuntil = '{second}.5s'\nfault = 'pause'\n");
        let schedule = test
            .parse_schedule("faults", &String::from_iter((0..faults).map(pause)))
            .expect("it is well-formed");
        Case { test, schedule }
    }

    #[test]
    fn only_a_large_case_is_given_up_and_only_after_both_the_time_and_the_attempts() {
        let seconds = Duration::from_secs;
        let is_over = |faults, passes, now_s| {
            let mut patience = Patience::new(seconds(10), &case_with(20), seconds(0));
            (0..50).for_each(|_| patience.note_pass());
            patience.note_smaller(&case_with(faults), seconds(100));
            (0..passes).for_each(|_| patience.note_pass());
            patience.is_over(seconds(now_s))
        };
        assert!(is_over(9, 12, 110));
        assert_eq!([is_over(8, 12, 110), is_over(9, 11, 110), is_over(9, 12, 109)], [false; 3]);
    }
}
