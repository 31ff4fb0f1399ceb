//! Judges the event logs of a finished run by the alarms and invariants of the manifest, and by the program's assertions.
//!
//! A violation of an invariant is always a pair of reports whose order is known or irrelevant, so a lost or late line cannot cause one.

mod assertions;
mod data_loss;
mod exits;
mod invariants;
mod required_lines;
mod setup;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use contract::log_checker::{LogChecker, LogReport, RunFacts, Shortage};
use histories::{Anomaly, AnomalyKind, plain};
use record::Moment;
use record::fault::FaultRecord;
use record::results::{AnomalyDetail, Property};
use record::text::wording;
use replication::replica::Incarnation;
use replication::{EventLine, NodeId};

use self::assertions::Assertions;
use self::data_loss::DataLosses;
use self::exits::{Circumstances, Exits, Judgement};
use self::invariants::{Finding, Sample};
use self::required_lines::RequiredLines;
use self::setup::Setup;
use crate::event::Event;
use crate::manifest::{Invariant, Manifest};
use crate::report::Source;

/// Further alarms of a run are not told apart.
const ALARM_WORDINGS_MAX: usize = 100;

/// Collects the alarms, values and assertions of all nodes, and the version of the system.
#[derive(Debug)]
pub(crate) struct ExternalLogChecker {
    /// Whether the manifest has alarms. Without them other lines than values and assertions prove nothing, and are not counted.
    watched: bool,
    events: u64,
    alarms: BTreeMap<NodeId, Alarm>,
    /// Each different alarm that counts, and after the check each broken invariant and assertion.
    details: Vec<AnomalyDetail>,
    shortages: Vec<Shortage>,
    /// The alarms that nodes logged during a shortage.
    excused: BTreeMap<NodeId, Alarm>,
    version: Option<String>,
    invariants: Vec<Invariant>,
    samples: Vec<Sample>,
    /// The number of the last report of each source. Lines are read again after a kill and at the end of a run.
    last_numbers: BTreeMap<(NodeId, Incarnation, Source), u64>,
    faults: Vec<FaultRecord>,
    /// One for each invariant, after the check.
    findings: Vec<Finding>,
    assertions: Assertions,
    required_lines: RequiredLines,
    /// When the data of a node was erased, by the machine's clock.
    erasures: Vec<(NodeId, u64)>,
    setup: Setup,
    manifest: Manifest,
    exits: Exits,
    /// The time of the latest line.
    latest_ns: u64,
    warnings: BTreeSet<String>,
    unread_evidence: BTreeSet<String>,
}

/// The first alarm of a node, and the number of its alarms.
#[derive(Debug)]
struct Alarm {
    text: String,
    /// When it was logged, by the machine's clock.
    first_ns: u64,
    count: u64,
}

impl ExternalLogChecker {
    pub(crate) fn of(manifest: &Manifest) -> Self {
        Self {
            watched: manifest.services.iter().any(|service| !service.alarms.is_empty()),
            events: 0,
            alarms: BTreeMap::new(),
            details: Vec::new(),
            shortages: Vec::new(),
            excused: BTreeMap::new(),
            version: None,
            invariants: manifest.invariants.clone(),
            samples: Vec::new(),
            last_numbers: BTreeMap::new(),
            faults: Vec::new(),
            findings: Vec::new(),
            assertions: Assertions::default(),
            required_lines: RequiredLines::of(manifest),
            erasures: Vec::new(),
            setup: Setup::of(manifest),
            manifest: manifest.clone(),
            exits: Exits::default(),
            latest_ns: 0,
            warnings: BTreeSet::new(),
            unread_evidence: BTreeSet::new(),
        }
    }

    fn note_alarm(&mut self, node: NodeId, t: u64, text: String) {
        let is_excused = self.has_shortage(node, t);
        let detail = wording(&text);
        let is_new = self.details.iter().all(|known| known.detail != detail);
        if !is_excused && is_new && self.details.len() < ALARM_WORDINGS_MAX {
            let sentence = format!("{node} logged an alarm: {}", plain(&text));
            self.details.push(AnomalyDetail { kind: AnomalyKind::Alarm, detail, sentence });
        }
        let alarms = if is_excused { &mut self.excused } else { &mut self.alarms };
        alarms.entry(node).or_insert(Alarm { text, first_ns: t, count: 0 }).count += 1;
    }

