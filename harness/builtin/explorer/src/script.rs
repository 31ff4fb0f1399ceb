//! A path as a protocol script, in the form of `systems/testdata`. There it is played with the same nodes, and checked.

use replication::service::kv::Op;

use crate::explored::Explored;
use crate::packet::{Body, Endpoint, Packet};
use crate::state_table::{Actor, ActorId, PacketId, StateTable, StepId};
use crate::stimulus::Stimulus;

/// A step of a path.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Delivery {
    /// Who did it, in the state before.
    pub(crate) actor: ActorId,
    pub(crate) cause: Stimulus<PacketId>,
    pub(crate) step: StepId,
    /// Whether the message that arrived may arrive once more.
    pub(crate) again: bool,
}

/// The commands for the steps of `path`.
pub(crate) fn commands<S: Explored>(states: &StateTable<S>, path: &[Delivery]) -> Vec<String> {
    let mut wire = Vec::new();
    let mut commands = Vec::new();
    for passage in path {
        let actor = states.actor(passage.actor);
        let name = name(actor.endpoint());
        let step = states.step(passage.step);
        commands.extend(step.death.as_ref().map(|effect| format!("kill {name} before {effect}")));
        commands.push(match (passage.cause, actor) {
            (Stimulus::Packet(packet), _) => deliver(&mut wire, states, packet, passage),
            (Stimulus::Timeout, _) => format!("time-out {name}"),
            (Stimulus::Wait, _) => format!("idle {name}"),
            (Stimulus::Call, Actor::Caller(caller)) => format!("begin {name} {}", operation(&caller.op)),
            (Stimulus::Restart | Stimulus::Call, _) => format!("restart {name}"),
        });
        commands.extend(step.death.as_ref().map(|_| format!("start {name}")));
        wire.extend(&step.sent);
    }
    commands
}

/// The command that delivers `id`. `wire` has the messages on their way, in the order in which they were sent.
fn deliver(
    wire: &mut Vec<PacketId>,
    states: &StateTable<impl Explored>,
    id: PacketId,
    passage: &Delivery,
) -> String {
    let words = description(states.packet(id));
    let Some(index) = wire.iter().position(|other| *other == id) else {
        // It was sent before the search began.
        return format!("deliver late {words}");
    };
    let before = wire[..index].iter().filter(|other| description(states.packet(**other)) == words).count();
    let number = if before == 0 { String::new() } else { format!(" number={}", before + 1) };
    if passage.again {
        return format!("deliver again {words}{number}");
    }
    wire.remove(index);
    format!("deliver {words}{number}")
}

/// `prepare from=n1 to=n2`. Clients and nodes send each other only requests and responses, so these need no kind.
fn description<S: Explored>(packet: &Packet<S>) -> String {
    let ends = format!("from={} to={}", name(packet.from), name(packet.to));
    match &packet.body {
        Body::Message(_) => format!("{} {ends}", packet.kind()),
        Body::Request(_) | Body::Response(_) => ends,
    }
}

fn name(index: Endpoint) -> String {
    match index {
        Endpoint::Node(node) => node.to_string(),
        Endpoint::Client(client) => format!("c{}", client.0),
    }
}

fn operation(op: &Op) -> String {
    match op {
        Op::Append { key, value } => format!("append {key} {value:?}"),
        _ => format!("get {}", op.key()),
    }
}
