//! The oracle of the replicated state machine. It counts itself which views acceptors have chosen and which requests all members have
//! executed, and ignores what nodes conclude.
//!
//! | | rule | anomaly |
//! |---|---|---|
//! | I1 | Only the primary of a view serves clients in it. | `two-primaries` |
//! | I2 | A node promises and accepts nothing below a ballot that it has promised, not even after a restart. | `view-regressed` |
//! | I3 | All states that clients may have seen follow from each other. | `divergent-state` |
//! | I5 | A ballot proposes one view, and one view is decided for each number. | `two-values` |
//! | I7 | A client is answered after all members have executed its request with the same result. | `not-replicated` |
//! | I8 | A write takes effect once. | `applied-twice` |
//! | I9 | Members of the view before decide on a view, and its primary is one of them. | `broken-succession` |
//! | I10 | Without a fault, every running node catches up. | `divergent-state` |
//! | I14 | A view change ends after all members are in sync. | `not-replicated` |
//! | I16 | Without a fault, views do not change again and again. | `view-churn` |
//! | I19 | All answers to a write are equal. | `answers-differ` |

use std::collections::{BTreeMap, BTreeSet};

use contract::log_checker::RunFacts;
use contract::oracle::{Findings, Oracle};
use histories::{Anomaly, AnomalyKind};
use record::results::InvolvedNodes;
use replication::group::{CommandId, Response};
use replication::service::RequestNumber;
use replication::service::kv::{Answer, KeyValue};
use replication::{ClientId, EventLine, NodeId};
use systems::Slot;
use systems::paxos::Ballot;
use systems::rsm::{Config, Event, Node, Role, StateId, View, ViewNumber, Viewstamp};

use super::catch_up::CatchUp;
use super::latest_views::LatestViews;
use super::quorum::names;
use super::requests::Requests;
use super::view_changes::ViewChanges;

/// Maximum number of states seen by clients that are kept to compare later ones with.
const STATES_KEPT_MAX: usize = 1 << 16;

/// Follows the nodes of one cluster.
#[derive(Debug, Clone)]
pub struct RsmOracle {
    findings: Findings,
    promises: LatestViews<Ballot>,
    /// The decided views.
    views: BTreeMap<ViewNumber, View>,
    /// The proposed views.
    proposed: BTreeMap<(ViewNumber, Ballot), View>,
    /// The nodes that accepted each view at each ballot.
    votes: BTreeMap<(ViewNumber, Ballot), (View, BTreeSet<NodeId>)>,
    /// The state of each member when it came into sync in a view.
    synced: BTreeMap<(ViewNumber, NodeId), StateId>,
    /// The newest view that has served clients. `synced` no longer holds earlier ones.
    served: ViewNumber,
    /// The state of each member after each request that the primary has not executed yet.
    executed: BTreeMap<Viewstamp, BTreeMap<NodeId, StateId>>,
    /// Number of commands that each node had executed when it last started. It may have died before it could log the last ones.
    recovered: BTreeMap<NodeId, Slot>,
    /// The states that clients may have seen, by number of commands.
    seen: BTreeMap<Slot, StateId>,
    /// Number of commands that each node has executed.
    reached: BTreeMap<NodeId, Slot>,
    requests: Requests<Slot>,
    view_changes: ViewChanges<ViewNumber>,
    catch_up: CatchUp,
}

impl RsmOracle {
    /// An oracle for the cluster of `config`.
    pub fn new(config: &Config) -> Self {
        let first = config.nodes.first().map(|&founder| View::first(founder));
        Self {
            findings: Findings::default(),
            promises: LatestViews::new("ballot", "promised"),
            views: first.into_iter().map(|view| (view.number, view)).collect(),
            votes: BTreeMap::new(),
            synced: BTreeMap::new(),
            served: ViewNumber(0),
            executed: BTreeMap::new(),
            recovered: BTreeMap::new(),
            seen: BTreeMap::new(),
            proposed: BTreeMap::new(),
            reached: BTreeMap::new(),
            requests: Requests::new("command"),
            view_changes: ViewChanges::new("views", config.nodes.len() as u64),
            catch_up: CatchUp::new(config.nodes.iter().copied()),
        }
    }

