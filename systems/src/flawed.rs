//! Flaws that need no change of the protocol code: they only change what a restarted node finds on its disk, what it receives, or what
//! it does. They are applied between the protocol code and the program that runs it, so that the protocol does not mention them.

use replication::replica::{Effect, Input, Outbox, Replica};

/// A node that may have such a bug. Without a bug, everything passes unchanged.
pub(crate) trait Flawed: Replica {
    /// Filters the `records` that a restarted node finds.
    fn filter_records(_config: &Self::Config, records: Vec<Self::Record>) -> Vec<Self::Record> {
        records
    }

    /// Filters an `input` before the protocol code sees it. The node may do something else instead.
    fn filter_input(&mut self, input: Input<Self>, _out: &mut Outbox<Self>) -> Option<Input<Self>> {
        Some(input)
    }

    /// Filters an `effect` of the protocol code.
    fn filter_effect(&self, effect: Effect<Self>) -> Option<Effect<Self>> {
        Some(effect)
    }
}

/// One step of a node that may have a bug. `step` is the step of the protocol.
pub(crate) fn step<R: Flawed>(
    node: &mut R,
    input: Input<R>,
    out: &mut Outbox<R>,
    step: impl FnOnce(&mut R, Input<R>, &mut Outbox<R>),
) {
    let Some(input) = node.filter_input(input, out) else { return };
    let mut wanted = Outbox::new();
    step(node, input, &mut wanted);
    for effect in wanted.drain().filter_map(|effect| node.filter_effect(effect)) {
        out.push(effect);
    }
}
