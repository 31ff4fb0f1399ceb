//! What clients do under `churn`, whose load is [`Pacing::AroundFailovers`]: from the first partition on, they place single operations.
//!
//! A protocol's rules decide close cases, such as two logs that differ by one entry. Under a steady load, each primary appends so many
//! entries that no case is close. So the connected nodes get one write at a time, and the turn ends after a few. Operations that could
//! not begin while the primary was being replaced are never made up for.
//!
//! After a refusal, the next operation goes to another connected node. So a new primary is found at once, also if nothing reports it.
//!
//! Only these operations go to the removed primary:
//!
//! * After some partitions, a few clients each send it one operation at once. The writes among those stay in a log that no majority has.
//! * After the first write of its successor, it is asked for the key of that write.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::client::node_of;
use histories::history::PRECONDITION_FAILED;
use histories::{Completion, Function, Outcome, Process};
use nemesis_policy::Pacing;
use record::fault::FaultRecord;
use replication::NodeId;
use serde_json::Value;

use super::Interpreter;
use crate::Case;
use crate::generator::{Generator, Next, Op, is_read};

/// A client that is still busy so long after a partition sends nothing to the removed primary.
const BURST_TIME_MAX: Duration = Duration::from_millis(200);

/// Each turn has one of these numbers of operations for the removed primary.
const BURST_SIZES: [u64; 5] = [0, 4, 6, 8, 12];

/// One client in so many takes no part in a burst, because its operations may block until their timeout.
const SPARE_CLIENTS_ONE_IN: u64 = 3;

/// Each turn has one of these limits for the writes in progress. Messages can overtake each other only if there are several.
const OPEN_WRITES_MAX: [usize; 4] = [1, 1, 1, 4];

/// In one turn of three, the clients wait for a few rounds of messages after the election. The new primary then replicates only old entries.
const WAITS_AFTER_ELECTION: [Duration; 3] = [Duration::ZERO, Duration::ZERO, Duration::from_millis(250)];

/// The limit for reads in progress. Without a limit, a system that has no primary could block all clients.
const OPEN_READS_MAX: usize = 3;

/// An operation delays the next ones for at most this part of the time in which the system claims to notice a silent node.
const PATIENCE_PER_DETECTOR: u32 = 3;

#[derive(Debug)]
pub(super) struct AroundFailovers {
    /// The time between two operations at the rate of the test.
    gap: Duration,
    patience: Duration,
    /// The node that has acknowledged the latest write.
    last_server: Option<NodeId>,
    /// The nodes of the active partition.
    removed: Vec<NodeId>,
    /// `None` before the first partition.
    turn: Option<Turn>,
}

/// The time since the latest partition.
#[derive(Debug)]
struct Turn {
    fault: u64,
    began: Duration,
    /// The removed node that is taken to have been the primary.
    deposed: NodeId,
    /// The operations that have yet to be sent to that node.
    burst_left: u64,
    /// Whether that node was asked for a write that it has missed.
    was_asked: bool,
    open_writes_max: usize,
    wait_after_election: Duration,
    /// All clients wait until this time.
    pause_end: Duration,
    /// The operations in progress at connected nodes.
    open: BTreeMap<Process, Placed>,
    /// Whether one of them has taken too long, and none has succeeded since. The group is then probably electing a primary.
    is_stalled: bool,
    /// The connected nodes that have refused an operation since one was served, the latest last.
    refusers: Vec<NodeId>,
    /// No operation is placed before this time.
    due: Duration,
}

#[derive(Debug, Clone, Copy)]
struct Placed {
    began: Duration,
    node: NodeId,
    is_read: bool,
}

/// What a free client does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Placement {
    /// It follows the rate of the test, because no turn has begun.
    Steady,
    AtConnected,
    /// It reads from a connected node. Writes would wait there for the next primary, and reach it all at once.
    Probe,
    /// It waits until this time, or until an operation ends.
    Later(Duration),
}

impl AroundFailovers {
    pub(super) fn if_needed(case: &Case) -> Option<Self> {
        let test = &case.test;
        let gap = Duration::try_from_secs_f64(1.0 / test.rate.get()).unwrap_or(test.time_limit);
        let patience = test.system.detector() / PATIENCE_PER_DETECTOR;
        (case.test.choices.load == Pacing::AroundFailovers)
            .then(|| Self::new(gap.min(test.time_limit), patience))
    }