    fn observe(&mut self, line: &EventLine<Event>) {
        let node = line.node;
        match &line.event {
            Event::Started { view, synced, state, .. } => {
                self.restart_in(node, view);
                self.synced.entry((*synced, node)).or_insert(*state);
                self.recovered.insert(node, state.executed);
                self.reached.insert(node, state.executed);
            }
            Event::Replaced { state, .. } => {
                self.reached.insert(node, state.executed);
            }
            Event::Proposed { ballot, next } => {
                self.proposed.insert((next.number, *ballot), next.clone());
            }
            Event::Promised { ballot, .. } => {
                self.promises.reach(node, *ballot, "promised", &mut self.findings);
            }
            Event::Accepted { ballot, next } => self.accept(node, *ballot, next),
            Event::Installed { view } => self.install(line.t, node, view),
            Event::Synced { view, state } => {
                self.synced.insert((*view, node), *state);
            }
            Event::Serving { view, state } => self.serve(node, *view, *state),
            Event::Executed { stamp, role, command, outcome, state, .. } => {
                self.reached.insert(node, state.executed);
                match role {
                    Role::Backup => {
                        self.executed.entry(*stamp).or_default().insert(node, *state);
                    }
                    Role::Primary => {
                        self.requests.execute(line, state.executed, *command, *outcome);
                        self.show(node, *stamp, *state);
                    }
                }
            }
            Event::Compacted { .. } | Event::Ignored { .. } | Event::Halted { .. } => {}
        }
    }

    /// `node` restarted in `view`. It may have died before it logged its own vote, and the decision that followed from it.
    fn restart_in(&mut self, node: NodeId, view: &View) {
        if self.views.contains_key(&view.number) {
            return;
        }
        let Some(former) = self.views.get(&ViewNumber(view.number.0.saturating_sub(1))).cloned() else {
            // The only member of a view decides alone, so it can pass several views without a message.
            self.views.insert(view.number, view.clone());
            return;
        };
        let ballots = self.votes.values().filter(|(voted, _)| voted == view);
        let others = ballots.map(|(_, voters)| voters.iter().filter(|voter| **voter != node).count()).max();
        if former.has(node) && former.majority() <= others.unwrap_or(0) + 1 {
            self.decide(&former, view);
        }
    }

    fn accept(&mut self, node: NodeId, ballot: Ballot, next: &View) {
        self.promises.reach(node, ballot, "accepted a view in", &mut self.findings);
        let number = next.number;
        if self.proposed.get(&(number, ballot)) != Some(next) {
            let sentence =
                format!("{node} accepted a view {number} at ballot {ballot} that was not proposed");
            self.findings.add(AnomalyKind::Invented, [node], sentence);
        }
        let former = self.views.get(&ViewNumber(number.0.saturating_sub(1))).cloned();
        let Some(former) = former.filter(|former| former.has(node)) else {
            let sentence = format!("{node} voted for view {number} without being in the one before");
            return self.findings.add(AnomalyKind::BrokenSuccession, [node], sentence);
        };
        let (view, voters) = self.votes.entry((number, ballot)).or_insert((next.clone(), BTreeSet::new()));
        if view != next {
            let sentence = format!("ballot {ballot} stands for two views {number}");
            self.findings.add(AnomalyKind::TwoValues, [], sentence);
        }
        voters.insert(node);
        if former.majority() <= voters.len() {
            self.decide(&former, next);
        }
    }

