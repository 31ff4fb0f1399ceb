//! A run that was not judged, because it is still in progress or ended too early. Only its journal is known.

use histories::History;
use histories::checker::availability::longest_outage;
use histories::journal::{Header, Nemesis};
use nemesis_policy::{FaultFamily, Phase};
use replication::NodeId;
use serde::Deserialize;
use serde_json::Value;

use super::Results;
use crate::fault::FaultRecord;

impl Results {
    /// What the `header` of a journal tells: it has the test, whose fields have the same names. The verdict is unknown.
    pub fn of_header(header: &Header) -> Self {
        Self {
            began_ns: header.began_ns,
            version: None,
            ..Self::deserialize(&header.test).unwrap_or_default()
        }
    }

    /// What a whole journal tells.
    pub fn unjudged(header: &Header, history: &History) -> Self {
        let mut results = Self {
            reason: Some("The run has not been judged: it is still running, or ended too early".to_owned()),
            longest_unavailable_ns: longest_outage(history).map_or(0, |outage| outage.length_ns()),
            faults: faults(history),
            ..Self::of_header(header)
        };
        results.complete_from_sentences();
        results.count(history);
        results
    }
}

/// The faults that began. One that has not ended lasts as long as the journal.
fn faults(history: &History) -> Vec<FaultRecord> {
    let last = history.operations().iter().next_back().map_or(0, |operation| operation.call.0);
    let mut faults: Vec<FaultRecord> = Vec::new();
    for (_, at, Nemesis { f, fields }) in history.nemesis() {
        let id = fields.get("fault").and_then(Value::as_u64).unwrap_or(0);
        if fields.get("phase").is_some_and(|phase| phase == "end") {
            faults.iter_mut().filter(|fault| fault.id == id).for_each(|fault| fault.end_ns = at.0);
            continue;
        }
        let text = |name: &str| fields.get("value")?.get(name)?.as_str().map(str::to_owned);
        faults.push(FaultRecord {
            id,
            family: family_name(f).to_owned(),
            fault: text("fault").unwrap_or_else(|| f.clone()),
            nodes: fields.get("value").and_then(|value| value.get("action")).map(nodes).unwrap_or_default(),
            begin_ns: at.0,
            end_ns: last.max(at.0),
            resolved: text("resolved").unwrap_or_default(),
            ..FaultRecord::default()
        });
    }
    faults
}

/// The name of the family whose faults begin with the journal's `event`.
fn family_name(event: &str) -> &str {
    match FaultFamily::ALL.iter().find(|family| family.event(Phase::Begin) == event) {
        Some(family) => family.name(),
        None => event.strip_prefix("start-").unwrap_or(event),
    }
}

/// The nodes of an action such as `{"kill":["n1"]}` or `{"lose-power":{"nodes":["n1"]}}`. Links are described in `resolved`.
fn nodes(action: &Value) -> Vec<NodeId> {
    let lists = action.as_object().into_iter().flat_map(|action| action.values());
    let lists = lists.filter_map(|done| done.get("nodes").unwrap_or(done).as_array());
    lists.flatten().filter_map(|node| node.as_str()?.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_event_that_begins_a_fault_gives_its_family() {
        assert_eq!(family_name("lose-power"), "power");
        assert_eq!(family_name("change-members"), "membership");
        assert_eq!(family_name("start-partition"), "partition");
        assert_eq!(family_name("start-something-new"), "something-new");
    }
}
