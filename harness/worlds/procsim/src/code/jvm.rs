//! Stalls in a JVM. Its machine code comes and goes, so the breakpoints are in bytecode, and the agent in `jvm-agent` sets them.
//!
//! The search is that of `stalls`, with smaller samples, because each breakpoint needs a safepoint. Unlike an `int3`, such a breakpoint
//! causes system calls, so a run with stalls differs from one without as soon as the search begins.

mod classes;
pub(crate) mod launch;
#[path = "../../jvm-agent/protocol.rs"]
mod protocol;

/// It is not part of this crate. This makes `cargo fmt` find it.
#[cfg(false)]
#[path = "../../jvm-agent/lib.rs"]
mod agent;

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use nix::errno::Errno;
use rand::RngExt;

use self::classes::{Classes, MethodId};
use super::AfterTrap;
use super::stalls::{Place, StallId};
use crate::calls::Handled;
use crate::error::StepError;
use crate::host::{Outcome, Step, ThreadId, Wait};
use crate::time::Time;
use crate::tracee::Call;

/// A sample has so many sites of each of so many methods.
const SAMPLED_METHODS: usize = 16;
const SITES_PER_METHOD: usize = 2;

/// The agent's own calls end rounds too, so samples are at least this far apart.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// A class that is loaded during a search has a method in the sample with this probability. Much of its code will never run again.
const NEW_CLASS_ONE_IN: u32 = 4;

/// A JVM with the agent.
#[derive(Debug, Default)]
pub(crate) struct Jvm {
    classes: Classes,
    /// The methods for which the agent has yet to ask.
    queue: VecDeque<MethodId>,
    /// The requests for a given site that have been looked up in the classes.
    known_requests: BTreeSet<StallId>,
    last_sample: Option<Time>,
    agent_thread: Option<ThreadId>,
}

impl Jvm {
    pub(crate) const fn has_sites(&self) -> bool {
        !self.classes.is_empty()
    }
}

impl Step<'_> {
    /// Lets the agent of the thread's process set the breakpoints of this round.
    pub(super) fn sample_jvm(&mut self) {
        let Some(jvm) = self.host.processes.get_mut(&self.thread.process).and_then(|it| it.jvm.as_mut())
        else {
            return;
        };
        let stalls = &mut self.host.stalls;
        let is_due = jvm.last_sample.is_none_or(|last| last + SAMPLE_INTERVAL <= self.host.now);
        if stalls.is_searching() && is_due && jvm.queue.is_empty() {
            jvm.last_sample = Some(self.host.now);
            jvm.queue.extend((0..SAMPLED_METHODS).filter_map(|_| jvm.classes.draw_method(stalls.rng())));
        }
        for (id, class) in stalls.given_files() {
            if jvm.known_requests.insert(id) {
                jvm.queue.extend(jvm.classes.methods_of(class));
            }
        }
        if let Some(agent) = jvm.agent_thread
            && !jvm.queue.is_empty()
        {
            self.host.scheduler.wake(agent);
        }
    }

    /// Handles a request of the agent.
    pub(crate) fn answer_jvm_agent(&mut self, call: Call) -> Handled {
        // Taken out, so that the rest of the step can be borrowed beside it.
        let mut jvm = self.process().jvm.take().ok_or(Errno::ENOSYS)?;
        let [kind, first, second, third, fourth, _] = call.args;
        let outcome = match kind {
            protocol::ADD_CLASS => self.add_class(&mut jvm, [first, second, third, fourth]),
            protocol::AWAIT_METHOD if jvm.queue.is_empty() => {
                jvm.agent_thread = Some(self.thread.id);
                self.wait_for_restart(Wait::FOREVER)
            }
            protocol::AWAIT_METHOD | protocol::NEXT_METHOD => {
                Ok(Outcome::Return(jvm.queue.pop_front().map_or(0, |method| method.0.cast_signed())))
            }
            protocol::CHOOSE_LOCATIONS => self.choose_locations(&jvm, first, second),
            protocol::REACH_LOCATION => self.reach_location(&jvm, first, second),
            _ => Err(StepError::Errno(Errno::EINVAL)),
        };
        self.process().jvm = Some(jvm);
        outcome
    }

    fn add_class(&mut self, jvm: &mut Jvm, arguments: [u64; 4]) -> Handled {
        let Some(class) = jvm.classes.add(&self.thread.tracee, arguments)? else {
            return Ok(Outcome::Return(0));
        };
        let stalls = &mut self.host.stalls;
        if stalls.given_files().any(|(_, file)| file == class.short_name) {
            jvm.queue.extend(&class.methods);
        } else if stalls.is_searching() && stalls.rng().random_ratio(1, NEW_CLASS_ONE_IN) {
            jvm.queue.push_back(class.methods[stalls.rng().random_range(0..class.methods.len())]);
        }
        Ok(Outcome::Return(jvm.queue.len() as i64))
    }

    fn choose_locations(&mut self, jvm: &Jvm, method: u64, room: u64) -> Handled {
        let method = jvm.classes.read_method(&self.thread.tracee, method)?;
        let stalls = &mut self.host.stalls;
        stalls.choose_sites(|_, function| method.sites_if_called(function));
        let is_given = |offset: &u16| stalls.given_sites().any(|(_, site)| *site == method.site(*offset));
        let mut offsets = Vec::from_iter(method.sites.iter().map(|(offset, _)| *offset).filter(is_given));
        if stalls.is_searching() {
            offsets
                .extend((0..SITES_PER_METHOD).filter_map(|_| stalls.draw_site(method.sites.iter().copied())));
        }
        let locations = Vec::from_iter(offsets.into_iter().take(protocol::LOCATIONS_MAX).map(u64::from));
        self.thread.tracee.write_words(room, &locations)?;
        Ok(Outcome::Return(locations.len() as i64))
    }

    fn reach_location(&mut self, jvm: &Jvm, method: u64, location: u64) -> Handled {
        let method = jvm.classes.read_method(&self.thread.tracee, method)?;
        let offset = u16::try_from(location).map_err(|_| Errno::EINVAL)?;
        let place = Place::Known { function: method.function(), place: method.place(offset) };
        Ok(match self.reach_site(method.site(offset), place) {
            AfterTrap::IsStalled => Outcome::Yield(0),
            AfterTrap::GoesOn | AfterTrap::NotOurs => Outcome::Return(0),
        })
    }
}
