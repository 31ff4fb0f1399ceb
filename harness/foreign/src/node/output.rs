//! Follows what a server prints, and turns its lines into events.
//!
//! The process that does so is killed with the server, perhaps before it has read the last lines. So it records how far it has read, and
//! [`catch_up`] searches the rest for alarms, crashes, values and assertions: at the next start of the node, and at the end of the run.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use contract::event_log::{Batch, EventLog as Tail};
use contract::system::{LIFETIME, NodeLifetime};
use nemesis_policy::safe_open;
use record::crash::{error_line, error_place, last_words};
use replication::NodeId;
use replication::replica::Incarnation;
use serde::{Deserialize, Serialize};

use super::assertions::Assertions;
use super::crash_reports::CrashReports;
use super::wakeup::{Woken, Written};
use crate::crash::LastOutput;
use crate::event::{Event, EventLog, REPORTS_MAX, machine_ns};
use crate::manifest::{Primary, Service};
use crate::printed::Printed;
use crate::report::{Report, Source};
use crate::state_file::StateFile;

/// The files in a node's home to which its server prints.
const LOGS: [(&str, Source); 2] = [("stdout.log", Source::Stdout), ("stderr.log", Source::Stderr)];

/// The file in a node's home with the [`Cursor`].
const CURSOR: &str = "cursor.json";

/// How long a line stays unread at most, and the same if a fault may wait for it.
const SPACING: Duration = Duration::from_millis(20);
const TRIGGER_SPACING: Duration = Duration::from_millis(2);

/// The most batches of a log that are read at a time, so that a flood does not keep the supervisor from its other work.
const BATCHES_MAX: usize = 64;

/// A longer line of a server may be split, in bytes.
const LINE_BYTES_MAX: usize = 64 << 10;

/// Of the lines that a server logs at once, so many of the first and of the last are written to the event log, each up to this length.
const SAID_LINES_MAX: usize = 5;
const SAID_CHARS_MAX: usize = 300;

/// After so many alarms, only the first of those that a server logs at once is written to the event log, each up to this length.
const ALARMS_MAX: usize = 1_000;
const ALARM_CHARS_MAX: usize = 2_000;

/// How the line begins that replaces a log at its size limit.
const TRUNCATION_MARK: &str = "tribunal: this log was longer than";

/// An error is looked for in so much of the end of a log, which its backtraces may fill.
const ERROR_BYTES_MAX: u64 = 1 << 20;

/// The output of one incarnation of a server.
#[derive(Debug)]
pub(super) struct Output<'a> {
    streams: [Stream; 2],
    /// The path of each, and its length when the server started.
    beginnings: [(PathBuf, u64); 2],
    assertions: Assertions,
    cursor: StateFile,
    reader: Reader<'a>,
    /// Whether the last read has left lines in a log.
    is_behind: bool,
}

/// One of the logs of a server.
#[derive(Debug)]
struct Stream {
    tail: Tail,
    lines: LineCount,
    crashes: CrashReports,
}

/// Numbers the lines of a log.
#[derive(Debug)]
struct LineCount {
    source: Source,
    /// Number of complete lines of this incarnation that have been read.
    read: u64,
}

/// How far the logs of a server have been read.
#[derive(Debug, Serialize, Deserialize)]
struct Cursor {
    incarnation: Incarnation,
    /// When they were last read, by the clock of the event logs.
    t: u64,
    offsets: [u64; 2],
    lines: [u64; 2],
    /// The offset in the file with its assertions.
    assertions: u64,
}

/// Turns lines into events.
#[derive(Debug)]
struct Reader<'a> {
    service: &'a Service,
    alarms: usize,
    reports: usize,
}

impl<'a> Output<'a> {
    /// Begins at the current end of the logs in `home`, so the server must not have been started yet. `records` is the same directory, writable.
    pub(super) fn open(
        service: &'a Service,
        home: &Path,
        records: &Path,
        log: &EventLog,
    ) -> io::Result<Self> {
        let streams =
            LOGS.map(|(name, source)| Stream::new(Tail::at_end(home.join(name), LINE_BYTES_MAX), source, 0));
        let beginnings = [0, 1].map(|index| (home.join(LOGS[index].0), streams[index].tail.offset()));
        let output = Self {
            streams,
            beginnings,
            assertions: Assertions::at(home, log.incarnation(), 0),
            cursor: StateFile::open(&records.join(CURSOR))?,
            reader: Reader::new(service),
            is_behind: false,
        };
        output.save_cursor(log)?;
        Ok(output)
    }

