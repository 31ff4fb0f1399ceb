//! What follows the load: the final write, the final reads, the comparison of the replicas, and the kill of the primary.
//!
//! A cluster that does not recover is waited for once. If it has refused the final write, each node is still
//! asked for the final reads, because a wrong answer matters more than the downtime.

use std::io;
use std::time::Duration;

use contract::ReplicaStates;
use contract::observations::{AppliedIndexes, FinalPhase, FinalReads, PrimaryKill, SilentNodes, StuckTask};
use contract::replica_states::REPLICA_STATES_EVENT;
use histories::{Function, Key, Outcome, Process};
use nemesis_policy::FaultFamily;
use record::fault::FaultRecord;
use record::text::duration::nanos;
use replication::NodeId;

use super::faults::{FaultContext, FinalKill};
use super::final_answers::FinalAnswers;
use super::final_reads::Reads;
use super::{Interpreter, TICK};
use crate::generator::Generator;
use crate::runner::progress::Phase;
use crate::workload::Recovered;
use crate::workload::custom::File;

/// The most rounds of reads after the time to recover. A broken queue answers every round, and never becomes empty.
const LAST_ROUNDS_MAX: usize = 200;

/// A system that has lost its data permanently is asked for this share of the time in which others must recover.
const LOST_DATA_WAIT_DIVISOR: u32 = 3;

/// The longest pause before a node that has not answered the last operations is asked again.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(2);

