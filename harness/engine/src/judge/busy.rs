//! Whether the machine was too busy to judge how soon the system answers.
//!
//! A system claims to answer within some time. That assumes that its processes run. So time in which one of them waited for a CPU does not
//! count. If less than the claimed time is left of a downtime, it is unknown whether the system would have answered.

use std::ops::Range;
use std::time::Duration;

use contract::observations::Starvation;
use histories::history::Time;
use report::wording::{CpuContention, Excuse};

/// The length of `period` without the time in which processes waited for a CPU. Waits of several nodes add up, because an operation passes
/// through them one after the other.
pub(super) fn time_left(starvations: &[Starvation], period: &Range<Duration>) -> Duration {
    let waited = overlapping(starvations, period).map(|starvation| starvation.waited).sum();
    period.end.saturating_sub(period.start).saturating_sub(waited)
}

/// The reason why a `downtime` says nothing about a system that claims to answer within `bound`. `None` if the machine left it enough time.
pub(super) fn excuse(
    starvations: &[Starvation],
    downtime: &Range<Duration>,
    bound: Duration,
) -> Option<Excuse> {
    let &Starvation { node, from, to, waited } =
        overlapping(starvations, downtime).max_by_key(|starvation| starvation.waited)?;
    let remaining = time_left(starvations, downtime);
    (remaining <= bound).then_some(Excuse::CpuContention(CpuContention { remaining, node, waited, from, to }))
}

/// The period between two times of a history.
pub(super) const fn period(from: Time, to: Time) -> Range<Duration> {
    Duration::from_nanos(from.0)..Duration::from_nanos(to.0)
}

fn overlapping<'a>(
    starvations: &'a [Starvation],
    period: &Range<Duration>,
) -> impl Iterator<Item = &'a Starvation> {
    starvations.iter().filter(|starvation| period.start < starvation.to && starvation.from < period.end)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::starvation;

    /// Whether a downtime from 10 s to 20 s is excused, with a claim of 3 s, if n1 waited for this many milliseconds in these seconds.
    fn is_excused(waits: &[(u64, u64)]) -> bool {
        let starvations: Vec<Starvation> = waits.iter().map(|&(second, ms)| starvation(second, ms)).collect();
        excuse(&starvations, &(Duration::from_secs(10)..Duration::from_secs(20)), Duration::from_secs(3))
            .is_some()
    }

    #[test]
    fn a_silence_is_excused_only_if_waiting_for_a_processor_explains_it() {
        let each_second = |waited_ms| (10..20).map(|second| (second, waited_ms)).collect::<Vec<_>>();
        assert!(!is_excused(&[]));
        assert!(!is_excused(&[(2, 9_000), (30, 9_000)]));
        assert!(!is_excused(&each_second(150)), "a moderately busy machine does not explain 10 s");
        assert!(is_excused(&each_second(700)));
        assert!(is_excused(&[(17, 7_000)]));
    }
}