    /// Whether [`Self::read`] has more to do, although nothing has been written since.
    pub(super) const fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Notices that a second program writes to the file of assertions.
    pub(super) fn note_writers(&mut self, woken: &Woken, log: &mut EventLog) -> io::Result<()> {
        log.write_changes(self.assertions.note_writers(woken))
    }

    /// Logs the events of the complete lines that were `written` since the last call.
    pub(super) fn read(&mut self, written: Written, log: &mut EventLog) -> io::Result<()> {
        let before = self.offsets();
        if written.logs || self.is_behind {
            self.is_behind = false;
            for stream in &mut self.streams {
                self.is_behind |= stream.read(&mut self.reader, log)?;
            }
        }
        if written.assertions {
            log.write_changes(self.assertions.read())?;
        }
        if self.offsets() == before { Ok(()) } else { self.save_cursor(log) }
    }

    /// Logs the events of everything that a server has printed before it ended.
    pub(super) fn drain(&mut self, log: &mut EventLog) -> io::Result<()> {
        for stream in &mut self.streams {
            stream.drain(&mut self.reader, |events| log.write_changes(events))?;
        }
        log.write_changes(self.assertions.drain())?;
        self.save_cursor(log)
    }

    /// How the server's output ends. Standard error comes first.
    pub(super) fn last_output(&self) -> LastOutput {
        let ends = Vec::from_iter(self.beginnings.iter().rev().map(|(path, begin)| {
            let printed = path.metadata().map_or(0, |file| file.len().saturating_sub(*begin));
            let end = safe_open::read_end(path, printed.min(ERROR_BYTES_MAX)).unwrap_or_default();
            Printed::new(&String::from_utf8_lossy(&end)).visible().to_owned()
        }));
        let (error, place) = ends.iter().find_map(|end| Some((error_line(end)?, error_place(end)))).unzip();
        LastOutput { error, place: place.flatten(), last_words: ends.iter().find_map(|end| last_words(end)) }
    }

    /// Records how far it has read, and that it has run until now.
    pub(super) fn save_cursor(&self, log: &EventLog) -> io::Result<()> {
        let [stdout, stderr, assertions] = self.offsets();
        self.cursor.write(&Cursor {
            incarnation: log.incarnation(),
            t: machine_ns(),
            offsets: [stdout, stderr],
            lines: self.streams.each_ref().map(|stream| stream.lines.read),
            assertions,
        })
    }

    fn offsets(&self) -> [u64; 3] {
        let [stdout, stderr] = self.streams.each_ref().map(|stream| stream.tail.offset());
        [stdout, stderr, self.assertions.offset()]
    }
}

/// The paths of the logs of the server with this `home`.
pub(crate) fn logs(home: &Path) -> [PathBuf; 2] {
    LOGS.map(|(name, _)| home.join(name))
}

/// The shortest time between two reads of the logs.
pub(super) fn spacing(service: &Service) -> Duration {
    let has_triggers = matches!(service.primary, Some(Primary::Log(_)))
        || service.election.is_some()
        || service.value_patterns().next().is_some();
    if has_triggers { TRIGGER_SPACING } else { SPACING }
}

