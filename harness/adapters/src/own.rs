//! What our own systems have in common. [`OwnSystem`] describes one of them. Its real clusters ([`Own`]) and its simulations
//! ([`Simulated`]) both follow from that description.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fmt::{Debug, Display};
use std::io;
use std::marker::PhantomData;
use std::pin::Pin;
use std::str::FromStr;
use std::time::Duration;

use contract::examination::Examiner;
use contract::message::HELLO;
use contract::{
    Addresses, Administration, Administrator, Client, Clients, ClientsConfig, Conditions, FlawNote, Framed,
    Lifetime, Locks, NodeOptions, NodeProgram, Object, Place, Setting, SimConfig, Simulation, System,
    Witness,
};
use histories::{Invocation, Outcome, Process};
use nemesis::Roster;
use nemesis::lab::Files;
use oracles::{FromLines, Oracle};
use serde::de::DeserializeOwned;
use systems::claims::Claims;
use systems::codec::{self, FRAME_HEADER_LENGTH, FRAME_PAYLOAD_MAX, Parsed, Position};
use systems::flaw::Description;
use systems::group::{Configuration, Members};
use systems::server::{Client as Connection, EventLine};
use systems::session::{Patience, Persistence};
use systems::{ClientId, Conclusion, NodeId, Replica, Session};
use worlds::sim::{Observing, Protocol, SimWorld};

/// A client repeats its request after this time without an answer.
const RESEND_AFTER: Duration = Duration::from_millis(400);

/// A client gives up after this time without an answer.
const GIVE_UP_AFTER: Duration = Duration::from_secs(3);

/// One client in N gives up instead of repeating its request.
const IMPATIENT_DIVISOR: u64 = 4;

/// A simulated node takes a snapshot when its log is this many times as large as one state transfer. It is small, so that short runs take
/// snapshots, too.
pub(super) const SIMULATED_KEPT_TRANSFERS: usize = 16;

/// An administrator asks another node after this time without an answer.
const ADMIN_RESENDS_AFTER: Duration = Duration::from_millis(300);

/// An administrator starts a new request after this time without an answer.
const ADMIN_GIVES_UP_AFTER: Duration = Duration::from_secs(3);

type Config<S> = <<S as OwnSystem>::Replica as Replica>::Config;
type Message<S> = <<S as OwnSystem>::Replica as Replica>::Message;
type Event<S> = <<S as OwnSystem>::Replica as Replica>::Event;

/// Describes a system whose code is part of this program.
pub trait OwnSystem: Debug + Copy + Send + Sync + 'static {
    type Replica: Replica;
    /// What it offers to clients.
    type Service: Service;
    /// How a client finds the right node and repeats its requests.
    type Session: Session<
            Replica = Self::Replica,
            Op = <Self::Service as Service>::Op,
            Answer = <Self::Service as Service>::Answer,
        >;
    /// Asks for other members. [`worlds::sim::NoAdministrator`] if members cannot change.
    type Admin: Session<Replica = Self::Replica, Op = Members, Answer = Configuration> + Send;
    type Witness: Observing<Event<Self>>;
    type Oracle: Oracle<Self::Replica>;

    const CLAIMS: &'static Claims;

    /// Whether its clients can keep a lock until another one wants it.
    const KEEPS_LOCKS: bool = false;

    /// Names of the kinds of messages between nodes.
    const KINDS: &'static [&'static str];

    /// Returns one of [`OwnSystem::KINDS`].
    fn kind(message: &Message<Self>) -> &'static str;

    /// The known bugs. Each comes with options of `tribunal run` with which real processes show it within a minute, if there are any.
    fn flaws() -> Vec<(&'static Description, Option<&'static str>)>;

    /// Nodes that are not replicas.
    fn services() -> Vec<NodeId> {
        Vec::new()
    }

    /// The default configuration of the nodes of `roster`.
    fn config(roster: &Roster) -> Config<Self>;

    /// Sets the options that the user has chosen.
    ///
    /// # Errors
    /// If there is no such bug or no such way to answer reads.
    fn configure(config: &mut Config<Self>, options: &NodeOptions) -> io::Result<()>;

    /// Adapts the configuration to the conditions of a simulation. Options that the user has not chosen may depend on the seed.
    fn simulated(config: Config<Self>, options: &NodeOptions, sim: &SimConfig) -> Config<Self>;

    /// How long nodes wait for a silent node before they consider it dead.
    fn detector(config: &Config<Self>) -> Duration;

    /// The session of the client that is named after `process`.
    fn session(roster: &Roster, process: Process, patience: Patience, config: ClientsConfig)
    -> Self::Session;

    /// The session that asks for other members, if members can change.
    fn admin(_roster: &Roster, _patience: Patience) -> Option<Self::Admin> {
        None
    }

    fn witness(roster: &Roster) -> Self::Witness;

    fn oracle(config: &Config<Self>) -> Self::Oracle;
}

