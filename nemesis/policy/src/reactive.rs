//! The nemesis of processes, real or simulated: it draws each fault during the run, in reaction to what the
//! system does.
//!
//! A run is a series of *scenarios*, each a few faults that begin and end at events of the system. The next scenario begins when clients
//! succeed again. [`scheduler`] chooses them; [`single`], [`succession`], [`restarts`], [`files`], [`operations`], [`stalls`] and
//! [`callers`] define them. An [`outage`] is the only scenario of its run, and so is [`churn`].
//! A simulated run also [`offers`] moments in its [`windows`], at which a branch replaces the scenario by one of the [`interruptions`].
//!
//! Scenarios are `async` functions, so that they read from top to bottom. There is no runtime: [`Reactive::step`] polls them, and time is a
//! parameter. So this module is as pure as the rest of the policy.

use std::collections::BTreeSet;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Waker};
use std::time::Duration;

use replication::NodeId;

use self::offers::{Offers, TrunkOffers};
use self::script::Script;
use self::windows::Moment;
use crate::cluster_state::ClusterState;
use crate::episode::{Episode, FaultId};
use crate::profile::Selection;
use crate::roster::Roster;
use crate::schedule::{DrawError, Interruption, Schedule};
use crate::trigger::{Occurrence, Trigger};
use crate::{CHURN, OUTAGE, RunChoices};

mod branch_class;
mod callers;
mod churn;
mod failover;
mod files;
mod interruptions;
mod latency;
mod observed;
mod offers;
mod operations;
mod outage;
mod recording;
mod restarts;
mod scheduler;
mod script;
mod single;
mod stalls;
mod steps;
mod succession;
mod windows;

pub use self::branch_class::BranchClass;
pub(crate) use self::files::pattern;
pub use self::latency::Access;
pub use self::windows::Focus;

/// The settings of a reactive nemesis.
#[derive(Debug, Clone)]
pub struct ReactiveConfig {
    pub nemeses: Selection,
    pub roster: Roster,
    pub seed: u64,
    /// The length of the load.
    pub time_limit: Duration,
    /// The mean time between two scenarios for each nemesis. With zero, the next one begins as soon as the system has recovered.
    pub interval: Duration,
    /// The first guess of how long a failover takes.
    pub detector: Duration,
    /// The longest wait for the system to recover.
    pub recovery: Duration,
    pub last_copy: LastCopy,
    /// Whether clients send operations, whose times [`Reactive::note_latency`] gets.
    pub has_clients: bool,
}

/// Whether a run may kill every node that holds data in memory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum LastCopy {
    Spared,
    #[default]
    Risked,
}

/// The state of the cluster at one step.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    /// Since the start of the load.
    pub now: Duration,
    pub cluster_state: ClusterState,
    /// Active faults that the system has not yet executed, such as a membership change.
    pub pending: BTreeSet<FaultId>,
    /// See [`crate::Cluster::uses_datagrams`].
    pub uses_datagrams: bool,
    /// See [`crate::Cluster::dials_per_request`].
    pub dials_per_request: bool,
    /// See [`crate::Cluster::nodes_to_stall`].
    pub nodes_to_stall: Vec<NodeId>,
    /// See [`crate::Cluster::timers`].
    pub timers: Vec<Duration>,
}

/// What the nemesis wants done now.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "there is one at a time")]
pub enum Command {
    /// Injects a fault. `that_node` is the node of the event at which it begins.
    Begin {
        episode: Episode,
        that_node: Option<NodeId>,
    },
    End(FaultId),
}

/// A nemesis that draws its faults during the run.
pub struct Reactive {
    script: Script,
    /// `None` once the time for faults is over.
    scenarios: Option<Pin<Box<dyn Future<Output = ()>>>>,
    /// The moment among the latest events.
    moment: Option<Moment>,
    offers: Offers,
}

