//! Whether the machine was too busy to judge how soon the system answers.
//!
//! A system claims to answer within some time. That assumes that its processes run. So time in which one of them waited for a processor does
//! not count. If less than the claimed time is left of a silence, nobody can say whether the system would have answered.

use std::time::Duration;

use contract::testimony::Starvation;
use histories::history::Time;
use record::results::Cause;

use super::Check;

/// The time between two moments that remains without the time in which processes waited for a processor. Waits of several nodes add up,
/// because an operation passes through them one after the other.
pub(super) fn time_left(starvations: &[Starvation], [from, to]: [Duration; 2]) -> Duration {
    let during = starvations.iter().filter(|starvation| from < starvation.to && starvation.from < to);
    to.saturating_sub(from).saturating_sub(during.map(|starvation| starvation.waited).sum())
}

/// The reason why a silence from `from` to `to` says nothing about a system that claims to answer within `bound`. `None` if the machine
/// left it enough time.
pub(super) fn excuse(
    starvations: &[Starvation],
    [from, to]: [Duration; 2],
    bound: Duration,
) -> Option<String> {
    let during = starvations.iter().filter(|starvation| from < starvation.to && starvation.from < to);
    let Starvation { node, from: begin, to: end, waited } =
        during.max_by_key(|starvation| starvation.waited)?;
    let left = Some(time_left(starvations, [from, to])).filter(|left| *left <= bound)?;
    let [left, waited, begin, end] = [left, *waited, *begin, *end].map(|span| span.as_secs_f64());
    Some(format!(
        "the machine was too busy: without the time in which processes waited for a processor, {left:.2} s remain; for example, {node} waited {waited:.2} s between {begin:.2} s and {end:.2} s"
    ))
}

/// Two times of a history as times since the start of the load.
pub(super) fn moments(from: Time, to: Time) -> [Duration; 2] {
    [from.0, to.0].map(Duration::from_nanos)
}

/// The verdict when the machine may have caused `sentence`.
pub(super) fn undecided(sentence: &str, excuse: &str) -> Check {
    Check::unknown(Cause::BusyMachine, format!("{sentence}; but {excuse}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::starvation;

    /// Whether a silence from 10 s to 20 s is excused, with a claim of 3 s, if n1 waited for so many milliseconds in these seconds.
    fn is_excused(waits: &[(u64, u64)]) -> bool {
        let starvations: Vec<Starvation> = waits.iter().map(|&(second, ms)| starvation(second, ms)).collect();
        excuse(&starvations, [10, 20].map(Duration::from_secs), Duration::from_secs(3)).is_some()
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
