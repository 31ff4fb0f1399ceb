//! Schedules as TOML files that people can read and edit.

mod branches;

use std::collections::BTreeSet;
use std::fmt::{self, Write as _};

use serde::Deserialize;
use toml::Spanned;

use self::branches::{RawBranch, WrittenBranch};
use super::repetition::Repetition;
use super::{EpisodeError, Problem, Schedule};
use crate::episode::{Episode, FaultId, Triggers};
use crate::fault::Fault;
use crate::profile::{Selection, SelectionError};
use crate::roster::Roster;
use crate::span::Span;
use crate::target::Target;
use crate::toml_error::TomlError;
use crate::trigger::Trigger;
use crate::{Branching, FileSystem, Pacing, RunChoices, StatedChoices};

/// The version of the file format. In the first version, `kill` hits only nodes that the system claims to continue without. The third has
/// `reactive` and `primary`, and the fourth has branches.
const FORMAT: i64 = 4;

/// How files of the first version begin in which `kill` already means what it means now.
const KILLS_ANY: &str = "# The faults of one run. Times are counted from the start of the load.";

/// The longest file that is read, in bytes: ten times what the largest schedule needs.
const BYTES_MAX: usize = 16 * 1024 * 1024;

const HEADER: &str = "\
# The faults of one run. Times are counted from the start of the load.
# `target` is resolved when the fault begins; `seed` decides random choices, such as which node `one` is.
# Run exactly this with: tribunal run --schedule FILE
";

const REACTIVE_HEADER: &str = "\
# These nemeses draw their faults during the run. When the load is over, the faults replace this file.
";

/// All that a schedule file says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScheduleFile {
    pub schedule: Schedule,
    pub choices: StatedChoices,
    /// Whether `kill` was read as [`Fault::KillExpendable`], which it meant in the first version of the format.
    pub kills_expendable: bool,
}

/// The error for a file that is not a schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScheduleError {
    file: String,
    line: Option<usize>,
    fault: Option<FaultId>,
    problem: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFile {
    format: Option<Spanned<i64>>,
    reactive: Option<Spanned<String>>,
    #[serde(rename = "file-system")]
    file_system: Option<FileSystem>,
    branching: Option<Spanned<Branching>>,
    start: Option<u64>,
    outage: Option<Spanned<u8>>,
    load: Option<Pacing>,
    #[serde(default)]
    fault: Vec<Spanned<RawEpisode>>,
    #[serde(default)]
    branch: Vec<Spanned<RawBranch>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawEpisode {
    id: Option<u64>,
    from: RawTime,
    until: RawTime,
    fault: String,
    target: Option<RawTarget>,
    primary: Option<String>,
    seed: Option<u64>,
    every: Option<RawTime>,
    on: Option<String>,
    lasts: Option<RawTime>,
    off: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a time is a string with a unit, such as \"4.25s\"")]
enum RawTime {
    Text(String),
}

#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "a target is a word such as \"primaries\" or a list of nodes such as [\"n1\", \"n2\"]"
)]
enum RawTarget {
    Word(String),
    Nodes(Vec<String>),
}

impl ScheduleFile {
    /// Reads the `text` of `file` as a schedule for the system of `roster`.
    ///
    /// The defaults are: for `id` the fault's position in the file, for `target` the fault's first, for `seed` the id.
    pub fn parse(file: &str, text: &str, roster: &Roster) -> Result<Self, ScheduleError> {
        let at = SourcePosition { file, text };
        if BYTES_MAX < text.len() {
            return Err(at.error(
                None,
                None,
                format!("it has {} bytes; the limit is {BYTES_MAX}", text.len()),
            ));
        }
        let mut raw: RawFile = toml::from_str(text).map_err(|error| at.syntax(&error))?;
        check_format(raw.format.as_ref(), &at)?;
        let branches = std::mem::take(&mut raw.branch);
        let choices = raw.choices(&at)?;
        let kills_expendable = kills_expendable(raw.format.as_ref(), text);
        let kill = if kills_expendable { Fault::KillExpendable } else { Fault::Kill };
        let schedule = branches.into_iter().try_fold(
            Schedule::without_branches(raw, kill, roster, &at)?,
            |schedule, raw| {
                let start = raw.span().start;
                let wrong = |problem| at.error(Some(start), None, format!("`branch`: {problem}"));
                let branch = raw.into_inner().parse(roster).map_err(wrong)?;
                if schedule.branches.last().is_some_and(|last| branch.at <= last.at) {
                    return Err(wrong("it must be later than the one before it".to_owned()));
                }
                Ok(schedule.with_branch(branch))
            },
        )?;
        Ok(Self { schedule, choices, kills_expendable })
    }
}

