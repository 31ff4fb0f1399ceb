//! The oracle of Viewstamped Replication. It derives from the replicas' logs what is committed, and ignores what replicas claim.
//!
//! | | rule | anomaly |
//! |---|---|---|
//! | I1 | Only the replica whose turn it is acts as primary of a view. | `two-primaries` |
//! | I1 | A primary that answers a read from its own state has all that was applied before. | `stale-answer` |
//! | I2 | A replica takes part in no view before the latest one it has entered, not even after a restart. | `view-regressed` |
//! | I3 | All replicas apply the same command in a slot. What was durable is not lost. | `divergent-state`, `forgotten` |
//! | I4 | A view has one log. All later views keep what was committed in it. | `two-values`, `forgotten` |
//! | I6 | A replica commits or applies an entry after a quorum has it in one view. | `not-replicated` |
//! | I6 | A view starts after a quorum has reported to its primary. | `broken-succession` |
//! | I6 | An epoch starts once, after the change of members is committed. Its members form its quorums. | `broken-succession`, `not-replicated` |
//! | I7 | An answered request had been executed. | `not-replicated` |
//! | I8 | A write takes effect in one slot. | `applied-twice` |
//! | I10 | Without a fault, every running replica catches up. | `divergent-state` |
//! | I11 | A view starts with the newest log that was reported. | `broken-succession` |
//! | I11 | A replica reports the log that it has: v' <= v and k <= n. | `forgotten`, `out-of-turn` |
//! | I11 | A replica that recovers, or is not a member, does not take part. | `out-of-turn` |
//! | I12 | Slots are applied in order, without gaps. | `hole` |
//! | I16 | A replica leaves its view only if a quorum votes for a later one. | `out-of-turn` |
//! | I16 | Without a fault, views do not change again and again. | `view-churn` |
//! | I17 | After a restart, a replica has everything that was durable. | `forgotten` |
//! | I19 | All answers to a write are equal. | `answers-differ` |

mod commits;
mod epochs;
mod logs;
mod reads;
mod reports;

use std::collections::{BTreeMap, BTreeSet};

use contract::log_checker::RunFacts;
use contract::oracle::{Findings, Oracle};
use histories::{Anomaly, AnomalyKind};
use record::results::InvolvedNodes;
use replication::group::{CommandId, Epoch, Members, Response};
use replication::service::kv::{Answer, KeyValue};
use replication::service::{Digest, Outcome};
use replication::{ClientId, EventLine, NodeId};
use systems::Slot;
use systems::vr::event::Logged;
use systems::vr::{Config, Event, Node, Nonce, Report, Role, View};

use self::epochs::Started;
use self::logs::{Entry, Logs, Snapshot};
use self::reads::Reads;
use super::applied_log::{Applied, AppliedLog};
use super::elections::Elections;
use super::instance::Instance;
use super::latest_views::LatestViews;
use super::requests::Requests;
use super::view_change_votes::ViewChangeVotes;
use super::view_changes::ViewChanges;
use super::votes::Proposal;

/// Judges one group.
#[derive(Debug, Clone)]
pub struct VrOracle {
    findings: Findings,
    /// All epochs that a replica has entered.
    epochs: BTreeMap<Epoch, Started>,
    views: LatestViews<View>,
    view_change_votes: ViewChangeVotes<View>,
    /// The reports to the primary of each view.
    reports: BTreeMap<View, BTreeMap<NodeId, Report>>,
    elections: Elections<View>,
    /// Recovering replicas, with the nonce of the last attempt.
    recovering: BTreeMap<NodeId, Nonce>,
    /// Replicas that are not members of their epoch.
    outside: BTreeSet<NodeId>,
    logs: Logs,
    /// The last committed entry, with the first view in which it was committed.
    committed: Option<Proposal<View>>,
    applied: AppliedLog<View>,
    requests: Requests<Slot>,
    reads: Reads,
    view_changes: ViewChanges<View>,
}

impl VrOracle {
    /// An oracle for the group of `config`.
    pub fn new(config: &Config) -> Self {
        let members = Members::new(config.members.iter().copied());
        Self {
            findings: Findings::default(),
            views: LatestViews::new("view", "entered"),
            view_change_votes: ViewChangeVotes::new("view"),
            reports: BTreeMap::new(),
            elections: Elections::new("view", "sent it a DOVIEWCHANGE"),
            recovering: BTreeMap::new(),
            outside: BTreeSet::new(),
            logs: Logs::default(),
            committed: None,
            applied: AppliedLog::new("view", &members),
            requests: Requests::new("slot"),
            reads: Reads::default(),
            view_changes: ViewChanges::new("views", 0),
            epochs: BTreeMap::from([(Epoch::FIRST, Started { members, after: Entry::default() })]),
        }
    }

