//! The operator of an external system: turns faults into tasks for nodes, and follows their progress.
//!
//! It changes one member at a time, and never abandons a change: an attempt that has failed may have had an effect, so the only state
//! that can be known is the one after the change. Data is erased only on a node that is known to have left.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::NodeId;

use crate::runbook::{
    ActionName, Assignment, Member, OperatorState, Order, Task, TaskEvent, TaskId, TaskReport,
    UnfinishedTask, Version,
};
use crate::{Action, Change, ClusterState, FaultId, OperatorNews, Roster};

/// Clients stop using a member this long before it leaves.
const DRAIN_TIME: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct Operator {
    roster: Roster,
    /// The name of each member by its host. They include a node that is joining or leaving.
    members: BTreeMap<NodeId, NodeId>,
    step: Option<Step>,
    upgraded: BTreeSet<NodeId>,
    /// The active faults that change the members.
    changes: BTreeMap<FaultId, Action>,
    /// The members that have to leave, although they are to be members afterwards.
    to_wipe: BTreeSet<NodeId>,
    /// The changes that have no outcome yet, active or not.
    awaited: BTreeMap<FaultId, Action>,
    /// The actions that have to be undone.
    to_undo: BTreeMap<FaultId, (NodeId, ActionName)>,
    tasks: BTreeMap<TaskId, OpenTask>,
    last_id: TaskId,
    /// The tasks that have succeeded on some node.
    proven: BTreeSet<Task>,
    instructions: Vec<Instruction>,
    news: OperatorNews,
}

/// The change of one member that is in progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Draining { node: NodeId, until: Duration },
    Leaving(NodeId),
    Joining(NodeId),
}

#[derive(Debug)]
struct OpenTask {
    node: NodeId,
    task: Task,
    /// The fault whose outcome depends on it, unless that is a change.
    fault: Option<FaultId>,
    /// The members without a fault at its beginning. `None` until the operator has seen them.
    sound: Option<BTreeSet<NodeId>>,
    /// Whether a fault has hit one of the `sound` members during the task.
    was_interrupted: bool,
    /// Whether the node was killed during the task's first attempt.
    was_killed: bool,
    failure: Option<String>,
}

/// What the world has to do, in this order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Instruction {
    Send(NodeId, Order),
    Install(NodeId, Version),
    /// The node gets a new writable layer, if it has an image.
    Renew(NodeId),
    SetNames(Vec<Member>),
    /// The node may run from now on.
    Start(NodeId),
    /// It is killed, and stays down.
    Retire(NodeId),
}

/// The state of the nodes.
#[derive(Debug)]
pub(super) struct Situation {
    pub(super) now: Duration,
    pub(super) ready: BTreeSet<NodeId>,
    /// Those that no fault affects, or has affected recently.
    pub(super) sound: BTreeSet<NodeId>,
    pub(super) is_durable: bool,
}

impl Operator {
    pub(super) fn new(roster: Roster) -> Self {
        Self {
            members: roster.replicas.iter().map(|node| (*node, *node)).collect(),
            roster,
            step: None,
            upgraded: BTreeSet::new(),
            changes: BTreeMap::new(),
            to_wipe: BTreeSet::new(),
            awaited: BTreeMap::new(),
            to_undo: BTreeMap::new(),
            tasks: BTreeMap::new(),
            last_id: TaskId(0),
            proven: BTreeSet::new(),
            instructions: Vec::new(),
            news: OperatorNews::default(),
        }
    }

    /// Fault `id` begins. It need not be one of the operator.
    pub(super) fn begin(&mut self, id: FaultId, action: &Action) {
        match *action {
            Action::Run { node, name } => {
                self.order(node, Task::Run(name), Some(id));
                if self.roster.runbook.action(name).is_some_and(|action| action.has_undo) {
                    self.to_undo.insert(id, (node, name));
                }
            }
            // Two members that swap their hosts would have to leave at once.
            Action::Rejoin { node, host } if node != host && self.has_moved_member() => {
                self.news.outcomes.push((id, Err("another member had moved".to_owned())));
            }
            Action::Change(_) | Action::Rejoin { .. } => {
                self.changes.insert(id, action.clone());
                self.awaited.insert(id, action.clone());
                self.to_wipe.extend(wiped_node(action));
            }
            Action::Kill(ref nodes) | Action::Stop(ref nodes) | Action::LosePower { ref nodes, .. } => {
                for open in self.tasks.values_mut().filter(|open| open.failure.is_none()) {
                    open.was_killed |= nodes.contains(&open.node);
                }
            }
            _ => {}
        }
    }

