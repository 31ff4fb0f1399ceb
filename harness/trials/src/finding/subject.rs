//! What a retest is about: a finding or a recorded run, with the build under test.

use std::io;
use std::path::Path;

use build_info::COMMIT;
use engine::config::test::SystemUnderTest;
use engine::workload::custom::CustomWorkload;
use engine::{Case, Test};
use record::finding::Finding;
use record::store::{RunDirectory, files};

use super::checkout::current_manifest;
use super::file::{self, case_of, case_with};
use super::promise::take_build;
use crate::Registry;

/// The names of a saved subject's finding, and of its recorded run.
const FINDING: &str = "finding.toml";
const RECORDED: &str = "recorded";

#[derive(Debug, Clone)]
pub struct Subject {
    /// With the build under test.
    pub case: Case,
    pub origin: Origin,
}

#[derive(Debug, Clone)]
pub enum Origin {
    Finding(Box<Finding>),
    /// It may lack its results and its copy of the system.
    Run(RunDirectory),
}

impl Subject {
    /// The finding or the run at `path`. `build_of` may give the system with a name; otherwise the one in this checkout is tested.
    pub fn at(
        path: &Path,
        build_of: impl Fn(&str) -> Option<SystemUnderTest>,
        registry: &Registry,
    ) -> io::Result<Self> {
        if !path.is_dir() {
            let finding = file::read(path)?;
            return Self::of_finding(&finding, build_of(finding.system()), registry);
        }
        let run = RunDirectory::open(fs_err::canonicalize(path)?);
        let mut case = Case::load(&run, registry)?;
        let manifest = case.test.origin.as_ref().and_then(|origin| current_manifest(origin, &run));
        let in_checkout = || manifest.map(|manifest| registry.installed(&manifest.as_path().into()));
        if let Some(system) = build_of(case.test.system.name()).map(Ok).or_else(in_checkout) {
            take_build(&mut case.test, system.map_err(io::Error::other)?);
            case.test.origin = case.test.system.manifest();
        }
        case.test.system.check_installed().map_err(io::Error::other)?;
        COMMIT.clone_into(&mut case.test.commit);
        Ok(Self { case, origin: Origin::Run(run) })
    }

    pub fn of_finding(
        finding: &Finding,
        system: Option<SystemUnderTest>,
        registry: &Registry,
    ) -> io::Result<Self> {
        Ok(Self {
            case: case_of(finding, system, registry)?,
            origin: Origin::Finding(finding.clone().into()),
        })
    }

    /// The same with the system and the workload file of `test`, which need not be in a checkout.
    pub fn in_test(finding: &Finding, test: &Test) -> io::Result<Self> {
        let workload = finding.setting("workload-file").and_then(|file| {
            // Either of the two may be a mix that includes the workload of the other.
            let name = Path::new(file).file_stem()?.to_str()?;
            let is_same = |own: &&CustomWorkload| own.name() == name;
            let same = test.own.as_ref().filter(is_same).cloned();
            same.or_else(|| CustomWorkload::named(name)).or_else(|| test.own.clone())
        });
        let mut case = case_with(finding, test.system.clone(), workload)?;
        case.test.origin.clone_from(&test.origin);
        Ok(Self { case, origin: Origin::Finding(finding.clone().into()) })
    }

    pub fn finding(&self) -> Option<&Finding> {
        match &self.origin {
            Origin::Finding(finding) => Some(finding),
            Origin::Run(_) => None,
        }
    }

    /// Whether `other` is a finding of the system whose failure this is.
    pub(super) fn has_system_of(&self, other: &Finding) -> bool {
        match &self.origin {
            Origin::Finding(finding) => finding.is_of_system_of(other),
            Origin::Run(_) => other.system() == self.case.test.system.name(),
        }
    }

    /// Whether the checkout lacks the system, so that the run's own copy would be tested.
    pub fn tests_recorded_copy(&self) -> bool {
        matches!((&self.origin, self.case.test.system.manifest()), (Origin::Run(run), Some(manifest)) if manifest.starts_with(run.path()))
            && self.case.test.origin.is_some()
    }

    /// Refuses a run whose own copy of the system would be tested, because that says nothing about this checkout.
    pub fn check_manifest(&self, name: &str) -> io::Result<()> {
        match &self.case.test.origin {
            Some(manifest) if self.tests_recorded_copy() => Err(io::Error::other(format!(
                "this checkout lacks the manifest of {name}, {}; if it was renamed, change `manifest` in the run's test.toml",
                manifest.display()
            ))),
            Some(_) | None => Ok(()),
        }
    }

    /// Writes all that another machine needs for the retest to a new `directory`.
    pub fn save(&self, directory: &RunDirectory, registry: &Registry) -> io::Result<()> {
        fs_err::create_dir_all(directory.path())?;
        self.case.write(directory)?;
        let run = match &self.origin {
            Origin::Finding(finding) => return file::write(finding, &directory.path().join(FINDING)),
            Origin::Run(run) => run,
        };
        let copy = RunDirectory::open(directory.path().join(RECORDED));
        fs_err::create_dir(copy.path())?;
        Case::load(run, registry)?.write(&copy)?;
        for (from, to) in [(run.results(), copy.results()), (run.simulation(), copy.simulation())] {
            files::optional(fs_err::copy(from, to))?;
        }
        Ok(())
    }

    /// Reads what [`Self::save`] has written.
    pub fn load(directory: &RunDirectory, registry: &Registry) -> io::Result<Self> {
        let finding = directory.path().join(FINDING);
        let origin = if finding.exists() {
            Origin::Finding(file::read(&finding)?.into())
        } else {
            Origin::Run(RunDirectory::open(directory.path().join(RECORDED)))
        };
        Ok(Self { case: Case::load(directory, registry)?, origin })
    }
}
