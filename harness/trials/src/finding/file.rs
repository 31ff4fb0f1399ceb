//! A finding as a file that a team commits, and as a case that can be run.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use build_info::COMMIT;
use engine::config::test::SystemUnderTest;
use engine::workload::custom::{CustomWorkload, WorkloadChoice};
use engine::{Case, SystemName, Test};
use nemesis_policy::Schedule;
use nemesis_policy::toml_error::{self, TomlError};
use record::finding::{FORMAT, Finding, checkout};
use record::store::files;
use record::text::quantity::DURATION_MAX;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::promise::Promise;
use crate::Registry;

const HEADER: &str =
    "# A bug that tribunal has found. `tribunal retest FILE` says whether this checkout still has it.\n\n";

/// The keys of a test whose values may be paths.
const PATH_KEYS: [&str; 2] = ["system", "workload-file"];

/// The key of a finding's test that has the [`Promise`] of its manifest.
const PROMISED: &str = "promised";

/// A name is also that of a file.
const NAME_BYTES_MAX: usize = 100;

pub fn read(path: &Path) -> io::Result<Finding> {
    #[derive(Deserialize)]
    struct Version {
        format: u32,
    }
    let refuse = |reason: String| io::Error::other(format!("{} is not a finding: {reason}", path.display()));
    let text = toml_error::read(path).map_err(|error| refuse(error.to_string()))?;
    let malformed = |error| match TomlError::of(&text, &error) {
        TomlError { line: Some(line), message } => refuse(format!("line {line}: {message}")),
        TomlError { line: None, message } => refuse(message),
    };
    let Version { format } = toml::from_str(&text).map_err(malformed)?;
    if format != FORMAT {
        return Err(refuse(format!(
            "it has format {format}, and this version of tribunal reads format {FORMAT}"
        )));
    }
    let finding: Finding = toml::from_str(&text).map_err(malformed)?;
    let is_plain = finding.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if !is_plain || !(1..=NAME_BYTES_MAX).contains(&finding.name.len()) {
        return Err(refuse(format!("`name` must have 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`")));
    }
    if finding.rate.attempts < finding.rate.failed {
        return Err(refuse("`rate` has more failures than attempts".to_owned()));
    }
    let time_limit = finding.variations_time_limit_ms.map(Duration::from_millis);
    if time_limit.is_some_and(|limit| limit.is_zero() || DURATION_MAX < limit) {
        return Err(refuse("`variations-time-limit-ms` must be above 0, and at most 30 days".to_owned()));
    }
    Ok(finding)
}

pub fn write(finding: &Finding, path: &Path) -> io::Result<()> {
    files::write(path, to_toml(finding)?)
}

pub fn to_toml(finding: &Finding) -> io::Result<String> {
    Ok(HEADER.to_owned() + &toml::to_string(finding).map_err(io::Error::other)?)
}

/// Makes the paths of a `finding` relative to this checkout. The machine that has diagnosed it may have had none.
pub fn localize(finding: &mut Finding) {
    for key in PATH_KEYS {
        if let Some(path) = finding.setting(key).map(Path::new).filter(|path| path.is_absolute()) {
            let relative = checkout::relative_path(path).display().to_string();
            finding.test.insert(key.to_owned(), relative.into());
        }
    }
}

/// The case of `finding` for this `system`, or else for the system in this checkout.
pub(super) fn case_of(
    finding: &Finding,
    system: Option<SystemUnderTest>,
    registry: &Registry,
) -> io::Result<Case> {
    let stored = stored_test(finding)?;
    let find = |path: &Path| {
        checkout::find(path).ok_or_else(|| {
            io::Error::other(format!(
                "{} needs {}, which is not in this checkout; if it was renamed, change that path in the finding",
                finding.name,
                path.display()
            ))
        })
    };
    let system = match (system, stored.system.manifest()) {
        (Some(system), _) => system,
        (None, Some(manifest)) => {
            registry.installed(&find(manifest)?.as_path().into()).map_err(io::Error::other)?
        }
        (None, None) => registry.installed(&stored.system).map_err(io::Error::other)?,
    };
    let load = |path: &Path| match path.to_str().and_then(CustomWorkload::named) {
        Some(shipped) => Ok(shipped),
        None => CustomWorkload::load(&find(path)?).map_err(io::Error::other),
    };
    let workload = stored.own.as_deref().map(load).transpose()?;
    case_with(finding, system, workload)
}