    fn judge_exits(&self, &RunFacts { history, began_ns, quiet, .. }: &RunFacts<'_>) -> Judgement {
        let last_call_ns = history.operations().iter().next_back().map_or(0, |operation| operation.call.0);
        let latest_ns = self.latest_ns.max(began_ns.saturating_add(last_call_ns));
        self.exits.judge(Circumstances {
            manifest: &self.manifest,
            faults: &self.faults,
            shortages: &self.shortages,
            began_ns,
            // Only a run that has reached its end has a quiet time.
            known_until_ns: if quiet.is_some() { u64::MAX } else { latest_ns },
        })
    }

    /// Whether a fault denied `node` a disk, memory or file descriptors when the machine's clock showed `t`.
    fn has_shortage(&self, node: NodeId, t: u64) -> bool {
        let time = Duration::from_nanos(t);
        self.shortages.iter().any(|shortage| shortage.node == node && shortage.during.contains(&time))
    }
}

impl Alarm {
    /// The line, and how many there were.
    fn describe(&self) -> String {
        let text = plain(&self.text);
        if self.count == 1 { text } else { format!("{text} ({} such lines)", self.count) }
    }
}

impl LogChecker for ExternalLogChecker {
    fn allow_aborts(&mut self, shortages: &[Shortage]) {
        self.shortages = shortages.to_vec();
    }

    fn note_faults(&mut self, faults: &[FaultRecord]) {
        self.faults = faults.to_vec();
    }

    fn properties(&self) -> Vec<Property> {
        self.findings
            .iter()
            .map(|finding| finding.property.clone())
            .chain(self.assertions.properties())
            .chain(self.required_lines.properties())
            .collect()
    }

    fn anomaly_details(&self) -> Vec<AnomalyDetail> {
        self.details.clone()
    }

    fn last_values(&self) -> BTreeMap<NodeId, BTreeMap<String, String>> {
        let mut last: BTreeMap<NodeId, BTreeMap<String, String>> = BTreeMap::new();
        for Sample { node, report, .. } in &self.samples {
            last.entry(*node).or_default().extend(report.values.clone());
        }
        last
    }

    fn warnings(&self) -> Vec<String> {
        let warning = |(node, alarm): (&NodeId, &Alarm)| {
            let when = "under a fault of its disk, memory or file descriptors";
            format!("{node} logged an alarm {when}, which does not count: {}", alarm.describe())
        };
        let of_invariants = self.findings.iter().filter_map(|finding| finding.warning.clone());
        self.excused.iter().map(warning).chain(self.warnings.iter().cloned()).chain(of_invariants).collect()
    }

    fn unread_evidence(&self) -> Vec<String> {
        self.unread_evidence.iter().cloned().collect()
    }

    fn read(&mut self, node: NodeId, line: &str) {
        // A line is incomplete if its writer was killed.
        let Ok(line) = serde_json::from_str::<EventLine<Event>>(line) else { return };
        let is_judged = match line.event {
            Event::Reported(_) => !self.invariants.is_empty(),
            ref other => matches!(
                other,
                Event::Alarm(_) | Event::CrashReport(_) | Event::Assertion(_) | Event::AssertionFailed(_)
            ),
        };
        self.exits.note(&line);
        self.latest_ns = self.latest_ns.max(line.t);
        self.events += u64::from(self.watched || is_judged);
        match line.event {
            Event::Alarm(text) => self.note_alarm(node, line.t, text),
            Event::Reported(report) => {
                let last = self.last_numbers.entry((node, line.incarnation, report.source)).or_default();
                if *last < report.number {
                    *last = report.number;
                    self.samples.push(Sample { node, incarnation: line.incarnation, t: line.t, report });
                }
            }
            Event::Assertion(evaluation) | Event::AssertionFailed(evaluation) => {
                self.assertions.note(node, line.t, evaluation)
            }
            Event::TruncatedLog => {
                let why = "its log reached the size limit, so lines with alarms or values may have been lost";
                self.unread_evidence.insert(format!("{node}: {why}"));
            }
            Event::UnreadValues(why) if !self.invariants.is_empty() => {
                self.unread_evidence.insert(format!("{node} may have broken an invariant: {}", plain(&why)));
            }
            Event::Warning(text) | Event::UnreadValues(text) => {
                self.warnings.insert(format!("{node}: {}", plain(&text)));
            }
            Event::UnreadAssertions(why) => {
                self.unread_evidence
                    .insert(format!("an assertion of {node} may have failed: {}", plain(&why)));
            }
            Event::SetupComplete => self.setup.note_completion(line.t),
            Event::ListedTests(_) => self.setup.note_test_start(line.t),
            Event::Version(text) => self.version = Some(text),
            Event::Logged(pattern) => self.required_lines.note(node, &pattern),
            Event::Erased => self.erasures.push((node, line.t)),
            Event::Task(_)
            | Event::Started
            | Event::Said(_)
            | Event::Exited(_)
            | Event::CrashReport(_)
            | Event::Ready
            | Event::StoodForElection
            | Event::BecamePrimary
            | Event::LostPrimary
            | Event::Finished
            | Event::FoundTemplates(_)
            | Event::TestStarted { .. }
            | Event::TestEnded { .. }
            | Event::QuietPeriod { .. }
            | Event::Decided { .. } => {}
        }
    }

