//! Describes a user's protocol in the same way as a built-in system.

use std::io;
use std::marker::PhantomData;
use std::time::Duration;

use contract::{ClientsConfig, FlawSettings, NodeOptions, SimConfig};
use foreign::observer::{Durability, ExternalObserver, Leadership};
use histories::Process;
use nemesis::Roster;
use replication::NodeId;
use replication::claims::{Claims, FaultKind, Promise, Spares, Survival};
use replication::flaw::Description;
use replication::group::LeaderFinder;
use replication::session::{ClientTimeouts, Retry};
use worlds::builtin::replicas_in_turn;
use worlds::builtin::{BuiltinSystem, NoAdministrator};

use crate::decisions::Decisions;
use crate::hosted::Hosted;
use crate::protocol::Protocol;

/// A system whose nodes run `P`.
pub(crate) struct Embedded<P>(pub(crate) PhantomData<fn() -> P>);

impl<P: Protocol> BuiltinSystem for Embedded<P> {
    type Replica = Hosted<P>;
    type Session = Retry<LeaderFinder<Hosted<P>>>;
    type Admin = NoAdministrator<Hosted<P>>;
    type Witness = ExternalObserver;
    type Oracle = Decisions;

    const CLAIMS: &'static Claims = &Claims {
        system: P::NAME,
        summary: "a user's protocol",
        promises: &[Promise::Linearizable, Promise::ExactlyOnce],
        survives: &[
            Survival { fault: FaultKind::Packets, extent: "on any link" },
            Survival { fault: FaultKind::Partition, extent: "of any shape; it serves again when healed" },
            Survival { fault: FaultKind::Pause, extent: "of any nodes, for any time" },
            Survival { fault: FaultKind::Kill, extent: "of any nodes that start again" },
        ],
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
    const KINDS: &'static [&'static str] = &["message"];

    fn kind(_: &P::Message) -> &'static str {
        Self::KINDS[0]
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)> {
        Vec::new()
    }

    fn config(roster: &Roster) -> Vec<NodeId> {
        roster.replicas.clone()
    }

    fn configure(_: &mut Vec<NodeId>, _: &NodeOptions) -> io::Result<()> {
        Ok(())
    }

    fn simulated(nodes: Vec<NodeId>, _: &NodeOptions, _: &SimConfig) -> Vec<NodeId> {
        nodes
    }

    fn detector(_: &Vec<NodeId>) -> Duration {
        P::DETECTS_WITHIN
    }

    fn session(
        roster: &Roster,
        process: Process,
        timeout: ClientTimeouts,
        _: ClientsConfig,
    ) -> Self::Session {
        Retry::new(LeaderFinder::new(replicas_in_turn(roster, process)), timeout)
    }

    fn witness(roster: &Roster) -> ExternalObserver {
        ExternalObserver::new(roster, Leadership::Announced, Durability::Durable)
    }

    fn oracle(_: &Vec<NodeId>) -> Decisions {
        Decisions::default()
    }
}