    const fn new(gap: Duration, patience: Duration) -> Self {
        Self { gap, patience, last_server: None, removed: Vec::new(), turn: None }
    }

    pub(super) const fn note_server(&mut self, node: NodeId) {
        self.last_server = Some(node);
    }

    /// A removed node to ask, now that `server` has acknowledged a write. There is one for each partition.
    pub(super) fn take_deposed(&mut self, server: Option<NodeId>) -> Option<NodeId> {
        let turn = self.turn.as_mut()?;
        if turn.was_asked || server == Some(turn.deposed) {
            return None;
        }
        turn.was_asked = true;
        Some(turn.deposed)
    }

    /// Notes that the primary is still being replaced `now`.
    pub(super) fn note_failover(&mut self, now: Duration) {
        if let Some(turn) = &mut self.turn {
            turn.pause_end = now + turn.wait_after_election;
        }
    }

    /// Whether the clients still wait, although there is a new primary.
    pub(super) fn waits_after_election(&self, now: Duration) -> bool {
        self.turn.as_ref().is_some_and(|turn| now < turn.pause_end)
    }

    /// The removed primary, if the next operation belongs to its burst.
    fn take_from_burst(&mut self, now: Duration) -> Option<NodeId> {
        let turn = self.turn.as_mut()?;
        turn.burst_left = turn.burst_left.checked_sub(1)?;
        (now <= turn.began + BURST_TIME_MAX).then_some(turn.deposed)
    }

    fn next_placement(&mut self, now: Duration) -> Placement {
        let Some(turn) = &mut self.turn else { return Placement::Steady };
        let open_before = turn.open.len();
        turn.open.retain(|_, placed| now < placed.began + self.patience);
        turn.is_stalled |= turn.open.len() < open_before;
        let reads = turn.open.values().filter(|placed| placed.is_read).count();
        let is_full = OPEN_READS_MAX <= reads || turn.open_writes_max <= turn.open.len() - reads;
        match turn.open.values().map(|placed| placed.began).min() {
            Some(oldest) if is_full => Placement::Later(oldest + self.patience),
            Some(_) | None if now < turn.due => Placement::Later(turn.due),
            Some(_) | None if turn.is_stalled => Placement::Probe,
            Some(_) | None => Placement::AtConnected,
        }
    }

    /// The connected node for the next operation: the first of the `candidates` that has not refused one, or else has done so longest ago.
    fn choose_node(&self, candidates: impl Iterator<Item = NodeId>) -> Option<NodeId> {
        let refusers = &self.turn.as_ref()?.refusers;
        let connected = candidates.filter(|node| !self.removed.contains(node));
        connected.min_by_key(|node| refusers.iter().position(|refuser| refuser == node))
    }

    fn note_placed(&mut self, process: Process, node: NodeId, f: Function, now: Duration) {
        let Some(turn) = &mut self.turn else { return };
        turn.open.insert(process, Placed { began: now, node, is_read: is_read(f) });
        turn.due = now + self.gap / turn.open_writes_max as u32;
    }

    pub(super) fn note_completion(&mut self, completion: &Completion) {
        let Some(turn) = &mut self.turn else { return };
        let placed = turn.open.remove(&completion.process);
        let is_served = match &completion.outcome {
            Outcome::Ok(_) => true,
            Outcome::Fail { error, .. } => error == PRECONDITION_FAILED,
            Outcome::Info { .. } => false,
        };
        if is_served {
            turn.is_stalled = false;
            turn.refusers.clear();
        } else if let Some(placed) = placed {
            turn.refusers.retain(|node| *node != placed.node);
            turn.refusers.push(placed.node);
            // Until there is a new primary, nodes may refuse every operation at once, and the refusals would cost more than the election.
            turn.due = turn.due.max(placed.began + self.gap);
        }
    }

