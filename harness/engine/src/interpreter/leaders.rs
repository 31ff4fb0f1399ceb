//! How the clients of a system with a manifest find a node that serves them.
//!
//! A client turns to the next node by itself if its node is down, and its successor does after an unknown
//! outcome. A refusal such as "not the leader" is an ordinary answer to the client, so the interpreter moves it.

use contract::client::{
    NOT_OFFERED, REFUSED, Successors, hung_process, is_node_failure, node_of, recovered_ago,
};
use histories::history::PRECONDITION_FAILED;
use histories::{Completion, Function, Outcome, Process};
use replication::NodeId;

use super::{Interpreter, server_of};
use crate::Test;
use crate::runner::progress::Phase;

#[derive(Debug)]
pub(super) struct Leaders {
    /// The nodes that clients talk to, in the order in which they try them.
    entry_nodes: Vec<NodeId>,
    successors: Successors,
    /// The node that has served the latest operation, unless it may have failed one since.
    last_server: Option<NodeId>,
}

impl Leaders {
    /// `None` if clients stay with a node that refuses them. A system that claims `availability` has no leader.
    pub(super) fn if_followed(test: &Test) -> Option<Self> {
        let is_followed = test.system.manifest().is_some() && test.system.availability().is_none();
        let system = test.system.as_processes()?;
        let entry_nodes = system.entry_nodes(&test.roster());
        let successors = system.successors();
        (is_followed && entry_nodes.len() > 1).then_some(Self { entry_nodes, successors, last_server: None })
    }

    fn node_of(&self, process: Process, clients: u64) -> NodeId {
        self.successors.node_of(&self.entry_nodes, clients, process)
    }

    fn nodes_of(&self, processes: &[Process], clients: u64) -> Vec<NodeId> {
        processes.iter().map(|process| self.node_of(*process, clients)).collect()
    }
}

impl Interpreter<'_> {
    /// How many attempts in a row it takes to ask every node.
    pub(super) fn nodes_to_ask(&self) -> usize {
        self.leaders.as_ref().map_or(1, |leaders| leaders.entry_nodes.len())
    }

    /// Whether each node has one of these `processes`.
    pub(super) fn cover_all_nodes(&self, processes: &[Process]) -> bool {
        let Some(leaders) = &self.leaders else { return !processes.is_empty() };
        let nodes = leaders.nodes_of(processes, self.processes.size());
        leaders.entry_nodes.iter().all(|node| nodes.contains(node))
    }

    /// Orders the free processes so that the first one reaches a node which the `failed` ones have not asked.
    ///
    /// The first client usually gets there by moving on after each failure. If clients keep their nodes, another one has to go first.
    pub(super) fn prefer_unasked_nodes(&mut self, failed: &[Process]) {
        let clients = self.processes.size();
        match &self.leaders {
            Some(leaders @ Leaders { successors: Successors::KeepNode, .. }) => {
                let asked = leaders.nodes_of(failed, clients);
                self.processes.sort_free(|process| asked.contains(&leaders.node_of(process, clients)));
            }
            Some(_) | None => self.processes.sort_free(|_| false),
        }
    }

    /// Whether one client asks every node if it fails again and again.
    pub(super) fn clients_move_on(&self) -> bool {
        self.leaders.as_ref().is_some_and(|leaders| leaders.successors == Successors::TryNextNode)
    }

    /// Moves the client of an operation `f` to another node, if its `completion` calls for that.
    pub(super) fn follow_leader(&mut self, f: Function, completion: &Completion) {
        let process = completion.process;
        let client_index = self.processes.client_index(process);
        let (Some(leaders), Some(displaced)) = (&mut self.leaders, &mut self.displaced) else { return };
        let server = server_of(completion);
        let error = match &completion.outcome {
            Outcome::Ok(_) => {
                leaders.last_server = server;
                return displaced.note_success(client_index);
            }
            Outcome::Fail { error, .. } if error == PRECONDITION_FAILED => {
                return displaced.note_success(client_index);
            }
            Outcome::Fail { error, .. } if is_about_client(error) => return,
            Outcome::Fail { error, .. } | Outcome::Info { error } => error,
        };
        // Clients that were sent to a dead leader again and again would never reach the node before it.
        if server.is_none() || server == leaders.last_server {
            leaders.last_server = None;
        }
        let is_final = self.phase != Phase::Load;
        let has_moved = is_node_failure(error) || matches!(completion.outcome, Outcome::Info { .. });
        if !has_moved && !is_final && !displaced.note_failure(client_index, f) {
            return;
        }
        if self.faults.active_count() == 0 && error != REFUSED {
            displaced.note_refusal(client_index);
        }
        // In the final phase only successors move, so that as many attempts as there are nodes ask each of them.
        let needs_successor = matches!(completion.outcome, Outcome::Fail { .. }) && (is_final || !has_moved);
        if needs_successor && !self.lock_holders.contains(&process) {
            let hint = if is_final { None } else { leaders.last_server.filter(|node| Some(*node) != server) };
            self.move_client(process, hint);
        }
    }

    /// Replaces `process` by a successor that talks to `server`, or else to the next node.
    fn move_client(&mut self, process: Process, server: Option<NodeId>) {
        let Some(Leaders { entry_nodes, .. }) = &self.leaders else { return };
        let clients = self.processes.size();
        let successors = Vec::from_iter(self.processes.successors(process).take(entry_nodes.len() - 1));
        let at_server = successors.iter().find(|next| Some(node_of(entry_nodes, clients, **next)) == server);
        let successor = *at_server.unwrap_or(&successors[0]);
        self.context.world.retire(process);
        self.note_move(process);
        self.processes.replace_in_turn(process, successor);
    }
}

/// Whether `error` says nothing about the node.
fn is_about_client(error: &str) -> bool {
    error == NOT_OFFERED || hung_process(error).is_some() || recovered_ago(error).is_some()
}
