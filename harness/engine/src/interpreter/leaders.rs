//! How the clients of a system with a manifest find a node that serves them.
//!
//! A client turns to the next node by itself if its node is down, and its successor does after an unknown
//! outcome. A refusal such as "not the leader" is an ordinary answer to the client, so the interpreter moves it.

use contract::client::{NOT_OFFERED, REFUSED, hung_process, is_node_failure, node_of, recovered_ago};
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
    /// The node that has served the latest operation, unless it may have failed one since.
    last_server: Option<NodeId>,
}

impl Leaders {
    /// `None` if clients stay with a node that refuses them. A system that claims `availability` has no leader.
    pub(super) fn if_followed(test: &Test) -> Option<Self> {
        let is_followed = test.system.manifest().is_some() && test.system.availability().is_none();
        let entry_nodes = test.system.as_processes()?.entry_nodes(&test.roster());
        (is_followed && entry_nodes.len() > 1).then_some(Self { entry_nodes, last_server: None })
    }
}

impl Interpreter<'_> {
    /// How many attempts in a row it takes to ask every node.
    pub(super) fn nodes_to_ask(&self) -> usize {
        self.leaders.as_ref().map_or(1, |leaders| leaders.entry_nodes.len())
    }

    /// Whether each node has one of these `processes`.
    pub(super) fn cover_all_nodes(&self, processes: &[Process]) -> bool {
        let Some(Leaders { entry_nodes, .. }) = &self.leaders else { return !processes.is_empty() };
        let nodes = Vec::from_iter(
            processes.iter().map(|process| node_of(entry_nodes, self.processes.size(), *process)),
        );
        entry_nodes.iter().all(|node| nodes.contains(node))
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