impl Schedule {
    fn without_branches(
        raw: RawFile,
        kill: Fault,
        roster: &Roster,
        at: &SourcePosition<'_>,
    ) -> Result<Self, ScheduleError> {
        if let Some(names) = &raw.reactive {
            let wrong = |problem| at.error(Some(names.span().start), None, format!("`reactive`: {problem}"));
            return reactive(names.get_ref(), raw.fault.len(), roster).map_err(wrong);
        }
        let entries: Vec<Entry> = (1..)
            .zip(raw.fault)
            .map(|(number, raw)| entry(number, raw, kill, roster, at))
            .collect::<Result<_, _>>()?;
        let (starts, episodes) = episodes(entries, roster, at)?;
        Self::new(episodes, roster).map_err(|EpisodeError { id, index, problem }| {
            at.error(starts.get(index).copied(), Some(id), problem.to_string())
        })
    }
}

impl RawFile {
    fn choices(&self, at: &SourcePosition<'_>) -> Result<StatedChoices, ScheduleError> {
        let keys_of_reactive = [
            ("branching", self.branching.as_ref().map(Spanned::span)),
            ("outage", self.outage.as_ref().map(Spanned::span)),
        ];
        for (key, span) in keys_of_reactive {
            if let Some(span) = span
                && self.reactive.is_none()
            {
                return Err(at.error(Some(span.start), None, format!("`{key}` needs `reactive`")));
            }
        }
        Ok(StatedChoices {
            file_system: self.file_system,
            branching: self.branching.clone().map(Spanned::into_inner),
            start: self.start,
            outage: self.outage.clone().map(Spanned::into_inner),
            load: self.load,
            without: None,
        })
    }
}

impl fmt::Display for Schedule {
    /// The file that [`ScheduleFile::parse`] reads back.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_with("", f)
    }
}

impl Schedule {
    /// The file of a run with these `choices`. It states the file system, start and load where they differ from the `defaults`, so that
    /// `--schedule` repeats them.
    pub fn file_of_run(&self, choices: RunChoices, defaults: RunChoices) -> String {
        let keys = [
            (
                choices.file_system != defaults.file_system,
                format!("file-system = \"{}\"\n", choices.file_system),
            ),
            (choices.start != defaults.start, format!("start = {}\n", choices.start)),
            (choices.load != defaults.load, format!("load = \"{}\"\n", choices.load)),
        ];
        let stated: String = keys.into_iter().filter_map(|(differs, key)| differs.then_some(key)).collect();
        fmt::from_fn(|f| self.write_with(&stated, f)).to_string()
    }

    fn write_with(&self, keys: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.reactive_nemeses() {
            Some(nemeses) => write!(f, "{REACTIVE_HEADER}\nformat = {FORMAT}\nreactive = \"{nemeses}\"\n")?,
            None => write!(f, "{HEADER}\nformat = {FORMAT}\n")?,
        }
        f.write_str(keys)?;
        self.episodes().iter().try_for_each(|episode| write!(f, "\n{}", Written(episode)))?;
        self.branches.iter().try_for_each(|branch| write!(f, "\n{}", WrittenBranch(branch)))
    }
}

struct Written<'a>(&'a Episode);