/// Appends the evidence that the last incarnation of `node` has not read to the event log at `events`, which lies beside the server's logs.
/// It gets the last time at which that incarnation is known to have run.
pub(crate) fn catch_up(service: &Service, node: NodeId, events: &Path) -> io::Result<()> {
    let Some(cursor) = StateFile::read::<Cursor>(&events.with_file_name(CURSOR)) else { return Ok(()) };
    let home = events.parent().unwrap_or(events);
    let mut reader = Reader::new(service);
    let mut evidence = Assertions::at(home, cursor.incarnation, cursor.assertions).drain();
    for (index, (name, source)) in LOGS.into_iter().enumerate() {
        let tail = Tail::at(home.join(name), cursor.offsets[index], LINE_BYTES_MAX);
        Stream::new(tail, source, cursor.lines[index]).drain(&mut reader, |events| {
            evidence.extend(events.into_iter().filter(|event| {
                matches!(
                    event,
                    Event::Alarm(_) | Event::CrashReport(_) | Event::Reported(_) | Event::Logged(_)
                )
            }));
            Ok(())
        })?;
    }
    if evidence.is_empty() {
        return Ok(());
    }
    // A later incarnation may have been killed before it wrote a cursor.
    let lifetime = StateFile::read::<NodeLifetime>(&home.join(LIFETIME))
        .filter(|lifetime| lifetime.started_ns <= cursor.incarnation.0);
    let t = lifetime.map_or(cursor.t, |lifetime| lifetime.last_running_ns.max(cursor.t));
    EventLog::resume(events, node, cursor.incarnation)?.write_changes_at(|| t, evidence)
}

impl Stream {
    /// It continues after the lines that were `read` already.
    const fn new(tail: Tail, source: Source, read: u64) -> Self {
        Self { tail, lines: LineCount { source, read }, crashes: CrashReports::new(source) }
    }