    fn observe(&mut self, line: &EventLine<Event>) {
        let node = line.node;
        let instance = Instance::of(line);
        match &line.event {
            Event::Started { view, log_view, op, prefix, snapshot, digest, .. } => {
                self.restart(node, *view, *log_view, Entry { slot: *op, prefix: *prefix });
                self.restore(instance, *snapshot, *digest);
            }
            Event::Recovering { nonce } => {
                self.recovering.insert(node, *nonce);
            }
            Event::Recovered { nonce, .. } => self.finish_recovery(instance, *nonce),
            Event::Outside { .. } => {
                self.outside.insert(node);
            }
            Event::EpochBegan { view, members, op, prefix, .. } => {
                self.enter_epoch(node, *view, members, Entry { slot: *op, prefix: *prefix });
            }
            Event::Suspected { view } => {
                self.take_part(node, "voted for another view");
                self.view_change_votes.vote(node, *view);
            }
            Event::ViewEntered { view } => self.enter_view(node, *view),
            Event::Reported { view, report } => self.report(node, *view, *report),
            Event::LogChosen { view, reports, from } => self.choose_log(node, *view, reports, *from),
            Event::SnapshotInstalled { base, digest } => {
                let base = Entry { slot: base.op, prefix: base.prefix };
                self.logs.receive_snapshot(node, Snapshot { base, state: *digest });
            }
            Event::Installed { view, role, after, entries } => {
                self.install(instance, *view, *role, *after, entries);
            }
            Event::Normal { .. } => self.take_part(node, "became normal"),
            Event::Appended { view, after, entries } => self.append(node, *view, *after, entries),
            Event::Prepared { view, through } => self.confirm(node, *view, *through),
            Event::Committed { view, op } => {
                self.act_as_primary(node, *view);
                self.take_part(node, "committed an entry");
                self.applied.votes.use_chosen(node, *op, None, "committed", &mut self.findings);
            }
            Event::Executed { view, op, role, client, number, outcome, digest } => {
                let request = CommandId { client: *client, number: *number };
                self.requests.execute(line, *op, request, *outcome);
                if *role == Role::Primary {
                    self.act_as_primary(node, *view);
                    self.reads.apply(node, *view, *op);
                }
                let value = self.logs.prefix(node, *op);
                let applied = Applied { by: instance, slot: *op, value, state: *digest };
                self.applied.apply(applied, &mut self.findings);
            }
            Event::ReadLocally { view, op, client, number } => {
                let request = CommandId { client: *client, number: *number };
                self.requests.execute(line, *op, request, Outcome::Before);
                self.answer_read(node, *view, request, *op);
            }
            Event::Checkpointed { op, .. } => self.applied.persist(instance, *op),
            Event::HandedOver { .. }
            | Event::Transferring { .. }
            | Event::FellSilent { .. }
            | Event::Ignored { .. }
            | Event::Halted { .. } => {}
        }
    }

    /// `node` started in `view`, with a log that ends with `last` and belongs to `log_view`.
    fn restart(&mut self, node: NodeId, view: View, log_view: View, last: Entry) {
        self.views.reach(node, view, "restarted in", &mut self.findings);
        if view < log_view {
            let sentence =
                format!("{node} restarted in view {view} with the log of view {log_view}, a later one");
            self.findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        }
        self.recovering.remove(&node);
        self.outside.remove(&node);
        self.view_change_votes.vote(node, view);
        self.logs.start(node, log_view, last, &mut self.findings);
        self.count_entries(node, log_view, Slot::ZERO);
    }

    /// An instance started with the `state` after `slot`.
    fn restore(&mut self, instance: Instance, slot: Slot, state: Digest) {
        if self.applied.highest < slot {
            self.requests.execute_unlogged(self.findings.now());
        }
        self.count_unlogged(instance.node, slot);
        self.applied.start(instance, slot, state, &mut self.findings);
    }

    /// An instance has finished its recovery with the answers to the attempt `nonce`.
    fn finish_recovery(&mut self, Instance { node, incarnation }: Instance, nonce: Nonce) {
        let expected = self.recovering.remove(&node);
        if expected != Some(nonce) || nonce.incarnation != incarnation {
            let sentence = format!("{node} recovered with answers that belong to an earlier attempt");
            self.findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        }
    }

