//! A simulated host: the running instance of its node, and its disk, which survives crashes.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use nemesis_policy::Failure;
use nemesis_policy::NodeState;
use replication::{Effect, Incarnation, Input, NodeId, Replica};

use super::clock::{NodeClock, SimTime};
use super::disk::{Disk, Write};
use super::livelock::LivelockDetector;
use super::packet::length;
use super::shortage::Shortage;
use super::time_of_day::TimeOfDay;
use super::timers::{Arming, Timers};

/// Largest number of inputs that wait for a paused node. Further ones are lost, as when the buffers of a connection are full.
const INBOX_MAX: usize = 50_000;

/// Maximum number of syncs that share one flush, as in the real server.
const SHARED_SYNCS_MAX: u32 = 256;

/// Time of a sync that shares its flush with the next one.
const SHARED_SYNC: Duration = Duration::from_micros(1);

/// Index of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct HostId(pub(super) usize);

/// Counts the starts of all nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct InstanceNumber(pub(super) u64);

#[derive(Debug)]
pub(super) struct Host<R: Replica> {
    pub(super) node: NodeId,
    /// The same as a string, for every reply that it sends.
    pub(super) name: Arc<str>,
    pub(super) disk: Disk<R::Record>,
    /// The active failures of its disk.
    pub(super) failures: Vec<Failure>,
    /// Whether a stored record has a flipped bit.
    is_corrupt: bool,
    pub(super) shortage: Shortage,
    pub(super) livelock: LivelockDetector,
    pub(super) time_of_day: TimeOfDay,
    /// The running node, unless it is down.
    pub(super) instance: Option<Instance<R>>,
}

/// A running node, from its start to its crash.
#[derive(Debug)]
pub(super) struct Instance<R: Replica> {
    pub(super) number: InstanceNumber,
    pub(super) incarnation: Incarnation,
    pub(super) replica: R,
    pub(super) clock: NodeClock,
    pub(super) timers: Timers<R::Timer>,
    pub(super) is_paused: bool,
    /// Effects of the last step that have not been performed yet.
    pub(super) pending: VecDeque<Effect<R>>,
    /// Inputs that have arrived and not been handled yet.
    pub(super) inbox: VecDeque<Arrival<R>>,
    /// Set while it waits for its disk: the kind of record that it writes if a fault waits for that, and otherwise empty.
    pub(super) writing: Option<String>,
    /// Number of syncs since the last flush.
    shared_syncs: u32,
    /// Set if it is to crash during its next steps.
    pub(super) dying: Option<Dying>,
    /// Whether it has made a step since an inspector has seen it.
    pub(super) has_stepped: bool,
}

/// What a node still does between a kill and its crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dying {
    /// It performs this many more effects.
    AfterEffects(usize),
    /// It handles inputs and writes to its disk, but its events and messages are lost. That happens to a real server that is killed after
    /// the sync of a batch of inputs.
    Unlogged,
}

#[derive(Debug)]
pub(super) enum Arrival<R: Replica> {
    Input(Input<R>),
    Timer(R::Timer, Arming),
}

impl<R: Replica> Host<R> {
    pub(super) fn new(node: NodeId) -> Self {
        let name = node.as_str().into();
        Self {
            node,
            name,
            disk: Disk::new(),
            failures: Default::default(),
            is_corrupt: false,
            shortage: Default::default(),
            livelock: Default::default(),
            time_of_day: Default::default(),
            instance: None,
        }
    }

    /// The records with which the node starts, unless their checksums show a flipped bit. A real server refuses to start then.
    pub(super) fn read_records(&self) -> Option<Vec<R::Record>> {
        let records = self.disk.records();
        let spoils = |failure: &Failure| {
            let mut flipped = vec![0; records.iter().map(length).sum::<u64>() as usize];
            failure.corrupt(0, 0, &mut flipped);
            flipped.iter().any(|bits| *bits != 0)
        };
        (!self.is_corrupt && !self.failures.iter().any(spoils)).then_some(records)
    }

    /// How much longer each sync takes.
    pub(super) fn sync_delay(&self) -> Duration {
        let delay = |failure: &Failure| match failure {
            Failure::SlowSync { ms } => Duration::from_millis(*ms),
            _ => Duration::ZERO,
        };
        self.failures.iter().map(delay).max().unwrap_or_default()
    }

