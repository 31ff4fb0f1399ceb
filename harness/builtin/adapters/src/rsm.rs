//! The replicated state machine with agreed views, as a key-value service.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use contract::{ClientsConfig, EventObserver, FlawSettings, Locks, NodeOptions, SimConfig};
use histories::Process;
use nemesis_policy::observer::{ClusterObserver, Health};
use nemesis_policy::{ClusterState, Roster};
use oracles::rsm::RsmOracle;
use replication::claims::Claims;
use replication::flaw::Description;
use replication::group::{LeaderFinder, LockClient};
use replication::service::kv::{KeyValue, Op};
use replication::session::ClientTimeouts;
use replication::{ClientId, NodeId, quorum};
use simulator::builtin::{BuiltinSystem, NoAdministrator, replicas_in_turn};
use strum::VariantNames;
use systems::claims;
use systems::rsm::{Client, Config, Event, Flaw, Message, Node, Observer, View};

use crate::builtin::{self, SIMULATED_KEPT_TRANSFERS};

mod client;

use client::LockCachingClient;

pub use client::RsmClient;

/// Minimum size of a chunk of a state transfer in a simulation, in bytes. With smaller ones a node would never catch up.
const SIMULATED_PIECE_BYTES_MIN: usize = 4 << 10;

/// The replicated state machine with Paxos-agreed views.
#[derive(Debug, Clone, Copy)]
pub struct Rsm;

/// Reads the event logs of its nodes.
#[derive(Debug)]
pub struct RsmObserver {
    observer: Observer,
    replicas: usize,
    /// Views that nodes have accepted as the next one. Each may still be decided.
    accepted: Vec<View>,
}

impl BuiltinSystem for Rsm {
    type Replica = Node<KeyValue>;
    type Session = RsmClient;
    type Admin = NoAdministrator<Node<KeyValue>>;
    type Observer = RsmObserver;
    type Oracle = RsmOracle;

    const CLAIMS: &'static Claims = &claims::RSM;
    const KEEPS_LOCKS: bool = true;
    const KINDS: &'static [&'static str] = Message::<Op>::VARIANTS;

    fn kind(message: &Message<Op>) -> &'static str {
        message.into()
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)> {
        Flaw::ALL.into_iter().map(|flaw| (flaw.description(), real_settings(flaw))).collect()
    }

    fn config(roster: &Roster) -> Config {
        Config::new(roster.replicas.clone())
    }

    fn configure(config: &mut Config, options: &NodeOptions) -> io::Result<()> {
        config.flaw = builtin::parse(&options.flaw)?;
        let Some(reads) = &options.reads else { return Ok(()) };
        Err(io::Error::other(format!("rsm has no read mode {reads:?}")))
    }

    fn simulated(config: Config, sim: &SimConfig) -> Config {
        let conditions = sim.conditions;
        let transfer_bytes = (conditions.transfer_bytes_max as usize).max(SIMULATED_PIECE_BYTES_MIN);
        Config {
            failure_timeout: conditions.timeout(config.failure_timeout),
            stall_after: conditions.timeout(config.stall_after),
            beat_interval: conditions.timeout(config.beat_interval),
            resend_after: conditions.timeout(config.resend_after),
            page_bytes_max: config.page_bytes_max.min(transfer_bytes),
            piece_bytes_max: config.piece_bytes_max.min(transfer_bytes),
            kept_bytes_max: config.kept_bytes_max.min(transfer_bytes * SIMULATED_KEPT_TRANSFERS),
            ..config
        }
    }

    fn detector(config: &Config) -> Duration {
        config.failure_timeout
    }

    fn session(
        roster: &Roster,
        process: Process,
        timeout: ClientTimeouts,
        config: ClientsConfig,
    ) -> RsmClient {
        let flaw = config.flaw.and_then(|flaw| flaw.parse().ok());
        let nodes = replicas_in_turn(roster, process);
        match config.locks {
            Locks::Returned => RsmClient::Usual(Client::new(nodes, timeout, flaw)),
            Locks::Kept => {
                let me = ClientId(process.0);
                let finder = LeaderFinder::new(nodes);
                let client = LockClient::new(me, finder, timeout, timeout.resend_after / 4);
                RsmClient::Keeper(LockCachingClient::new(client, flaw))
            }
        }
    }

    fn observer(roster: &Roster) -> RsmObserver {
        RsmObserver { observer: Observer::default(), replicas: roster.replicas.len(), accepted: Vec::new() }
    }

    fn oracle(config: &Config) -> RsmOracle {
        RsmOracle::new(config)
    }
}