impl fmt::Display for Written<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Episode { id, from, until, fault, target, seed, triggers } = self.0;
        writeln!(f, "[[fault]]\nid = {id}\nfrom = \"{}\"\nuntil = \"{}\"", Span(*from), Span(*until))?;
        if let Some(on) = &triggers.on {
            writeln!(f, "on = \"{on}\"")?;
        }
        if let Some(lasts) = triggers.lasts {
            writeln!(f, "lasts = \"{}\"", Span(lasts))?;
        }
        if let Some(off) = &triggers.off {
            writeln!(f, "off = \"{off}\"")?;
        }
        writeln!(f, "fault = \"{fault}\"\ntarget = {}", quoted(target))?;
        if let Target::Relative { primary, .. } = target {
            writeln!(f, "primary = \"{primary}\"")?;
        }
        writeln!(f, "seed = {seed}")
    }
}

/// Neither target words nor names of nodes contain characters that TOML escapes.
fn quoted(target: &Target) -> String {
    let Some(nodes) = target.nodes() else {
        return format!("\"{target}\"");
    };
    let mut list = String::from("[");
    for (index, node) in nodes.iter().enumerate() {
        let separator = if index == 0 { "" } else { ", " };
        write!(list, "{separator}\"{node}\"").expect("writing to a string cannot fail");
    }
    list.push(']');
    list
}

/// Whether `kill` in the schedule file `text` means [`Fault::KillExpendable`], as in the first version of the format.
fn kills_expendable(format: Option<&Spanned<i64>>, text: &str) -> bool {
    format.is_some_and(|format| *format.get_ref() == 1) && !text.starts_with(KILLS_ANY)
}

fn check_format(format: Option<&Spanned<i64>>, at: &SourcePosition<'_>) -> Result<(), ScheduleError> {
    match format {
        Some(format) if !(1..=FORMAT).contains(format.get_ref()) => {
            let problem = format!(
                "it has format {}, written by a newer tribunal; this one reads formats up to {FORMAT}",
                format.get_ref()
            );
            Err(at.error(Some(format.span().start), None, problem))
        }
        Some(_) | None => Ok(()),
    }
}

/// A fault as the file describes it.
struct Entry {
    /// Its offset in the file.
    start: usize,
    episode: Episode,
    repetition: Option<Repetition>,
}

/// The faults of all `entries`, each with the place of its entry. Repetitions get the ids that the file leaves free.
fn episodes(
    entries: Vec<Entry>,
    roster: &Roster,
    at: &SourcePosition<'_>,
) -> Result<(Vec<usize>, Vec<Episode>), ScheduleError> {
    let taken: BTreeSet<FaultId> = entries.iter().map(|entry| entry.episode.id).collect();
    let mut free = (1..).map(FaultId).filter(|id| !taken.contains(id));
    let mut all = (Vec::new(), Vec::new());
    for Entry { start, episode, repetition } in entries {
        let id = episode.id;
        let repeat = |repetition: Repetition| match episode.problem(roster) {
            Some(problem) => Err(problem),
            None => repetition.of(&episode, &mut free),
        };
        let repeated = repetition.map_or_else(|| Ok(vec![episode.clone()]), repeat);
        let repeated = repeated.map_err(|problem| at.error(Some(start), Some(id), problem.to_string()))?;
        all.0.extend(repeated.iter().map(|_| start));
        all.1.extend(repeated);
        if Episode::COUNT_MAX < all.1.len() {
            break;
        }
    }
    Ok(all)
}

