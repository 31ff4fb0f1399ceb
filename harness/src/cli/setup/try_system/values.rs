//! What the nodes of a tried system have reported: their values, their assertions, and what these violate.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use contract::log_checker::{LogChecker, RunFacts};
use contract::{Lifetime, ProcessSystem, World};
use histories::{History, plain};
use nemesis_policy::Roster;
use real_world::world::{RealWorld, machine_time};
use record::NodeOutput;
use record::results::Property;
use record::text::duration::nanos;
use replication::NodeId;

use super::row;

/// How long to wait until every node has reported every value. Some values exist only on a primary.
const ALL_NODES_TIMEOUT: Duration = Duration::from_secs(1);

/// How long to wait until some node has reported every value. A command may take 5 s.
const FIRST_NODE_TIMEOUT: Duration = Duration::from_secs(6);

/// Time between two readings of the event logs.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The most violations that are shown.
const VIOLATIONS_MAX: usize = 5;

/// The rows about the cluster in `directory`, which was started when the machine's clock showed `began`.
pub(super) fn of(
    system: &dyn ProcessSystem,
    world: &mut RealWorld,
    directory: &Path,
    began: Duration,
) -> io::Result<String> {
    if system.manifest().is_none() {
        return Ok(String::new());
    }
    let roster = world.cluster().roster().clone();
    let names = system.value_names();
    let begin = machine_time();
    loop {
        #[expect(clippy::disallowed_methods, reason = "real processes write the logs")]
        sleep(CHECK_INTERVAL);
        world.check_running()?;
        let Some(mut log_checker) = read_logs(system, &roster, directory)? else { return Ok(String::new()) };
        let values = log_checker.last_values();
        let found: BTreeSet<&str> = values.values().flat_map(BTreeMap::keys).map(String::as_str).collect();
        let missing: Vec<&str> = names.iter().copied().filter(|name| !found.contains(name)).collect();
        let is_complete =
            values.values().map(BTreeMap::len).sum::<usize>() == names.len() * roster.replicas.len();
        let limit = if missing.is_empty() { ALL_NODES_TIMEOUT } else { FIRST_NODE_TIMEOUT };
        if is_complete || begin + limit < machine_time() {
            return Ok(of_values(&values, &missing) + &of_properties(&mut *log_checker, began));
        }
    }
}

fn read_logs(
    system: &dyn ProcessSystem,
    roster: &Roster,
    directory: &Path,
) -> io::Result<Option<Box<dyn LogChecker>>> {
    let Some(mut log_checker) = system.log_checker(roster) else { return Ok(None) };
    let logs = NodeOutput::read(directory)?.logs;
    for node in &roster.replicas {
        let log = logs.get(node.as_str()).map(|log| String::from_utf8_lossy(log));
        log.unwrap_or_default().lines().for_each(|line| log_checker.read(*node, line));
    }
    Ok(Some(log_checker))
}

fn of_values(values: &BTreeMap<NodeId, BTreeMap<String, String>>, missing: &[&str]) -> String {
    let mut text = String::new();
    for (node, values) in values {
        let values: Vec<String> = values.iter().map(|(name, value)| format!("{name} {value}")).collect();
        text += &row("values", &format!("{node}: {}", plain(&values.join(", "))));
    }
    if !missing.is_empty() {
        text += &row("values", &format!("not reported so far: {}", missing.join(", ")));
    }
    text
}

fn of_properties(log_checker: &mut dyn LogChecker, began: Duration) -> String {
    let history = &History::builder().finish();
    let clients = Lifetime::Process;
    let found = log_checker.check_logs(&RunFacts {
        history,
        began_ns: nanos(began),
        clients,
        quiet: None,
        traffic: None,
    });
    let mut text = String::new();
    text.extend(Property::summaries(&log_checker.properties()).iter().map(|summary| row("checked", summary)));
    text.extend(
        found.anomalies.iter().take(VIOLATIONS_MAX).map(|anomaly| row("violated", &anomaly.sentence)),
    );
    let warnings = [log_checker.unread_evidence(), log_checker.warnings()].concat();
    text.extend(warnings.iter().map(|warning| row("warning", warning)));
    text
}