    fn note_cut(&mut self, cut: Option<&FaultRecord>, primary: Option<NodeId>, clients: u64) {
        let Some((cut, &first)) = cut.and_then(|cut| Some((cut, cut.nodes.first()?))) else {
            return self.removed.clear();
        };
        if self.turn.as_ref().is_some_and(|turn| turn.fault == cut.id) {
            return;
        }
        let began = Duration::from_nanos(cut.begin_ns);
        let deposed = primary.or(self.last_server).filter(|node| cut.nodes.contains(node));
        let has_lost_primary = deposed.is_some() || primary.is_none();
        let burst_size = by_time(&BURST_SIZES, began).min(clients - clients.div_ceil(SPARE_CLIENTS_ONE_IN));
        self.removed.clone_from(&cut.nodes);
        self.turn = Some(Turn {
            fault: cut.id,
            began,
            deposed: deposed.unwrap_or(first),
            burst_left: if has_lost_primary { burst_size } else { 0 },
            was_asked: false,
            open_writes_max: by_time(&OPEN_WRITES_MAX, began),
            wait_after_election: by_time(&WAITS_AFTER_ELECTION, began),
            pause_end: Duration::ZERO,
            open: BTreeMap::new(),
            is_stalled: false,
            refusers: Vec::new(),
            due: began,
        });
    }
}

/// One of the `options` for the turn that `began` then. The time decides, because the number of a fault changes when its schedule is shrunk.
fn by_time<T: Copy>(options: &[T], began: Duration) -> T {
    options[(began.as_millis() % options.len() as u128) as usize]
}

impl Interpreter<'_> {
    pub(super) fn follow_cuts(&mut self) {
        let primary = self.faults.primary().and_then(|primary| primary.latest());
        if let Some(load) = &mut self.around_failovers {
            load.note_cut(self.faults.latest_cut(), primary, self.processes.size());
        }
    }

    /// If `process` has to send an operation to the removed primary now: the process that does so, which may be its successor.
    pub(super) fn sender_to_deposed(&mut self, process: Process) -> Option<Process> {
        let now = self.now();
        let deposed = self.around_failovers.as_mut()?.take_from_burst(now)?;
        Some(self.process_at(process, deposed))
    }

    /// What the free `process` does next. Under `churn`, a successor at a connected node may do that in its place.
    pub(super) fn next_operation(&mut self, load: &mut dyn Generator, process: Process) -> (Process, Next) {
        let now = self.now();
        let placement = match &mut self.around_failovers {
            Some(turns) if now < self.test.time_limit => turns.next_placement(now),
            Some(_) | None => Placement::Steady,
        };
        let probe = match placement {
            Placement::Steady => return (process, load.next(now, process)),
            Placement::Later(due) => return (process, Next::Pending(due.min(self.test.time_limit))),
            Placement::Probe => self.probe(),
            Placement::AtConnected => None,
        };
        let process = self.connected_process(process);
        let node = self.node_of(process);
        load.hurry(now);
        let next = probe.map_or_else(|| load.next(now, process), Next::Op);
        if let (Some(turns), Next::Op(op)) = (&mut self.around_failovers, &next) {
            turns.note_placed(process, node, op.f, now);
        }
        (process, next)
    }

    /// The free `process`, or a successor of it, that talks to `node`. A client that cannot change its node stays where it is.
    fn process_at(&mut self, process: Process, node: NodeId) -> Process {
        if !self.can_move(process) || self.node_of(process) == node {
            return process;
        }
        self.move_to(process, node).unwrap_or(process)
    }

    /// The same for a connected node. A client that has to move goes to the primary, if that is known.
    fn connected_process(&mut self, process: Process) -> Process {
        let primary = self.faults.primary().and_then(|primary| primary.latest());
        let Some(turns) = &self.around_failovers else { return process };
        let replicas = self.test.roster().replicas;
        let successors = self.processes.successors(process).take(replicas.len());
        let next_nodes = successors.map(|successor| node_of(&replicas, self.processes.size(), successor));
        let preferred = [self.node_of(process)].into_iter().chain(primary.or(turns.last_server));
        let chosen = turns.choose_node(preferred.chain(next_nodes));
        chosen.map_or(process, |node| self.process_at(process, node))
    }

    /// The read of a [`Placement::Probe`]. `None` if the clients of this workload do not read.
    fn probe(&self) -> Option<Op> {
        self.primaries.as_ref()?;
        Some(Op { f: Function::Read, key: self.last_written.clone()?, value: Value::Null })
    }

    fn can_move(&self, process: Process) -> bool {
        self.displaced.is_some() && !self.lock_holders.contains(&process)
    }

    fn node_of(&self, process: Process) -> NodeId {
        node_of(&self.test.roster().replicas, self.processes.size(), process)
    }
}

#[cfg(test)]
mod tests {
    use record::text::duration::nanos;

    use super::*;

    const GAP: Duration = ms(50);
    const PATIENCE: Duration = ms(300);

    /// A turn that begins then has no burst, one write at a time, and no wait after its election.
    const PLAIN_TURN: Duration = ms(1_200);

