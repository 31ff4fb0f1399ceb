//! What a command tests: its first argument, or else `tribunal.toml`, the campaign file of the project.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use campaign::file::{CampaignFile, Names};
use contract::user_file::{describes_system, is_compose_file};
use engine::SystemName;
use nemesis_policy::toml_error;

use super::CliError;

pub(super) const FILE: &str = "tribunal.toml";

/// Where findings are committed, unless the project's file names another directory.
const REGRESSIONS: &str = "regressions";

/// Every manifest has one of these keys, and no campaign file does.
const KEYS_OF_MANIFESTS: [&str; 5] = ["run", "image", "services", "compose", "client"];

/// The first argument of `search` and `campaign`.
#[derive(Debug)]
pub(super) enum Target {
    Systems(Names),
    Campaign(Box<CampaignFile>),
}

impl Target {
    pub(super) fn of(argument: &Path) -> Result<Self, CliError> {
        let text = argument.to_string_lossy();
        let is_file = argument.exists() && !argument.is_dir();
        if is_compose_file(argument) && is_file || has_keys_of_manifest(argument) {
            return Ok(Self::Systems(Names(vec![text.into_owned()])));
        }
        if !is_file && (text.contains(',') || !describes_system(argument)) {
            return Ok(Self::Systems(Names::parse(&text)));
        }
        Ok(Self::Campaign(CampaignFile::read(argument).map_err(CliError::arguments)?.into()))
    }

    pub(super) fn of_project() -> Result<Self, CliError> {
        if !exists() {
            return Err(CliError::arguments(format!(
                "name a system as the first argument or with --system, or let `tribunal init` write a {FILE}"
            )));
        }
        Self::of(Path::new(FILE))
    }

    /// The names of its systems, each once.
    pub(super) fn systems(self) -> BTreeSet<String> {
        match self {
            Self::Systems(names) => names.0.into_iter().collect(),
            Self::Campaign(file) => file.cells.into_iter().flat_map(|cell| cell.system.0).collect(),
        }
    }
}

/// Whether the current directory is a project.
pub(super) fn exists() -> bool {
    Path::new(FILE).exists()
}

/// The system that is `given`, or else the only one of the project.
pub(super) fn system(given: Option<SystemName>) -> Result<SystemName, CliError> {
    if let Some(system) = given {
        return Ok(system);
    }
    let names = Target::of_project()?.systems();
    match names.first() {
        Some(only) if names.len() == 1 && only != "all" => Ok(only.as_str().into()),
        Some(_) | None => Err(CliError::arguments(format!(
            "{FILE} does not have exactly one system; name one as the first argument"
        ))),
    }
}

/// The directory of the findings that the project has committed.
pub(super) fn regressions() -> Result<PathBuf, CliError> {
    let named = match exists().then(Target::of_project).transpose()? {
        Some(Target::Campaign(file)) => file.regressions,
        Some(Target::Systems(_)) | None => None,
    };
    Ok(named.unwrap_or_else(|| REGRESSIONS.into()))
}

/// The text of the file for a new project, whose system is in the file `manifest` beside it.
pub(super) fn starter(manifest: &str) -> String {
    let manifest = toml::Value::from(manifest);
    format!(
        "# What `tribunal search` and `tribunal retest` do in this directory. Reference: tribunal help campaigns\n\
         budget = \"10m\"\nregressions = \"{REGRESSIONS}\"\n\n[[cells]]\nsearch = true\nsystem = {manifest}\n"
    )
}

/// A pipe can be read only once, so it is taken for a campaign.
fn has_keys_of_manifest(path: &Path) -> bool {
    let table = || toml_error::read(path).ok()?.parse::<toml::Table>().ok();
    path.is_file()
        && table().is_some_and(|table| KEYS_OF_MANIFESTS.iter().any(|key| table.contains_key(*key)))
}