    /// Logs the events of new complete lines. Returns whether there are more.
    fn read(&mut self, reader: &mut Reader<'_>, log: &mut EventLog) -> io::Result<bool> {
        for _ in 0..BATCHES_MAX {
            // Without a free file descriptor, the lines are read later.
            let Batch { lines, is_last, .. } = self.tail.next_batch().unwrap_or_default();
            let crashes = self.crashes.read(&lines, self.lines.read);
            log.write_changes([reader.complete_lines(&lines, &mut self.lines), crashes].concat())?;
            if is_last {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Passes the events of all remaining lines to `consume`. A last line without a newline has no values: `term 1` may be the beginning of
    /// `term 12`.
    fn drain(
        &mut self,
        reader: &mut Reader<'_>,
        mut consume: impl FnMut(Vec<Event>) -> io::Result<()>,
    ) -> io::Result<()> {
        self.tail.drain_complete(|lines| {
            let crashes = self.crashes.read(&lines, self.lines.read);
            consume([reader.complete_lines(&lines, &mut self.lines), crashes].concat())
        })?;
        let rest = self.tail.take_rest();
        consume(
            [reader.events(rest.as_slice()), self.crashes.read(rest.as_slice(), self.lines.read)].concat(),
        )
    }
}

impl<'a> Reader<'a> {
    const fn new(service: &'a Service) -> Self {
        Self { service, alarms: 0, reports: 0 }
    }

    /// The events of complete `lines` that were printed at once, with their values.
    fn complete_lines(&mut self, lines: &[String], count: &mut LineCount) -> Vec<Event> {
        let mut events = self.events(lines);
        for line in lines {
            count.read += 1;
            // The one report beyond the limit becomes the warning.
            if REPORTS_MAX < self.reports {
                continue;
            }
            let patterns = self.service.value_patterns();
            let report = Report::of_line(patterns, &Printed::new(line), count.source, count.read);
            self.reports += usize::from(report.as_ref().is_some_and(|report| report.too_long().is_none()));
            events.extend(report.map(Event::Reported));
        }
        events
    }

    /// The events of `lines` that were printed at once.
    fn events(&mut self, lines: &[String]) -> Vec<Event> {
        let mut events = Vec::new();
        let alarms_max = ALARMS_MAX.max(self.alarms + 1);
        for (index, line) in lines.iter().enumerate() {
            let line = Printed::new(line);
            if self.service.election.as_ref().is_some_and(|election| line.matches(election)) {
                events.push(Event::StoodForElection);
            }
            events.extend(self.role(&line));
            if line.visible().starts_with(TRUNCATION_MARK) && self.is_log_judged() {
                events.push(Event::TruncatedLog);
            }
            let seen = self.service.must_log.iter().filter(|pattern| line.matches(pattern));
            events.extend(seen.map(|pattern| Event::Logged(pattern.0.to_string())));
            let is_kept = index < SAID_LINES_MAX || lines.len() - index <= SAID_LINES_MAX;
            if self.service.alarms.iter().any(|alarm| line.matches(alarm)) {
                if self.alarms < alarms_max {
                    self.alarms += 1;
                    events.push(Event::Alarm(line.visible().chars().take(ALARM_CHARS_MAX).collect()));
                }
            } else if is_kept && !line.visible().trim().is_empty() {
                events.push(Event::Said(shortened(line.visible())));
            }
        }
        events
    }

    fn is_log_judged(&self) -> bool {
        !self.service.alarms.is_empty() || self.service.value_patterns().next().is_some()
    }

    fn role(&self, line: &Printed<'_>) -> Option<Event> {
        let Some(Primary::Log(roles)) = &self.service.primary else { return None };
        if line.matches(&roles.gained) {
            Some(Event::BecamePrimary)
        } else if line.matches(&roles.lost) {
            Some(Event::LostPrimary)
        } else {
            None
        }
    }
}

pub(super) fn shortened(line: &str) -> String {
    line.trim_end().chars().take(SAID_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use std::fs::{self, OpenOptions};
    use std::io::Write;

    use replication::EventLine;

    use super::*;
    use crate::Manifest;
    use crate::antithesis::AssertionKind;
    use crate::antithesis::tests::line;
    use crate::node::assertions;

    const MANIFEST: &str =
        "run = 'a'\nclient = 'b'\nalarms = ['PANIC']\nprimary = { gained = 'leads', lost = 'follows' }";

    #[test]
    fn every_alarm_is_logged_once_although_the_reader_is_killed() {
        let service = Manifest::parse("x.toml", MANIFEST).unwrap().services.remove(0);
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path();
        let events = home.join("events.jsonl");
        let node = NodeId::replica(1);
        let mut stderr = OpenOptions::new().create(true).append(true).open(home.join("stderr.log")).unwrap();

        let mut log = EventLog::open(&events, node).unwrap();
        let mut output = Output::open(&service, home, home, &log).unwrap();
        write!(stderr, "PANIC first\nleads\nPANIC be").unwrap();
        output.read(Written::ALL, &mut log).unwrap();
        write!(stderr, "fore the kill").unwrap();
        drop(output);

        catch_up(&service, node, &events).unwrap();
        let mut log = EventLog::open(&events, node).unwrap();
        let mut output = Output::open(&service, home, home, &log).unwrap();
        write!(stderr, "leads\nleads\nPANIC last").unwrap();
        output.drain(&mut log).unwrap();
        catch_up(&service, node, &events).unwrap();

        let text = fs::read_to_string(&events).unwrap();
        let lines = text.lines().filter_map(|line| serde_json::from_str::<EventLine<Event>>(line).ok());
        let logged: Vec<Event> =
            lines.map(|line| line.event).filter(|event| !matches!(event, Event::Said(_))).collect();
        let alarm = |text: &str| Event::Alarm(text.to_owned());
        let expected = [
            alarm("PANIC first"),
            Event::BecamePrimary,
            alarm("PANIC before the kill"),
            Event::BecamePrimary,
            alarm("PANIC last"),
        ];
        assert_eq!(logged, expected);
    }

    #[test]
    fn a_kill_loses_no_value_or_assertion_and_a_line_that_it_cuts_has_no_value() {
        let manifest = format!("{MANIFEST}\nelection = 'stands'\nvalues = ['term (?<term>\\d+)']");
        let service = Manifest::parse("x.toml", &manifest).unwrap().services.remove(0);
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path();
        let node = NodeId::replica(1);
        let events = home.join("events.jsonl");
        let mut stderr = OpenOptions::new().create(true).append(true).open(home.join("stderr.log")).unwrap();
        fs::create_dir(home.join(assertions::DIRECTORY)).unwrap();

        let mut log = EventLog::open(&events, node).unwrap();
        let mut output = Output::open(&service, home, home, &log).unwrap();
        write!(stderr, "stands in term 9\nterm 1").unwrap();
        output.read(Written::ALL, &mut log).unwrap();
        write!(stderr, "0\nterm {}\nterm 1", "1".repeat(300)).unwrap();
        fs::write(Assertions::path(home, log.incarnation()), line(AssertionKind::Always, "a", Some(false)))
            .unwrap();
        drop(output);

        catch_up(&service, node, &events).unwrap();
        let mut log = EventLog::open(&events, node).unwrap();
        let mut output = Output::open(&service, home, home, &log).unwrap();
        write!(stderr, "1 is no term\nterm 12\nterm 1").unwrap();
        output.drain(&mut log).unwrap();

        let text = fs::read_to_string(&events).unwrap();
        let lines = text.lines().filter_map(|line| serde_json::from_str::<EventLine<Event>>(line).ok());
        let logged = lines.filter_map(|line| match line.event {
            Event::Reported(report) => Some(format!("{} in line {}", report.values["term"], report.number)),
            Event::StoodForElection => Some("election".to_owned()),
            Event::AssertionFailed(_) => Some("failure".to_owned()),
            Event::UnreadValues(_) => Some("too long".to_owned()),
            _ => None,
        });
        let expected = ["election", "9 in line 1", "failure", "10 in line 2", "too long", "12 in line 2"];
        assert_eq!(Vec::from_iter(logged), expected);
    }

    #[test]
    fn patterns_match_coloured_lines_and_may_spell_out_the_colours() {
        let manifest = r"run = 'a'
            client = 'b'
            alarms = ['^ERROR disk', '\x1b\[35m']
            primary = { gained = 'is leader', lost = 'is follower' }
            values = ['term=(?<term>\S+)']";
        let service = Manifest::parse("x.toml", manifest).unwrap().services.remove(0);
        let lines = [
            "\u{1b}[1;31mERROR\u{1b}[0m disk",
            "\u{1b}[35mmagenta",
            "is \u{1b}[1mleader\u{1b}[0m \u{1b}[3mterm\u{1b}[0m=7\u{1b}[0m",
        ];
        let mut count = LineCount { source: Source::Stdout, read: 0 };
        let events = Reader::new(&service).complete_lines(&lines.map(str::to_owned), &mut count);
        let [
            Event::Alarm(first),
            Event::Alarm(second),
            Event::BecamePrimary,
            Event::Said(_),
            Event::Reported(report),
        ] = &events[..]
        else {
            panic!("{events:?}");
        };
        assert_eq!([first, second, &report.values["term"]], ["ERROR disk", "magenta", "7"]);
    }

    #[test]
    fn no_reports_are_built_beyond_the_limit() {
        let service = Manifest::parse("x.toml", &format!("{MANIFEST}\nvalues = ['(?<n>1)']"))
            .unwrap()
            .services
            .remove(0);
        let mut reader = Reader { reports: REPORTS_MAX - 2, ..Reader::new(&service) };
        let mut count = LineCount { source: Source::Stdout, read: 0 };
        let events = reader.complete_lines(&vec!["1".to_owned(); 100], &mut count);
        assert_eq!(events.iter().filter(|event| matches!(event, Event::Reported(_))).count(), 3);
        assert_eq!(count.read, 100);
    }

    #[test]
    fn the_end_of_a_burst_is_kept_because_it_says_why_a_server_exits() {
        let service = Manifest::parse("x.toml", MANIFEST).unwrap().services.remove(0);
        let burst: Vec<String> = (1..=20).map(|number| number.to_string()).collect();
        let expected = [1, 2, 3, 4, 5, 16, 17, 18, 19, 20].map(|number| Event::Said(number.to_string()));
        assert_eq!(Reader::new(&service).events(&burst), expected);
    }

    #[test]
    fn a_flood_of_alarms_is_thinned_out() {
        let service = Manifest::parse("x.toml", MANIFEST).unwrap().services.remove(0);
        let mut reader = Reader::new(&service);
        let flood = vec!["PANIC".to_owned(); 2 * ALARMS_MAX];
        assert_eq!(reader.events(&flood).len(), ALARMS_MAX);
        assert_eq!(reader.events(&flood).len(), 1);
    }

    #[test]
    fn a_truncated_log_is_noted_if_it_has_alarms() {
        let is_noted = |keys: &str| {
            let manifest =
                crate::Manifest::parse("x.toml", &format!("run = 'a'\nclient = 'b'\n{keys}")).unwrap();
            let mark = format!("{TRUNCATION_MARK} 256 MiB and was truncated");
            Reader::new(&manifest.services[0]).events(&[mark]).contains(&Event::TruncatedLog)
        };
        assert_eq!(["alarms = ['PANIC']", ""].map(is_noted), [true, false]);
    }
}
