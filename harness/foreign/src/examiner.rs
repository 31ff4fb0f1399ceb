//! Finds alarms and the system's version in the event logs of a finished run.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::examination::{Examination, Examiner, RunFacts, Shortage};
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
    shortages: Vec<Shortage>,
    /// The alarms that nodes logged during a shortage.
    excused: BTreeMap<NodeId, Alarm>,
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
        asked.then_some(Self {
            watched,
            events: 0,
            alarms: BTreeMap::new(),
            shortages: Vec::new(),
            excused: BTreeMap::new(),
            version: None,
        })
    }
}

impl Alarm {
    /// The line, and how many there were.
    fn describe(&self) -> String {
        let text = plain(&self.text);
        if self.count == 1 { text } else { format!("{text} ({} such lines)", self.count) }
    }
}

impl Examiner for Alarms {
    fn allow_aborts(&mut self, shortages: &[Shortage]) {
        self.shortages = shortages.to_vec();
    }

    fn warnings(&self) -> Vec<String> {
        let warning = |(node, alarm): (&NodeId, &Alarm)| {
            let when = "under a fault of its disk, memory or file descriptors";
            format!("{node} logged an alarm {when}, which does not count: {}", alarm.describe())
        };
        self.excused.iter().map(warning).collect()
    }

    fn read(&mut self, node: NodeId, line: &str) {
        // A line is incomplete if its writer was killed.
        let Ok(line) = serde_json::from_str::<EventLine<Event>>(line) else { return };
        self.events += u64::from(self.watched);
        match line.event {
            Event::Alarm(text) => {
                let time = Duration::from_nanos(line.t);
                let excuses = |shortage: &Shortage| shortage.node == node && shortage.during.contains(&time);
                let alarms =
                    if self.shortages.iter().any(excuses) { &mut self.excused } else { &mut self.alarms };
                alarms.entry(node).or_insert(Alarm { text, first_ns: line.t, count: 0 }).count += 1;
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
            let sentence = format!("{node} logged an alarm: {}", alarm.describe());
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
    fn an_alarm_is_excused_only_on_the_node_of_a_shortage_and_while_that_lasts() {
        let manifest = Manifest::parse("x.toml", "run = 'a'\nclient = 'b'\nalarms = ['.']").unwrap();
        let mut alarms = Alarms::of(&manifest).unwrap();
        let during = Duration::from_nanos(10)..Duration::from_nanos(20);
        alarms.allow_aborts(&[Shortage { node: NodeId::replica(1), during }]);
        for (node, t, text) in [(1, 15, "no space"), (1, 25, "later"), (2, 15, "elsewhere")] {
            let node = NodeId::replica(node);
            let line = format!(
                r#"{{"t":{t},"wall":1,"node":"{node}","incarnation":1,"event":{{"alarm":"{text}"}}}}"#
            );
            alarms.read(node, &line);
        }
        assert_eq!(alarms.alarms.values().map(Alarm::describe).collect::<Vec<_>>(), ["later", "elsewhere"]);
        assert!(matches!(&alarms.warnings()[..], [warning] if warning.ends_with("does not count: no space")));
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