    /// `node` left its view for `view`.
    fn enter_view(&mut self, node: NodeId, view: View) {
        self.take_part(node, "entered a view");
        self.views.reach(node, view, "entered", &mut self.findings);
        if let Some(epoch) = self.epochs.get(&view.epoch) {
            self.view_change_votes.enter(node, view, &epoch.members, &mut self.findings);
        }
        self.view_changes.start(self.findings.now(), view);
    }

    /// `instance` has the log of `view` from now on: `entries` replace what followed `after`.
    fn install(&mut self, instance: Instance, view: View, role: Role, after: Slot, entries: &[Logged]) {
        let node = instance.node;
        self.views.reach(node, view, "installed the log of", &mut self.findings);
        self.take_part(node, "installed a log");
        self.view_change_votes.vote(node, view);
        if let Some(Snapshot { base, state }) = self.logs.snapshot(node) {
            self.applied.install(instance, base.slot, state, &mut self.findings);
        }
        if role == Role::Primary {
            self.act_as_primary(node, view);
            self.start_view(node, view);
        }
        self.logs.install(node, view, after, entries, &mut self.findings);
        self.compare_with_committed(node, view);
        self.count_proposals(node, after, entries);
        self.count_entries(node, view, Slot::ZERO);
    }

    /// `node` starts `view` as its primary. The first view of a later epoch follows from the membership change and needs no reports.
    fn start_view(&mut self, node: NodeId, view: View) {
        let is_elected = view == View::FIRST || view != View::first_of(view.epoch);
        if is_elected && let Some(epoch) = self.epochs.get(&view.epoch) {
            self.elections.lead(view, node, &epoch.members, &mut self.findings);
        }
    }

    fn append(&mut self, node: NodeId, view: View, after: Slot, entries: &[Logged]) {
        self.views.reach(node, view, "appended entries of", &mut self.findings);
        self.take_part(node, "appended entries");
        self.logs.append(node, view, after, entries, &mut self.findings);
        self.count_proposals(node, after, entries);
        self.count_entries(node, view, after);
    }

    /// `node` told the primary of `view` that it has all entries through slot `through` (PREPAREOK).
    fn confirm(&mut self, node: NodeId, view: View, through: Slot) {
        self.views.reach(node, view, "confirmed entries of", &mut self.findings);
        self.take_part(node, "confirmed entries");
        let last = self.logs.last(node);
        if last < through {
            let sentence = format!(
                "{node} confirmed all entries through slot {through} although its log ended at slot {last}"
            );
            self.findings.add(AnomalyKind::Hole, [node], sentence);
        }
    }

    /// `node` did what only the primary of `view` may do.
    fn act_as_primary(&mut self, node: NodeId, view: View) {
        let Some(primary) = self.epochs.get(&view.epoch).map(|epoch| epoch.members.primary_of(view)) else {
            let epoch = view.epoch;
            let sentence = format!("{node} acted as primary of view {view} before epoch {epoch} had started");
            return self.findings.add(AnomalyKind::BrokenSuccession, [node], sentence);
        };
        if node != primary {
            let sentence = format!("{node} acted as primary of view {view}, whose primary is {primary}");
            self.findings.add(AnomalyKind::TwoPrimaries, [node, primary], sentence);
        }
    }

    /// A replica must not take part while it recovers, or is not a member. `action` continues the sentence "n1 ..": `confirmed entries`.
    fn take_part(&mut self, node: NodeId, action: &str) {
        if self.recovering.contains_key(&node) {
            let sentence = format!("{node} {action} before it had finished its recovery");
            self.findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        }
        if self.outside.contains(&node) {
            let sentence = format!("{node} {action} although it is not a member of its epoch");
            self.findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        }
    }
}

impl Oracle<Node<KeyValue>> for VrOracle {
    fn note(&mut self, line: &EventLine<Event>) {
        self.findings.advance_to(line.t);
        self.observe(line);
        self.reads.finish_event(line.node);
        if let Some(passed) = self.applied.finish_event(line.t, line.node) {
            self.logs.remove_before(passed);
        }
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
        anomalies.extend(self.applied.catch_up.conclude(run_facts));
        anomalies.extend(self.view_changes.conclude(run_facts));
        anomalies
    }
}