    /// Whether its disk refuses what is written. A program ends then.
    pub(super) fn refuses_writes(&self) -> bool {
        self.failures.iter().any(|it| matches!(it, Failure::FailedSync | Failure::Full | Failure::ReadOnly))
    }

    /// Replaces the active failures of its disk.
    pub(super) fn set_disk_failures(&mut self, failures: Vec<Failure>) {
        let forgets = |failures: &[Failure]| {
            failures.iter().any(|failure| matches!(failure, Failure::LyingSync | Failure::OldState))
        };
        match (forgets(&self.failures), forgets(&failures)) {
            (false, true) => self.disk.begin_to_forget(),
            (true, false) => self.disk.forget(),
            _ => {}
        }
        for ended in self.failures.iter().filter(|failure| !failures.contains(failure)) {
            if matches!(ended, Failure::Truncation { .. }) {
                self.disk.truncate();
            }
            self.is_corrupt |= matches!(ended, Failure::BitRot { .. }) && !self.disk.records().is_empty();
        }
        self.failures = failures;
    }

    /// It loses power, and with it what its disk had only pretended to keep.
    pub(super) fn lose_power(&mut self) {
        if self.failures.contains(&Failure::LyingSync) {
            self.disk.forget();
            self.disk.begin_to_forget();
        }
    }

    /// Whether the node runs. A node that is about to crash counts as down.
    pub(super) fn state(&self) -> NodeState {
        match self.instance.as_ref().filter(|instance| instance.dying.is_none()) {
            Some(instance) if instance.is_paused => NodeState::Paused,
            Some(_) => NodeState::Running,
            None => NodeState::Down,
        }
    }

    /// The running node, if it is [settled](Instance::is_settled).
    pub(super) fn settled_replica(&self) -> Option<&R> {
        let instance = self.instance.as_ref()?;
        instance.is_settled().then_some(&instance.replica)
    }

    /// Whether its node runs, and would handle an input at once.
    #[inline]
    pub(super) fn is_idle(&self, now: SimTime) -> bool {
        let is_waiting = |instance: &Instance<R>| instance.is_ready() && instance.inbox.is_empty();
        self.instance.as_ref().is_some_and(is_waiting) && self.shortage.next_turn(now).is_none()
    }

    /// Whether the instance `number` still runs.
    pub(super) fn runs(&self, number: InstanceNumber) -> bool {
        self.instance.as_ref().is_some_and(|instance| instance.number == number)
    }
}

impl<R: Replica> Instance<R> {
    pub(super) fn new(
        number: InstanceNumber,
        incarnation: Incarnation,
        replica: R,
        clock: NodeClock,
    ) -> Self {
        Self {
            number,
            incarnation,
            replica,
            clock,
            timers: Timers::new(),
            is_paused: false,
            pending: VecDeque::new(),
            inbox: VecDeque::new(),
            writing: None,
            shared_syncs: 0,
            dying: None,
            has_stepped: false,
        }
    }

    /// Whether it is neither paused nor waits for its disk.
    pub(super) const fn is_runnable(&self) -> bool {
        !self.is_paused && self.writing.is_none()
    }

    /// Adds an input to the queue.
    pub(super) fn receive(&mut self, arrival: Arrival<R>) {
        if self.inbox.len() < INBOX_MAX {
            self.inbox.push_back(arrival);
        }
    }

    /// Whether all that it has in memory has taken effect.
    pub(super) fn is_settled(&self) -> bool {
        self.writing.is_none() && self.pending.is_empty() && self.dying.is_none()
    }

    /// Whether it can handle the next input.
    pub(super) fn is_ready(&self) -> bool {
        self.is_runnable() && self.pending.is_empty()
    }

    /// Takes the next effect if it is a write.
    pub(super) fn next_write(&mut self) -> Option<Write<R::Record>> {
        match self.pending.pop_front()? {
            Effect::Persist(record) => Some(Write::Append(record)),
            Effect::Compact(records) => Some(Write::Replace(records)),
            other => {
                self.pending.push_front(other);
                None
            }
        }
    }

