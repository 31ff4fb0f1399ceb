//! Draws operations at a mean rate with exponential gaps, as independent users would.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use histories::{Completion, Invocation, Process};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use record::text::quantity::Rate;

use super::{Generator, Next, Phases};

/// At any lower rate a run would also have just one operation. The limit keeps times from overflowing.
const MEAN_GAP_MAX_S: f64 = 1e15;

/// Passes on the operations of `inner` at a given rate.
pub(super) struct Pace {
    inner: Box<dyn Generator>,
    mean_gap: Duration,
    due: Duration,
    phases: Option<Phases>,
    rng: ChaCha12Rng,
}

impl Pace {
    /// `inner` at `rate` operations per second in total. The rate changes with `phases`.
    pub(super) fn new(
        inner: Box<dyn Generator>,
        rate: Rate,
        phases: Option<Phases>,
        rng: ChaCha12Rng,
    ) -> Self {
        let mean_gap = Duration::from_secs_f64((1.0 / rate.get()).min(MEAN_GAP_MAX_S));
        Self { inner, mean_gap, due: Duration::ZERO, phases, rng }
    }

    fn gap(&mut self, factor: f64) -> Duration {
        let uniform: f64 = self.rng.random_range(f64::EPSILON..1.0);
        self.mean_gap.mul_f64(-uniform.ln() / factor)
    }
}

impl Generator for Pace {
    fn prepare(&mut self, interrupted: &Arc<AtomicBool>) {
        self.inner.prepare(interrupted);
    }

    fn next(&mut self, now: Duration, process: Process) -> Next {
        let (factor, changes) = self.phases.as_mut().map_or((1.0, Duration::MAX), |phases| phases.at(now));
        if factor == 0.0 {
            self.due = changes;
        }
        if now < self.due {
            return Next::Pending(self.due);
        }
        let next = self.inner.next(now, process);
        if matches!(next, Next::Op(_)) {
            let gap = self.gap(factor);
            self.due += gap;
        }
        next
    }

    fn hurry(&mut self, now: Duration) {
        self.due = self.due.min(now);
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        self.inner.learn(invocation, completion);
    }

    fn end(&mut self, now: Duration, process: Process) -> Next {
        self.inner.end(now, process)
    }

    fn final_generator(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        self.inner.final_generator(recovery)
    }

    fn session_check(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        self.inner.session_check(recovery)
    }

    fn failure(&self) -> Option<String> {
        self.inner.failure()
    }
}

#[cfg(test)]
mod tests {
    use histories::Function;
    use rand::SeedableRng;
    use serde_json::Value;

    use super::*;
    use crate::generator::Op;

    /// How many operations are drawn in each of the first `seconds`, at 500 a second.
    fn counts(seconds: usize, phases: Option<Phases>) -> Vec<u32> {
        let endless = Box::new(|_| Op { f: Function::Read, key: "k".into(), value: Value::Null });
        let mut pace = Pace::new(endless, Rate::new(500.0), phases, ChaCha12Rng::seed_from_u64(1));
        let mut now = Duration::ZERO;
        let mut counts = vec![0; seconds];
        while let Some(count) = counts.get_mut(now.as_secs() as usize) {
            match pace.next(now, Process(0)) {
                Next::Op(_) => *count += 1,
                Next::Pending(until) | Next::Rest(until) => now = until,
                Next::Done => unreachable!("the source is endless"),
            }
        }
        counts
    }

    #[test]
    fn a_varied_load_has_silences_and_bursts() {
        let seconds = counts(60, Some(Phases::new(ChaCha12Rng::seed_from_u64(2))));
        assert!(seconds.iter().any(|count| *count < 50), "{seconds:?}");
        assert!(seconds.iter().any(|count| 1_200 < *count), "{seconds:?}");
    }

    #[test]
    fn a_tiny_rate_draws_one_operation() {
        let endless = Box::new(|_| Op { f: Function::Read, key: "k".into(), value: Value::Null });
        let mut pace = Pace::new(endless, Rate::new(1e-320), None, ChaCha12Rng::seed_from_u64(1));
        assert!(matches!(pace.next(Duration::ZERO, Process(0)), Next::Op(_)));
        assert!(matches!(pace.next(Duration::from_hours(1), Process(0)), Next::Pending(_)));
    }

    #[test]
    fn the_mean_rate_is_kept_over_many_draws() {
        let drawn: u32 = counts(20, None).iter().sum();
        assert!((9_500..10_500).contains(&drawn), "{drawn} operations in 20 s at 500 a second");
    }
}