    fn decide(&mut self, former: &View, next: &View) {
        let View { number, primary, .. } = *next;
        if !former.has(primary) || !next.has(primary) {
            let sentence =
                format!("{primary} became primary of view {number} without having been in the one before");
            self.findings.add(AnomalyKind::BrokenSuccession, [primary], sentence);
        }
        let first = self.views.entry(number).or_insert_with(|| next.clone());
        if first != next {
            let involved: Vec<NodeId> = first.members.iter().chain(&next.members).copied().collect();
            let [first, second] = [&first.members, &next.members].map(names);
            let sentence = format!("two views {number} were decided: {first} and {second}");
            self.findings.add(AnomalyKind::TwoValues, involved, sentence);
        }
    }

    fn install(&mut self, t: u64, node: NodeId, view: &View) {
        if self.views.get(&view.number) != Some(view) {
            let sentence = format!(
                "{node} went to view {} of {:?}, which no majority of the view before had accepted",
                view.number, view.members
            );
            self.findings.add(
                AnomalyKind::BrokenSuccession,
                view.members.iter().copied().chain([node]),
                sentence,
            );
        }
        self.view_changes.start(t, view.number);
    }

    fn serve(&mut self, node: NodeId, number: ViewNumber, state: StateId) {
        let Some(view) = self.views.get(&number) else { return };
        if view.primary != node {
            let sentence =
                format!("{node} served clients in view {number}, whose primary is {}", view.primary);
            self.findings.add(AnomalyKind::TwoPrimaries, [node, view.primary], sentence);
        }
        let lags = |member: &NodeId| self.synced.get(&(number, *member)) != Some(&state);
        // A primary that was paused can start to serve after the primary of a later view did.
        if self.served <= number
            && let Some(member) = view.others(node).find(lags)
        {
            let sentence = format!("{node} served clients in view {number} before {member} had its state");
            self.findings.add(AnomalyKind::NotReplicated, [node, member], sentence);
        }
        self.served = self.served.max(number);
        self.synced.retain(|(later, _), _| number < *later);
        self.see(node, state);
    }

    /// From now on, a client may see the result of the request at `stamp`.
    fn show(&mut self, node: NodeId, stamp: Viewstamp, state: StateId) {
        let executed = self.executed.remove(&stamp).unwrap_or_default();
        let lacks = |member: &NodeId| match executed.get(member) {
            Some(executed) => *executed != state,
            None => self.recovered.get(member).is_none_or(|recovered| *recovered < state.executed),
        };
        if let Some(view) = self.views.get(&stamp.view)
            && let Some(member) = view.others(node).find(lacks)
        {
            let sentence = format!("{node} answered request {stamp} before {member} had executed the same");
            self.findings.add(AnomalyKind::NotReplicated, [node, member], sentence);
        }
        self.see(node, state);
    }

    fn see(&mut self, node: NodeId, state: StateId) {
        let commands = state.executed;
        if *self.seen.entry(commands).or_insert(state) != state {
            let sentence =
                format!("{node} showed a different state after {commands} commands than clients had seen");
            self.findings.add(AnomalyKind::DivergentState, [node], sentence);
        }
        if STATES_KEPT_MAX < self.seen.len() {
            self.seen.pop_first();
        }
    }
}

impl Oracle<Node<KeyValue>> for RsmOracle {
    fn note(&mut self, line: &EventLine<Event>) {
        self.findings.advance_to(line.t);
        self.observe(line);
        let through = self.reached.get(&line.node).copied().unwrap_or_default();
        let highest = self.seen.keys().next_back().copied().unwrap_or_default();
        self.catch_up.note(line.t, line.node, through, highest);
    }

    fn answer(&mut self, t: u64, from: NodeId, client: ClientId, response: &Response<Answer>) {
        self.findings.advance_to(t);
        if let Response::Answered { number, answer } = response
            && *number != RequestNumber::NOTICE
        {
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
        anomalies.extend(self.catch_up.conclude(run_facts));
        anomalies.extend(self.view_changes.conclude(run_facts));
        anomalies
    }
}