    /// How long the write that begins now takes, if a flush takes `full`.
    ///
    /// A real server handles all inputs that have arrived, writes their records, and flushes once. Nothing leaves it before the flush, so
    /// others cannot tell it from a server that flushes every record; only the time differs. Here a record written while more inputs wait
    /// is durable at once, and the last one takes the time of the flush.
    pub(super) fn sync_takes(&mut self, full: Duration) -> Duration {
        if self.inbox.is_empty() || self.shared_syncs == SHARED_SYNCS_MAX {
            self.shared_syncs = 0;
            return full;
        }
        self.shared_syncs += 1;
        SHARED_SYNC
    }

    /// Takes the next input, skipping timers that were armed again or disarmed.
    pub(super) fn next_input(&mut self) -> Option<Input<R>> {
        loop {
            match self.inbox.pop_front()? {
                Arrival::Input(input) => return Some(input),
                Arrival::Timer(timer, arming) if self.timers.run_out(timer, arming) => {
                    return Some(Input::Timeout(timer));
                }
                Arrival::Timer(..) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;
    use replication::{Boot, Outbox, Time};

    use super::*;

    /// Does nothing.
    #[derive(Debug, Clone)]
    struct TestReplica;

    impl Replica for TestReplica {
        type Config = ();
        type Message = ();
        type Request = u8;
        type Response = ();
        type Timer = ();
        type Record = u8;
        type Event = ();

        fn recover((): &(), _: Boot, _: Vec<u8>) -> Self {
            Self
        }

        fn step(&mut self, _: Time, _: Input<Self>, _: &mut Outbox<Self>) {}
    }

    fn instance() -> Instance<TestReplica> {
        let clock = NodeClock::draw(0, &mut ChaCha8Rng::seed_from_u64(1));
        Instance::new(InstanceNumber(1), Incarnation(1), TestReplica, clock)
    }

    #[test]
    fn writes_share_a_flush_only_while_more_inputs_wait() {
        let mut instance = instance();
        let full = Duration::from_millis(5);
        assert_eq!(instance.sync_takes(full), full);
        assert_eq!(instance.sync_takes(full), full);
        instance.receive(Arrival::Input(Input::Start));
        for _ in 0..SHARED_SYNCS_MAX {
            assert_eq!(instance.sync_takes(full), SHARED_SYNC);
        }
        assert_eq!(instance.sync_takes(full), full, "a turn has an end");
        assert_eq!(instance.sync_takes(full), SHARED_SYNC);
    }

    #[test]
    fn writes_are_combined_up_to_the_next_visible_effect() {
        let mut instance = instance();
        let effects = [Effect::Persist(1), Effect::Compact(vec![2]), Effect::Observe(()), Effect::Persist(3)];
        instance.pending.extend(effects);
        assert_eq!(instance.next_write(), Some(Write::Append(1)));
        assert_eq!(instance.next_write(), Some(Write::Replace(vec![2])));
        assert_eq!(instance.next_write(), None);
        assert_eq!(instance.pending.len(), 2, "nothing was taken that is not written");
    }

    #[test]
    fn records_with_a_flipped_bit_are_refused_until_the_disk_reads_them_right() {
        let mut host = Host::<TestReplica>::new(NodeId::replica(1));
        host.disk.write([Write::Replace(vec![1; 50_000])]);
        host.disk.sync();
        host.set_disk_failures(vec![Failure::FlippedBits { seed: 1 }]);
        assert!(host.read_records().is_none());
        host.set_disk_failures(Vec::new());
        assert_eq!(host.read_records(), Some(vec![1; 50_000]));
    }

    #[test]
    fn records_are_refused_for_good_after_bit_rot() {
        let mut host = Host::<TestReplica>::new(NodeId::replica(1));
        host.disk.write([Write::Append(1)]);
        host.disk.sync();
        host.set_disk_failures(vec![Failure::BitRot { seed: 1 }]);
        assert!(host.read_records().is_some());
        host.set_disk_failures(Vec::new());
        assert!(host.read_records().is_none());
    }

    #[test]
    fn a_truncation_takes_the_last_record_when_it_ends() {
        let mut host = Host::<TestReplica>::new(NodeId::replica(1));
        host.set_disk_failures(vec![Failure::Truncation { bytes: 7 }]);
        host.disk.write([Write::Append(1), Write::Append(2)]);
        host.disk.sync();
        host.set_disk_failures(Vec::new());
        assert_eq!(host.disk.records(), [1]);
    }
}
