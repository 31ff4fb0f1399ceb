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
    /// The run has failed in any way, or has no verdict.
    DoesNotRemove,
    OutOfTime,
}

/// The search on one link.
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

fn since_load_began(ns: i64) -> Duration {
    Duration::from_nanos(ns.max(0).unsigned_abs())
}

impl Delays<'_, '_> {
    fn end(&self) -> Duration {
        self.original.shown + DELAY_AFTER_SHOWN
    }

    /// The last of the `times` at which messages were sent on `link` from which a delay removes the failure.
    fn last_needed(&mut self, link: Link, times: &[i64]) -> io::Result<Searched> {
        let Some(last) = times.last() else { return Ok(Searched::NeedsNone) };
        // The position after the last message stands for all that the link carried after the failure had shown.
        let sent = |position: usize| since_load_began(times.get(position).copied().unwrap_or(last + 1));
        let mut removing = None;
        let mut staying = times.len() + 1;
        let mut position = 0;
        while position < staying && removing != Some(position) {
            match self.effect(self.delaying(link, sent(position), self.original.shown, 0))? {
                Effect::Removes => removing = Some(position),
                Effect::DoesNotRemove => staying = position,
                Effect::OutOfTime => return Ok(Searched::OutOfTime),
            }
            position = removing.unwrap_or(0).midpoint(staying);
        }
        let Some(&sent_ns) = removing.and_then(|position| times.get(position)) else {
            return Ok(Searched::NeedsNone);
        };
        let sent = since_load_began(sent_ns);
        for seed in 1..=CONFIRMATIONS {
            match self.effect(self.delaying(link, sent, sent.max(self.decided), seed))? {
                Effect::Removes => {}
                Effect::DoesNotRemove => return Ok(Searched::NeedsNone),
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
            Ending::Failed | Ending::OtherFailure | Ending::Missed | Ending::Undecided => {
                Effect::DoesNotRemove
            }
        })
    }
}
