//! The rules that a flaw replaces. Each comment states the rule of the protocol. The other bugs are in `server/flawed.rs`.

use std::collections::BTreeSet;

use replication::group::Command;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Applied, Machine};

use crate::pb::{Acknowledgement, Config, Flaw, Member, Role, View, ViewNumber, succession};
use crate::slot::Slot;

/// The next view is the one in the table of [`succession`].
pub(super) fn successor(
    view: &View,
    acknowledgement: Acknowledgement,
    alive: &BTreeSet<Member>,
    config: &Config,
) -> Option<View> {
    let is_running = |member: Member| alive.contains(&member);
    match config.flaw {
        Some(Flaw::PromoteWithoutAck) if !is_running(view.primary) => {
            succession::successor(view, Acknowledgement::Given, alive)
        }
        Some(Flaw::SolePrimaryRestartServes) if !view.members().any(is_running) => {
            let primary = succession::restarted(view.primary, alive)?;
            Some(View { number: view.number.next(), primary, backup: None })
        }
        _ => succession::successor(view, acknowledgement, alive),
    }
}

/// Only the first view begins with an empty store.
pub(super) fn begins_empty(view: &View, config: &Config) -> bool {
    view.number == ViewNumber::FIRST
        || matches!(
            config.flaw,
            Some(
                Flaw::AckBeforeSync
                    | Flaw::RestartedBackupNotResynced
                    | Flaw::SolePrimaryRestartServes
                    | Flaw::PromoteWithoutAck
                    | Flaw::FailedPingZeroesView
            )
        )
}

/// The backup of the `next` view is synchronised, even if the `former` one had the same name.
pub(super) fn synchronises(former: Option<&View>, next: &View, config: &Config) -> bool {
    let names = |view: &View| (view.primary, view.backup.map(|backup| backup.node));
    !(config.has(Flaw::RestartedBackupNotResynced) && former.map(names) == Some(names(next)))
}

/// A new backup gets the store and the client table.
pub(super) fn snapshot(machine: &Machine<KeyValue>, config: &Config) -> Vec<u8> {
    if config.has(Flaw::DedupNotSynced) { machine.without_clients().snapshot() } else { machine.snapshot() }
}

/// A backup executes only the command that follows the `executed` ones.
pub(super) fn is_next(sequence: Slot, executed: Slot, config: &Config) -> bool {
    sequence == executed.next() || config.has(Flaw::ForwardUnordered)
}

/// Every write is executed at most once, and recorded in the same step.
pub(super) fn apply(
    machine: &mut Machine<KeyValue>,
    command: &Command<Op>,
    role: Role,
    config: &Config,
) -> Applied<Answer> {
    let Command { client, number, ref op } = *command;
    match (config.flaw, &**op, role) {
        (Some(Flaw::PutNotDeduped), Op::Put { .. }, _)
        | (Some(Flaw::AppendDedupNotAtomic), Op::Append { .. }, Role::Primary) => {
            Applied::Now(machine.perform(client, number, op))
        }
        _ => machine.apply(client, number, op),
    }
}
