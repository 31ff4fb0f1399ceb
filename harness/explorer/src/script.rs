//! A path as a protocol script, in the form of `systems/testdata`. There it is played with the same nodes, and checked.

use systems::service::kv::Op;

use crate::atlas::{Actor, ActorId, Atlas, Cause, PacketId, StepId};
use crate::explored::Explored;
use crate::packet::{Body, Packet, Place};

/// A step of a path.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Passage {
    /// Who did it, in the state before.
    pub(crate) actor: ActorId,
    pub(crate) cause: Cause,
    pub(crate) step: StepId,
    /// Whether the message that arrived may arrive once more.
    pub(crate) again: bool,
}

/// The messages on their way, in the order in which they were sent.
#[derive(Debug, Default)]
struct Wire(Vec<PacketId>);

/// The commands for the steps of `path`.
pub(crate) fn commands<S: Explored>(atlas: &Atlas<S>, path: &[Passage]) -> Vec<String> {
    let (mut wire, mut commands) = (Wire::default(), Vec::new());
    for passage in path {
        let actor = atlas.actor(passage.actor);
        let (name, step) = (name(actor.place()), atlas.step(passage.step));
        commands.extend(step.death.as_ref().map(|effect| format!("kill {name} before {effect}")));
        commands.push(match (passage.cause, actor) {
            (Cause::Packet(packet), _) => wire.deliver(atlas, packet, passage),
            (Cause::Timeout, _) => format!("time-out {name}"),
            (Cause::Wait, _) => format!("idle {name}"),
            (Cause::Call, Actor::Caller(caller)) => format!("begin {name} {}", operation(&caller.op)),
            (Cause::Restart | Cause::Call, _) => format!("restart {name}"),
        });
        commands.extend(step.death.as_ref().map(|_| format!("start {name}")));
        wire.0.extend(&step.sent);
    }
    commands
}

impl Wire {
    fn deliver<S: Explored>(&mut self, atlas: &Atlas<S>, id: PacketId, passage: &Passage) -> String {
        let description = description(atlas.packet(id));
        let Some(place) = self.0.iter().position(|other| *other == id) else {
            // It was sent before the search began.
            return format!("deliver late {description}");
        };
        let before =
            self.0[..place].iter().filter(|other| self::description(atlas.packet(**other)) == description);
        let number = match before.count() {
            0 => String::new(),
            before => format!(" number={}", before + 1),
        };
        if passage.again {
            return format!("deliver again {description}{number}");
        }
        self.0.remove(place);
        format!("deliver {description}{number}")
    }
}

/// `prepare from=n1 to=n2`. Clients and nodes send each other only requests and responses, so these need no kind.
fn description<S: Explored>(packet: &Packet<S>) -> String {
    let ends = format!("from={} to={}", name(packet.from), name(packet.to));
    match &packet.body {
        Body::Message(_) => format!("{} {ends}", packet.kind()),
        Body::Request(_) | Body::Response(_) => ends,
    }
}

fn name(place: Place) -> String {
    match place {
        Place::Node(node) => node.to_string(),
        Place::Client(client) => format!("c{}", client.0),
    }
}

fn operation(op: &Op) -> String {
    match op {
        Op::Append { key, value } => format!("append {key} {value:?}"),
        _ => format!("get {}", op.key()),
    }
}