/// The template for the variations of `finding`, whose `case` this is.
pub(super) fn template_of_finding(finding: &Finding, case: &Case) -> Case {
    let time_limit = finding.variations_time_limit_ms.map_or(case.test.time_limit, Duration::from_millis);
    Case { test: Test { time_limit, shrunk: true, ..case.test.clone() }, schedule: case.schedule.clone() }
}

/// The case of `finding` with this `system` and this custom `workload`, as this build of tribunal runs it.
pub(super) fn case_with(
    finding: &Finding,
    system: SystemUnderTest,
    workload: Option<CustomWorkload>,
) -> io::Result<Case> {
    let mut test = Test { commit: COMMIT.to_owned(), ..stored_test(finding)?.with(system.clone(), workload) };
    test.take_system(system);
    if test.system.is_external() {
        let promised = finding.test.get(PROMISED).cloned().map(serde_json::from_value).transpose();
        let promised: Option<Promise> = promised.map_err(|error| malformed_test(finding, &error))?;
        promised.unwrap_or_else(|| Promise::assumed_for(&test)).update(&mut test);
    }
    test.check().map_err(io::Error::other)?;
    Case::parse(test, &finding.name, &finding.schedule).map_err(io::Error::other)
}

pub(super) fn stored_test(finding: &Finding) -> io::Result<Test<SystemName, PathBuf>> {
    let mut keys = finding.test.clone();
    keys.remove(PROMISED);
    serde_json::from_value(keys.into()).map(Test::migrated).map_err(|error| malformed_test(finding, &error))
}

fn malformed_test(finding: &Finding, error: &serde_json::Error) -> io::Error {
    io::Error::other(format!("the test of {}: {error}", finding.name))
}

/// The keys of a stored `test`, with the user's files instead of the run's copies. `workload` is the value of `--workload`, if known.
pub(super) fn settings(test: &Test, workload: Option<&str>) -> io::Result<Map<String, Value>> {
    let system = match (&test.origin, test.system.manifest()) {
        (Some(origin), _) => origin.as_path().into(),
        (None, Some(copy)) if Registry::shipped().iter().all(|it| *it != test.system) => {
            copy.as_path().into()
        }
        (None, _) => SystemName::from(test.system.name()),
    };
    let own = test.own.as_ref().map(|own| {
        // A shrunk test may have only one workload of the mix that was given.
        let given =
            workload.map(PathBuf::from).filter(|given| given.file_stem() == Some(own.name().as_ref()));
        given.unwrap_or_else(|| original_of(own, test))
    });
    let stored = Test { origin: None, ..test.clone().with(system, own) };
    let Value::Object(mut keys) = serde_json::to_value(stored)? else { unreachable!("a test is a struct") };
    if test.system.is_external() {
        keys.insert(PROMISED.to_owned(), serde_json::to_value(Promise::of_system(test))?);
    }
    Ok(keys)
}

/// The text of `schedule` without its comments.
pub(super) fn schedule_text(schedule: &Schedule) -> String {
    let text = schedule.to_string();
    text.split_inclusive('\n').skip_while(|line| line.starts_with(['#', '\n'])).collect()
}

/// A run does not record where its workload came from. Unless a file of that name is in the checkout or beside the manifest, it is a
/// shipped one, or only the run's `copy` is left.
fn original_of(copy: &CustomWorkload, test: &Test) -> PathBuf {
    let path = PathBuf::from(WorkloadChoice::Own(copy.clone()).argument());
    let name = path.file_name().unwrap_or_default();
    let beside_manifest = test.origin.as_ref().map(|manifest| manifest.with_file_name(name));
    let mut candidates = checkout::find(Path::new(name)).into_iter().chain(beside_manifest);
    let shipped = || CustomWorkload::named(&copy.name()).map(|shipped| shipped.name().into());
    candidates.find(|file| CustomWorkload::load(file).is_ok()).or_else(shipped).unwrap_or(path)
}
