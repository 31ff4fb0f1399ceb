//! The state machine of one node: what it has executed, and how another node gets to the same state.
//!
//! Two nodes are in the same state if they have executed the same number of commands and have the same digest ([`StateId`]). The last
//! commands are kept, so that a node whose state is an earlier one of this node gets the commands it lacks. Any other node gets a snapshot.

use replication::codec;
use replication::group::Command;
use replication::service::{Applied, Digest, Machine, Service};
use serde::{Deserialize, Serialize};

use crate::rsm::{Config, rules};
use crate::slot::Slot;
use crate::state_transfer::{Base, Tail};

/// The memory that a kept command uses beside its encoded form, in bytes.
const COMMAND_OVERHEAD_BYTES: usize = 48;

/// Identifies a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct StateId {
    /// Number of commands that were executed.
    pub executed: Slot,
    /// The digest of all of them, with their answers.
    pub digest: Digest,
}

/// A service, and the last commands it executed.
#[derive(Debug, Clone)]
pub(super) struct State<S: Service> {
    machine: Machine<S>,
    /// The last commands, each with the digest of the state it led to.
    recent: Tail<Command<S::Op>>,
}

impl<S: Service> State<S> {
    /// The state that `machine` is in after `executed` commands.
    pub(super) fn of(executed: Slot, machine: Machine<S>) -> Self {
        Self { recent: Tail::new(Base { op: executed, prefix: machine.digest() }), machine }
    }

    pub(super) fn id(&self) -> StateId {
        StateId { executed: self.recent.op(), digest: self.machine.digest() }
    }

    pub(super) const fn machine(&self) -> &Machine<S> {
        &self.machine
    }

    /// Executes `command`, unless it was executed before. Returns the digest of the command, and the result.
    pub(super) fn execute(
        &mut self,
        command: &Command<S::Op>,
        kept_memory_max: usize,
        config: &Config,
    ) -> (Digest, Applied<S::Answer>) {
        let applied = self.machine.apply(command.client, command.number, &command.op);
        rules::pass_on_lock(self.machine.service_mut(), config);
        let encoded = codec::payload(command);
        self.recent.keep(command.clone(), encoded.len(), self.machine.digest());
        let memory = |kept: &Tail<_>| kept.bytes() + COMMAND_OVERHEAD_BYTES * kept.op().since(kept.base().op);
        self.recent.forget_while(|kept| kept_memory_max < memory(kept));
        (Digest::of(&encoded), applied)
    }

    /// The commands that lead from `state` towards this state, about `bytes_max` bytes of them and at least one; none when `state` is not
    /// an earlier state of this node, or too old.
    pub(super) fn since(&self, state: StateId, bytes_max: usize) -> Option<Vec<Command<S::Op>>> {
        let is_earlier = self.recent.prefix(state.executed) == Some(state.digest);
        if is_earlier { self.recent.after(state.executed, bytes_max) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use replication::group::Command;
    use replication::replica::ClientId;
    use replication::service::RequestNumber;
    use replication::service::kv::{KeyValue, Op};

    use super::{Config, Machine, Slot, State, StateId};

    fn command(number: u64) -> Command<Op> {
        let op = Op::Append { key: "k".into(), value: "x".repeat(10) }.into();
        Command { client: ClientId(1), number: RequestNumber(number), op }
    }

    fn state(commands: std::ops::RangeInclusive<u64>, kept_memory_max: usize) -> State<KeyValue> {
        let mut state = State::of(Slot::ZERO, Machine::new(4));
        for number in commands {
            state.execute(&command(number), kept_memory_max, &Config::new(Vec::new()));
        }
        state
    }

    #[test]
    fn a_node_that_lags_gets_the_commands_it_lacks() {
        let ahead = state(1..=5, 10_000);
        let behind = state(1..=3, 10_000);
        assert_eq!(ahead.since(behind.id(), 10_000), Some(vec![command(4), command(5)]));
        assert_eq!(ahead.since(behind.id(), 1), Some(vec![command(4)]), "at least one");
        assert_eq!(ahead.since(ahead.id(), 10_000), Some(Vec::new()));
        assert_eq!(ahead.since(StateId::default(), 10_000).map(|commands| commands.len()), Some(5));
    }

    #[test]
    fn a_node_that_is_ahead_or_executed_something_else_gets_no_commands() {
        let one = state(1..=3, 10_000);
        let other = state(2..=4, 10_000);
        assert_eq!(one.since(other.id(), 10_000), None);
        assert_eq!(one.since(state(1..=4, 10_000).id(), 10_000), None);
    }

    #[test]
    fn old_commands_are_dropped() {
        let ahead = state(1..=100, 2_000);
        assert_eq!(ahead.since(StateId::default(), 10_000), None);
        let kept = super::COMMAND_OVERHEAD_BYTES * ahead.recent.op().since(ahead.recent.base().op);
        assert!(0 < kept && kept < 2_000, "{kept} bytes for short commands");
        assert!(ahead.since(state(1..=99, 2_000).id(), 10_000).is_some());
    }
}
