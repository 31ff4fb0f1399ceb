//! The file of a campaign: what to run, for how long, and what is known already.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use contract::FlawNote;
use record::duration;
use record::quantity::weight;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use toml::{Table, Value};
use trials::is_manifest;
use trials::mistake::{self, Mistake};
use trials::own::Chosen;
use trials::test::{SystemOnTrial, WorldKind};
use trials::workload::Workload;

use crate::canary::Canary;
use crate::known::Known;
use crate::plan::{Cell, Goals};

/// Version of the format.
const FORMAT: u32 = 1;

/// The word for every system of this program, and for every workload that a system offers.
const ALL: &str = "all";

/// How long clients send operations in a simulated run, unless the cell says otherwise.
const SIMULATED: Duration = Duration::from_secs(10);

/// The most runs until a known bug is found.
const FLAW_WITHIN: u64 = 2_000;

/// The most runs until clients see a known bug that was found.
const CLIENTS_WITHIN: u64 = 60;

/// Distance between the first seeds of two searches for a known bug, so that no seed is tried twice.
const START_STEP: u64 = 1_000_000;

/// The weights of cells. Sums and quotients of them stay finite.
const WEIGHTS: RangeInclusive<f64> = 1e-9..=1e9;

/// Options of `tribunal run` that belong to the campaign as a whole.
const NOT_OF_CELLS: [&str; 5] = ["json", "progress", "seed", "store", "test-count"];

/// The file of a campaign.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct CampaignFile {
    /// [`FORMAT`].
    format: Option<u32>,
    /// How long the campaign may take.
    #[serde(deserialize_with = "span")]
    budget: Option<Duration>,
    /// How long a failing run may be made smaller.
    #[serde(deserialize_with = "span")]
    shrink: Option<Duration>,
    /// The campaign ends early after this many new signatures.
    fail_fast: Option<usize>,
    /// Folder of recorded cases that must not fail again.
    pub regressions: Option<PathBuf>,
    cells: Vec<CellEntry>,
    canaries: Vec<Canary>,
    known: Vec<Known>,
}

/// Combinations to run: every system with every workload.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct CellEntry {
    pub system: Names,
    pub workload: Names,
    pub nemesis: Names,
    pub world: WorldKind,
    /// Share of the time of all these combinations together, compared with other entries.
    #[serde(deserialize_with = "weight")]
    pub weight: f64,
    /// Maximum number of runs of each combination.
    #[serde(deserialize_with = "runs")]
    pub runs: Option<u64>,
    /// Further options of `tribunal run`.
    #[serde(flatten)]
    pub options: Table,
}

/// Names as a list, or in one string with commas.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(from = "OneOrMany")]
pub struct Names(pub Vec<String>);

#[derive(Deserialize)]
#[serde(untagged)]
enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

impl CampaignFile {
    /// A campaign of these combinations, and nothing else.
    #[must_use]
    pub fn of(entry: CellEntry) -> Self {
        Self { cells: vec![entry], ..Self::default() }
    }

    /// Reads the file at `path`.
    ///
    /// # Errors
    /// When it cannot be read, or has a mistake; the sentence names the line.
    pub fn read(path: &Path) -> Result<Self, String> {
        let text =
            mistake::read(path).map_err(|error| format!("failed to read {}: {error}", path.display()))?;
        let mut file: Self = toml::from_str(&text).map_err(|error| {
            let Mistake { line, message } = Mistake::of(&text, &error);
            at_line(path, line, &message)
        })?;
        if let Some(format) = file.format.filter(|format| *format != FORMAT) {
            return Err(format!("format {format} is unknown; this program reads format {FORMAT}"));
        }
        // Paths are relative to the file.
        let folder = path.parent().unwrap_or(Path::new(""));
        file.regressions = file.regressions.map(|cases| folder.join(cases));
        let named =
            file.cells.iter_mut().flat_map(|cell| cell.system.0.iter_mut().chain(&mut cell.workload.0));
        for file in named.filter(|name| is_manifest(name)) {
            *file = folder.join(&*file).display().to_string();
        }
        for schedule in file.cells.iter_mut().filter_map(|cell| cell.options.get_mut("schedule")) {
            // Otherwise it is looked for in the working directory.
            if let Some(beside) =
                schedule.as_str().map(|name| folder.join(name)).filter(|path| path.is_file())
            {
                *schedule = beside.display().to_string().into();
            }
        }
        Ok(file)
    }

