//! The file of a campaign: what to run, for how long, and what is known already.

mod error;
mod source;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use contract::FlawNote;
use contract::user_file::describes_system;
use engine::config::test::{SystemUnderTest, WorldKind};
use engine::workload::Workload;
use engine::workload::custom::{CustomWorkload, WorkloadChoice};
use engine::{Case, SystemName};
use histories::promise::Consistency;
use nemesis_policy::toml_error::{self, TomlError};
use record::text::duration;
use record::text::quantity::weight;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use toml::Table;
use trials::config::settings::SettingsError;
use trials::{Registry, Settings};

use self::source::Source;
use crate::canary::Canary;
use crate::known::Known;
use crate::plan::{Cell, Goals};
use crate::search;
use crate::search::machine::Faults;
use crate::search::policy::Policy;

pub use error::{FileError, Location};

/// Version of the format.
const FORMAT: u32 = 1;

/// The word for every built-in system, and for every workload that a system offers.
const ALL: &str = "all";

/// How long clients send operations in a simulated run, unless the cell says otherwise.
const SIMULATED: Duration = Duration::from_secs(10);

/// The most runs until a flaw is found.
const FLAW_RUNS_DEFAULT: u64 = 2_000;

/// The most runs until clients see a flaw that was found.
const CLIENT_RUNS_DEFAULT: u64 = 60;

/// Distance between the first seeds of two searches for a flaw, so that no seed is tried twice.
const START_STEP: u64 = 1_000_000;

/// The most real runs at a time that can be asked for.
pub const REAL_RUNS_MAX: u64 = 256;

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
    /// How long a failing run may be shrunk.
    #[serde(deserialize_with = "span")]
    shrink: Option<Duration>,
    /// The campaign ends early after this many new signatures.
    fail_fast: Option<usize>,
    /// Number of real runs at a time on each machine.
    #[serde(rename = "real-jobs", alias = "real-runs")]
    real_runs: Option<usize>,
    /// Directory of recorded cases that must not fail again.
    pub regressions: Option<PathBuf>,
    pub cells: Vec<CellEntry>,
    canaries: Vec<Canary>,
    known: Vec<Known>,
    /// `None` if the campaign was given by options.
    #[serde(skip)]
    source: Option<Source>,
    /// The policy of its searches.
    #[serde(skip)]
    pub policy: Policy,
}

