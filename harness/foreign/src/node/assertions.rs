//! Follows the file to which the server's Antithesis SDK writes, and turns its lines into events.
//!
//! Each incarnation has a file of its own, because some SDKs truncate the file when they open it. The directory is not on the node's disk,
//! so no fault touches it. The server can write anything there.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};

use contract::event_log::EventLog as Tail;
use nemesis_policy::safe_open;
use replication::replica::Incarnation;

use super::wakeup::{Reopened, Woken};
use crate::antithesis::{self, Assertion, LOST, Malformed, Outcome};
use crate::event::Event;

/// The directory in a node's home with the files.
pub(crate) const DIRECTORY: &str = "assertions";

/// The prefix of the files in it that belong to a test command.
pub(super) const COMMAND_PREFIX: &str = "command-";

/// What a file has before any program writes to it. A file that begins otherwise has been truncated.
pub(super) const FIRST_LINE: &[u8] = b"\n";

/// Reading ends when this much of a file has been read. From then on the file is truncated.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// The most events of one incarnation. Failures have a limit of their own, so that nothing else can hide them.
const EVENTS_MAX: usize = 20_000;
const FAILURES_MAX: usize = 1_000;

/// The assertions of one incarnation of a server.
#[derive(Debug)]
pub(super) struct Assertions {
    file: SdkFile,
    filter: Filter,
}

/// A file to which an SDK writes.
#[derive(Debug)]
pub(super) struct SdkFile {
    path: PathBuf,
    tail: Tail,
    is_too_long: bool,
}

/// Turns lines into events, and leaves out those that say nothing new.
#[derive(Debug, Default)]
pub(super) struct Filter {
    seen: BTreeSet<(Assertion, Outcome)>,
    failures: usize,
    is_setup_complete: bool,
}

impl Assertions {
    /// The file of an `incarnation` of the node with this `home`.
    pub(super) fn path(home: &Path, Incarnation(number): Incarnation) -> PathBuf {
        home.join(DIRECTORY).join(format!("{number}.jsonl"))
    }

    /// Follows that file from `offset` on.
    pub(super) fn at(home: &Path, incarnation: Incarnation, offset: u64) -> Self {
        Self { file: SdkFile::at(Self::path(home, incarnation), offset), filter: Filter::default() }
    }

    pub(super) fn offset(&self) -> u64 {
        if self.file.is_too_long { FILE_BYTES_MAX } else { self.file.tail.offset() }
    }

    /// See [`SdkFile::note_writers`].
    pub(super) fn note_writers(&mut self, woken: &Woken) -> Option<Event> {
        self.file.note_writers(woken)
    }

    /// The events of the complete lines that were written since the last call.
    pub(super) fn read(&mut self) -> Vec<Event> {
        self.file.read(&mut self.filter)
    }

    /// The same for a node that has ended, and for the test commands that have ended with it.
    pub(super) fn drain(&mut self) -> Vec<Event> {
        let mut events = self.file.drain(&mut self.filter);
        let directory = self.file.path.parent().expect("the file is in a directory");
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let names: BTreeSet<String> =
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        for name in names.iter().filter(|name| name.starts_with(COMMAND_PREFIX) && name.ends_with(".jsonl")) {
            events.extend(SdkFile::at(directory.join(name), 0).drain(&mut self.filter));
        }
        events.extend(lost(directory));
        events
    }
}

impl SdkFile {
    /// Follows the file at `path` from `offset` on.
    pub(super) fn at(path: PathBuf, offset: u64) -> Self {
        let tail = Tail::at(path.clone(), offset, FILE_BYTES_MAX as usize);
        Self { path, tail, is_too_long: FILE_BYTES_MAX <= offset }
    }

    /// Begins again if another program has truncated the file. The event says that this may have erased unread lines.
    pub(super) fn note_writers(&mut self, woken: &Woken) -> Option<Event> {
        let reopened = woken.reopened.get(self.path.file_name()?.to_str()?)?;
        if self.is_too_long || safe_open::read_begin(&self.path, 1).is_ok_and(|begin| begin == FIRST_LINE) {
            return None;
        }
        self.tail.rewind();
        let reason = "a program truncated their file just after another had written to it; let them append";
        (*reopened == Reopened::BeforeRead).then(|| Event::UnreadAssertions(reason.to_owned()))
    }

    /// The events of the complete lines that were written since the last call.
    pub(super) fn read(&mut self, filter: &mut Filter) -> Vec<Event> {
        if self.is_too_long {
            // This fails only if the server has replaced the file.
            drop(
                safe_open::open_with(&self.path, OpenOptions::new().write(true))
                    .and_then(|file| file.set_len(0)),
            );
            return Vec::new();
        }
        // Without a free file descriptor, the lines are read later.
        let lines = self.tail.fresh_lines().unwrap_or_default();
        // The first writer may still truncate the file.
        if self.tail.position() == FIRST_LINE.len() as u64 {
            self.tail.rewind();
        }
        let mut events = Vec::new();
        lines.iter().for_each(|line| filter.parse(line, &mut events));
        if FILE_BYTES_MAX <= self.tail.position() {
            self.is_too_long = true;
            let mib = FILE_BYTES_MAX >> 20;
            events.push(Event::UnreadAssertions(format!("their file was not read beyond {mib} MiB")));
        }
        events
    }