    /// The options of all cells, each with whether it is written as a flag: with `true` or `false`.
    pub fn options(&self) -> impl Iterator<Item = (&str, bool)> {
        self.cells.iter().flat_map(|cell| &cell.options).map(|(name, value)| (name.as_str(), value.is_bool()))
    }

    /// What the campaign is to do. A file without cells means all of them.
    ///
    /// # Errors
    /// When a cell names something unknown.
    pub fn goals(self) -> Result<Goals, String> {
        let Self { budget, shrink, fail_fast, cells, canaries, known, .. } = self;
        if fail_fast == Some(0) {
            return Err("\"fail-fast\" must be at least 1".to_owned());
        }
        let mut goals = Goals { budget, shrink, fail_fast, canaries, known, ..Goals::default() };
        for entry in if cells.is_empty() { vec![CellEntry::default()] } else { cells } {
            entry.add_to(&mut goals)?;
        }
        Ok(goals)
    }
}

/// `sentence`, which is about a value in the file at `path`, with the line in which the value stands.
#[must_use]
pub fn located(path: &Path, sentence: &str) -> String {
    let text = mistake::read(path).unwrap_or_default();
    let told = sentence.split([' ', ':', ',', ';']).filter(|word| word.starts_with(['"', '\'', '-']));
    let mut values = told.map(|word| word.trim_matches(['"', '\'', '-'])).filter(|word| !word.is_empty());
    let line = values.find_map(|value| text.lines().position(|line| has_word(line, value)));
    at_line(path, line.map(|line| line + 1), sentence)
}

fn at_line(path: &Path, line: Option<usize>, sentence: &str) -> String {
    let place = line.map_or_else(String::new, |line| format!(", line {line}"));
    format!("{}{place}: {sentence}", path.display())
}

fn has_word(line: &str, word: &str) -> bool {
    let is_part = |char: char| char.is_alphanumeric() || matches!(char, '-' | '_');
    line.match_indices(word)
        .any(|(at, _)| !line[..at].ends_with(is_part) && !line[at + word.len()..].starts_with(is_part))
}

impl Default for CellEntry {
    fn default() -> Self {
        let (world, options, all) = (WorldKind::Sim, Table::new(), || Names::parse(ALL));
        Self { system: all(), workload: all(), nemesis: all(), world, weight: 1.0, runs: None, options }
    }
}

impl CellEntry {
    /// All known bugs of the systems, each searched for from this number of seeds.
    ///
    /// # Errors
    /// When a system is unknown.
    pub fn canaries(&self, starts: u64) -> Result<Vec<Canary>, String> {
        let canary = |flaw: FlawNote, start: u64| Canary {
            system: flaw.system.to_owned(),
            flaw: flaw.name.to_owned(),
            within: FLAW_WITHIN,
            clients_within: CLIENTS_WITHIN,
            start: start * START_STEP,
        };
        let flaws = self.system.or_all(SystemOnTrial::all)?.into_iter().flat_map(|system| system.flaws());
        Ok(flaws.flat_map(|flaw| (0..starts).map(move |start| canary(flaw, start))).collect())
    }