    /// Fault `id` ends. The nodes of an upgrade are down by now.
    pub(super) fn end(&mut self, id: FaultId, action: &Action) {
        self.changes.remove(&id);
        if let Some(node) = wiped_node(action) {
            self.to_wipe.remove(&node);
        }
        if let Some((node, name)) = self.to_undo.remove(&id) {
            self.order(node, Task::Undo(name), None);
        }
        if let Action::Install { nodes, version } = action {
            self.install(id, nodes, *version);
        }
    }

    pub(super) fn note(&mut self, TaskReport { id, event, .. }: TaskReport) {
        match event {
            TaskEvent::Began => {}
            TaskEvent::Retries(why) => {
                self.tasks.entry(id).and_modify(|open| open.failure = Some(why));
            }
            TaskEvent::Succeeded => self.close(id, Ok(())),
            TaskEvent::Failed(why) => self.close(id, Err(why)),
        }
    }

    /// Takes the next step towards the members that the faults ask for, if one is possible.
    pub(super) fn advance(&mut self, situation: &Situation) {
        let now = situation.now;
        for open in self.tasks.values_mut().filter(|open| open.failure.is_none()) {
            let sound_members = || self.members.keys().copied().filter(|it| situation.sound.contains(it));
            let before = open.sound.get_or_insert_with(|| sound_members().collect());
            open.was_interrupted |= !before.is_subset(&situation.sound);
        }
        self.conclude_changes();
        match (self.step, self.next_change()) {
            (Some(Step::Draining { node, until }), _) if until <= now => self.begin_leave(node),
            (None, Some((node, Task::Join))) => self.begin_join(node),
            (None, Some((node, _))) if self.can_do_without(node, situation) => {
                self.to_wipe.remove(&node);
                self.step = Some(Step::Draining { node, until: now + DRAIN_TIME });
                self.announce_members_in_service();
            }
            (Some(_) | None, _) => {}
        }
    }

    /// Whether [`Self::advance`] or [`Self::take_news`] can have any effect.
    pub(super) fn has_work(&self) -> bool {
        self.is_busy() || !self.awaited.is_empty() || self.news != OperatorNews::default()
    }

    /// Whether fault `id` has no outcome yet.
    pub(super) fn awaits(&self, id: FaultId) -> bool {
        self.awaited.contains_key(&id) || self.tasks.values().any(|open| open.fault == Some(id))
    }

    pub(super) fn take_instructions(&mut self) -> Vec<Instruction> {
        std::mem::take(&mut self.instructions)
    }

    pub(super) fn take_news(&mut self) -> OperatorNews {
        OperatorNews { unfinished: self.unfinished(), ..std::mem::take(&mut self.news) }
    }

    /// Adds what only the operator knows to `state`.
    pub(super) fn apply_to(&self, mut state: ClusterState) -> ClusterState {
        let hosts = self.roster.replicas.iter().chain(&self.roster.reserve).copied();
        let changing = self.step.map(Step::node);
        // Its data is about to be erased. No copies would mean that the system is durable.
        if let Some(node) = changing
            && 1 < state.copies.len()
        {
            state.copies.remove(&node);
        }
        let operator = OperatorState {
            is_busy: self.is_busy(),
            absent: hosts.filter(|host| !self.members.contains_key(host)).collect(),
            changing,
            upgraded: self.upgraded.clone(),
        };
        ClusterState { members: self.members.keys().copied().collect(), operator, ..state }
    }

    fn is_busy(&self) -> bool {
        !self.tasks.is_empty() || self.step.is_some() || self.next_change().is_some()
    }

    /// Whether a member has another name than its host, or is to get one.
    fn has_moved_member(&self) -> bool {
        let is_move = |action: &Action| matches!(action, Action::Rejoin { node, host } if node != host);
        self.changes.values().any(is_move) || self.members.iter().any(|(host, name)| host != name)
    }

