//! The oracle of the Paxos log. It counts promises and acceptances itself, and ignores what nodes claim to be chosen.
//!
//! | | rule | anomaly |
//! |---|---|---|
//! | I1 | Only one incarnation of the node that a ballot names acts as its leader. | `two-primaries` |
//! | I1 | A read without a slot is not stale. | `stale-answer` |
//! | I2 | A node accepts nothing in a ballot below its promise, not even after a restart. Its round only rises until it restarts. | `view-regressed` |
//! | I3 | All nodes apply the same value in a slot. What was durable is not lost. | `divergent-state`, `forgotten` |
//! | I4, I5 | A ballot has one value for a slot. All later ballots keep a chosen value. | `two-values` |
//! | I6 | A leader proposes after a quorum has promised its ballot. | `broken-succession` |
//! | I6 | A node applies a slot after a quorum has accepted it in one ballot. | `not-replicated` |
//! | I7 | An answered request had been applied. | `not-replicated` |
//! | I8 | A write takes effect in one slot. | `applied-twice` |
//! | I10 | Without a fault, every running node catches up. | `divergent-state` |
//! | I12 | Slots are applied in order, without gaps. | `hole` |
//! | I15 | A node accepts only what was proposed. | `invented` |
//! | I16 | Without a fault, the leader does not change again and again. | `view-churn` |
//! | I16 | A follower begins a round only if a quorum misses the leader. | `out-of-turn` |
//! | I17 | After a restart, a node has everything that was durable. | `forgotten` |
//! | I18 | The number of messages per slot, read and heartbeat is limited. | `chatter` |
//! | I19 | All answers to a write are equal. | `answers-differ` |

mod message_budget;
mod reads;

use std::time::Duration;

use contract::log_checker::RunFacts;
use contract::oracle::{Findings, Oracle};
use histories::{Anomaly, AnomalyKind};
use record::results::InvolvedNodes;
use replication::group::{CommandId, Members, Response};
use replication::service::kv::Answer;
use replication::service::{Digest, Outcome};
use replication::{ClientId, EventLine, NodeId};
use systems::Slot;
use systems::paxos::{Ballot, Cause, Config, Event, Node, Role, Round};

use self::reads::Reads;
use super::applied_log::{Applied, AppliedLog};
use super::elections::Elections;
use super::instance::Instance;
use super::latest_views::LatestViews;
use super::leaders::Leaders;
use super::requests::Requests;
use super::view_change_votes::ViewChangeVotes;
use super::view_changes::ViewChanges;
use super::votes::Proposal;

/// Judges one cluster.
#[derive(Debug, Clone)]
pub struct PaxosOracle {
    voters: Members,
    pre_vote: bool,
    beat_interval: Duration,
    findings: Findings,
    leaders: Leaders<Ballot>,
    promises: LatestViews<Ballot>,
    rounds: LatestViews<Round>,
    elections: Elections<Ballot>,
    log: AppliedLog<Ballot>,
    requests: Requests<Slot>,
    reads: Reads,
    round_votes: ViewChangeVotes<Round>,
    leader_changes: ViewChanges<Round>,
}

impl PaxosOracle {
    /// An oracle for the cluster of `config`.
    pub fn new(config: &Config) -> Self {
        let voters = Members::new(config.members.iter().copied());
        Self {
            findings: Findings::default(),
            leaders: Leaders::new("leader of ballot"),
            promises: LatestViews::new("ballot", "promised"),
            rounds: LatestViews::new("round", "reached"),
            elections: Elections::new("ballot", "promised it"),
            log: AppliedLog::new("ballot", &voters),
            requests: Requests::new("slot"),
            reads: Reads::default(),
            pre_vote: config.pre_vote,
            round_votes: ViewChangeVotes::new("round"),
            leader_changes: ViewChanges::new("rounds", 0),
            beat_interval: config.beat_interval,
            voters,
        }
    }

