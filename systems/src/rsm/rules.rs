//! The rules that a flaw replaces. Each comment states the rule of the protocol. The bugs of clients are in `client.rs`.

use std::any::Any;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use replication::group::Command;
use replication::node_id::NodeId;
use replication::replica::ClientId;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Machine, Service, lock};

use crate::rsm::message::Message;
use crate::rsm::state::StateId;
use crate::rsm::view::{View, ViewNumber};
use crate::rsm::{Config, Flaw};

/// A primary sends notices to any client, and waits for no answer.
#[derive(Debug, Clone, Default)]
pub(super) struct Calls {
    /// The clients that have sent it a request.
    known: BTreeSet<ClientId>,
    /// Whether it waits for the answer of a client, which cannot come: the client's request waits for the primary.
    waits: bool,
}

impl Calls {
    pub(super) fn hear(&mut self, client: ClientId, config: &Config) {
        if config.has(Flaw::RevokerNullClient) {
            self.known.insert(client);
        }
    }

    /// The error says why the node stops.
    pub(super) fn call(&mut self, client: ClientId, config: &Config) -> Result<(), String> {
        self.waits |= config.has(Flaw::RpcInHandler);
        if config.has(Flaw::RevokerNullClient) && !self.known.contains(&client) {
            return Err(format!("it had a notice for client {}, from which it has never heard", client.0));
        }
        Ok(())
    }

    pub(super) const fn waits(&self) -> bool {
        self.waits
    }
}

/// More than half of the members decide on the next view.
pub(super) fn majority(view: &View, config: &Config) -> usize {
    if config.has(Flaw::MinorityView) { 1 } else { view.majority() }
}

/// Of the `members` of the next view, one that was `in_sync` becomes primary.
pub(super) fn next_primary(in_sync: Option<NodeId>, members: &[NodeId], config: &Config) -> Option<NodeId> {
    if config.has(Flaw::PrimaryNotFromPreviousView) { members.first().copied() } else { in_sync }
}

/// A member writes what it accepts to its disk before it answers.
pub(super) fn writes_first(config: &Config) -> bool {
    !config.has(Flaw::AcceptedBeforeWritten)
}

/// A member writes commands to its disk before it confirms them.
pub(super) fn writes_commands(config: &Config) -> bool {
    !config.has(Flaw::CommandsNotDurable)
}

/// A view serves clients when all members have the state of its primary.
pub(super) fn waits_for_sync(config: &Config) -> bool {
    !config.has(Flaw::ServeBeforeSync)
}

/// A primary executes a request after all backups have.
pub(super) fn waits_for_backups(config: &Config) -> bool {
    !config.has(Flaw::PrimaryExecutesFirst)
}

/// A primary repeats requests that were lost, and removes a backup that does not execute them.
pub(super) fn repeats(config: &Config) -> bool {
    !config.has(Flaw::SeqnoGapStuck)
}

/// A primary executes what it has forwarded when its view ends.
pub(super) fn finishes_forwarded(config: &Config) -> bool {
    !config.has(Flaw::ViewstampBeforeExecution)
}

/// A member's `state` is compared with the primary's `own` by its digest, even if it has executed as many commands.
pub(super) fn compares(state: StateId, own: StateId, config: &Config) -> bool {
    state.executed < own.executed || !config.has(Flaw::ViewstampBeforeExecution)
}

/// A snapshot has the service and the client table.
pub(super) fn snapshot<S: Service>(machine: &Machine<S>, config: &Config) -> Vec<u8> {
    if config.has(Flaw::DedupNotInSnapshot) {
        machine.without_clients().snapshot()
    } else {
        machine.snapshot()
    }
}

/// No `message` of an earlier view counts in the current `view`.
pub(super) fn counts_as_current<O>(message: Message<O>, view: &View, config: &Config) -> Option<Message<O>> {
    match message {
        Message::Accept { ballot, next, .. } if config.has(Flaw::AcceptIgnoresInstance) => {
            let next = View { number: view.number.next(), ..next };
            Some(Message::Accept { view: view.number, ballot, next })
        }
        _ => None,
    }
}

/// A node that is in `view` goes on after a `message` of any view. The error says why it stops.
pub(super) fn survive<O>(
    from: NodeId,
    message: &Message<O>,
    view: ViewNumber,
    config: &Config,
) -> Result<(), String> {
    match message {
        Message::Heartbeat { view: later, .. }
            if config.has(Flaw::HeartbeatMismatchKills) && view < *later =>
        {
            Err(format!("a heartbeat of {from} came from view {later}, which it does not know"))
        }
        _ => Ok(()),
    }
}

/// A backup executes requests in the order in which they were forwarded.
pub(super) fn order<O>(commands: &mut [Command<O>], config: &Config) {
    if config.has(Flaw::NondeterministicWaiter) {
        commands.sort_by_key(|command| Reverse(command.client));
    }
}

/// A lock that the last command has released stays free until a client asks for it.
pub(super) fn pass_on_lock(service: &mut dyn Any, config: &Config) {
    if !config.has(Flaw::RetryLostOnFailover) {
        return;
    }
    let Some(store) = service.downcast_mut::<KeyValue>() else { return };
    let notices = store.notices.clone();
    for (waiter, notice) in &notices {
        if let Answer::Lock(lock::Answer::Retry { lock }) = notice {
            store.apply(&Op::Lock(lock::Op::Acquire {
                lock: lock.clone(),
                owner: *waiter,
                instead_of: None,
            }));
        }
    }
    store.notices = notices.into_iter().take(1).collect();
}