/// Translates between the operations of workloads and those of a service.
pub trait Service {
    type Op;
    type Answer;

    /// `None` if the service does not offer this operation.
    fn op(invocation: &Invocation) -> Option<Self::Op>;

    /// The outcome of `invocation`. `object` says how the workload understands a read value.
    fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<Self::Answer>) -> Outcome;
}

/// One of our systems, as a [`System`] that can be put on trial.
#[derive(Debug, Clone, Copy)]
pub struct Own<S>(pub S);

impl<S: OwnSystem> System for Own<S> {
    fn name(&self) -> &'static str {
        S::CLAIMS.system
    }

    fn claims(&self) -> &'static Claims {
        S::CLAIMS
    }

    fn flaws(&self) -> Vec<FlawNote> {
        let note = |(flaw, trial): (&Description, _)| FlawNote {
            system: S::CLAIMS.system,
            name: flaw.name,
            description: flaw.summary,
            source: flaw.source,
            anomaly: flaw.anomaly,
            trial,
        };
        S::flaws().into_iter().map(note).collect()
    }

    fn keeps_locks(&self) -> bool {
        S::KEEPS_LOCKS
    }

    fn detector(&self) -> Duration {
        S::detector(&S::config(&self.roster(S::CLAIMS.servers_default)))
    }

    fn roster(&self, nodes: usize) -> Roster {
        Roster {
            replicas: (1..=nodes).map(NodeId::replica).collect(),
            reserve: Vec::new(),
            services: S::services(),
            clients: "clients".parse().expect("this is a valid name"),
            spares: S::CLAIMS.spares.of(nodes),
        }
    }

    fn node_program(&self, node: NodeId, place: &Place) -> io::Result<NodeProgram> {
        let args = place.arguments(vec!["own".into(), self.name().into()], node);
        Ok(NodeProgram { program: std::env::current_exe()?, args, files: Files::Shared })
    }

    fn clients(&self, roster: &Roster, addresses: &Addresses, config: ClientsConfig) -> Box<dyn Clients> {
        let (roster, addresses) = (roster.clone(), addresses.clone());
        Box::new(OwnClients::<S> { roster, addresses, config, system: PhantomData })
    }

    fn administration(&self, roster: &Roster, addresses: &Addresses) -> Option<Box<dyn Administration>> {
        let session = S::admin(roster, admin_patience(&Conditions::default()))?;
        Some(Box::new(OwnAdministration { session, addresses: addresses.clone() }))
    }

    fn witness(&self, roster: &Roster) -> Box<dyn Witness> {
        Box::new(S::witness(roster))
    }

    fn examiner(&self, roster: &Roster) -> Option<Box<dyn Examiner>> {
        let oracle = S::oracle(&S::config(roster));
        Some(Box::new(FromLines::<S::Replica, S::Oracle>::new(oracle)))
    }

    fn framed(&self, bytes: &[u8]) -> Option<Framed> {
        let length = match codec::parse(bytes, Position::WIRE, FRAME_PAYLOAD_MAX).ok()? {
            Parsed::Whole(payload) => payload.end,
            Parsed::Partial(length) => length,
        };
        // The payload of a message begins with the number of its kind, that of a hello with a letter.
        let kind = S::KINDS.get(usize::from(*bytes.get(FRAME_HEADER_LENGTH)?));
        Some(Framed { kind: (*kind.unwrap_or(&HELLO)).into(), bytes: length })
    }

    fn simulate(&self, setting: &Setting, sim: SimConfig) -> io::Result<Box<dyn Simulation>> {
        let options = &setting.options;
        let roster = self.roster_with_reserve(setting.nodes, setting.reserve);
        let mut config = S::config(&roster);
        S::configure(&mut config, options)?;
        let config = S::simulated(config, options, &sim);
        let cluster = Simulated::<S> { roster, config, clients: setting.clients, conditions: sim.conditions };
        Ok(Box::new(SimWorld::open(cluster, sim)))
    }
}