    fn observe(&mut self, line: &EventLine<Event>) {
        let t = line.t;
        let node = line.node;
        let instance = Instance::of(line);
        match &line.event {
            Event::Started { promised, committed, digest, .. } => {
                self.rounds.forget(node);
                match promised {
                    Some(ballot) => self.promise(node, *ballot, "restarted in"),
                    None => self.promises.restart_without(node, &mut self.findings),
                }
                if self.log.highest < *committed {
                    self.requests.execute_unlogged(t);
                }
                self.log.votes.count_unlogged(node, *committed, &self.voters);
                self.log.start(instance, *committed, *digest, &mut self.findings);
            }
            Event::Rotated { round, cause, .. } => {
                self.rounds.reach(node, *round, "went to", &mut self.findings);
                match cause {
                    Cause::Timeout if self.pre_vote => {
                        self.round_votes.enter(node, *round, &self.voters, &mut self.findings);
                        self.leader_changes.start(t, *round);
                    }
                    Cause::Timeout | Cause::NoQuorum => self.leader_changes.start(t, *round),
                    Cause::Larger | Cause::TurnOver | Cause::Behind => {}
                }
            }
            Event::Suspected { round } => self.round_votes.vote(node, *round),
            Event::Promised { ballot, .. } => self.promise(node, *ballot, "promised"),
            Event::Preparing { ballot } => self.lead(instance, *ballot),
            Event::TookOver { ballot, quorum, .. } => {
                self.elections.claim(*ballot, node, quorum, &mut self.findings);
            }
            Event::Proposed { ballot, first, values } => self.propose(instance, *ballot, *first, values),
            Event::Accepted { ballot, first, values } => self.accept(node, *ballot, *first, values),
            Event::Learned { first, values, .. } => {
                let after = first.plus(values.len());
                self.log.persist(instance, Slot(after.0.saturating_sub(1)));
            }
            Event::Applied { slot, value, command, outcome, digest, role, .. } => {
                if *role == Role::Leader {
                    self.reads.apply(*slot);
                }
                if let (Some(command), Some(outcome)) = (command, outcome) {
                    self.requests.execute(line, *slot, *command, *outcome);
                }
                let applied = Applied { by: instance, slot: *slot, value: Some(*value), state: *digest };
                self.log.apply(applied, &mut self.findings);
            }
            Event::ReadAsked { command } => self.reads.arrive(node, *command),
            Event::ReadAnswered { command, after } => {
                self.requests.execute(line, *after, *command, Outcome::Before);
                self.reads.answer(node, *command, *after, &mut self.findings);
            }
            Event::Installed { through, digest, .. } => {
                self.log.install(instance, *through, *digest, &mut self.findings);
            }
            Event::Compacted { through, .. } => self.log.persist(instance, *through),
            Event::SteppedDown { .. } | Event::Ignored { .. } | Event::Halted { .. } => {}
        }
    }

    /// `node` accepts nothing in earlier ballots from now on.
    fn promise(&mut self, node: NodeId, ballot: Ballot, action: &str) {
        self.promises.reach(node, ballot, action, &mut self.findings);
        self.elections.vote(ballot, node);
    }

    /// `instance` did what only the leader of `ballot` may do.
    fn lead(&mut self, instance: Instance, ballot: Ballot) {
        let node = instance.node;
        if ballot.node != node {
            let sentence =
                format!("{node} acted as leader of ballot {ballot}, which belongs to {}", ballot.node);
            self.findings.add(AnomalyKind::TwoPrimaries, [node, ballot.node], sentence);
        }
        self.leaders.act(ballot, instance, &mut self.findings);
    }

    fn propose(&mut self, instance: Instance, ballot: Ballot, first: Slot, values: &[Digest]) {
        self.lead(instance, ballot);
        self.elections.lead(ballot, instance.node, &self.voters, &mut self.findings);
        for proposal in proposals(ballot, first, values) {
            self.log.votes.propose(instance.node, proposal, &mut self.findings);
        }
    }

    fn accept(&mut self, node: NodeId, ballot: Ballot, first: Slot, values: &[Digest]) {
        self.promise(node, ballot, "accepted a value in");
        for proposal in proposals(ballot, first, values) {
            if !self.log.votes.is_proposed(proposal) {
                let slot = proposal.slot;
                let sentence = format!(
                    "{node} accepted a value for slot {slot} in ballot {ballot} that {} had not proposed",
                    ballot.node
                );
                self.findings.add(AnomalyKind::Invented, [node, ballot.node], sentence);
            }
            self.log.votes.accept(node, proposal, &self.voters, &mut self.findings);
        }
    }
}

impl Oracle<Node> for PaxosOracle {
    fn note(&mut self, line: &EventLine<Event>) {
        self.findings.advance_to(line.t);
        self.observe(line);
        self.log.finish_event(line.t, line.node);
    }

    fn answer(&mut self, t: u64, from: NodeId, client: ClientId, response: &Response<Answer>) {
        self.findings.advance_to(t);
        if let Response::Answered { number, answer } = response {
            let request = CommandId { client, number: *number };
            self.requests.answer(from, request, answer, &mut self.findings);
        }
    }

    fn involved_nodes(&self, run_facts: &RunFacts<'_>) -> Vec<InvolvedNodes> {
        self.findings.involved_nodes(run_facts)
    }

    fn conclude(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly> {
        let mut anomalies = self.findings.anomalies(run_facts);
        anomalies.extend(self.requests.conclude(run_facts));
        anomalies.extend(self.log.catch_up.conclude(run_facts));
        anomalies.extend(self.leader_changes.conclude(run_facts));
        anomalies.extend(self.chatter(run_facts));
        anomalies
    }
}

/// The values for consecutive slots, from `first` on.
fn proposals(view: Ballot, first: Slot, values: &[Digest]) -> impl Iterator<Item = Proposal<Ballot>> {
    first.run(values.len()).zip(values).map(move |(slot, value)| Proposal { view, slot, value: *value })
}
