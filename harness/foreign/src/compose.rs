//! Reads a Compose file, and writes the manifest that says the same.
//!
//! Nothing else knows Compose: a run stores the manifest, with variables already replaced. What Docker would do is the rule, and
//! `docker compose config` is the oracle of the tests. A key that would change the behaviour of the system, and that a manifest cannot
//! express, is refused.

mod draft;
mod env_file;
mod extension;
mod interpolation;
mod project;
mod roles;
mod service;
mod starter;
#[cfg(test)]
mod tests;
mod volumes;
mod words;
mod yaml;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub use contract::user_file::is_compose_file;

use self::draft::{Draft, Origin};
use self::extension::Extension;
use self::project::Project;
use crate::{Manifest, ManifestError};

/// The manifest of a Compose file.
#[derive(Debug)]
pub(crate) struct Converted {
    pub(crate) text: String,
    pub(crate) manifest: Manifest,
    /// What was assumed, or is done otherwise than a user may expect.
    pub(crate) notes: Vec<String>,
}

/// The two files that describe a system together.
#[derive(Debug)]
pub(crate) struct Files {
    compose: PathBuf,
    /// The manifest that names the Compose file, and adds to it.
    beside: Option<PathBuf>,
}

impl Files {
    /// The Compose file at `path`, with the manifest of the same name if that names it.
    pub(crate) fn of_compose_file(path: &Path) -> Self {
        let candidate = path.with_extension("toml");
        let named = std::fs::read_to_string(&candidate).ok().and_then(|text| extension::compose_file(&text));
        let is_for_this_file = named.is_some_and(|name| Path::new(&name).file_name() == path.file_name());
        Self { compose: path.to_owned(), beside: is_for_this_file.then_some(candidate) }
    }

    /// The manifest at `path`, if its `text` names a Compose file.
    pub(crate) fn of_manifest(path: &Path, text: &str) -> Option<Self> {
        let compose = path.with_file_name(extension::compose_file(text)?);
        Some(Self { compose, beside: Some(path.to_owned()) })
    }

    pub(crate) fn convert(&self) -> Result<Converted, ManifestError> {
        self.convert_with(&environment())
    }

    fn convert_with(&self, environment: &BTreeMap<String, String>) -> Result<Converted, ManifestError> {
        if let Some(beside) = self.beside.as_ref().filter(|beside| beside.parent() != self.compose.parent()) {
            return Err(
                Origin::file(beside).error("`compose` must name a file in the directory of this manifest")
            );
        }
        let draft = self.draft(environment)?;
        let (text, origins) = draft.render();
        let whole_file = Origin::file(&self.compose);
        let manifest = Manifest::parse(&whole_file.file, &text).map_err(|error| {
            let origin = error.line.and_then(|line| origins.get(line - 1)).unwrap_or(&whole_file);
            origin.error(error.message)
        })?;
        Ok(Converted { text, manifest, notes: draft.notes })
    }

    fn draft(&self, environment: &BTreeMap<String, String>) -> Result<Draft, ManifestError> {
        let Project { mut draft, mut extensions } = Project::read(&self.compose, environment)?;
        if let Some(path) = &self.beside {
            extensions.push(Extension::of_manifest(path)?);
        }
        roles::complete(&mut draft, &extensions)?;
        Ok(draft)
    }
}

/// The text of the manifest that `tribunal init` writes beside the Compose file at `path`.
pub fn starter(path: &Path) -> Result<String, ManifestError> {
    let draft = Files { compose: path.to_owned(), beside: None }.draft(&environment())?;
    Ok(starter::text(&path.file_name().unwrap_or_default().to_string_lossy(), &draft))
}

fn environment() -> BTreeMap<String, String> {
    let as_text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(as_text).collect()
}
