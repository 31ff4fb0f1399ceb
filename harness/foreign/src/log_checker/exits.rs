//! The one rule for exits and crashes: each is a bug, unless the program chose to exit and had a reason.
//!
//! | reason | excuses |
//! |---|---|
//! | `restart` says that it exits on purpose, or it leaves the group | an orderly exit |
//! | it was asked to stop, or it lacked file descriptors | also an abort |
//! | it was restarted, and the load had not begun or a service that it needs was out of reach | also an abort |
//! | its disk failed | also SIGBUS |
//! | it lacked memory | everything, because a stack that cannot grow is a segmentation fault |
//!
//! A report that an exit follows is a part of that exit. Any other is an alarm, and the same table applies to it. A thread that panics
//! while its process lives on is no choice of the program, unless it only gives up a connection that its peer has closed.

mod dependencies;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use contract::log_checker::{ExitVerdict, LoggedExit, Shortage};
use histories::{Anomaly, AnomalyKind, plain};
use nemesis_policy::fault::{Fault, FaultFamily, ResourceFault};
use record::crash::Signal;
use record::fault::FaultRecord;
use record::results::{AnomalyDetail, NodeExit};
use replication::replica::Incarnation;
use replication::{EventLine, NodeId};

use self::dependencies::Outages;
use crate::crash::{CrashKind, CrashReport, Ending, Exit, Sequel};
use crate::event::Event;
use crate::manifest::{Manifest, Restart};
use crate::report::Source;

/// A program may need this long to exit after it has reported a crash, or after a shortage has ended.
const EXIT_DELAY_NS_MAX: u64 = 5_000_000_000;

/// The errors of a connection that its peer has closed, in lower case and without spaces.
const CLOSED_CONNECTION: [&str; 3] = ["brokenpipe", "connectionreset", "connectionaborted"];

/// The exits and the crash reports of all nodes.
#[derive(Debug, Default)]
pub(super) struct Exits {
    exits: Vec<Logged<Exit>>,
    reports: BTreeMap<(NodeId, Incarnation, Source, u64), Logged<CrashReport>>,
    starts: BTreeMap<NodeId, Vec<u64>>,
    /// When each node became ready.
    ready: BTreeMap<NodeId, Vec<u64>>,
}

#[derive(Debug)]
struct Logged<T> {
    node: NodeId,
    incarnation: Incarnation,
    /// By the machine's clock, like all times here.
    t: u64,
    event: T,
}

/// What may give a program a reason to exit.
#[derive(Clone, Copy)]
pub(super) struct Circumstances<'a> {
    pub(super) manifest: &'a Manifest,
    pub(super) faults: &'a [FaultRecord],
    pub(super) shortages: &'a [Shortage],
    /// When the load began.
    pub(super) began_ns: u64,
    /// The run is known up to this time.
    pub(super) known_until_ns: u64,
}

#[derive(Debug, Default)]
pub(super) struct Judgement {
    pub(super) exits: Vec<LoggedExit>,
    /// The first report that counts with each detail.
    pub(super) alarms: BTreeMap<String, Anomaly>,
    /// One for each detail of the reports that do not count, and for each node that may lack a key in its manifest.
    pub(super) warnings: BTreeMap<String, String>,
}

/// Why a program may have ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reason {
    OnPurpose,
    Leaving,
    AskedToStop,
    BeforeLoad,
    Dependency,
    Descriptors,
    Disk,
    Memory,
}

impl Exits {
    pub(super) fn note(&mut self, line: &EventLine<Event>) {
        let &EventLine { node, incarnation, t, .. } = line;
        match &line.event {
            Event::Started => self.starts.entry(node).or_default().push(t),
            Event::Ready => self.ready.entry(node).or_default().push(t),
            Event::Exited(exit) => self.exits.push(Logged { node, incarnation, t, event: exit.clone() }),
            Event::CrashReport(report) => {
                let key = (node, incarnation, report.source, report.number);
                let t = self.reports.get(&key).map_or(t, |first| first.t);
                self.reports.insert(key, Logged { node, incarnation, t, event: report.clone() });
            }
            _ => {}
        }
    }

