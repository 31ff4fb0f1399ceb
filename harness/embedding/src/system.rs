//! Describes a user's protocol in the same way as a built-in system.

use std::io;
use std::time::Duration;

use contract::{ClientsConfig, FlawSettings, NodeOptions, SimConfig};
use histories::Process;
use nemesis_policy::Roster;
use replication::claims::{Claims, FaultKind, Promise, Spares, Survival};
use replication::flaw::Description;
use replication::group::{LeaderFinder, Routing};
use replication::session::{ClientTimeouts, Retry};
use replication::{NodeId, Replica};
use simulator::builtin::{BuiltinSystem, Inspector, replicas_in_turn};

use crate::clients::{Administrator, Operations};
use crate::connections::Segment;
use crate::decisions::Decisions;
use crate::hosted::{Config, Hosted};
use crate::inspector::ProtocolInspector;
use crate::observer::{Leadership, Observer};
use crate::operation::{Operation, is_key_value};
use crate::protocol::Protocol;
use crate::setup::Setup;
use crate::variants;
use crate::wire::Content;

/// The kind of the messages that are not told apart by their variants.
const ANY_MESSAGE: &str = "message";

/// The last one only if the protocol changes its members.
const SURVIVED: &[Survival] = &[
    Survival { fault: FaultKind::Packets, extent: "on any link" },
    Survival { fault: FaultKind::Partition, extent: "of any shape; it serves again when healed" },
    Survival { fault: FaultKind::Pause, extent: "of any nodes, for any time" },
    Survival { fault: FaultKind::Kill, extent: "of any nodes that start again" },
    Survival { fault: FaultKind::Membership, extent: "of any nodes, while a majority runs" },
];

/// A system whose nodes run `P`.
pub(crate) struct Embedded<P: Protocol<O>, O: Operation>(pub(crate) Setup<P, O>);

impl<P: Protocol<O>, O: Operation> BuiltinSystem for Embedded<P, O> {
    type Replica = Hosted<P, O>;
    type Session = Retry<LeaderFinder<Operations<P, O>>>;
    type Admin = Administrator<P, O>;
    type Observer = Observer;
    type Oracle = Decisions;

    const CLAIMS: &'static Claims = &Claims {
        system: P::NAME,
        summary: "a user's protocol",
        promises: &[Promise::Linearizable, Promise::ExactlyOnce],
        survives: if P::CHANGES_MEMBERS { SURVIVED } else { SURVIVED.split_at(SURVIVED.len() - 1).0 },
        unavailable: &[],
        reads: &[],
        disk: &[],
        servers_min: 1,
        spares: match P::SPARES {
            Some(spares) => Spares::Exactly(spares),
            None => Spares::Minority,
        },
        servers_default: 3,
        recovers_within: P::RECOVERS_WITHIN,
    };
    const IS_EMBEDDED: bool = true;
    const KINDS: &'static [&'static str] = &[ANY_MESSAGE];

    fn kind(_: &<Self::Replica as Replica>::Message) -> &'static str {
        ANY_MESSAGE
    }

    fn simulated_kinds(config: &Config<P, O>) -> &'static [&'static str] {
        config.message_variants.unwrap_or(Self::KINDS)
    }

    #[inline]
    fn simulated_kind(config: &Config<P, O>, frame: &<Self::Replica as Replica>::Message) -> &'static str {
        match &frame.content {
            Content::Plain(message) | Content::Extended(Segment::Data { message: Some(message), .. })
                if config.message_variants.is_some() =>
            {
                variants::name_of(message).unwrap_or(ANY_MESSAGE)
            }
            Content::Plain(_) | Content::Extended(_) => ANY_MESSAGE,
        }
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)> {
        Vec::new()
    }

    fn config(roster: &Roster) -> Config<P, O> {
        Config {
            nodes: roster.all_nodes(),
            initial_members: roster.replicas.len(),
            message_variants: None,
            routing: Routing::Sticky,
            setup: Setup::new(P::start),
        }
    }

    fn configure(_: &mut Config<P, O>, _: &NodeOptions) -> io::Result<()> {
        Ok(())
    }

    fn simulated(config: Config<P, O>, sim: &SimConfig) -> Config<P, O> {
        let message_variants =
            if sim.conditions.message_variants { variants::names::<P::Message>() } else { None };
        Config { message_variants, routing: sim.conditions.routing, ..config }
    }

    fn detector(_: &Config<P, O>) -> Duration {
        P::DETECTS_WITHIN
    }

    fn session(
        roster: &Roster,
        process: Process,
        timeouts: ClientTimeouts,
        _: ClientsConfig,
    ) -> Self::Session {
        Retry::new(LeaderFinder::new(nodes_in_turn(roster, process)), timeouts)
    }

    fn simulated_session(
        config: &Config<P, O>,
        roster: &Roster,
        process: Process,
        timeouts: ClientTimeouts,
        _: ClientsConfig,
    ) -> Self::Session {
        Retry::new(LeaderFinder::new(nodes_in_turn(roster, process)).routed(config.routing), timeouts)
    }

    fn admin(roster: &Roster, _: ClientTimeouts) -> Option<Self::Admin> {
        P::CHANGES_MEMBERS.then(|| Administrator::new(roster.all_nodes()))
    }

    fn observer(roster: &Roster) -> Observer {
        let leadership = if P::HAS_LEADER { Leadership::Expected } else { Leadership::None };
        Observer::new(roster, Self::CLAIMS.spares, leadership)
    }

    fn oracle(_: &Config<P, O>) -> Decisions {
        Decisions::default()
    }

    fn has_custom_operations() -> bool {
        !is_key_value::<O>()
    }

    fn instrument(&self, config: &mut Config<P, O>) -> Option<Box<dyn Inspector<Hosted<P, O>>>> {
        config.setup = self.0.clone();
        Some(Box::new(ProtocolInspector::new(self.0.transcript.clone())))
    }
}

/// All nodes, in the order in which the client of `process` asks them.
fn nodes_in_turn(roster: &Roster, process: Process) -> Vec<NodeId> {
    let mut nodes = replicas_in_turn(roster, process);
    nodes.extend(&roster.reserve);
    nodes
}