fn entry(
    number: u64,
    raw: Spanned<RawEpisode>,
    kill: Fault,
    roster: &Roster,
    at: &SourcePosition<'_>,
) -> Result<Entry, ScheduleError> {
    let start = raw.span().start;
    let RawEpisode { id, from, until, fault, target, primary, seed, every, on, lasts, off } =
        raw.into_inner();
    let id = FaultId(id.unwrap_or(number));
    let wrong = |problem: String| at.error(Some(start), Some(id), problem);
    let time = |field: &str, RawTime::Text(text): RawTime| {
        text.parse::<Span>().map(|span| span.0).map_err(|error| wrong(format!("`{field}`: {error}")))
    };
    let trigger = |field: &str, text: Option<String>| {
        text.map(|text| text.parse::<Trigger>().map_err(|error| wrong(format!("`{field}`: {error}"))))
            .transpose()
    };
    let fault = match fault.parse().map_err(|error| wrong(format!("{error}")))? {
        // Files that name events were written after `kill` got its current meaning.
        Fault::Kill if on.is_none() && off.is_none() && every.is_none() => kill,
        fault => fault,
    };
    let lasts = lasts.map(|lasts| time("lasts", lasts)).transpose()?;
    let every = every.map(|every| time("every", every)).transpose()?;
    let repetition = every
        .map(|every| Repetition::new(every, lasts))
        .transpose()
        .map_err(|problem: Problem| wrong(problem.to_string()))?;
    let episode = Episode {
        id,
        from: time("from", from)?,
        until: time("until", until)?,
        fault,
        target: read_target(target, fault, roster)
            .and_then(|target| relative(target, primary, roster))
            .map_err(wrong)?,
        seed: seed.unwrap_or(id.0),
        triggers: Triggers {
            on: trigger("on", on)?,
            lasts: if repetition.is_none() { lasts } else { None },
            off: trigger("off", off)?,
        },
    };
    Ok(Entry { start, episode, repetition })
}

fn read_target(raw: Option<RawTarget>, fault: Fault, roster: &Roster) -> Result<Target, String> {
    match raw {
        None => Ok(fault.target_default()),
        Some(RawTarget::Word(word)) => Target::parse(&word, roster).map_err(|error| error.to_string()),
        Some(RawTarget::Nodes(names)) => {
            Target::parse_nodes(&names, roster).map_err(|error| error.to_string())
        }
    }
}

/// `target` with the `primary` to which its nodes refer, if the file names one.
fn relative(target: Target, primary: Option<String>, roster: &Roster) -> Result<Target, String> {
    let Some(name) = primary else { return Ok(target) };
    let primary = Target::parse_nodes(&[name], roster).map_err(|error| format!("`primary`: {error}"))?;
    match (target, primary.nodes()) {
        (Target::Named(nodes), Some(&[primary])) => Ok(Target::Relative { nodes, primary }),
        _ => Err("`primary` needs a list of nodes as `target`".to_owned()),
    }
}

/// The schedule of a file with these `names` of reactive nemeses, and this many `faults` besides.
fn reactive(names: &str, faults: usize, roster: &Roster) -> Result<Schedule, String> {
    if 0 < faults {
        return Err("a file has either this or faults".to_owned());
    }
    let nemeses: Selection = names.parse().map_err(|error: SelectionError| error.to_string())?;
    let schedule = Schedule::reactive(&nemeses, roster).map_err(|error| error.to_string())?;
    schedule.ok_or_else(|| format!("not all of {nemeses} can draw their faults during a run"))
}

/// The file being read, for error messages.
struct SourcePosition<'a> {
    file: &'a str,
    text: &'a str,
}

impl SourcePosition<'_> {
    fn error(&self, offset: Option<usize>, fault: Option<FaultId>, problem: String) -> ScheduleError {
        let line =
            offset.map(|offset| 1 + self.text.bytes().take(offset).filter(|byte| *byte == b'\n').count());
        ScheduleError { file: self.file.to_owned(), line, fault, problem }
    }

    fn syntax(&self, error: &toml::de::Error) -> ScheduleError {
        let TomlError { line, message } = TomlError::of(self.text, error);
        ScheduleError { line, ..self.error(None, None, message) }
    }
}

impl fmt::Display for ScheduleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if let Some(line) = self.line {
            write!(f, ", line {line}")?;
        }
        if let Some(fault) = self.fault {
            write!(f, ", fault {fault}")?;
        }
        write!(f, ": {}", self.problem)
    }
}

impl std::error::Error for ScheduleError {}