/// A simulated cluster of one of our systems.
#[derive(Debug)]
struct Simulated<S: OwnSystem> {
    roster: Roster,
    config: Config<S>,
    clients: ClientsConfig,
    conditions: Conditions,
}

impl<S: OwnSystem> Protocol for Simulated<S> {
    type Replica = S::Replica;
    type Session = S::Session;
    type Admin = S::Admin;
    type Witness = S::Witness;
    type Oracle = S::Oracle;

    const KINDS: &'static [&'static str] = S::KINDS;

    fn kind(message: &Message<S>) -> &'static str {
        S::kind(message)
    }

    fn roster(&self) -> Roster {
        self.roster.clone()
    }

    fn config(&self) -> &Config<S> {
        &self.config
    }

    fn session(&self, process: Process) -> S::Session {
        let patience = patience(process, self.clients, &self.conditions);
        S::session(&self.roster, process, patience, self.clients)
    }

    fn lifetime(&self) -> Lifetime {
        self.clients.lifetime()
    }

    fn admin(&self) -> Option<S::Admin> {
        S::admin(&self.roster, admin_patience(&self.conditions))
    }

    fn op(&self, invocation: &Invocation) -> Option<<S::Service as Service>::Op> {
        S::Service::op(invocation)
    }

    fn outcome(
        &self,
        invocation: &Invocation,
        conclusion: Conclusion<<S::Service as Service>::Answer>,
    ) -> Outcome {
        S::Service::outcome(invocation, self.clients.object, conclusion)
    }

    fn witness(&self) -> S::Witness {
        S::witness(&self.roster)
    }

    fn oracle(&self) -> S::Oracle {
        S::oracle(&self.config)
    }
}

/// Opens clients that speak to real nodes over TCP.
struct OwnClients<S> {
    roster: Roster,
    addresses: Addresses,
    config: ClientsConfig,
    system: PhantomData<S>,
}

struct OwnClient<S: OwnSystem> {
    connection: Connection<S::Session>,
    config: ClientsConfig,
}

impl<S: OwnSystem> Clients for OwnClients<S> {
    fn open(&self, process: Process) -> Box<dyn Client> {
        let patience = patience(process, self.config, &Conditions::default());
        let session = S::session(&self.roster, process, patience, self.config);
        let connection = Connection::new(session, ClientId(process.0), self.addresses.0.clone());
        Box::new(OwnClient::<S> { connection, config: self.config })
    }

    fn lifetime(&self) -> Lifetime {
        self.config.lifetime()
    }
}

impl<S: OwnSystem> Client for OwnClient<S> {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>> {
        Box::pin(async move {
            let Some(op) = S::Service::op(invocation) else {
                return Outcome::Fail { error: "not-offered".to_owned(), saw: None };
            };
            S::Service::outcome(invocation, self.config.object, self.connection.invoke(op).await)
        })
    }

    fn idle<'a>(&'a mut self) -> Pin<Box<dyn Future<Output = Infallible> + 'a>> {
        match self.config.locks {
            Locks::Returned => Box::pin(std::future::pending()),
            // Others ask for its locks.
            Locks::Kept => Box::pin(self.connection.idle()),
        }
    }

    fn answered_by(&self) -> Option<NodeId> {
        self.connection.answered_by()
    }
}