    /// The same for a program that has ended. Its last line may lack the newline, or be cut short.
    pub(super) fn drain(&mut self, filter: &mut Filter) -> Vec<Event> {
        let mut events = self.read(filter);
        if self.is_too_long {
            return events;
        }
        let rest = self.tail.take_rest().unwrap_or_default();
        filter.parse(&rest, &mut events);
        let is_replaced = self.path.symlink_metadata().is_ok_and(|found| !found.is_file());
        if is_replaced {
            events.push(Event::UnreadAssertions("the node has replaced their file".to_owned()));
        } else if let Err(error) = self.tail.fresh_lines() {
            events.push(Event::UnreadAssertions(format!("their file cannot be read: {error}")));
        }
        events
    }
}

impl Filter {
    /// Adds the events of `line`.
    pub(super) fn parse(&mut self, line: &str, events: &mut Vec<Event>) {
        if !self.is_setup_complete && antithesis::completes_setup(line) {
            self.is_setup_complete = true;
            events.push(Event::SetupComplete);
        }
        for parsed in antithesis::parse(line) {
            let event = match parsed {
                Ok(evaluation) => self.event(evaluation),
                Err(Malformed::PossibleFailure) => Some(Event::UnreadAssertions(format!(
                    "a line in its directory `{DIRECTORY}` is malformed"
                ))),
                Err(Malformed::NoFailure) => Some(Event::Warning(format!(
                    "a malformed line in its directory `{DIRECTORY}` was skipped; it is not a failed assertion"
                ))),
            };
            events.extend(event.filter(|event| events.last() != Some(event)));
        }
    }

    /// `None` if the assertion has had this outcome before.
    fn event(&mut self, evaluation: antithesis::Evaluation) -> Option<Event> {
        let key = (evaluation.assertion.clone(), evaluation.outcome);
        if self.seen.contains(&key) {
            return None;
        }
        let has_failed = evaluation.outcome == Outcome::Failed;
        let has_room = if has_failed { self.failures < FAILURES_MAX } else { self.seen.len() < EVENTS_MAX };
        if !has_room {
            return Some(Event::Warning(
                "it has too many different assertions; some were skipped".to_owned(),
            ));
        }
        self.seen.insert(key);
        self.failures += usize::from(has_failed);
        Some(if has_failed { Event::AssertionFailed(evaluation) } else { Event::Assertion(evaluation) })
    }
}

/// The event that says that the library has lost a record, if `directory` shows that.
pub(super) fn lost(directory: &Path) -> Option<Event> {
    directory.join(LOST).symlink_metadata().ok()?;
    Some(Event::UnreadAssertions("a program could not write one to their file".to_owned()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::antithesis::AssertionKind::{Always, Sometimes};
    use crate::antithesis::tests::line;

    /// The events of a file that `write` has made, and its length after one more read.
    fn read(write: impl FnOnce(&Path)) -> (Vec<Event>, u64) {
        let home = tempfile::tempdir().unwrap();
        fs::create_dir(home.path().join(DIRECTORY)).unwrap();
        let mut assertions = Assertions::at(home.path(), Incarnation(1), 0);
        write(&assertions.file.path);
        let events = assertions.drain();
        assert_eq!(assertions.read(), []);
        (events, fs::metadata(&assertions.file.path).unwrap().len())
    }

    #[test]
    fn an_outcome_is_logged_once() {
        let passed = line(Always, "a", Some(true));
        let (events, _) = read(|path| fs::write(path, format!("{passed}\n{passed}\n")).unwrap());
        assert!(matches!(events[..], [Event::Assertion(_)]), "{events:?}");
    }

    #[test]
    fn a_line_that_may_be_a_failure_is_never_skipped() {
        let events = |text: String| read(|path| fs::write(path, text).unwrap()).0;
        let [passed, failed] = [true, false].map(|condition| line(Always, "a", Some(condition)));
        let long = failed.replace("7", &format!("\"{}\"", "x".repeat(2 << 20)));
        assert!(matches!(events(long)[..], [Event::AssertionFailed(_)]));
        assert!(matches!(
            events(format!("{{\n[\n{failed}"))[..],
            [Event::Warning(_), Event::AssertionFailed(_)]
        ));
        for ending in ["", "\n"] {
            let cut = |line: &str| format!("{}{ending}", &line[..line.len() - 9]);
            assert!(matches!(events(cut(&failed))[..], [Event::UnreadAssertions(_)]));
            assert!(matches!(events(cut(&passed))[..], [Event::Warning(_)]));
        }
    }

    #[test]
    #[ignore = "long"]
    fn a_flood_of_assertions_hides_no_failure() {
        let flood: String =
            (0..EVENTS_MAX + 5).map(|n| line(Sometimes, &n.to_string(), None) + "\n").collect();
        let (events, _) = read(|path| fs::write(path, flood + &line(Always, "a", Some(false))).unwrap());
        assert!(matches!(events[EVENTS_MAX..], [Event::Warning(_), Event::AssertionFailed(_)]));
    }

    #[test]
    #[ignore = "long"]
    fn a_file_that_is_too_long_is_emptied_and_a_link_is_not_followed() {
        let (events, bytes) =
            read(|path| fs::File::create(path).unwrap().set_len(4 * FILE_BYTES_MAX).unwrap());
        assert!(matches!((&events[..], bytes), ([Event::UnreadAssertions(_)], 0)), "{events:?}");
        let (events, _) = read(|path| {
            fs::write(path.with_file_name("other"), line(Always, "a", Some(false))).unwrap();
            symlink("other", path).unwrap();
        });
        assert!(matches!(events[..], [Event::UnreadAssertions(_)]), "{events:?}");
    }
}