    fn check_logs(&mut self, run_facts: &RunFacts<'_>) -> LogReport {
        let anomaly = |(node, alarm): (&NodeId, &Alarm)| {
            let sentence = format!("{node} logged an alarm: {}", alarm.describe());
            let at_ns = alarm.first_ns.checked_sub(run_facts.began_ns);
            Anomaly { kind: AnomalyKind::Alarm, key: None, ops: Vec::new(), sentence, at_ns }
        };
        self.warnings.extend(self.setup.warning());
        let crashes = self.judge_exits(run_facts);
        self.warnings.extend(crashes.warnings.values().cloned());
        let losses = DataLosses::of(&self.faults, run_facts.began_ns).with_erasures(&self.erasures);
        let judge = |invariant| invariants::judge(invariant, &self.samples, &losses, run_facts.began_ns);
        self.findings = self.invariants.iter().map(judge).collect();
        let mut anomalies: Vec<Anomaly> = self.alarms.iter().map(anomaly).collect();
        anomalies.extend(self.findings.iter().flat_map(|finding| finding.anomalies.clone()));
        anomalies.extend(self.assertions.anomalies(run_facts.began_ns));
        anomalies.extend(crashes.alarms.values().cloned());
        self.details.extend(self.findings.iter().filter_map(|finding| {
            Some(AnomalyDetail::of(finding.anomalies.first()?, finding.property.name.clone()))
        }));
        self.details.extend(self.assertions.details(run_facts.began_ns));
        self.details.extend(crashes.details());
        let involved_nodes =
            self.findings.iter().flat_map(|finding| finding.involved_nodes.clone()).collect();
        LogReport {
            events: self.events,
            anomalies,
            involved_nodes,
            version: self.version.clone(),
            exits: crashes.exits,
        }
    }
}

/// When the machine's clock showed `t`, if it showed `began_ns` when the load began.
fn moment(t: u64, began_ns: u64) -> Moment {
    Moment::after_begin(t).minus(Moment::after_begin(began_ns).0)
}

#[cfg(test)]
mod invariant_tests;

#[cfg(test)]
mod tests {
    use histories::History;

    use super::*;

    fn log_report(manifest: &str) -> LogReport {
        let manifest = Manifest::parse("x.toml", manifest).expect("it is whole");
        let mut alarms = ExternalLogChecker::of(&manifest);
        let node = "n1".parse().expect("it is a name");
        alarms.read(node, r#"{"t":1,"wall":1,"node":"n1","incarnation":1,"event":{"version":"server 7"}}"#);
        let history = History::builder().finish();
        let clients = contract::Lifetime::Process;
        alarms.check_logs(&RunFacts { history: &history, began_ns: 0, clients, quiet: None, traffic: None })
    }

    #[test]
    fn an_alarm_is_excused_only_on_the_node_of_a_shortage_and_while_that_lasts() {
        let manifest = Manifest::parse("x.toml", "run = 'a'\nclient = 'b'\nalarms = ['.']").unwrap();
        let mut alarms = ExternalLogChecker::of(&manifest);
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
        assert_eq!(Vec::from_iter(alarms.details.iter().map(|it| &it.detail)), ["later", "elsewhere"]);
        assert!(matches!(&alarms.warnings()[..], [warning] if warning.ends_with("does not count: no space")));
    }

    #[test]
    fn the_version_is_known_without_alarms_but_no_line_counts_as_a_proof() {
        let run = "run = 'server'\nclient = 'client'\n";
        assert_eq!(log_report(run).events, 0);
        let found = log_report(&format!("{run}version = 'server -v'\n"));
        assert_eq!((found.version.as_deref(), found.events), (Some("server 7"), 0));
        let watched = format!("{run}version = 'server -v'\nalarms = ['corrupt']\n");
        assert_eq!(log_report(&watched).events, 1);
    }
}
