//! Everything that is visible in a world, in the order in which it happens.

use replication::{NodeId, Replica, Time};

use super::{CallId, Packet, System, World};

/// A visible event.
pub(crate) enum Observation<S: System> {
    /// A node logged an event.
    Event { node: NodeId, event: <S::Replica as Replica>::Event },
    /// A packet was sent; `way` says what happens to it.
    Sent { packet: Packet<S::Replica>, way: Way },
    /// A node died in the middle of a step.
    Died { node: NodeId },
    /// A client starts an operation.
    Called { call: CallId },
    /// A client's operation has ended.
    Ended { call: CallId },
}

/// What happens to a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    Usual,
    Lost,
    Held,
    Doubled,
    /// It was held until now.
    Released,
}

impl<S: System> World<S> {
    /// Starts to record visible events.
    pub(crate) fn watch(&mut self) {
        self.sights = Some(Vec::new());
    }

    /// The visible events since the last call; empty if they are not recorded.
    pub(crate) fn seen(&mut self) -> Vec<(Time, Observation<S>)> {
        self.sights.as_mut().map(std::mem::take).unwrap_or_default()
    }

    pub(super) fn sees(&mut self, observation: impl FnOnce() -> Observation<S>) {
        if let Some(sights) = &mut self.sights {
            sights.push((self.now, observation()));
        }
    }
}
