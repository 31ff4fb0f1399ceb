//! `--base`: the other builds that the failures of a campaign are compared with. Each belongs to certain systems, and excuses no others.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use campaign::Summary;
use campaign::base::{Base, Threshold};
use campaign::plan::{Cell, Goals};
use engine::SystemName;
use record::aggregate::identity::Identity;
use record::counted;
use record::finding::{Finding, Retested};
use record::results::Results;
use record::store::RunDirectory;
use report::terminal;
use trials::finding::{Request, describe};
use trials::{Registry, Settings};

use crate::cli::CliError;
use crate::cli::findings::resources;

/// How often the seed of a run that was not kept is repeated with another build of its system: it may fail only sometimes.
const REPLAYS: u64 = 3;

/// The base of each system that has one, by the name of the system.
#[derive(Debug, Default)]
pub(super) struct Bases(BTreeMap<String, Build>);

#[derive(Debug, Clone)]
enum Build {
    /// Another build of this program, for the systems that are part of it.
    Program(PathBuf),
    /// The manifest of another build of an external system.
    Manifest(SystemName),
}

/// [`Bases`], with the directory in which their runs are kept.
pub(super) struct Repeater<'a> {
    pub(super) bases: &'a Bases,
    pub(super) store: PathBuf,
}

impl Bases {
    /// Assigns each of `paths` to its systems among those of `goals`.
    pub(super) fn of(paths: &[PathBuf], goals: &Goals, registry: &Registry) -> Result<Self, CliError> {
        let is_built_in = |cell: &&Cell| {
            cell.settings.system.manifest().is_none()
                && registry.systems().iter().any(|system| system.name() == cell.system)
        };
        let (built_in, external): (Vec<&Cell>, Vec<&Cell>) = goals.cells.iter().partition(is_built_in);
        let mut bases = Self::default();
        for path in paths {
            let assigned = if contract::user_file::describes_system(path) {
                bases.add_manifest(path, &external, registry)
            } else {
                bases.add_program(path, &built_in)
            };
            assigned.map_err(|reason| CliError::arguments(format!("--base {}: {reason}", path.display())))?;
        }
        Ok(bases)
    }

    /// A manifest is the base of the only external system, or else of the one with its name.
    fn add_manifest(&mut self, path: &Path, external: &[&Cell], registry: &Registry) -> Result<(), String> {
        let base = registry.installed(&path.into()).map_err(|error| error.to_string())?;
        let systems: BTreeMap<String, &str> =
            external.iter().map(|cell| (cell.settings.system.to_string(), cell.system.as_str())).collect();
        let names: Vec<&str> = systems.into_values().collect();
        let namesakes = names.iter().filter(|name| **name == base.name()).count();
        let system = match (&names[..], namesakes) {
            ([], _) => {
                return Err("the campaign tests no manifest; the base of a built-in system is another build of tribunal".to_owned());
            }
            ([only], _) => only,
            (_, 0) => {
                return Err(format!(
                    "the campaign tests {}, so a base must have the file name of its system's manifest",
                    names.join(", ")
                ));
            }
            (_, 1) => base.name(),
            (_, _) => {
                return Err(format!(
                    "the campaign tests several manifests called {}; rename them",
                    base.name()
                ));
            }
        };
        self.add(system, Build::Manifest(SystemName::of(&*base)))
    }

    fn add_program(&mut self, path: &Path, built_in: &[&Cell]) -> Result<(), String> {
        let version = Command::new(path).arg("--version").output().map_err(|error| error.to_string())?;
        if !version.status.success() {
            return Err("it is not a build of tribunal".to_owned());
        }
        if built_in.is_empty() {
            return Err(
                "the campaign tests no built-in system; the base of an external system is a manifest"
                    .to_owned(),
            );
        }
        let systems: BTreeSet<&str> = built_in.iter().map(|cell| cell.system.as_str()).collect();
        systems.into_iter().try_for_each(|system| self.add(system, Build::Program(path.to_owned())))
    }

    fn add(&mut self, system: &str, build: Build) -> Result<(), String> {
        match self.0.insert(system.to_owned(), build) {
            Some(_) => Err(format!("{system} has a base already")),
            None => Ok(()),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Repeater<'_> {
    /// Says that the comparison follows, because the budget does not cover it.
    pub(super) fn announce(&self, summary: &Summary) -> io::Result<()> {
        match summary
            .new_failures()
            .filter(|failure| self.bases.0.contains_key(failure.signature.system()))
            .count()
        {
            0 => Ok(()),
            count => terminal::print(&format!("retests {} on the base\n", counted(count as u64, "finding"))),
        }
    }

    fn run(&self, program: &Path, arguments: &[String], seed: u64) -> Option<Results> {
        let mut command = Command::new(program);
        command.arg("run").args(arguments).args(["--seed", &seed.to_string()]);
        let output = command.arg("--store").arg(&self.store).arg("--json").output().ok()?;
        Results::parse(&output.stdout).ok()
    }
}

impl Base for Repeater<'_> {
    fn repetitions(&self, cell: &Cell) -> u64 {
        match self.bases.0.get(&cell.system) {
            None => 0,
            Some(Build::Program(_)) => 1,
            Some(Build::Manifest(_)) => REPLAYS,
        }
    }

    /// An earlier version of tribunal has no `retest`, and prints no result.
    fn retest(&self, cell: &Cell, finding: &Finding) -> Option<Retested> {
        let (program, options) = match self.bases.0.get(&cell.system)? {
            Build::Program(program) => (program.clone(), Vec::new()),
            Build::Manifest(system) => {
                (processes::host::this_program().ok()?, vec!["--system", system.as_str()])
            }
        };
        let file = self.store.join("finding.toml");
        fs_err::create_dir_all(&self.store).ok()?;
        trials::finding::write(&Finding { name: "finding".to_owned(), ..finding.clone() }, &file).ok()?;
        let mut command = Command::new(program);
        command
            .args(["retest", "--bisect", "--json"])
            .args(options)
            .arg("--store")
            .arg(&self.store)
            .arg(file);
        let Threshold { failures, attempts } = Threshold::of(finding.rate);
        command.args(["--failures", &failures.to_string(), "--attempts", &attempts.to_string()]);
        serde_json::from_slice::<Vec<Retested>>(&command.output().ok()?.stdout).ok()?.pop()
    }

    fn retest_run(&self, cell: &Cell, record: &Path, symptom: &Identity) -> Option<Retested> {
        let run = &RunDirectory::open(record);
        let request = Request {
            run,
            symptom,
            others: &[],
            workload: Some(&cell.settings.workload),
            seeks_second_cause: false,
        };
        let described =
            describe(request, &resources(&self.store, Duration::ZERO).ok()?, &crate::registry()).ok()?;
        self.retest(cell, &described.finding)
    }

    fn repeat(&self, cell: &Cell, seed: u64) -> Option<Results> {
        match self.bases.0.get(&cell.system)? {
            Build::Program(program) => self.run(program, &cell.settings.arguments(), seed),
            Build::Manifest(system) => {
                let settings = Settings { system: system.clone(), ..cell.settings.clone() };
                self.run(&processes::host::this_program().ok()?, &settings.arguments(), seed)
            }
        }
    }
}