impl EventObserver for RsmObserver {
    type Event = Event;

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis_policy::Event> {
        self.observer.note(node, event);
        if let Event::Accepted { next, .. } = event
            && !self.accepted.contains(next)
        {
            self.accepted.push(next.clone());
        }
        let number = self.observer.view().map(|view| view.number);
        self.accepted.retain(|next| number < Some(next.number));
        match event {
            Event::Serving { .. } => Some(nemesis_policy::Event::NewPrimary),
            Event::Proposed { .. } => Some(nemesis_policy::Event::ViewChange),
            _ => None,
        }
    }
}

impl ClusterObserver for RsmObserver {
    fn formed(&self) -> bool {
        let members = self.observer.view().map_or(0, |view| view.members.len());
        members == self.replicas && !self.observer.serving().is_empty()
    }

    fn cluster_state(&self, health: &Health) -> ClusterState {
        let running = &health.running;
        let serving = self.observer.serving().iter().filter(|(node, _)| running.contains(node));
        // Without a majority of its members a view has no successor. A node that has left and not joined again does not help.
        let can_spare = |view: &View, node: &NodeId| {
            !view.has(*node) || quorum::majority(view.members.len()) < members_up(view, running)
        };
        let views = || self.observer.view().into_iter().chain(&self.accepted);
        let is_spare = |node: &NodeId| views().all(|view| can_spare(view, node));
        ClusterState {
            primaries: serving.map(|(node, view)| (*node, format!("primary of view {view}"))).collect(),
            expendable: running.iter().copied().filter(is_spare).collect(),
            ..ClusterState::default()
        }
    }

    fn applied(&self) -> BTreeMap<NodeId, u64> {
        self.observer.executed().clone()
    }

    /// A primary may die while it proposes a view without a node that was silent for a moment. Of that view, only one member is left.
    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        let view = self.observer.view()?;
        let serves = quorum::majority(view.members.len()) <= members_up(view, running);
        (!serves).then(|| format!("no majority of the members of view {} is running", view.number))
    }
}

fn members_up(view: &View, running: &BTreeSet<NodeId>) -> usize {
    view.members.iter().filter(|member| running.contains(member)).count()
}

/// Settings with which real processes show `flaw`.
const fn real_settings(flaw: Flaw) -> Option<FlawSettings> {
    match flaw {
        Flaw::PrimaryExecutesFirst | Flaw::PrimaryNotFromPreviousView => {
            Some(FlawSettings::of("append").under("kill-primaries,primaries").for_s(40))
        }
        Flaw::CommandsNotDurable => Some(FlawSettings::of("append").under("kill-all")),
        Flaw::MinorityView => Some(FlawSettings::of("append").under("primaries").for_s(40)),
        Flaw::RpcInHandler | Flaw::RetryLostOnFailover => Some(FlawSettings::of("lock").under("primaries")),
        Flaw::NondeterministicWaiter | Flaw::RevokerNullClient => {
            Some(FlawSettings::of("lock").under("kill-primaries").for_s(40))
        }
        Flaw::ViewstampBeforeExecution
        | Flaw::SeqnoGapStuck
        | Flaw::ServeBeforeSync
        | Flaw::DedupNotInSnapshot
        | Flaw::AcceptIgnoresInstance
        | Flaw::AcceptedBeforeWritten
        | Flaw::HeartbeatMismatchKills
        | Flaw::MembersExhausted
        | Flaw::AcquireAfterBusyNewNumber => None,
        Flaw::LockForgottenInUse => Some(FlawSettings { locks: Locks::Kept, ..FlawSettings::of("lock") }),
    }
}

#[cfg(test)]
mod tests {
    use systems::rsm::ViewNumber;

    use super::*;

    #[test]
    fn a_silence_is_excused_while_no_majority_of_the_last_view_runs() {
        let [one, two, three] = [1, 2, 3].map(NodeId::replica);
        let mut observer = RsmObserver { observer: Observer::default(), replicas: 3, accepted: Vec::new() };
        let view = View { number: ViewNumber(2), members: vec![two, three], primary: three };
        observer.observe(two, &Event::Installed { view });
        assert!(observer.excuse(&BTreeSet::from([one, two])).is_some(), "n1 is no member");
        assert!(observer.excuse(&BTreeSet::from([two, three])).is_none());
    }
}
