//! Keeps the secrets of a system out of its saved copies, which are uploaded and packed.
//!
//! A copy has `{secret.NAME}` in the place of each, and [`LIST`] beside its manifest. When the copy is loaded, a name gets its value from:
//!
//! 1. the original manifest, if this machine still has that;
//! 2. the environment variable `NAME`;
//! 3. a made-up value. A cluster reaches nothing outside, so most passwords only have to be the same everywhere.
//!
//! Programs need the values. So a copy has them while it is run, and so does its list.

mod discovery;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use contract::process_system::SecretsAs;
use contract::program_files::inside;
use record::store::files;
use secrets::json_escaped;
use serde::{Deserialize, Serialize};

pub(super) use self::discovery::discover;
use super::Package;

pub(super) const LIST: &str = "tribunal-secrets.json";
const FORMAT: u32 = 1;

/// A larger file is neither code nor configuration.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The secrets of one package.
#[derive(Debug, Clone, Default)]
pub(super) struct Secrets {
    /// By their names.
    values: BTreeMap<String, String>,
    /// The manifests in which they were found.
    origins: Vec<PathBuf>,
    /// The files beside the manifest that have one. `None` for an original, whose files are searched when it is saved.
    files: Option<BTreeSet<PathBuf>>,
    /// The names that have a made-up value.
    made_up: Vec<String>,
}

/// The contents of [`LIST`].
#[derive(Serialize, Deserialize)]
struct List {
    format: u32,
    secrets: BTreeMap<String, Option<String>>,
    files: BTreeSet<PathBuf>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    origins: Vec<PathBuf>,
}

impl Secrets {
    /// Those of the copy in `directory`. `None` if that is an original, or has no secrets.
    pub(super) fn of_copy(directory: &Path) -> io::Result<Option<Self>> {
        let path = directory.join(LIST);
        let Some(List { format, secrets, files, origins }) = files::optional(files::read_json(&path))? else {
            return Ok(None);
        };
        if FORMAT < format {
            return Err(files::malformed(
                &path,
                &format_args!("a newer tribunal wrote it, in format {format}"),
            ));
        }
        let has_values = secrets.values().all(Option::is_some);
        let originals =
            if has_values { Vec::new() } else { origins.iter().filter_map(|it| original(it)).collect() };
        let mut copy = Self { files: Some(files), origins, ..Self::default() };
        for (name, stored) in secrets {
            let of_original = originals.iter().find_map(|original| original.values.get(&name).cloned());
            let value = stored.or(of_original).or_else(|| env::var(&name).ok().filter(|it| !it.is_empty()));
            if value.is_none() {
                copy.made_up.push(name.clone());
            }
            let value = value.unwrap_or_else(|| made_up(&name));
            copy.values.insert(name, value);
        }
        Ok(Some(copy))
    }

    /// Tells the filter of this process about them.
    pub(super) fn register(&self) {
        secrets::register(self.values.values().map(String::as_str));
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.values.keys()
    }

    pub(super) fn made_up_names(&self) -> &[String] {
        &self.made_up
    }

    pub(super) fn note(&self) -> Option<String> {
        let names = self.made_up.join(", ");
        (!names.is_empty())
            .then(|| format!("these secrets are not set as variables, and have made-up values: {names}"))
    }

    /// Adds those of `other`, whose files will be saved in the same directory.
    pub(super) fn extend(&mut self, other: &Self) {
        for (name, value) in &other.values {
            self.add(name, value);
        }
        self.origins.extend_from_slice(&other.origins);
    }

    /// `text` with names in the place of values.
    pub(super) fn conceal(&self, text: &str) -> String {
        let mut pairs = self.markers();
        // One secret may be a part of another.
        pairs.sort_by_key(|(_, value)| std::cmp::Reverse(value.len()));
        pairs.iter().fold(text.to_owned(), |text, (marker, value)| text.replace(value, marker))
    }

    /// The same for the contents of a file. A binary file stays as it is.
    pub(super) fn conceal_bytes(&self, bytes: Vec<u8>) -> Vec<u8> {
        match str::from_utf8(&bytes) {
            Ok(text) if !self.values.is_empty() && bytes.len() as u64 <= FILE_BYTES_MAX => {
                self.conceal(text).into()
            }
            Ok(_) | Err(_) => bytes,
        }
    }

    pub(super) fn reveal(&self, text: &str) -> String {
        self.markers().iter().fold(text.to_owned(), |text, (marker, value)| text.replace(marker, value))
    }