    pub(super) fn judge(&self, circumstances: Circumstances<'_>) -> Judgement {
        let mut judgement = Judgement::default();
        let outages = Outages::of(self, circumstances);
        for exit in &self.exits {
            self.judge_exit(exit, circumstances, &outages, &mut judgement);
        }
        let mut reports = Vec::from_iter(self.reports.values());
        reports.sort_by_key(|report| report.t);
        for report in reports {
            let is_part_of_exit = self.exits.iter().any(|exit| circumstances.leads_to(report, exit));
            if !is_part_of_exit || report.event.kind == CrashKind::Sanitizer {
                self.judge_report(report, circumstances, &outages, &mut judgement);
            }
        }
        judgement
    }

    fn judge_exit(
        &self,
        logged @ &Logged { node, t, event: ref exit, .. }: &Logged<Exit>,
        circumstances: Circumstances<'_>,
        outages: &Outages<'_>,
        judgement: &mut Judgement,
    ) {
        let reports = self.reports.values().filter(|report| circumstances.leads_to(report, logged));
        let reports = Vec::from_iter(reports.map(|report| &report.event));
        let of_reports = reports.iter().map(|report| report.kind.ending());
        let ending = of_reports.fold(Ending::of(exit.code, &exit.output), Ending::max);
        let caught = reports.iter().find_map(|report| match report.kind {
            CrashKind::Signal(signal) => Some(signal),
            CrashKind::Defect | CrashKind::Sanitizer | CrashKind::ThreadPanic => None,
        });
        let signal = caught.or(Signal::of_exit_code(exit.code));
        let is_as_asked = exit.sequel == Sequel::Stopped && (exit.code == 0 || signal.is_some());
        if ending == Ending::Orderly && is_as_asked {
            return;
        }
        let mut reasons = Vec::from_iter(circumstances.reason_of_sequel(node, exit));
        reasons.extend(circumstances.shortages_of(node, t));
        if exit.sequel == Sequel::Restarted {
            let words = exit.output.error.as_ref().or(exit.output.last_words.as_ref());
            reasons.extend(reason_to_retry(
                node,
                t,
                words.map_or("", String::as_str),
                circumstances,
                outages,
            ));
        }
        let ends_node = exit.sequel == Sequel::Ended;
        let verdict = match reasons.into_iter().find(|reason| ending <= reason.worst_ending()) {
            // The nemesis may have killed the server a moment before its supervisor.
            _ if ends_node && signal == Some(Signal::KILL) => ExitVerdict::EndsNode,
            Some(reason) => ExitVerdict::Excused(reason.in_words().to_owned()),
            None if ends_node && ending <= Ending::Abort => ExitVerdict::EndsNode,
            None => ExitVerdict::Bug,
        };
        if verdict == ExitVerdict::Bug && ending == Ending::Orderly {
            let advice = format!("if {node} exits on purpose, set `restart = \"always\"` in the manifest");
            judgement.warnings.insert(node.to_string(), advice);
        }
        let (mut message, place) = match (&exit.output.error, reports.first()) {
            (None, Some(report)) => (Some(plain(&report.error)), report.place.clone()),
            (error, _) => (error.clone(), exit.output.place.clone()),
        };
        if matches!(verdict, ExitVerdict::Excused(_)) && signal.is_none() {
            message = message.or_else(|| exit.output.last_words.clone());
        }
        let exit = NodeExit {
            signal: signal.map(|signal| signal.to_string()),
            message,
            place,
            ..NodeExit::new(
                node,
                t.saturating_sub(circumstances.began_ns),
                format!("exit status: {}", exit.code),
            )
        };
        judgement.exits.push(LoggedExit { exit, verdict });
    }