    const fn ms(milliseconds: u64) -> Duration {
        Duration::from_millis(milliseconds)
    }

    /// The load of nine clients after the primary n1 was removed at `began`.
    fn after_cut(began: Duration) -> AroundFailovers {
        let primary = NodeId::replica(1);
        let cut = FaultRecord { nodes: vec![primary], begin_ns: nanos(began), ..FaultRecord::default() };
        let mut load = AroundFailovers::new(GAP, PATIENCE);
        assert_eq!(load.next_placement(Duration::ZERO), Placement::Steady);
        load.note_cut(Some(&cut), Some(primary), 9);
        load
    }

    fn place_write(load: &mut AroundFailovers, now: Duration) {
        assert_eq!(load.next_placement(now), Placement::AtConnected);
        load.note_placed(Process(0), NodeId::replica(2), Function::Write, now);
    }

    fn succeed(load: &mut AroundFailovers) {
        load.note_completion(&Completion { process: Process(0), outcome: Outcome::Ok(1.into()), node: None });
    }

    fn refuse(load: &mut AroundFailovers) {
        let outcome = Outcome::Fail { error: "no-primary".to_owned(), saw: None };
        load.note_completion(&Completion { process: Process(0), outcome, node: None });
    }

    #[test]
    fn the_connected_nodes_are_asked_in_turn_until_one_serves() {
        let mut load = after_cut(PLAIN_TURN);
        // Every client prefers n3, which has been the primary earlier.
        let candidates = [3, 1, 2, 3, 4].map(NodeId::replica);
        let mut asked = Vec::new();
        for _ in 0..5 {
            let node = load.choose_node(candidates.into_iter()).unwrap();
            load.note_placed(Process(0), node, Function::Write, PLAIN_TURN);
            refuse(&mut load);
            asked.push(node);
        }
        assert_eq!(asked, [3, 2, 4, 3, 2].map(NodeId::replica));
        succeed(&mut load);
        assert_eq!(load.choose_node(candidates.into_iter()), Some(NodeId::replica(3)));
    }

    #[test]
    fn a_write_waits_for_the_one_before_and_a_pause_is_not_made_up_for() {
        let mut load = after_cut(PLAIN_TURN);
        let elected = PLAIN_TURN + ms(2_000);
        place_write(&mut load, elected);
        assert_eq!(load.next_placement(elected + GAP), Placement::Later(elected + PATIENCE));
        succeed(&mut load);
        assert_eq!(load.next_placement(elected + ms(1)), Placement::Later(elected + GAP));
        place_write(&mut load, elected + GAP);
    }

    #[test]
    fn only_reads_follow_a_write_that_takes_too_long_until_an_operation_succeeds() {
        let mut load = after_cut(PLAIN_TURN);
        place_write(&mut load, PLAIN_TURN);
        assert_eq!(load.next_placement(PLAIN_TURN + PATIENCE), Placement::Probe);
        succeed(&mut load);
        assert_eq!(load.next_placement(PLAIN_TURN + PATIENCE), Placement::AtConnected);
    }

    #[test]
    fn a_turn_with_several_writes_at_a_time_keeps_to_the_rate_while_they_are_refused() {
        let began = PLAIN_TURN + ms(3);
        let mut load = after_cut(began);
        place_write(&mut load, began);
        assert_eq!(load.next_placement(began), Placement::Later(began + GAP / 4));
        refuse(&mut load);
        assert_eq!(load.next_placement(began + GAP / 4), Placement::Later(began + GAP));
    }

    #[test]
    fn a_burst_to_the_removed_primary_leaves_a_third_of_the_clients_free() {
        let began = PLAIN_TURN + ms(4);
        let mut load = after_cut(began);
        let targets = [(); 9].map(|()| load.take_from_burst(began));
        assert_eq!(targets[..6], [Some(NodeId::replica(1)); 6]);
        assert_eq!(targets[6..], [None; 3]);
    }

    #[test]
    fn in_some_turns_the_clients_still_wait_after_the_election() {
        for (began, waits) in [(PLAIN_TURN, false), (PLAIN_TURN + ms(2), true)] {
            let mut load = after_cut(began);
            load.note_failover(began + ms(500));
            assert_eq!(load.waits_after_election(began + ms(510)), waits);
            assert!(!load.waits_after_election(began + ms(800)));
        }
    }
}