impl Reactive {
    /// A nemesis before the start of the load. It offers branches only after [`Reactive::with_focus`].
    pub fn new(config: ReactiveConfig, choices: RunChoices) -> Result<Self, DrawError> {
        let script = Script::new(config, choices);
        let scenarios: Pin<Box<dyn Future<Output = ()>>> = if script.config().nemeses.has(OUTAGE) {
            Box::pin(outage::run(script.clone()))
        } else if script.config().nemeses.has(CHURN) {
            Box::pin(churn::run(script.clone()))
        } else {
            Box::pin(scheduler::Scheduler::new(script.clone())?.run())
        };
        Ok(Self {
            script,
            scenarios: Some(scenarios),
            moment: None,
            offers: Offers::OfTrunk(TrunkOffers::default()),
        })
    }

    /// The same nemesis for a run from which branches may leave. Its nodes need disks that report what happens to files.
    pub fn with_focus(self, focus: Focus) -> Self {
        self.script.set_focus(focus);
        self
    }

    /// Until this is called, no unsynced data survives a power loss. Otherwise all of a run's power losses could keep everything by chance,
    /// and a system that never syncs would pass.
    pub fn note_dropped_data(&mut self) {
        self.script.allow_tears();
    }

    /// Looks at the events of `now`, before they are noted. Returns how a branch should interrupt a node, if this is a moment to try, and
    /// its kind `is_wanted`. Branches of one kind interrupt in the same way at similar moments, also in other runs.
    pub fn offer_if(
        &mut self,
        occurrences: &[Occurrence],
        now: Duration,
        is_wanted: impl FnOnce(&str) -> bool,
    ) -> Option<Interruption> {
        let script = &self.script;
        self.moment = None;
        script.focus()?;
        let failover = script.failover_time().typical();
        for occurrence in occurrences {
            self.moment = script.windows().note(occurrence, now, failover).or(self.moment.take());
        }
        self.offers.at(script, self.moment.as_ref()?, now, is_wanted)
    }

    /// Replaces all scenarios by the interruption of the moment that [`Reactive::offer_if`] has just seen. Returns its node, if there is one.
    pub fn interrupt(&mut self, interruption: Interruption) -> Option<NodeId> {
        let moment = self.moment.take()?;
        let node = moment.node;
        match self.offers {
            Offers::OfTrunk(_) => self.offers = Offers::of_branch(&self.script),
            Offers::OfBranch(_) => self.script.clear_focus(),
        }
        self.scenarios = Some(Box::pin(interruptions::interrupt(self.script.clone(), moment, interruption)));
        self.script.wake();
        Some(node)
    }

    /// The nemeses whose faults it draws.
    pub fn nemeses(&self) -> &Selection {
        &self.script.config().nemeses
    }

    /// The events that [`Reactive::note`] has to get from now on.
    pub fn triggers(&self) -> Vec<Trigger> {
        self.script.triggers()
    }

    /// Records an event. Every successful operation is one.
    pub fn note(&mut self, occurrence: &Occurrence) {
        self.script.note(occurrence);
    }

    /// Records how long a successful operation took.
    pub fn note_latency(&mut self, access: Access, took: Duration) {
        self.script.note_latency(access, took);
    }

    /// Records that `node` has acknowledged a write.
    pub fn note_server(&mut self, node: NodeId) {
        self.script.note_server(node);
    }

    /// Records an operation that the system refused or did not answer.
    pub fn note_failure(&mut self) {
        self.script.note_failure();
    }

    /// When [`Reactive::step`] has to be called next.
    pub fn next_due(&self) -> Option<Duration> {
        self.scenarios.as_ref().map(|_| self.script.wakes_at())
    }

    /// The next command. The caller executes it and calls again, until there is none.
    pub fn step(&mut self, snapshot: Snapshot) -> Option<Command> {
        self.script.advance(snapshot);
        if self.script.is_over() {
            self.scenarios = None;
        }
        if let Some(scenarios) = &mut self.scenarios
            && scenarios.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready()
        {
            self.scenarios = None;
        }
        let command = self.script.take_command();
        if self.scenarios.is_some() { command } else { command.or_else(|| self.script.end_any()) }
    }

    /// A schedule that repeats the faults so far. Active ones end at `now`.
    pub fn schedule(&self, now: Duration) -> Schedule {
        self.script.schedule(now)
    }
}

impl fmt::Debug for Reactive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reactive").field("script", &self.script).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