impl Interpreter<'_> {
    pub(super) fn final_phase(&mut self, load: &dyn Generator) -> io::Result<FinalPhase> {
        self.phase = Phase::LastReads;
        let definition = self.test.workload.definition();
        let must_accept_writes = self.excuse().is_none();
        let written = if must_accept_writes { self.write_in_each_workload()? } else { None };
        let refuses_writes = written.is_some_and(|write| !write.accepted);
        if !refuses_writes && let Some(generator) = load.session_check(self.test.recovery) {
            // If the system does not answer, the final reads report that.
            self.run_to_end(generator)?;
        }
        let keys = std::mem::take(&mut self.touched).keys;
        if let Some(custom) = &self.test.own {
            self.settle(custom.file());
        }
        let reads = Reads::after(self.test, &keys);
        let mut healed = if refuses_writes && self.events.is_none() {
            self.read_without_waiting(reads.clone())?
        } else {
            self.read_until_consistent(&reads)?
        };
        let is_unavailable = refuses_writes || (!healed.unread.is_empty());
        let equal_nodes = self.equal_nodes();
        let silent_nodes =
            if healed.unread.is_empty() { self.reach_all(&equal_nodes, &reads)? } else { None };
        self.final_answers = None;
        self.run_final_generator(load, &mut healed)?;
        let applied_indexes = (definition.recovered == Recovered::Level).then(|| self.await_convergence());
        let has_whole_objects = !matches!(
            definition.recovered,
            Recovered::Answers(Function::Acquire | Function::Txn) | Recovered::Settled
        );
        let copies = if has_whole_objects && self.observations.stopped_early.is_none() && !is_unavailable {
            self.copies(&keys)?
        } else {
            None
        };
        let is_gone = !healed.unread.is_empty() && self.excuse().is_some();
        let is_changing = self.observations.stuck_task.is_some();
        let may_kill = !self.test.has_outage() && !self.test.choices.without.contains(FaultFamily::Kill);
        let primary_killed = if is_gone || is_unavailable || is_changing || !may_kill {
            PrimaryKill::Spared
        } else {
            self.kill_primary(reads, load)?
        };
        let excuse = self.excuse();
        Ok(FinalPhase {
            written,
            healed,
            equal_nodes,
            silent_nodes,
            primary_killed,
            applied_indexes,
            copies,
            excuse,
        })
    }

    /// Why the system need not answer. A task that is stuck has a verdict of its own, and may have left it without a quorum.
    fn excuse(&mut self) -> Option<String> {
        match &self.observations.stuck_task {
            Some(StuckTask { task, .. }) => {
                Some(format!("{} has not completed the task {}", task.node, task.task))
            }
            None => self.context.world.excuse(),
        }
    }

    /// The replicas of a system whose manifest does not say how to find a primary. The cluster takes each of them for one.
    fn equal_nodes(&mut self) -> Vec<NodeId> {
        if self.test.system.manifest().is_none() {
            return Vec::new();
        }
        let cluster = self.context.world.cluster();
        let mut replicas = cluster.roster().replicas.clone();
        replicas.retain(|node| !self.faults.lost_nodes().contains(node));
        let primaries = cluster.cluster_state().primaries;
        if replicas.iter().all(|node| primaries.contains_key(node)) { replicas } else { Vec::new() }
    }

    /// Repeats the last operations of a workload whose nodes must converge, until each of `equal_nodes` has answered them. Returns the
    /// replicas that have not.
    fn reach_all(&mut self, equal_nodes: &[NodeId], reads: &Reads) -> io::Result<Option<SilentNodes>> {
        let can_reach_all = self.test.nodes.get() <= self.processes.size();
        let converges = self.test.own.as_ref().is_some_and(|custom| custom.file().converges());
        let begin = self.now();
        let mut pause = Duration::ZERO;
        let mut were_asked = self.final_answers.as_mut().is_some_and(FinalAnswers::take_failure);
        while converges && can_reach_all && !self.silent(equal_nodes).is_empty() && self.should_retry(begin) {
            self.sleep(pause);
            self.replace_clients();
            self.read_all(reads.clone())?;
            were_asked = self.final_answers.as_mut().is_some_and(FinalAnswers::take_failure);
            if !were_asked {
                break;
            }
            pause = (2 * pause).clamp(TICK, RETRY_PAUSE_MAX);
        }
        let mut nodes = self.silent(&self.test.roster().replicas);
        nodes.retain(|node| !self.faults.lost_nodes().contains(node));
        Ok((!nodes.is_empty()).then_some(SilentNodes { nodes, were_asked }))
    }

    fn silent(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        self.final_answers.as_ref().map(|answers| answers.silent(nodes)).unwrap_or_default()
    }

    /// Replaces all clients by new ones, which are spread over the nodes. A client that was refused may have moved to another node.
    pub(super) fn replace_clients(&mut self) {
        self.processes.align().into_iter().for_each(|retired| self.context.world.retire(retired));
        for process in self.processes.all_free(self.now()) {
            self.context.world.retire(process);
            self.processes.replace(process);
        }
    }

    pub(super) fn sleep(&mut self, span: Duration) {
        let until = self.now() + span;
        while self.now() < until && !self.is_interrupted() {
            self.progress.tick(self.phase, self.now(), self.tally, &self.faults);
            self.idle(until);
        }
    }

    /// Reads what each replica holds by itself, and records where they differ.
    fn copies(&mut self, keys: &[Key]) -> io::Result<Option<ReplicaStates>> {
        let is_excused = self.excuse().is_some();
        let FaultContext { world, recorder } = &mut self.context;
        let copies = (!is_excused).then(|| world.copies(keys, self.test.recovery)).flatten();
        if let Some(copies) = &copies {
            recorder.note(
                nanos(world.now()),
                REPLICA_STATES_EVENT,
                &serde_json::to_value(copies.only_differing())?,
            )?;
        }
        Ok(copies)
    }

    /// Waits until a system may have caught up, and prepares the clients for the last operations of a custom workload.
    fn settle(&mut self, file: &File) {
        self.sleep(file.settle);
        // The final reads of a mix are not meant for every node.
        self.final_answers = file.mix().is_none().then(FinalAnswers::default);
        self.processes.align().into_iter().for_each(|retired| self.context.world.retire(retired));
    }

    /// Waits until all nodes have applied the same number of log positions, at most for the recovery time.
    fn await_convergence(&mut self) -> AppliedIndexes {
        let begin = self.now();
        loop {
            let applied_indexes =
                AppliedIndexes { applied: self.context.world.applied(), waited: self.since(begin) };
            if applied_indexes.converged()
                || self.test.recovery <= applied_indexes.waited
                || self.is_interrupted()
            {
                return applied_indexes;
            }
            self.idle(Duration::MAX);
        }
    }

    /// Waits until the replicas are ready, at most for the recovery time. One that is still starting cannot replace the primary.
    fn await_starting_replicas(&mut self) {
        let begin = self.now();
        while !self.context.world.cluster().cluster_state().starting.is_empty() && self.should_retry(begin) {
            self.sleep(TICK);
        }
    }

    fn kill_primary(&mut self, reads: Reads, load: &dyn Generator) -> io::Result<PrimaryKill> {
        // Without a read afterwards the kill would show nothing.
        if reads.are_answered() || self.context.world.cluster().roster().spares == 0 {
            return Ok(PrimaryKill::Spared);
        }
        // The nodes that the system can spare may have refused to start.
        if self.faults.so_far().iter().any(FaultRecord::corrupts_data) {
            return Ok(PrimaryKill::Spared);
        }
        self.await_starting_replicas();
        if self.must_stop() {
            return Ok(PrimaryKill::NotReached);
        }
        self.phase = Phase::AfterPrimary;
        let kill = self.faults.kill_primary(&mut self.context, self.test.recovery)?;
        if kill == FinalKill::Done {
            let mut after_kill = self.read_until_consistent(&reads)?;
            self.run_final_generator(load, &mut after_kill)?;
            Ok(PrimaryKill::Killed(after_kill))
        } else if self.context.world.interrupted() {
            self.observations.interrupted = true;
            Ok(PrimaryKill::NotReached)
        } else if kill == FinalKill::OutsidePromise {
            Ok(PrimaryKill::Spared)
        } else if self.test.system.manifest().is_some()
            && self.context.world.cluster().cluster_state().primaries.is_empty()
        {
            Ok(PrimaryKill::NoneKnown)
        } else {
            Ok(PrimaryKill::NoneExpendable)
        }
    }

    /// Whether a system that has been silent since `begin` gets more time. One that says that it can never answer again gets a share of the
    /// recovery time, because some bugs let it answer with an empty state.
    pub(super) fn should_retry(&mut self, begin: Duration) -> bool {
        self.should_retry_within(begin, self.test.recovery)
    }

    pub(super) fn should_retry_within(&mut self, begin: Duration, bound: Duration) -> bool {
        let silence = self.since(begin);
        silence < bound
            && (silence < bound / LOST_DATA_WAIT_DIVISOR || self.excuse().is_none())
            && !self.must_stop()
    }

    /// Whether a system whose time to recover is over gets a last attempt at each node.
    pub(super) fn must_ask_every_node(&mut self) -> bool {
        self.leaders.is_some() && self.excuse().is_none() && !self.must_stop()
    }

    /// Repeats `reads` until all are answered, at most for the recovery time.
    pub(super) fn read_all(&mut self, mut reads: Reads) -> io::Result<FinalReads> {
        let begin = self.now();
        while !reads.are_answered() && self.should_retry(begin) {
            self.issue_reads(&mut reads)?;
            let mut refused = Vec::new();
            self.wait(begin + self.test.recovery, |read, end| {
                reads.learn(read, end);
                if !matches!(end.outcome, Outcome::Ok(_)) {
                    refused.push(end.process);
                }
            })?;
            // A node without a leader may refuse at once, thousands of times a second. Built-in clients pause by themselves.
            if self.test.system.manifest().is_some() {
                let until = self.now() + TICK;
                refused.into_iter().for_each(|process| self.processes.rest_client_of(process, until));
            }
        }
        let mut took = self.since(begin);
        while self.awaits_clients() {
            self.wait(Duration::MAX, |read, end| reads.learn(read, end))?;
        }
        if !reads.are_answered() && self.must_ask_every_node() {
            self.read_from_each_node(&mut reads)?;
            took = self.since(begin);
        }
        Ok(FinalReads { begin, took, unread: reads.into_unread() })
    }

    fn read_without_waiting(&mut self, mut reads: Reads) -> io::Result<FinalReads> {
        let begin = self.now();
        self.read_from_each_node(&mut reads)?;
        Ok(FinalReads { begin, took: self.since(begin), unread: reads.into_unread() })
    }

    /// Lets the clients do `reads` together, until every node has failed one since the last answer. Each round asks a further
    /// node, so that takes at most as many rounds as there are nodes.
    fn read_from_each_node(&mut self, reads: &mut Reads) -> io::Result<()> {
        let mut failed_rounds = 0;
        let mut failed = Vec::new();
        for _ in 0..LAST_ROUNDS_MAX {
            let has_asked_all = failed_rounds >= self.nodes_to_ask() || self.cover_all_nodes(&failed);
            if reads.are_answered() || has_asked_all || self.must_stop() {
                break;
            }
            self.processes.end_rests();
            self.prefer_unasked_nodes(&failed);
            failed.extend(self.issue_reads(reads)?);
            let mut has_answer = false;
            while self.awaits_clients() {
                self.wait(Duration::MAX, |read, end| {
                    reads.learn(read, end);
                    has_answer |= matches!(end.outcome, Outcome::Ok(_));
                })?;
            }
            if has_answer {
                failed_rounds = 0;
                failed.clear();
            } else {
                failed_rounds += 1;
            }
        }
        Ok(())
    }

    /// Gives one of `reads` to each free client, and returns the processes that got one.
    pub(super) fn issue_reads(&mut self, reads: &mut Reads) -> io::Result<Vec<Process>> {
        for release in reads.take_releases() {
            self.invoke(release)?;
        }
        let mut readers = Vec::new();
        for process in self.processes.all_free(self.now()) {
            if self.faults.pause().includes(process) {
                continue;
            }
            if let Some(read) = reads.take(process, self.processes.client_index(process)) {
                self.invoke(read)?;
                readers.push(process);
            }
        }
        Ok(readers)
    }
}
