//! What the other files of a run of Jepsen or Maelstrom say about its test: `jepsen.log`, `results.edn` and the name of its directory.
//!
//! Both files print Java objects and cut long values short, so they are searched for single entries instead of being parsed as a whole.
//! A file that is missing or cannot be read says nothing.

use std::fmt;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::edn::form::{Form, parse_first};
use super::{archive_of, log, read_text};

const LOG: &str = "jepsen.log";
const RESULTS: &str = "results.edn";

/// The command line and the test map are at the beginning of the log.
const LOG_BYTES_MAX: u64 = 1 << 20;
const RESULTS_BYTES_MAX: u64 = 1 << 24;

/// The entries and options in which test suites name the consistency models that they check, the most specific first.
const CONSISTENCY_SETTINGS: [&str; 3] =
    ["expected-consistency-model", "consistency-models", "consistency-model"];

/// The run that recorded a history.
#[derive(Debug, Clone)]
pub struct JepsenRun {
    /// It may lead into an archive.
    directory: PathBuf,
}

/// Something that a run has recorded, and where.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Setting<T> {
    pub value: T,
    pub source: Source,
}

/// Where a run has recorded a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Source {
    TestMap,
    CommandLine,
    Results,
    /// Jepsen stores a run as `store/NAME/TIME`.
    Directory,
}

/// A checker of Jepsen or Maelstrom that demands less than linearizability.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum WeakChecker {
    /// Maelstrom's checker of counters, which judges only the final reads.
    FinalCount,
    /// `set`, which judges only the final read, or `set-full` when it has accepted stale reads.
    FinalElements,
    /// `total-queue`, which accepts duplicates and any order.
    TotalQueue,
}

impl JepsenRun {
    /// The run whose history is the file `history`.
    #[must_use]
    pub fn of(history: &Path) -> Self {
        Self { directory: history.parent().unwrap_or(Path::new("")).to_owned() }
    }

    /// What may be the name of its workload, the most reliable first.
    #[must_use]
    pub fn workload_names(&self) -> Vec<Setting<String>> {
        let log = self.log_before_events();
        let sources = [
            (Source::TestMap, entry_names(&log, "workload")),
            (Source::CommandLine, option_names(&log, &["--workload", "-w"])),
            (Source::TestMap, entry_names(&log, "name")),
            (Source::Directory, self.directory_names()),
        ];
        let settings = |(source, names): (Source, Vec<String>)| {
            names.into_iter().map(move |value| Setting { value, source })
        };
        sources.into_iter().flat_map(settings).collect()
    }

    /// Elle's names of the consistency models that it has checked.
    #[must_use]
    pub fn consistency_models(&self) -> Option<Setting<Vec<String>>> {
        let log = self.log_before_events();
        CONSISTENCY_SETTINGS.into_iter().find_map(|name| setting(&log, name))
    }

    /// Whether there is a `jepsen.log`, even an empty one.
    #[must_use]
    pub fn has_log(&self) -> bool {
        self.text(LOG, 0).is_some()
    }

    /// The isolation level that its clients have asked the database for.
    #[must_use]
    pub fn isolation(&self) -> Option<Setting<Vec<String>>> {
        setting(&self.log_before_events(), "isolation")
    }

    /// The checker that has written its results, if that demands less than linearizability.
    #[must_use]
    pub fn weak_checker(&self) -> Option<WeakChecker> {
        let results = self.text(RESULTS, RESULTS_BYTES_MAX)?;
        let has = |key| entries(&results, key).next().is_some();
        let has_stale_reads = entries(&results, "stale-count").any(|count| count != Form::Int(0));
        let is_valid = entries(&results, "valid?").all(|valid| valid != Form::Bool(false));
        if has("final-reads") && has("acceptable") {
            Some(WeakChecker::FinalCount)
        } else if has("recovered") && has("duplicated") {
            Some(WeakChecker::TotalQueue)
        } else if has("recovered") && has("lost") || has_stale_reads && is_valid {
            Some(WeakChecker::FinalElements)
        } else {
            None
        }
    }

    /// The names of its directory and of the one around it.
    fn directory_names(&self) -> Vec<String> {
        let directory = Path::new(".").join(&self.directory);
        let directory = directory.canonicalize().unwrap_or(directory);
        let names = directory.iter().rev().take(2);
        names.map(|name| name.to_string_lossy().into_owned()).collect()
    }

    fn log_before_events(&self) -> String {
        let log = self.text(LOG, LOG_BYTES_MAX).unwrap_or_default();
        log.split_inclusive('\n').take_while(|line| !log::is_logged_event(line.as_bytes())).collect()
    }

    /// The beginning of the file `name`, which may have been compressed on its own.
    fn text(&self, name: &str, bytes_max: u64) -> Option<String> {
        let beginning = |text: &mut dyn Read| {
            let mut bytes = Vec::new();
            text.take(bytes_max).read_to_end(&mut bytes)?;
            Ok(String::from_utf8_lossy(&bytes).into_owned())
        };
        let paths = [self.directory.join(name), self.directory.join(format!("{name}.gz"))];
        // Opening a pipe would block.
        let files = paths.iter().filter(|path| path.is_file() || archive_of(path).is_some());
        files.into_iter().find_map(|path| read_text(path, beginning).ok())
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::TestMap => "the test map in jepsen.log",
            Self::CommandLine => "the command line in jepsen.log",
            Self::Results => RESULTS,
            Self::Directory => "the name of its directory",
        })
    }
}

/// The names that the test map or else the command line gives for the setting `name`.
fn setting(log: &str, name: &str) -> Option<Setting<Vec<String>>> {
    let in_map = Setting { value: entry_names(log, name), source: Source::TestMap };
    let on_command_line =
        Setting { value: option_names(log, &[&format!("--{name}")]), source: Source::CommandLine };
    [in_map, on_command_line].into_iter().find(|setting| !setting.value.is_empty())
}

/// The value of the first entry with the keyword `key` that is a name or a collection of names.
fn entry_names(text: &str, key: &str) -> Vec<String> {
    let name =
        |form: &Form<'_>| matches!(form, Form::Keyword(_) | Form::Text(_)).then(|| form.text().into_owned());
    let names = |value: Form<'_>| match &value {
        Form::Sequence(items) => items.iter().map(name).collect(),
        single => name(single).map(|name| vec![name]),
    };
    entries(text, key).find_map(names).unwrap_or_default()
}

/// The values that follow the keyword `key`, in maps of any depth.
fn entries<'a>(text: &'a str, key: &str) -> impl Iterator<Item = Form<'a>> + use<'a> {
    let keyword = format!(":{key}");
    let rests: Vec<&str> = text.match_indices(&keyword).map(|(at, _)| &text[at + keyword.len()..]).collect();
    let values = rests.into_iter().filter(|rest| rest.starts_with(char::is_whitespace));
    values.filter_map(|rest| parse_first(rest).ok()?.0)
}

/// The comma-separated value of an option of the command line, which has one of these `spellings`.
fn option_names(log: &str, spellings: &[&str]) -> Vec<String> {
    let Some((_, rest)) = log.split_once("Command line:") else { return Vec::new() };
    let line = rest.trim_start().lines().next().unwrap_or_default();
    let mut words = line.split([' ', '=']).filter(|word| !word.is_empty());
    let value = words.by_ref().skip_while(|word| !spellings.contains(word)).nth(1).unwrap_or_default();
    let names = value.split(',').map(|name| name.trim_matches(['"', '\'', ':']));
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}