    /// Gives them this `form` in the copy of a package in `directory`, which has a `manifest` and other `files`.
    pub(super) fn write<'a>(
        &self,
        directory: &Path,
        manifest: &'a Path,
        files: impl Iterator<Item = &'a Path>,
        form: SecretsAs,
    ) -> io::Result<()> {
        if self.values.is_empty() {
            return Ok(());
        }
        let mut with_secrets = BTreeSet::new();
        let may_have_secret = |name: &&Path| self.files.as_ref().is_none_or(|known| known.contains(*name));
        for name in files.filter(may_have_secret).chain([manifest]) {
            let has_secret = self.rewrite(directory, name, form)?;
            if has_secret && name != manifest {
                with_secrets.insert(name.to_owned());
            }
        }
        let stored = |(name, value): (&String, &String)| {
            (name.clone(), (form == SecretsAs::Values).then(|| value.clone()))
        };
        let list = List {
            format: FORMAT,
            secrets: self.values.iter().map(stored).collect(),
            files: with_secrets,
            origins: if form == SecretsAs::Names { self.origins.clone() } else { Vec::new() },
        };
        replace(&directory.join(LIST), &files::json(&list)?)
    }

    /// Gives the values to `copy`, which was made of the file or directory `source` of a saved package.
    pub(super) fn reveal_in(&self, copy: &Path, source: &Path) -> io::Result<()> {
        let Some((directory, top)) = copy.parent().zip(copy.file_name()) else { return Ok(()) };
        let source = inside(source).unwrap_or_default();
        for name in self.files.iter().flatten().filter_map(|name| name.strip_prefix(&source).ok()) {
            self.rewrite(directory, &Path::new(top).join(name), SecretsAs::Values)?;
        }
        Ok(())
    }

    /// Returns whether the file has a secret in any form.
    fn rewrite(&self, directory: &Path, name: &Path, form: SecretsAs) -> io::Result<bool> {
        let Some(path) = inside(name).map(|name| directory.join(name)) else { return Ok(false) };
        let is_linked = path.ancestors().take_while(|above| *above != directory).any(Path::is_symlink);
        let Some(found) = path.metadata().ok().filter(|found| found.is_file() && !is_linked) else {
            return Ok(false);
        };
        // The manifest of a Compose file may be larger.
        let is_small = found.len() <= FILE_BYTES_MAX || name.extension() == Some("toml".as_ref());
        let Some(text) = is_small.then(|| fs::read_to_string(&path).ok()).flatten() else { return Ok(false) };
        let revealed = self.reveal(&text);
        let concealed = self.conceal(&revealed);
        let wanted = if form == SecretsAs::Values { &revealed } else { &concealed };
        if *wanted != text {
            replace(&path, wanted)?;
            fs::set_permissions(&path, found.permissions())?;
        }
        Ok(revealed != concealed)
    }

    /// A secret whose name is taken gets a number.
    fn add(&mut self, name: &str, value: &str) {
        if self.values.values().any(|known| known == value) {
            return;
        }
        let name = name.to_uppercase().replace(|char: char| !char.is_ascii_alphanumeric(), "_");
        let mut names = std::iter::once(name.clone()).chain((2..).map(|number| format!("{name}_{number}")));
        let free = names.find(|name| !self.values.contains_key(name)).expect("numbers never end");
        self.values.insert(free, value.to_owned());
    }

    /// Each marker with the text for which it stands. The second one is for a value with escapes, in a string of TOML or JSON.
    fn markers(&self) -> Vec<(String, String)> {
        let both = |(name, value): (&String, &String)| {
            [
                (format!("{{secret.{name}}}"), value.clone()),
                (format!("{{secret.{name}|escaped}}"), json_escaped(value)),
            ]
        };
        self.values.iter().flat_map(both).collect()
    }
}

/// `None` if `manifest` is gone, has an error, or is a copy too.
fn original(manifest: &Path) -> Option<Secrets> {
    if manifest.with_file_name(LIST).exists() {
        return None;
    }
    Some(Package::load(manifest).ok()?.secrets)
}

fn made_up(name: &str) -> String {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    format!("madeup{:016x}", hasher.finish())
}

/// Runs share equal files through hard links, so no file is changed in place.
fn replace(path: &Path, text: &str) -> io::Result<()> {
    files::optional(fs::remove_file(path))?;
    fs::write(path, text)
}
