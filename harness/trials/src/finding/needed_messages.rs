//! Finds the messages without which a failure disappears.
//!
//! TCP delivers in order, so no single message can be lost: to delay one also delays the later ones on its link. An experiment therefore
//! repeats the failing run, and delays one link from some message on, until after the failure has shown. If that removes the failure, a
//! binary search finds the last message from which it does.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use engine::Case;
use nemesis_policy::Link;
use nemesis_policy::schedule::Branch;
use record::causality::{NeededMessages, Window};
use record::text::duration::nanos;
use record::{Message, Moment};

use super::experiments::Experiments;
use super::reruns::Original;
use super::sample::Seen;
use super::statistics::Ending;

/// The delay ends this long after the time at which the failure showed.
const DELAY_AFTER_SHOWN: Duration = Duration::from_secs(1);

/// Any delay also changes the timing. So the failure must stay away in 2 more runs, with other timing.
const CONFIRMATIONS: u64 = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Effect {
    Removes,
    Keeps,
    /// The run has another failure, or no verdict.
    Unclear,
    OutOfTime,
}

/// The search on one link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Searched {
    /// The messages that were sent at this time.
    Needs(i64),
    NeedsNone,
    OutOfTime,
}

struct Delays<'a, 'b> {
    original: &'a Original,
    experiments: &'a mut Experiments<'b>,
    /// From this time on, new timing alone does not remove the failure.
    decided: Duration,
}

/// Tries the `messages` between nodes that arrived from the `window` on. `watch` gets the number of links that are done, and of all.
pub(super) fn find_needed_messages(
    original: &Original,
    window: Window,
    messages: &[Message],
    experiments: &mut Experiments<'_>,
    watch: &mut dyn FnMut(usize, usize),
) -> io::Result<NeededMessages> {
    let links = candidates(original, window, messages);
    let decided = match window {
        Window::AtStart { .. } => Duration::ZERO,
        Window::Between { closed, .. } => since_load_began(closed.at.0),
        Window::After { .. } => original.shown,
    };
    let mut delays = Delays { original, experiments, decided };
    let mut needed = NeededMessages {
        messages: Vec::new(),
        delayed_until: Moment::after_begin(nanos(delays.end())),
        untried_links: 0,
    };
    for (done, (link, messages)) in links.iter().enumerate() {
        watch(done, links.len());
        let times = Vec::from_iter(BTreeSet::from_iter(messages.iter().map(|message| message.t)));
        match delays.last_needed(*link, &times)? {
            Searched::Needs(sent) => {
                needed.messages.extend(messages.iter().copied().filter(|message| message.t == sent).cloned())
            }
            Searched::NeedsNone => {}
            Searched::OutOfTime => needed.untried_links += 1,
        }
    }
    needed.messages.dedup();
    needed.messages.sort_by_key(|message| message.t);
    Ok(needed)
}

/// For each link, the messages that can matter.
fn candidates<'m>(
    original: &Original,
    window: Window,
    messages: &'m [Message],
) -> BTreeMap<Link, Vec<&'m Message>> {
    let nodes = original.case.test.roster().all_nodes();
    let shown = Moment::after_begin(nanos(original.shown));
    let mut links: BTreeMap<Link, Vec<&Message>> = BTreeMap::new();
    for message in messages {
        let Message { from, to, t, arrives, .. } = *message;
        let is_in_time = 0 <= t && t <= shown.0 && arrives.is_some_and(|arrival| window.begin().0 <= arrival);
        if is_in_time && nodes.contains(&from) && nodes.contains(&to) && !message.is_of_connection() {
            links.entry(Link { from, to }).or_default().push(message);
        }
    }
    links
}

