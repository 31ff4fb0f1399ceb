//! The log without clients: checks the nodes' instance logs under the low and the high rate, and on a network that loses, duplicates and
//! delays messages while nodes die.

use std::collections::{BTreeMap, BTreeSet};

use replication::group::LeaderFinder;
use replication::session::Retry;
use replication::{NodeId, Time};
use systems::Slot;
use systems::paxos::instances::{INSTANCE_BYTES, InstanceConfig, InstanceEvent, InstanceNode};
use systems::paxos::{Config, Turn};

use super::cluster::config;
use crate::world::{FaultRates, System, World, ms, n};

/// The nodes of such a log, as a [`System`] of the test world.
enum Instances {}

/// The instance log of each node since its last start, because a restarted node rewrites its log.
#[derive(Debug, Default)]
struct Logs {
    generated: BTreeSet<(Slot, String)>,
    committed: BTreeMap<NodeId, BTreeMap<Slot, String>>,
    wrong: Vec<String>,
}

impl System for Instances {
    type Replica = InstanceNode;
    type Session = Retry<LeaderFinder<InstanceNode>>;
    type Observer = Logs;

    fn nodes(config: &InstanceConfig) -> Vec<NodeId> {
        config.log.members.clone()
    }

    fn observer(_: &InstanceConfig) -> Logs {
        Logs::default()
    }

    fn note(logs: &mut Logs, node: NodeId, event: &InstanceEvent) {
        match event {
            InstanceEvent::Generated { data, seq } => {
                logs.generated.insert((*seq, data.clone()));
            }
            InstanceEvent::Committed { data, seq } => {
                let log = logs.committed.entry(node).or_default();
                if log.insert(*seq, data.clone()).is_some_and(|before| before != *data) {
                    logs.wrong.push(format!("rule 1: {node} committed two values in {seq}"));
                }
            }
        }
    }

    fn shown(logs: &Logs) -> String {
        format!("{:?}", logs.counts())
    }
}

impl Logs {
    fn counts(&self) -> Vec<usize> {
        self.committed.values().map(BTreeMap::len).collect()
    }

    /// The rules that are broken.
    fn broken(&self) -> Vec<String> {
        let mut wrong = self.wrong.clone();
        for (node, log) in &self.committed {
            let foreign =
                log.iter().filter(|(seq, data)| !self.generated.contains(&(**seq, (*data).clone())));
            wrong.extend(
                foreign.map(|(seq, _)| format!("rule 2: {node} committed {seq}, which was never proposed")),
            );
            for (other, others) in &self.committed {
                let end = log.keys().next_back().min(others.keys().next_back()).copied().unwrap_or_default();
                if !log.range(..=end).eq(others.range(..=end)) {
                    wrong.push(format!("rule 3: {node} and {other} committed different things"));
                }
            }
        }
        wrong
    }
}

/// Runs five nodes with turns of one second and `interval` instances in each, for five seconds and two more to catch up.
fn run(interval: u64, troubles: impl Fn(&mut World<Instances>)) -> Logs {
    let turn = Turn { lasts: ms(1_000), commands_max: interval };
    let log = Config { turn: Some(turn), ..config(5, None) };
    let mut world = World::started(1, InstanceConfig { log, bytes: INSTANCE_BYTES, proposes_for: ms(5_000) });
    troubles(&mut world);
    world.run((Time::ZERO + ms(7_000)).since(world.now));
    world.observer
}

#[test]
fn at_the_low_rate_all_five_nodes_get_a_hundred_instances_from_each_turn() {
    let logs = run(100, |_| ());
    assert_eq!(logs.broken(), [""; 0]);
    assert_eq!(logs.counts(), [500; 5]);
}

#[test]
#[ignore = "long"]
fn at_the_high_rate_all_five_nodes_have_the_same_number_and_more_than_in_the_course() {
    let logs = run(600, |_| ());
    assert_eq!(logs.broken(), [""; 0]);
    let counts = logs.counts();
    assert!(counts.iter().all(|count| *count == counts[0] && 2_520 <= *count), "{counts:?}");
}

#[test]
#[ignore = "long"]
fn the_third_rule_also_holds_on_an_unreliable_network() {
    let logs = run(100, |world| {
        world.chances = FaultRates::UNRELIABLE;
        for victim in 1..=4 {
            world.run(ms(500));
            world.kill(n(victim));
            world.run(ms(300));
            world.start(n(victim));
        }
        world.run(ms(500));
        world.chances = FaultRates::default();
    });
    assert_eq!(logs.broken(), [""; 0]);
    let counts = logs.counts();
    assert!(counts.iter().all(|count| *count == counts[0] && 50 <= *count), "{counts:?}");
}
