//! When a search diagnoses a failure, and for how long.
//!
//! Diagnoses get at most a fifth of the time of all workers. The first one begins at once, because the user waits for a finding. A
//! later one waits until every nemesis has had a run, so that a shallow bug does not delay the others, and until the time so far has
//! earned it its share.

use std::time::Duration;

const SHARE: f64 = 0.2;

/// In the first half of the budget, later diagnoses get only a tenth. The user then has a finding to work on.
const EARLY_SHARE: f64 = 0.1;

/// Even if it has not earned them, a diagnosis may take 45 s, or 20 runs if that is longer.
const TIME_MIN: Duration = Duration::from_secs(45);
const TRIALS_MIN: u32 = 20;

/// How far a search has got.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    pub(super) workers: usize,
    pub(super) untried_nemeses: usize,
    /// How long a run or a branch takes on average.
    pub(super) trial_time: Duration,
    pub(super) spent: Duration,
    pub(super) budget: Duration,
}

/// The diagnoses so far.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Diagnoses {
    pub(super) begun: usize,
    pub(super) in_progress: usize,
    /// The time of workers that they have taken. Those in progress count with all that they may take.
    pub(super) cost: Duration,
}

impl Diagnoses {
    /// What is left of their share of the whole `budget`, summed over the `workers`.
    pub(super) fn share_left(self, budget: Duration, workers: usize) -> Duration {
        budget.mul_f64(SHARE * workers as f64).saturating_sub(self.cost)
    }

    /// How long a diagnosis may take that begins now, on one worker. `None` if it has to wait.
    pub(super) fn time_for_next(self, pace: &Pace) -> Option<Duration> {
        let &Pace { workers, untried_nemeses, trial_time, spent, budget } = pace;
        let is_early = 2 * spent < budget;
        let share = if is_early { EARLY_SHARE } else { SHARE };
        let earned = spent.mul_f64(share * workers as f64).checked_sub(self.cost);
        let has_turn =
            earned.is_some() && !(is_early && 0 < untried_nemeses) && self.in_progress < workers.div_ceil(2);
        let wanted = earned.unwrap_or_default().max(TIME_MIN).max(TRIALS_MIN * trial_time);
        (self.begun == 0 || has_turn).then(|| wanted.min(self.share_left(budget, workers)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: Duration = Duration::from_mins(10);

    fn pace(workers: usize, spent_s: u64, untried_nemeses: usize) -> Pace {
        Pace {
            workers,
            untried_nemeses,
            trial_time: Duration::from_secs(1),
            spent: Duration::from_secs(spent_s),
            budget: BUDGET,
        }
    }

    fn after_one_of(seconds: u64) -> Diagnoses {
        Diagnoses { begun: 1, in_progress: 0, cost: Duration::from_secs(seconds) }
    }

    #[test]
    fn the_first_diagnosis_begins_at_once() {
        assert_eq!(Diagnoses::default().time_for_next(&pace(1, 2, 9)), Some(TIME_MIN));
    }

    #[test]
    fn later_diagnoses_get_a_tenth_of_the_first_half() {
        assert_eq!(
            [39, 41].map(|took| after_one_of(took).time_for_next(&pace(2, 200, 0)).is_some()),
            [true, false]
        );
    }

    #[test]
    fn a_later_diagnosis_waits_for_untried_nemeses_until_half_of_the_budget_is_spent() {
        let may_begin =
            |spent_s, untried| after_one_of(1).time_for_next(&pace(2, spent_s, untried)).is_some();
        assert_eq!([may_begin(60, 3), may_begin(60, 0), may_begin(300, 3)], [false, true, true]);
    }

    #[test]
    fn endless_failures_get_a_fifth_of_the_time() {
        for workers in [1, 2, 8] {
            let mut diagnoses = Diagnoses::default();
            for second in 0..BUDGET.as_secs() {
                if let Some(time) = diagnoses.time_for_next(&pace(workers, second, 0)) {
                    diagnoses.begun += 1;
                    diagnoses.cost += time;
                }
            }
            assert_eq!(diagnoses.cost.as_secs_f64().round(), 120.0 * workers as f64);
        }
    }
}