/// The one of the `times` from which a `delay` removes the failure, while a delay from the next one keeps it.
fn last_removing(times: &[i64], delay: &mut dyn FnMut(i64) -> io::Result<Effect>) -> io::Result<Searched> {
    let Some(last) = times.last() else { return Ok(Searched::NeedsNone) };
    let mut removing = None;
    // The position after the last message stands for all that the link carried after the failure had shown.
    let mut not_removing = times.len() + 1;
    let mut has_kept_failure = false;
    let mut position = 0;
    while position < not_removing && removing != Some(position) {
        match delay(times.get(position).copied().unwrap_or(last + 1))? {
            Effect::Removes => removing = Some(position),
            Effect::OutOfTime => return Ok(Searched::OutOfTime),
            effect @ (Effect::Keeps | Effect::Unclear) => {
                not_removing = position;
                has_kept_failure = effect == Effect::Keeps;
            }
        }
        position = removing.unwrap_or(0).midpoint(not_removing);
    }
    Ok(match removing {
        Some(position) if has_kept_failure => Searched::Needs(times[position]),
        Some(_) | None => Searched::NeedsNone,
    })
}

fn since_load_began(ns: i64) -> Duration {
    Duration::from_nanos(ns.max(0).unsigned_abs())
}

impl Delays<'_, '_> {
    fn end(&self) -> Duration {
        self.original.shown + DELAY_AFTER_SHOWN
    }

    /// The last of the `times` at which messages were sent on `link` from which a delay removes the failure.
    fn last_needed(&mut self, link: Link, times: &[i64]) -> io::Result<Searched> {
        let shown = self.original.shown;
        let searched = last_removing(times, &mut |sent_ns| {
            self.effect(self.delaying(link, since_load_began(sent_ns), shown, 0))
        })?;
        let Searched::Needs(sent_ns) = searched else { return Ok(searched) };
        let sent = since_load_began(sent_ns);
        for seed in 1..=CONFIRMATIONS {
            match self.effect(self.delaying(link, sent, sent.max(self.decided), seed))? {
                Effect::Removes => {}
                Effect::Keeps | Effect::Unclear => return Ok(Searched::NeedsNone),
                Effect::OutOfTime => return Ok(Searched::OutOfTime),
            }
        }
        Ok(Searched::Needs(sent_ns))
    }

    /// The run with a delay of what is `sent` on `link` from that time on, and with the timing of this `seed` from `new_timing` on.
    fn delaying(&self, link: Link, sent: Duration, new_timing: Duration, seed: u64) -> Case {
        // The delay is a branch at the start, and two branches cannot share a time.
        let rerun = self.original.rerun(&self.original.case, new_timing.max(Duration::from_nanos(1)), seed);
        Case { schedule: rerun.schedule.with_branch(Branch::delaying(link, sent..self.end())), ..rerun }
    }

    fn effect(&mut self, case: Case) -> io::Result<Effect> {
        let Some(attempt) = self.experiments.run(case)? else { return Ok(Effect::OutOfTime) };
        Ok(match Seen::default().add(attempt, None, self.experiments) {
            Ending::Passed => Effect::Removes,
            Ending::Failed => Effect::Keeps,
            Ending::OtherFailure | Ending::Missed | Ending::Undecided => Effect::Unclear,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMES: [i64; 7] = [10, 20, 30, 40, 50, 60, 70];

    /// The search if a delay from `needed_ns` or earlier removes the failure, and any later one has this `effect`.
    fn search(needed_ns: i64, effect: Effect) -> Searched {
        last_removing(&TIMES, &mut |sent_ns| Ok(if sent_ns <= needed_ns { Effect::Removes } else { effect }))
            .expect("no experiment has an error")
    }

    #[test]
    fn the_last_needed_message_is_found_at_every_position() {
        assert_eq!(TIMES.map(|time| search(time, Effect::Keeps)), TIMES.map(Searched::Needs));
    }

    #[test]
    fn no_message_is_named_unless_a_delay_of_only_the_later_ones_has_kept_the_failure() {
        assert_eq!(search(40, Effect::Unclear), Searched::NeedsNone);
        assert_eq!(search(i64::MAX, Effect::Keeps), Searched::NeedsNone);
        assert_eq!(search(0, Effect::Keeps), Searched::NeedsNone);
        assert_eq!(search(40, Effect::OutOfTime), Searched::OutOfTime);
    }
}