    fn judge_report(
        &self,
        &Logged { node, t, event: ref report, .. }: &Logged<CrashReport>,
        circumstances: Circumstances<'_>,
        outages: &Outages<'_>,
        judgement: &mut Judgement,
    ) {
        let place = report.place.as_ref().map_or_else(String::new, |place| format!(", in {place}"));
        let text = plain(&format!("{}{place}", report.error));
        let shortages = circumstances.shortages_of(node, t);
        let is_thread = report.kind == CrashKind::ThreadPanic;
        let ending = if is_thread { Ending::Crash } else { report.kind.ending() };
        let excuse = match shortages.iter().find(|reason| ending <= reason.worst_ending()) {
            Some(reason) => Some(reason.in_words()),
            None if is_thread && circumstances.is_going_down(node, t) => Some(Reason::AskedToStop.in_words()),
            None if is_thread && mentions(&report.error, &CLOSED_CONNECTION) => {
                Some("its peer had closed the connection")
            }
            None => None,
        };
        if let Some(excuse) = excuse {
            let warning = format!("{node} logged a crash, which does not count because {excuse}: {text}");
            judgement.warnings.entry(report.detail()).or_insert(warning);
            return;
        }
        let has_reason = !shortages.is_empty()
            || reason_to_retry(node, t, &report.error, circumstances, outages).is_some();
        if is_thread && has_reason && self.may_still_exit(node, t, circumstances) {
            let warning = format!(
                "{node} logged a panic, and the run ended before it could exit, for which it had a reason: {text}"
            );
            judgement.warnings.entry(report.detail()).or_insert(warning);
            return;
        }
        let sentence = format!("{node} logged an alarm: {text}");
        let at_ns = t.checked_sub(circumstances.began_ns);
        let alarm = Anomaly { kind: AnomalyKind::Alarm, key: None, ops: Vec::new(), sentence, at_ns };
        judgement.alarms.entry(report.detail()).or_insert(alarm);
    }

    /// Whether too little of the run is known to say that `node` has survived a report at `t`.
    fn may_still_exit(&self, node: NodeId, t: u64, circumstances: Circumstances<'_>) -> bool {
        let has_started_again = self.starts.get(&node).into_iter().flatten().any(|start| t < *start);
        !has_started_again && circumstances.known_until_ns < t.saturating_add(EXIT_DELAY_NS_MAX)
    }
}

impl Judgement {
    pub(super) fn details(&self) -> impl Iterator<Item = AnomalyDetail> {
        let mut alarms = Vec::from_iter(&self.alarms);
        alarms.sort_by_key(|(_, alarm)| alarm.at_ns);
        alarms.into_iter().map(|(detail, alarm)| AnomalyDetail::of(alarm, detail.clone()))
    }
}

