//! What every world needs to know about a system whose nodes are part of this program.

pub mod description;
mod inspector;
pub mod kv;
mod system;
pub mod timeouts;

pub use description::replicas_in_turn;
pub use inspector::{Activity, Inspector};
pub use system::Simulated;

use std::convert::Infallible;
use std::io;
use std::marker::PhantomData;
use std::time::Duration;

use contract::oracle::Oracle;
use contract::{ClientsConfig, EventObserver, FlawSettings, NodeOptions, Object, SimConfig};
use histories::{Invocation, Outcome, Process};
use nemesis_policy::Roster;
use replication::claims::Claims;
use replication::flaw::Description;
use replication::group::{Configuration, Members};
use replication::session::ClientTimeouts;
use replication::{Conclusion, NodeId, Replica, Session, SessionInput, SessionOutbox, Time};

type Config<S> = <<S as BuiltinSystem>::Replica as Replica>::Config;

/// Describes a built-in system.
pub trait BuiltinSystem: Send + Sync + 'static {
    type Replica: Replica;
    /// How a client finds the right node and repeats its requests.
    type Session: WorkloadSession<Replica = Self::Replica>;
    /// Asks for other members. [`NoAdministrator`] if members cannot change.
    type Admin: Session<Replica = Self::Replica, Op = Members, Answer = Configuration> + Send;
    type Observer: EventObserver<Event = <Self::Replica as Replica>::Event>;
    type Oracle: Oracle<Self::Replica>;

    const CLAIMS: &'static Claims;

    /// Whether its clients can keep a lock until another one wants it.
    const KEEPS_LOCKS: bool = false;

    /// Whether it is a user's protocol in `tribunal-test`.
    const IS_EMBEDDED: bool = false;

    /// Names of the kinds of messages between nodes.
    const KINDS: &'static [&'static str];

    /// Returns one of [`BuiltinSystem::KINDS`].
    fn kind(message: &<Self::Replica as Replica>::Message) -> &'static str;

    /// [`BuiltinSystem::session`] in a simulation with this `config`.
    fn simulated_session(
        _config: &<Self::Replica as Replica>::Config,
        roster: &Roster,
        process: Process,
        timeouts: ClientTimeouts,
        clients: ClientsConfig,
    ) -> Self::Session {
        Self::session(roster, process, timeouts, clients)
    }

    /// The kinds of messages in a simulation with this `config`.
    fn simulated_kinds(_config: &<Self::Replica as Replica>::Config) -> &'static [&'static str] {
        Self::KINDS
    }

    /// Returns one of [`BuiltinSystem::simulated_kinds`].
    fn simulated_kind(
        _config: &<Self::Replica as Replica>::Config,
        message: &<Self::Replica as Replica>::Message,
    ) -> &'static str {
        Self::kind(message)
    }

    /// The flaws. Each comes with settings with which real processes show it within a minute, if there are any.
    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)>;

    /// The flaw that is part of the one of this name, if runs find both for the same reason.
    fn variant_of(_flaw: &str) -> Option<&'static str> {
        None
    }

    /// Nodes that are not replicas.
    fn services() -> Vec<NodeId> {
        Vec::new()
    }

    /// The default configuration of the nodes of `roster`.
    fn config(roster: &Roster) -> Config<Self>;

    /// Sets the options that the user has chosen.
    fn configure(config: &mut Config<Self>, options: &NodeOptions) -> io::Result<()>;

    /// Adapts the configuration to the conditions of a simulation.
    fn simulated(config: Config<Self>, sim: &SimConfig) -> Config<Self>;

    /// See [`contract::SimulatedSystem::options_of_seed`].
    fn options_of_seed(_seed: u64) -> NodeOptions {
        NodeOptions::default()
    }

    /// How long nodes wait for a silent node before they consider it dead.
    fn detector(config: &Config<Self>) -> Duration;

    /// The session of the client that is named after `process`.
    fn session(
        roster: &Roster,
        process: Process,
        timeout: ClientTimeouts,
        config: ClientsConfig,
    ) -> Self::Session;

    /// The session that asks for other members, if members can change.
    fn admin(_roster: &Roster, _patience: ClientTimeouts) -> Option<Self::Admin> {
        None
    }

    fn observer(roster: &Roster) -> Self::Observer;

    fn oracle(config: &Config<Self>) -> Self::Oracle;

    /// Whether its operations are those of custom workloads instead of the key-value service's.
    fn has_custom_operations() -> bool {
        false
    }

    /// Completes the configuration of a simulated run with what only this value knows. Returns an inspector of that run.
    fn instrument(&self, _config: &mut Config<Self>) -> Option<Box<dyn Inspector<Self::Replica>>> {
        None
    }
}

/// An operation that a workload can invoke, with answers of type `A`.
pub trait WorkloadOp<A>: Sized {
    /// `None` if the service does not offer this operation.
    fn of(invocation: &Invocation) -> Option<Self>;

    /// The outcome of `invocation`. `object` says how the workload understands a value that was read.
    fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<A>) -> Outcome;
}

/// A session whose operations are [`WorkloadOp`]s.
pub trait WorkloadSession: Session {
    /// See [`WorkloadOp::of`].
    fn op(invocation: &Invocation) -> Option<Self::Op>;

    /// See [`WorkloadOp::outcome`].
    fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<Self::Answer>) -> Outcome;
}

impl<S: Session> WorkloadSession for S
where
    S::Op: WorkloadOp<S::Answer>,
{
    fn op(invocation: &Invocation) -> Option<S::Op> {
        S::Op::of(invocation)
    }

    fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<S::Answer>) -> Outcome {
        S::Op::outcome(invocation, object, conclusion)
    }
}

/// The administrator of a system whose members cannot change. There is never a value of this type.
#[derive(Debug, Clone)]
pub struct NoAdministrator<R> {
    never: Infallible,
    replica: PhantomData<R>,
}

impl<R: Replica> Session for NoAdministrator<R> {
    type Replica = R;
    type Op = Members;
    type Answer = Configuration;
    type Timer = ();

    fn step(&mut self, _: Time, _: SessionInput<Self>, _: &mut SessionOutbox<Self>) {
        match self.never {}
    }
}

/// Whether an administrator that has asked for `goal` can stop asking.
pub fn is_settled(goal: &Members, conclusion: &Conclusion<Configuration>) -> bool {
    match conclusion {
        Conclusion::Answered(now) => goal.iter().eq(now.members.iter().copied()),
        // A group that cannot exist is not asked for again.
        Conclusion::NeverSent => true,
        Conclusion::Unknown => false,
    }
}