/// Combinations to run: every system with every workload.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct CellEntry {
    pub system: Names,
    pub workload: Names,
    pub nemesis: Names,
    /// By default, systems with a manifest run in the real world, unless they are searched, and all others in the simulated one.
    pub world: Option<WorldKind>,
    /// Share of the time of all these combinations together, compared with other entries.
    #[serde(deserialize_with = "weight")]
    pub weight: f64,
    /// Number of runs of each combination.
    #[serde(deserialize_with = "runs")]
    pub runs: Option<u64>,
    /// Whether the settings that are not given here are chosen by a search.
    pub search: bool,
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
    pub fn of(entry: CellEntry) -> Self {
        Self { cells: vec![entry], ..Self::default() }
    }

    /// Reads the file at `path`.
    pub fn read(path: &Path) -> Result<Self, FileError> {
        let text = toml_error::read(path)
            .map_err(|source| FileError::Unreadable { path: path.to_owned(), source })?;
        let mut file: Self = toml::from_str(&text).map_err(|error| {
            let TomlError { line, message } = TomlError::of(&text, &error);
            FileError::Malformed { location: Location { path: path.to_owned(), line }, message }
        })?;
        if let Some(format) = file.format.filter(|format| *format != FORMAT) {
            return Err(FileError::UnknownFormat(format));
        }
        // Paths are relative to the file.
        let directory = path.parent().unwrap_or(Path::new(""));
        file.regressions = file.regressions.map(|cases| directory.join(cases));
        let named =
            file.cells.iter_mut().flat_map(|cell| cell.system.0.iter_mut().chain(&mut cell.workload.0));
        for file in named.filter(|name| describes_system(name)) {
            *file = directory.join(&*file).display().to_string();
        }
        for schedule in file.cells.iter_mut().filter_map(|cell| cell.options.get_mut("schedule")) {
            // Otherwise it is looked for in the working directory.
            if let Some(beside) =
                schedule.as_str().map(|name| directory.join(name)).filter(|path| path.is_file())
            {
                *schedule = beside.display().to_string().into();
            }
        }
        file.source = Some(Source { path: path.to_owned(), text });
        Ok(file)
    }

    /// What the campaign is to do, with the systems of `registry`. A file that lists nothing to run means all of them.
    pub fn goals(&self, registry: &Registry) -> Result<Goals, FileError> {
        let Self { budget, shrink, fail_fast, real_runs, .. } = *self;
        if fail_fast == Some(0) {
            return Err(self.refuse_key(&["fail-fast"], "must be at least 1"));
        }
        if real_runs.is_some_and(|runs| !(1..=REAL_RUNS_MAX).contains(&(runs as u64))) {
            return Err(
                self.refuse_key(&["real-jobs", "real-runs"], &format!("must be from 1 to {REAL_RUNS_MAX}"))
            );
        }
        let canaries = Goals::of_canaries(self.canaries.clone(), registry);
        let mut goals = Goals { budget, shrink, fail_fast, real_runs, known: self.known.clone(), ..canaries };
        goals.policy = self.policy.clone();
        for (number, entry) in self.entries().iter().enumerate() {
            let systems = entry.systems(registry).map_err(|error| self.refuse(number, error))?;
            let cells = entry.cells(&systems, &self.policy).map_err(|error| self.refuse(number, error))?;
            goals
                .cells
                .extend(cells.into_iter().map(|cell| Cell { entry: entry.search.then_some(number), ..cell }));
            goals.builds.extend(
                systems
                    .into_iter()
                    .filter_map(|system| Some((String::from(system.clone()), system.build()?))),
            );
        }
        for (number, canary) in self.canaries.iter().enumerate() {
            canary.check(registry).map_err(|error| self.refuse_in("canaries", number, error))?;
        }
        for (number, known) in self.known.iter().enumerate() {
            known.check(&goals.cells).map_err(|error| self.refuse_in("known", number, error))?;
            // Otherwise a known failure would end a run before a new one shows.
            let cells = goals
                .cells
                .iter_mut()
                .filter(|cell| known.signature.as_ref().is_some_and(|it| cell.system == it.system()));
            cells.for_each(|cell| cell.settings.fail_fast = false);
        }
        goals.completes_diagnoses = goals.excuses_findings();
        Ok(goals)
    }

    /// The case of `seed` for each cell. So it shows whether the settings of each are consistent. The process must have only one thread.
    pub fn cases(&self, seed: u64, registry: &Registry) -> Result<Vec<Case>, FileError> {
        let mut cases = Vec::new();
        for (number, entry) in self.entries().iter().enumerate() {
            let systems = entry.systems(registry).map_err(|error| self.refuse(number, error))?;
            let mut cells =
                entry.cells(&systems, &self.policy).map_err(|error| self.refuse(number, error))?;
            // One case for each set of faults shows whether the settings of a search are right. `fit_to_machine` checks what it needs.
            let mut seen = BTreeSet::new();
            let world = entry.world.unwrap_or(WorldKind::Sim);
            cells.retain(|cell| {
                let faults = (cell.system.clone(), cell.settings.nemesis.clone());
                !cell.is_of_search || (cell.settings.world == world && seen.insert(faults))
            });
            for mut cell in cells {
                let system = systems.iter().find(|it| SystemName::of(&***it) == cell.settings.system);
                let system = system.expect("the cell was made for one of them").clone();
                if !cell.is_of_search {
                    cell.settings.fit_to_machine(&system);
                }
                let refuse = |option: &str, reason: &dyn Display| {
                    self.refuse(number, SettingsError::new(option, &format!("{}: {reason}", cell.name())))
                };
                let template =
                    cell.settings.template_of(system).map_err(|error| refuse(&error.option, &error))?;
                let case = template.case(seed, 0).map_err(|error| refuse("nemesis", &error))?;
                if !cell.is_of_search {
                    cases.push(case);
                }
            }
        }
        Ok(cases)
    }

    /// Lets `all` do without the faults that this machine cannot inject, and a search without such cells. The process must have only one
    /// thread.
    pub fn fit_to_machine(&self, goals: &mut Goals, registry: &Registry) -> std::io::Result<()> {
        for cell in goals.cells.iter_mut().filter(|cell| !cell.is_of_search) {
            let sentences = left_out(&mut cell.settings, registry);
            goals.left_out.extend(sentences.iter().map(|sentence| format!("{}: {sentence}", cell.system)));
        }
        for cells in
            goals.cells.chunk_by_mut(|one, next| (one.entry, &one.system) == (next.entry, &next.system))
        {
            if let Some(entry) = cells[0].entry {
                let nemesis = self.cells[entry].nemesis.0.join(",");
                let sentences = left_out(&mut Settings { nemesis, ..cells[0].settings.clone() }, registry);
                goals
                    .left_out
                    .extend(sentences.iter().map(|sentence| format!("{}: {sentence}", cells[0].system)));
                let is_default = self.cells[entry].nemesis.0 == CellEntry::default().nemesis.0;
                search::machine::fit(
                    cells,
                    if is_default { Faults::Default } else { Faults::Named },
                    registry,
                )?;
            }
        }
        goals.left_out.sort();
        goals.left_out.dedup();
        Ok(())
    }

    fn entries(&self) -> Vec<CellEntry> {
        let lists_nothing = self.cells.is_empty() && self.canaries.is_empty() && self.regressions.is_none();
        if lists_nothing { vec![CellEntry::default()] } else { self.cells.clone() }
    }

    /// Locates an `error` in the cell with this `number`.
    fn refuse(&self, number: usize, error: SettingsError) -> FileError {
        self.refuse_in("cells", number, error)
    }

    /// Locates an `error` in the entry of `list` with this `number`.
    fn refuse_in(&self, list: &str, number: usize, error: SettingsError) -> FileError {
        match &self.source {
            Some(file) => {
                FileError::Setting { location: file.of_entry(list, number, &error.option), source: error }
            }
            None => FileError::Option(error),
        }
    }

    /// The error for a key at the top of the file that breaks a `rule`. It is named by the first of its `spellings`.
    fn refuse_key(&self, spellings: &[&str], rule: &str) -> FileError {
        let error = SettingsError::new(spellings[0], &format!("{:?} {rule}", spellings[0]));
        match &self.source {
            Some(file) => FileError::Setting { location: file.of_key(spellings), source: error },
            None => FileError::Option(error),
        }
    }
}