    fn unfinished(&self) -> Option<UnfinishedTask> {
        let Some(OpenTask { node, task, failure, was_interrupted, was_killed, .. }) =
            self.tasks.values().next()
        else {
            let node = self.step.map(Step::node).or_else(|| Some(self.next_change()?.0))?;
            let failure = Some("the other members were not ready".to_owned());
            return Some(UnfinishedTask { node, task: Task::Leave, failure, blames_system: false });
        };
        let blames_system = match task {
            Task::Run(_) | Task::Undo(_) => false,
            // A command that has failed each time may be mistyped, unless a kill has left a node half joined.
            Task::Join if *was_killed => true,
            Task::Join | Task::Leave => {
                self.proven.contains(task) || ((*was_killed || *was_interrupted) && failure.is_none())
            }
            Task::Restart => true,
        };
        Some(UnfinishedTask { node: *node, task: *task, failure: failure.clone(), blames_system })
    }

    fn install(&mut self, id: FaultId, nodes: &BTreeSet<NodeId>, version: Version) {
        for &node in nodes {
            self.set_version(node, version);
            self.assign(node);
            let is_leaving = self.step == Some(Step::Leaving(node));
            if self.members.contains_key(&node) && !is_leaving {
                self.order(node, Task::Restart, Some(id));
            }
        }
        if !self.awaits(id) {
            self.news.outcomes.push((id, Err("its node had left the group".to_owned())));
        }
    }

    /// The members that the active faults ask for.
    fn goal(&self) -> BTreeMap<NodeId, NodeId> {
        let changes = self
            .changes
            .values()
            .filter_map(|it| if let Action::Change(change) = it { Some(change) } else { None });
        let mut goal =
            BTreeMap::from_iter(Change::together(changes, &self.roster).into_iter().map(|node| (node, node)));
        for action in self.changes.values() {
            if let Action::Rejoin { node, host } = action
                && !goal.contains_key(host)
                && let Some(name) = goal.remove(node)
            {
                goal.insert(*host, name);
            }
        }
        goal
    }

    /// The node that joins or leaves next. Joins come first, and then the leaves that make one possible, so that the group is
    /// never smaller than it has to be.
    fn next_change(&self) -> Option<(NodeId, Task)> {
        let goal = self.goal();
        let can_join = |(host, name): &(&NodeId, &NodeId)| {
            !self.members.contains_key(host) && self.members.values().all(|taken| taken != *name)
        };
        let must_leave =
            |(host, name): &(&NodeId, &NodeId)| self.to_wipe.contains(host) || goal.get(host) != Some(name);
        let join = goal.iter().find(can_join).map(|(host, _)| (*host, Task::Join));
        let is_in_the_way = |(host, name): &(&NodeId, &NodeId)| {
            goal.contains_key(host) || goal.values().any(|wanted| wanted == *name)
        };
        let leaving = self.members.iter().filter(must_leave);
        let leave = leaving.clone().find(is_in_the_way).or_else(|| leaving.clone().next());
        join.or(leave.map(|(host, _)| (*host, Task::Leave)))
    }

    /// A system that keeps its data on disks, and is told about the change, has to refuse an unsafe one by itself.
    fn can_do_without(&self, node: NodeId, Situation { ready, sound, is_durable, .. }: &Situation) -> bool {
        let is_told = self.roster.runbook.membership.is_some_and(|claims| claims.can_leave);
        let mut others = self.members.keys().filter(|member| **member != node);
        (is_told && *is_durable) || others.all(|other| ready.contains(other) && sound.contains(other))
    }

    /// A node joins with the new version once a member has it.
    fn begin_join(&mut self, node: NodeId) {
        let is_upgrading = self.members.keys().any(|member| self.upgraded.contains(member));
        self.set_version(node, if is_upgrading { Version::New } else { Version::Old });
        self.instructions.push(Instruction::Renew(node));
        self.members.insert(node, self.goal()[&node]);
        self.step = Some(Step::Joining(node));
        self.publish_members();
        self.order(node, Task::Join, None);
        self.instructions.push(Instruction::Start(node));
    }