/// Opens administrators that speak to real nodes over TCP.
struct OwnAdministration<A> {
    session: A,
    addresses: Addresses,
}

struct OwnAdministrator<A: Session>(Connection<A>);

impl<A> Administration for OwnAdministration<A>
where
    A: Session<Op = Members, Answer = Configuration> + Send + 'static,
{
    fn open(&self) -> Box<dyn Administrator> {
        // No process of a workload has this number.
        let client = ClientId(u64::MAX);
        Box::new(OwnAdministrator(Connection::new(self.session.clone(), client, self.addresses.0.clone())))
    }
}

impl<A: Session<Op = Members, Answer = Configuration>> Administrator for OwnAdministrator<A> {
    fn change_members<'a>(
        &'a mut self,
        members: &'a BTreeSet<NodeId>,
    ) -> Pin<Box<dyn Future<Output = bool> + 'a>> {
        Box::pin(async move {
            let Some(goal) = Members::of(members.iter().copied()) else {
                return true;
            };
            match self.0.invoke(goal).await {
                Conclusion::Answered(now) => members.iter().eq(&now.members),
                // A group that cannot exist is not asked for again.
                Conclusion::NeverSent => true,
                Conclusion::Unknown => false,
            }
        })
    }
}

fn patience(process: Process, clients: ClientsConfig, conditions: &Conditions) -> Patience {
    let thread = process.0 % clients.concurrency;
    let is_impatient = thread % IMPATIENT_DIVISOR == IMPATIENT_DIVISOR - 1;
    Patience {
        resend_after: conditions.patience(RESEND_AFTER),
        give_up_after: conditions.patience(GIVE_UP_AFTER),
        persistence: if is_impatient { Persistence::GiveUp } else { Persistence::Retry },
    }
}

fn admin_patience(conditions: &Conditions) -> Patience {
    Patience {
        resend_after: conditions.patience(ADMIN_RESENDS_AFTER),
        give_up_after: conditions.patience(ADMIN_GIVES_UP_AFTER),
        persistence: Persistence::Retry,
    }
}

/// The replicas, in the order in which the client of `process` tries them. Clients start with different replicas.
///
/// # Panics
/// When there are none.
#[must_use]
pub fn replicas_in_turn(roster: &Roster, process: Process) -> Vec<NodeId> {
    let mut replicas = roster.replicas.clone();
    let first = process.0 % replicas.len() as u64;
    replicas.rotate_left(first as usize);
    replicas
}

/// Parses the value of an option.
pub(super) fn parse<T: FromStr<Err: Display>>(option: &Option<String>) -> io::Result<Option<T>> {
    option.as_deref().map(str::parse).transpose().map_err(|error: T::Err| io::Error::other(error.to_string()))
}

/// Reads a line of an event log. `None` if it is incomplete because the node was killed while it wrote.
pub(super) fn event<E: DeserializeOwned>(line: &str) -> Option<E> {
    let line = serde_json::from_str::<EventLine<E>>(line).ok()?;
    Some(line.event)
}

#[cfg(test)]
mod tests {
    use systems::codec::{Hello, Initiator};
    use systems::pb::{Message, ViewNumber};

    use super::*;
    use crate::pb::Pb;

    #[test]
    fn messages_on_a_connection_are_known_by_name() {
        let message = codec::encode(&Message::Synchronised { view: ViewNumber(3) }, Position::WIRE).unwrap();
        let found = Framed { kind: "Synchronised".into(), bytes: message.len() };
        assert_eq!(Own(Pb).framed(&message), Some(found.clone()));
        assert_eq!(Own(Pb).framed(&message[..message.len() - 1]), Some(found), "the end was not recorded");
        let hello = Hello { from: Initiator::Node(NodeId::replica(1)) }.encode();
        assert_eq!(Own(Pb).framed(&hello), Some(Framed { kind: HELLO.into(), bytes: hello.len() }));
        assert_eq!(Own(Pb).framed(b"GET / HTTP/1.1"), None);
    }
}
