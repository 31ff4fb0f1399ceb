//! Finds alarms and the system's version in the event logs of a finished run.

use std::collections::BTreeMap;

use contract::examination::{Examination, Examiner, RunFacts};
use histories::{Anomaly, AnomalyKind, plain};
use systems::NodeId;
use systems::server::EventLine;

use crate::event::Event;
use crate::manifest::Manifest;

/// Collects the log lines that match an alarm pattern of the manifest, and the version of the system.
#[derive(Debug)]
pub(crate) struct Alarms {
    /// Whether the manifest has alarms. Without them the lines prove nothing, and none is counted.
    watched: bool,
    events: u64,
    alarms: BTreeMap<NodeId, Alarm>,
    version: Option<String>,
}

/// The first alarm of a node, and the number of its alarms.
#[derive(Debug)]
struct Alarm {
    text: String,
    /// When it was logged, by the machine's clock.
    first_ns: u64,
    count: u64,
}

impl Alarms {
    /// `None` if the manifest asks for neither alarms nor a version.
    pub(crate) fn of(manifest: &Manifest) -> Option<Self> {
        let watched = !manifest.alarms.is_empty();
        let asked = watched || manifest.version.is_some();
        asked.then_some(Self { watched, events: 0, alarms: BTreeMap::new(), version: None })
    }
}

impl Examiner for Alarms {
    fn read(&mut self, node: NodeId, line: &str) {
        // A line is incomplete if its writer was killed.
        let Ok(line) = serde_json::from_str::<EventLine<Event>>(line) else { return };
        self.events += u64::from(self.watched);
        match line.event {
            Event::Alarm(text) => {
                self.alarms.entry(node).or_insert(Alarm { text, first_ns: line.t, count: 0 }).count += 1;
            }
            Event::Version(text) => self.version = Some(text),
            Event::Started
            | Event::Ready
            | Event::BecamePrimary
            | Event::LostPrimary
            | Event::Said(_)
            | Event::Decided { .. } => {}
        }
    }

    fn examine(&mut self, hindsight: &RunFacts<'_>) -> Examination {
        let anomaly = |(node, alarm): (&NodeId, &Alarm)| {
            let more =
                if alarm.count == 1 { String::new() } else { format!(" ({} such lines)", alarm.count) };
            let sentence = format!("{node} logged an alarm: {}{more}", plain(&alarm.text));
            let at_ns = alarm.first_ns.checked_sub(hindsight.began_ns);
            Anomaly { kind: AnomalyKind::Alarm, key: None, ops: Vec::new(), sentence, at_ns }
        };
        let anomalies = self.alarms.iter().map(anomaly).collect();
        Examination { events: self.events, anomalies, version: self.version.clone() }
    }
}

#[cfg(test)]
mod tests {
    use histories::History;

    use super::*;

    fn examined(manifest: &str) -> Option<Examination> {
        let manifest = Manifest::parse("x.toml", manifest).expect("it is whole");
        let mut alarms = Alarms::of(&manifest)?;
        let node = "n1".parse().expect("it is a name");
        alarms.read(node, r#"{"t":1,"wall":1,"node":"n1","incarnation":1,"event":{"version":"server 7"}}"#);
        let history = History::builder().finish();
        let clients = contract::Lifetime::Process;
        Some(alarms.examine(&RunFacts {
            history: &history,
            began_ns: 0,
            clients,
            quiet: None,
            traffic: None,
        }))
    }

    #[test]
    fn the_version_is_known_without_alarms_but_no_line_counts_as_a_proof() {
        let run = "run = 'server'\nclient = 'client'\n";
        assert!(examined(run).is_none());
        let found = examined(&format!("{run}version = 'server -v'\n")).expect("it asks for the version");
        assert_eq!((found.version.as_deref(), found.events), (Some("server 7"), 0));
        let watched = format!("{run}version = 'server -v'\nalarms = ['corrupt']\n");
        assert_eq!(examined(&watched).expect("it has alarms").events, 1);
    }
}