/// Fits the `settings` to this machine, and says which families their `all` then leaves out. The plan reports wrong settings.
fn left_out(settings: &mut Settings, registry: &Registry) -> Vec<String> {
    if !settings.has_all() {
        return Vec::new();
    }
    let Ok(system) = registry.look_up(&settings.system) else { return Vec::new() };
    let lacks = settings.fit_to_machine(&system);
    let sentences = settings.template_of(system).map(|template| template.test.left_out).unwrap_or_default();
    [sentences, lacks].concat()
}

impl Default for CellEntry {
    fn default() -> Self {
        let world = None;
        let options = Table::new();
        let all = || Names::parse(ALL);
        Self {
            system: all(),
            workload: all(),
            nemesis: all(),
            world,
            weight: 1.0,
            runs: None,
            search: false,
            options,
        }
    }
}

impl CellEntry {
    /// The cell whose runs have these `settings`, apart from their seed.
    pub fn of_run(settings: &Settings, runs: Option<u64>) -> Result<Self, toml::ser::Error> {
        let mut options = Table::try_from(Settings { seed: None, ..settings.clone() })?;
        options.retain(|option, _| !["system", "workload", "nemesis", "world"].contains(&option));
        Ok(Self {
            system: Names(vec![settings.system.to_string()]),
            workload: Names(vec![settings.workload.clone()]),
            nemesis: Names::parse(&settings.nemesis),
            world: Some(settings.world),
            runs,
            options,
            ..Self::default()
        })
    }

    /// All flaws of the systems, each searched for from this number of seeds.
    pub fn canaries(&self, starts: u64, registry: &Registry) -> Result<Vec<Canary>, SettingsError> {
        let canary = |flaw: FlawNote, start: u64| Canary {
            system: flaw.system.to_owned(),
            flaw: flaw.name.to_owned(),
            within: FLAW_RUNS_DEFAULT,
            clients_within: CLIENT_RUNS_DEFAULT,
            start: start * START_STEP,
        };
        let flaws = self.systems(registry)?.into_iter().flat_map(|system| system.flaws());
        Ok(flaws.flat_map(|flaw| (0..starts).map(move |start| canary(flaw, start))).collect())
    }

    fn systems(&self, registry: &Registry) -> Result<Vec<SystemUnderTest>, SettingsError> {
        self.system.or_all("system", || registry.systems(), |name| registry.installed(&name.into()))
    }

    /// A cell for each of the `systems` with each workload.
    fn cells(&self, systems: &[SystemUnderTest], policy: &Policy) -> Result<Vec<Cell>, SettingsError> {
        if !WEIGHTS.contains(&self.weight) {
            let reason = format!("\"weight\" must be from {} to {}", WEIGHTS.start(), WEIGHTS.end());
            return Err(SettingsError::new("weight", &reason));
        }
        let mut cells = Vec::new();
        for system in systems {
            cells.extend(if self.search { self.search_of(system, policy)? } else { self.cells_of(system)? });
        }
        let parts = if self.search { systems.len() } else { cells.len() };
        let weight = self.weight / parts as f64;
        Ok(cells.into_iter().map(|cell| Cell { weight: cell.weight * weight, ..cell }).collect())
    }