    /// Adds a cell for each system with each workload.
    fn add_to(&self, goals: &mut Goals) -> Result<(), String> {
        if !WEIGHTS.contains(&self.weight) {
            return Err(format!("\"weight\" must be from {} to {}", WEIGHTS.start(), WEIGHTS.end()));
        }
        for (key, names) in [("system", &self.system), ("workload", &self.workload)] {
            if names.0.is_empty() {
                return Err(format!("{key:?} is an empty list, so the cell has no runs"));
            }
        }
        let mut cells = Vec::new();
        for system in self.system.or_all(SystemOnTrial::all)? {
            for workload in
                self.workload.or_all(|| Workload::offered_by(&*system).map(Chosen::Known).collect())?
            {
                cells.push(self.cell(&system, &workload)?);
            }
            goals.builds.extend(system.build().map(|build| (String::from(system), build)));
        }
        let weight = self.weight / cells.len() as f64;
        goals.cells.extend(cells.into_iter().map(|cell| Cell { weight, ..cell }));
        Ok(())
    }

    fn cell(&self, system: &SystemOnTrial, workload: &Chosen) -> Result<Cell, String> {
        let nemesis = self.nemesis.0.join(",");
        // Only the code of this program can be simulated.
        let world = if system.is_external() { WorldKind::Real } else { self.world };
        // A manifest is named by its absolute path, because other machines may use another working directory.
        let mut options = vec![
            ["--system".to_owned(), String::from(system.clone())],
            ["--workload".to_owned(), workload.argument()],
            ["--nemesis".to_owned(), nemesis.clone()],
            ["--world".to_owned(), world.name().to_owned()],
        ];
        if world == WorldKind::Sim
            && !self.options.contains_key("time-limit")
            && SIMULATED < workload.kind().definition().defaults.time_limit
        {
            options.push(["--time-limit".to_owned(), format!("{}s", SIMULATED.as_secs())]);
        }
        let mut options = options.concat();
        for (name, value) in &self.options {
            options.extend(arguments(name, value)?);
        }
        let (system, workload) = (system.name().to_owned(), workload.to_string());
        let Self { weight, runs, .. } = *self;
        Ok(Cell { system, workload, nemesis, world, weight, runs, options })
    }
}

/// The words on the command line for an option of a cell.
fn arguments(name: &str, value: &Value) -> Result<Vec<String>, String> {
    let option = format!("--{name}");
    match value {
        _ if NOT_OF_CELLS.contains(&name) => Err(format!("{name:?} belongs to the campaign, not to a cell")),
        _ if name.is_empty() || name.contains('=') => Err(format!("{name:?} is no option of `tribunal run`")),
        Value::Boolean(true) => Ok(vec![option]),
        Value::Boolean(false) => Ok(Vec::new()),
        Value::String(text) => Ok(vec![option, text.clone()]),
        Value::Integer(number) => Ok(vec![option, number.to_string()]),
        Value::Float(number) => Ok(vec![option, number.to_string()]),
        _ => Err(format!("the option {name:?} of a cell must be a string, a number, true or false")),
    }
}

impl Names {
    /// Names separated by commas.
    #[must_use]
    pub fn parse(names: &str) -> Self {
        Self(names.split(',').map(|name| name.trim().to_owned()).collect())
    }

    /// What the names stand for, or what `all` gives.
    fn or_all<T: FromStr<Err: Display>>(&self, all: impl FnOnce() -> Vec<T>) -> Result<Vec<T>, String> {
        if self.0 == [ALL] {
            return Ok(all());
        }
        self.0.iter().map(|name| name.parse().map_err(|error: T::Err| error.to_string())).collect()
    }
}

impl From<OneOrMany> for Names {
    fn from(names: OneOrMany) -> Self {
        match names {
            OneOrMany::One(names) => Self::parse(&names),
            OneOrMany::Many(names) => Self(names),
        }
    }
}

fn runs<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    match u64::deserialize(deserializer)? {
        0 => Err(Error::custom("0 runs show nothing: leave the cell out, or run it at least once")),
        runs => Ok(Some(runs)),
    }
}

fn span<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    let text = String::deserialize(deserializer)?;
    duration::parse(&text).map(Some).map_err(Error::custom)
}