    fn begin_leave(&mut self, node: NodeId) {
        let to_undo = Vec::from_iter(self.to_undo.extract_if(.., |_, (host, _)| *host == node));
        for (_, (_, name)) in to_undo {
            self.order(node, Task::Undo(name), None);
        }
        self.step = Some(Step::Leaving(node));
        self.order(node, Task::Leave, None);
    }

    fn close(&mut self, id: TaskId, outcome: Result<(), String>) {
        let Some(OpenTask { node, task, fault, .. }) = self.tasks.remove(&id) else { return };
        if outcome.is_ok() {
            self.proven.insert(task);
        }
        if let Some(fault) = fault.filter(|fault| !self.awaits(*fault)) {
            self.news.outcomes.push((fault, outcome));
        }
        match task {
            Task::Join => {
                self.step = None;
                self.announce_members_in_service();
                let has_rejoined = |_: &FaultId, action: &mut Action| matches!(action, Action::Rejoin { host, .. } if *host == node);
                self.news
                    .outcomes
                    .extend(self.awaited.extract_if(.., has_rejoined).map(|(fault, _)| (fault, Ok(()))));
                self.to_wipe.remove(&node);
            }
            Task::Leave => {
                self.step = None;
                self.members.remove(&node);
                self.instructions.push(Instruction::Retire(node));
                self.publish_members();
            }
            Task::Run(_) | Task::Undo(_) | Task::Restart => {}
        }
    }

    /// Reports the changes that have been made, and those that no longer will be.
    fn conclude_changes(&mut self) {
        if self.step.is_some() {
            return;
        }
        let members = self.members.keys().copied().collect();
        let is_made = |_: &FaultId, action: &mut Action| matches!(action, Action::Change(change) if change.holds_in(&members));
        self.news.outcomes.extend(self.awaited.extract_if(.., is_made).map(|(fault, _)| (fault, Ok(()))));
        if self.next_change().is_none() {
            let why = "it ended before its turn, or another change took its place";
            let left = std::mem::take(&mut self.awaited).into_keys();
            self.news.outcomes.extend(left.map(|fault| (fault, Err(why.to_owned()))));
        }
    }

    fn announce_members_in_service(&mut self) {
        let changing = self.step.map(Step::node);
        self.news.in_service =
            Some(self.members.keys().copied().filter(|node| Some(*node) != changing).collect());
    }

    /// Tells every node who the members are, for the placeholders in its commands.
    fn publish_members(&mut self) {
        if self.roster.runbook.membership.is_some_and(|claims| claims.can_move) {
            self.instructions.push(Instruction::SetNames(self.member_list()));
        }
        self.roster.all_nodes().into_iter().for_each(|node| self.assign(node));
    }

    fn set_version(&mut self, node: NodeId, version: Version) {
        let has_changed = match version {
            Version::Old => self.upgraded.remove(&node),
            Version::New => self.upgraded.insert(node),
        };
        if has_changed {
            self.instructions.push(Instruction::Install(node, version));
        }
    }

    fn assign(&mut self, node: NodeId) {
        let version = if self.upgraded.contains(&node) { Version::New } else { Version::Old };
        let assignment = Assignment { members: self.member_list(), version };
        self.instructions.push(Instruction::Send(node, Order::Assign(assignment)));
    }

    fn member_list(&self) -> Vec<Member> {
        self.members.iter().map(|(&host, &name)| Member { host, name }).collect()
    }

    fn order(&mut self, node: NodeId, task: Task, fault: Option<FaultId>) {
        self.last_id.0 += 1;
        let id = self.last_id;
        self.tasks.insert(
            id,
            OpenTask {
                node,
                task,
                fault,
                sound: None,
                was_interrupted: false,
                was_killed: false,
                failure: None,
            },
        );
        self.instructions.push(Instruction::Send(node, Order::Perform { id, task }));
    }
}

impl Step {
    const fn node(self) -> NodeId {
        match self {
            Self::Draining { node, .. } | Self::Leaving(node) | Self::Joining(node) => node,
        }
    }
}

/// The node that `action` lets leave and join again on the same host.
fn wiped_node(action: &Action) -> Option<NodeId> {
    match *action {
        Action::Rejoin { node, host } if node == host => Some(node),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