    fn cells_of(&self, system: &SystemUnderTest) -> Result<Vec<Cell>, SettingsError> {
        let offered = || Workload::offered_by(&**system).map(WorkloadChoice::Known).collect();
        let cell = |(workload, settings): (WorkloadChoice, Settings)| {
            Cell::new(system.name().to_owned(), workload.to_string(), 1.0, self.runs, settings)
        };
        Ok(self.workloads(system, offered)?.into_iter().map(cell).collect())
    }

    fn search_of(&self, system: &SystemUnderTest, policy: &Policy) -> Result<Vec<Cell>, SettingsError> {
        let fixed = [("runs", self.runs.is_some()), ("schedule", self.options.contains_key("schedule"))];
        if let Some((option, _)) = fixed.into_iter().find(|(_, is_given)| *is_given) {
            return Err(SettingsError::new(option, &format!("a search chooses its {option} itself")));
        }
        let given = self.options.get("consistency").map(|name| Settings::default().with("consistency", name));
        let consistency = given.transpose()?.and_then(|settings| settings.consistency);
        let usual = search::cells::workloads(system, consistency, policy)?;
        let workloads = self.workloads(system, || usual)?;
        search::cells::Request { system, workloads, has_chosen_world: self.world.is_some(), policy }.cells()
    }

    /// The workloads that are named, or else the `usual` ones, each with its settings.
    fn workloads(
        &self,
        system: &SystemUnderTest,
        usual: impl FnOnce() -> Vec<WorkloadChoice>,
    ) -> Result<Vec<(WorkloadChoice, Settings)>, SettingsError> {
        let all = || {
            if system.has_clients() {
                usual()
            } else {
                vec![WorkloadChoice::Own(CustomWorkload::of_commands())]
            }
        };
        let with_settings = |workload| self.settings(system, &workload).map(|settings| (workload, settings));
        self.workload.or_all("workload", all, str::parse)?.into_iter().map(with_settings).collect()
    }

    fn settings(
        &self,
        system: &SystemUnderTest,
        workload: &WorkloadChoice,
    ) -> Result<Settings, SettingsError> {
        let is_real = system.is_external() && !self.search;
        let world = self.world.unwrap_or(if is_real { WorldKind::Real } else { WorldKind::Sim });
        let is_shortened = world == WorldKind::Sim
            && !system.is_external()
            && SIMULATED < workload.kind().definition().defaults.time_limit;
        let mut settings = Settings {
            system: SystemName::of(&**system),
            workload: workload.argument(),
            nemesis: self.nemesis.0.join(","),
            world,
            time_limit: is_shortened.then_some(SIMULATED),
            ..Settings::default()
        };
        for (option, value) in &self.options {
            if NOT_OF_CELLS.contains(&option.as_str()) {
                return Err(SettingsError::new(
                    option,
                    &format!("{option:?} belongs to the campaign, not to a cell"),
                ));
            }
            settings = settings.with(option, value)?;
        }
        // The plan then says what is tested, without the system.
        let consistency = settings.consistency_of(system);
        if consistency != Consistency::default() {
            settings.consistency = Some(consistency);
        }
        Ok(settings)
    }
}

impl Names {
    /// Names separated by commas.
    pub fn parse(names: &str) -> Self {
        Self(names.split(',').map(|name| name.trim().to_owned()).collect())
    }

    /// What the names of `option` stand for, or what `all` gives.
    fn or_all<T, E: Display>(
        &self,
        option: &str,
        all: impl FnOnce() -> Vec<T>,
        find: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Vec<T>, SettingsError> {
        if self.0.is_empty() {
            return Err(SettingsError::new(
                option,
                &format!("{option:?} is an empty list, so the cell has no runs"),
            ));
        }
        if self.0 == [ALL] {
            return Ok(all());
        }
        self.0.iter().map(|name| find(name).map_err(|error| SettingsError::new(option, &error))).collect()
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
        0 => Err(Error::custom("a cell needs at least one run: omit the cell, or run it at least once")),
        runs => Ok(Some(runs)),
    }
}

fn span<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    let text = String::deserialize(deserializer)?;
    duration::parse(&text).map(Some).map_err(Error::custom)
}