impl Circumstances<'_> {
    /// Whether `report` is about the end of the program that then made this `exit`.
    fn leads_to(self, report: &Logged<CrashReport>, exit: &Logged<Exit>) -> bool {
        let is_soon = exit.t.checked_sub(report.t).is_some_and(|delay| delay <= EXIT_DELAY_NS_MAX);
        let has_survived = match report.event.kind {
            CrashKind::ThreadPanic => {
                exit.event.sequel == Sequel::Stopped && !self.is_going_down(report.node, report.t)
            }
            CrashKind::Signal(_) | CrashKind::Defect | CrashKind::Sanitizer => {
                exit.event.code == 0 || exit.event.sequel == Sequel::Stopped
            }
        };
        (report.node, report.incarnation) == (exit.node, exit.incarnation) && is_soon && !has_survived
    }

    fn reason_of_sequel(self, node: NodeId, exit: &Exit) -> Option<Reason> {
        let is_on_purpose = match self.manifest.service_of(node).restart {
            Restart::Never | Restart::BeforeLoad => false,
            Restart::UnlessStopped => exit.code == 0,
            Restart::OnFailure | Restart::Always => true,
        };
        match exit.sequel {
            Sequel::Ended => None,
            Sequel::Stopped => Some(Reason::AskedToStop),
            Sequel::Left => Some(Reason::Leaving),
            Sequel::Restarted => is_on_purpose.then_some(Reason::OnPurpose),
        }
    }

    /// What `node` lacked at `t`. The world knows exactly when it lacked something, and the faults say what.
    fn shortages_of(self, node: NodeId, t: u64) -> Vec<Reason> {
        let time = Duration::from_nanos(t);
        if !self.shortages.iter().any(|shortage| shortage.node == node && shortage.during.contains(&time)) {
            return Vec::new();
        }
        let is_recent = |fault: &&FaultRecord| {
            let during = self.during(fault);
            during.start <= t.saturating_add(EXIT_DELAY_NS_MAX)
                && t.saturating_sub(EXIT_DELAY_NS_MAX) < during.end
        };
        let limits =
            self.faults_of(node).filter(|fault| fault.belongs_to(FaultFamily::Resource)).filter(is_recent);
        let mut reasons = Vec::from_iter(limits.filter_map(|fault| match fault.effects() {
            effects if effects == Fault::Resource(ResourceFault::Memory).effects() => Some(Reason::Memory),
            effects => effects.may_end_programs().then_some(Reason::Descriptors),
        }));
        let has_disk_fault =
            self.faults_of(node).filter(is_recent).any(|fault| fault.belongs_to(FaultFamily::Disk));
        if has_disk_fault || reasons.is_empty() {
            reasons.insert(0, Reason::Disk);
        }
        reasons
    }

    /// Whether the nemesis was stopping `node` at `t`.
    fn is_going_down(self, node: NodeId, t: u64) -> bool {
        let mut stops = self.faults_of(node).filter(|fault| fault.is_kill());
        stops.any(|fault| self.during(fault).contains(&t))
    }

    fn faults_of(&self, node: NodeId) -> impl Iterator<Item = &FaultRecord> {
        self.faults.iter().filter(move |fault| fault.skipped.is_none() && fault.nodes.contains(&node))
    }

    /// A fault that is still active has no end yet.
    fn during(self, fault: &FaultRecord) -> Range<u64> {
        let is_over = fault.end_ns != 0 && !fault.permanent;
        let end = if is_over { self.began_ns.saturating_add(fault.end_ns) } else { u64::MAX };
        self.began_ns.saturating_add(fault.begin_ns)..end
    }
}

impl Reason {
    /// The worst ending that it excuses.
    const fn worst_ending(self) -> Ending {
        match self {
            Self::OnPurpose | Self::Leaving => Ending::Orderly,
            Self::AskedToStop | Self::BeforeLoad | Self::Dependency | Self::Descriptors => Ending::Abort,
            Self::Disk => Ending::BusError,
            Self::Memory => Ending::Crash,
        }
    }

    const fn in_words(self) -> &'static str {
        match self {
            Self::OnPurpose => "its `restart` allows that, and it was restarted",
            Self::Leaving => "it left the group",
            Self::AskedToStop => "it was asked to stop",
            Self::BeforeLoad => "the load had not begun, and it was restarted",
            Self::Dependency => "a service that it needs was out of reach, and it was restarted",
            Self::Descriptors => "it lacked file descriptors",
            Self::Disk => "its disk had a fault",
            Self::Memory => "it lacked memory",
        }
    }
}

/// Why `node` may exit at `t` after these last `words`, and count on being started again.
fn reason_to_retry(
    node: NodeId,
    t: u64,
    words: &str,
    circumstances: Circumstances<'_>,
    outages: &Outages<'_>,
) -> Option<Reason> {
    if circumstances.manifest.service_of(node).restart == Restart::Never {
        return None;
    }
    if t < circumstances.began_ns {
        return Some(Reason::BeforeLoad);
    }
    outages.explain(node, t, words).then_some(Reason::Dependency)
}

/// Whether `text` has one of these `phrases`, however it is spelled: `Broken pipe`, `BrokenPipeError`.
fn mentions(text: &str, phrases: &[&str]) -> bool {
    let letters = text.to_lowercase().replace(|char: char| !char.is_alphabetic(), "");
    phrases.iter().any(|phrase| letters.contains(phrase))
}

#[cfg(test)]
mod tests;
