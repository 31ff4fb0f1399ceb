//! Reads a Compose file, and writes the manifest that says the same.
//!
//! Nothing else knows Compose: a run stores the manifest, with variables already replaced. What Docker would do is the rule, and
//! `docker compose config` is the oracle of the tests. A key that cannot work is refused, and one that only has no effect gets a note.

mod draft;
mod env_file;
mod extension;
mod health_check;
mod interpolation;
mod known_servers;
mod loader;
mod merge;
mod network;
mod project;
mod purpose;
mod roles;
mod service;
mod starter;
mod test_service;
#[cfg(test)]
mod tests;
mod volumes;
mod words;
mod yaml;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use contract::user_file::ManifestError;
use record::text::quoting::shell as quoted;

use self::draft::{Draft, Origin};
pub(crate) use self::env_file::variables_in;
use self::extension::{Extension, Named};
use self::project::Project;
use crate::Manifest;
use crate::image::Builds;

/// The manifest of a Compose file.
#[derive(Debug)]
pub(crate) struct Converted {
    pub(crate) text: String,
    pub(crate) manifest: Manifest,
    /// What was assumed, or is done otherwise than a user may expect.
    pub(crate) notes: Vec<String>,
    pub(crate) builds: Builds,
    /// The names and the values of the variables that it may have got from outside the Compose file.
    pub(crate) private_variables: Vec<(String, String)>,
}

/// The files that describe a system together.
#[derive(Debug)]
pub(crate) struct Files {
    compose: PathBuf,
    /// The files that are merged into it. `None` for those that Docker would choose.
    overrides: Option<Vec<PathBuf>>,
    /// The manifest that names the Compose file, and adds to it.
    beside: Option<PathBuf>,
}

impl Files {
    /// The Compose file at `path`, with the manifest of the same name if that names it.
    pub(crate) fn of_compose_file(path: &Path) -> Self {
        let candidate = path.with_extension("toml");
        let named =
            std::fs::read_to_string(&candidate).ok().and_then(|text| Self::of_manifest(&candidate, &text));
        match named {
            Some(files) if files.compose.file_name() == path.file_name() => {
                Self { compose: path.to_owned(), ..files }
            }
            Some(_) | None => Self::alone(path),
        }
    }

    /// The manifest at `path`, if its `text` names a Compose file.
    pub(crate) fn of_manifest(path: &Path, text: &str) -> Option<Self> {
        let beside = |name: &String| path.with_file_name(name);
        let (compose, overrides) = match extension::compose_files(text)? {
            Named::WithOverrides(name) => (beside(&name), None),
            Named::Exactly(names) => (beside(names.first()?), Some(names[1..].iter().map(beside).collect())),
        };
        Some(Self { compose, overrides, beside: Some(path.to_owned()) })
    }

    pub(crate) fn convert(&self) -> Result<Converted, ManifestError> {
        self.convert_with(&environment())
    }

    fn alone(path: &Path) -> Self {
        Self { compose: path.to_owned(), overrides: None, beside: None }
    }

    fn convert_with(&self, environment: &BTreeMap<String, String>) -> Result<Converted, ManifestError> {
        if let Some(beside) = self.beside.as_ref().filter(|beside| beside.parent() != self.compose.parent()) {
            return Err(
                Origin::file(beside).error("`compose` must name a file in the directory of this manifest")
            );
        }
        let (draft, builds) = self.draft(environment)?;
        let (text, origins) = draft.render();
        let whole_file = Origin::file(&self.compose);
        let manifest = Manifest::parse(&whole_file.file, &text).map_err(|error| {
            let origin = error.line.and_then(|line| origins.get(line - 1)).unwrap_or(&whole_file);
            origin.error(error.message)
        })?;
        Ok(Converted {
            text,
            manifest,
            notes: draft.notes,
            builds,
            private_variables: draft.private_variables,
        })
    }

    fn draft(&self, environment: &BTreeMap<String, String>) -> Result<(Draft, Builds), ManifestError> {
        let (Project { mut draft, extensions, builds }, paths) = self.project(environment)?;
        roles::complete(&mut draft, &extensions)?;
        let option =
            |path: &PathBuf| format!("-f {}", quoted(path.strip_prefix(self.directory()).unwrap_or(path)));
        let options = Vec::from_iter(paths.iter().map(option)).join(" ");
        Ok((draft, Builds { options, services: builds }))
    }

    /// The project before its services get roles, and its files.
    fn project(
        &self,
        environment: &BTreeMap<String, String>,
    ) -> Result<(Project, Vec<PathBuf>), ManifestError> {
        let file = Origin::file(&self.compose);
        let mut variables = loader::variables(self.directory(), environment)?;
        let overrides =
            self.overrides.clone().unwrap_or_else(|| loader::overrides(&self.compose, &variables));
        let paths = [vec![self.compose.clone()], overrides].concat();
        let loaded = loader::load(&paths, self.directory(), &mut variables)?;
        let beside = self.beside.as_deref().map(Extension::of_manifest).transpose()?;
        let mut project = Project::read(&loaded, &file, variables, beside)?;
        if self.overrides.is_none() {
            let note =
                |path: &PathBuf| file.note(format!("as in Docker, {} is merged into it", path.display()));
            project.draft.notes.extend(paths[1..].iter().map(note));
        }
        Ok((project, paths))
    }

    fn directory(&self) -> &Path {
        self.compose.parent().unwrap_or(Path::new(""))
    }
}

/// The text of the manifest that `tribunal init` writes beside the Compose file at `path`.
pub fn starter(path: &Path) -> Result<String, ManifestError> {
    let (draft, _) = Files::alone(path).draft(&environment())?;
    Ok(starter::text(&path.file_name().unwrap_or_default().to_string_lossy(), &draft))
}

fn environment() -> BTreeMap<String, String> {
    let as_text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(as_text).collect()
}
