//! Makes one package with an `upgrade` out of two manifests, or out of a manifest and other images.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use contract::process_system::SecretsAs;
use contract::user_file::describes_system;
use toml::{Table, Value};

use super::Package;
use super::secrets::{self, Secrets};
use crate::image::{Builds, Images};
use crate::manifest::{CommandLine, Service};

/// The versions that replace that of a package. Each is a manifest, a Compose file or an image.
#[derive(Debug, Clone, Copy)]
pub struct OtherVersions<'a> {
    pub old: Option<&'a str>,
    pub new: Option<&'a str>,
}

impl Package {
    /// Writes the package to `directory`, with an `upgrade` between these versions. Returns the path of its manifest.
    pub fn save_with_upgrade(&self, versions: OtherVersions<'_>, directory: &Path) -> io::Result<PathBuf> {
        let path = self.copy_with_values(directory)?;
        let mut secrets = Secrets::default();
        secrets.extend(&self.secrets);
        let mut manifest: Table = self.text.parse().map_err(io::Error::other)?;
        let mut upgrade = match manifest.remove("upgrade") {
            Some(Value::Table(stated)) => stated,
            Some(_) | None => Table::new(),
        };
        upgrade.retain(|key, _| ["order", "downgrade"].contains(&key));
        if let Some(new) = versions.new {
            upgrade.extend(self.save_version(new, "new-version", directory, &mut secrets)?);
        }
        if let Some(old) = versions.old {
            upgrade.insert(
                "from".to_owned(),
                self.save_version(old, "old-version", directory, &mut secrets)?.into(),
            );
        }
        manifest.insert("upgrade".to_owned(), upgrade.into());
        fs::write(&path, manifest.to_string())?;
        let combined = Self::load(&path).map_err(|error| io::Error::other(error.message))?;
        Self { secrets, ..combined }.write_secrets(directory, SecretsAs::Names)?;
        Ok(path)
    }

    /// A copy that is like an original.
    fn copy_with_values(&self, directory: &Path) -> io::Result<PathBuf> {
        let path = self.copy_to(directory)?;
        self.write_secrets(directory, SecretsAs::Values)?;
        record::store::files::optional(fs::remove_file(directory.join(secrets::LIST)))?;
        Ok(path)
    }

    /// Adds what `source` has to the package in `directory`, under `name`, and to its `secrets`. Returns the keys that refer to it.
    fn save_version(
        &self,
        source: &str,
        name: &str,
        directory: &Path,
        secrets: &mut Secrets,
    ) -> io::Result<Table> {
        let mut keys = Table::new();
        if !describes_system(source) {
            let own = if Path::new(source).exists() { None } else { self.directory.clone() };
            let images = Images::new(
                &own.map_or_else(std::env::current_dir, Ok)?,
                [source].into_iter(),
                Builds::default(),
            );
            keys.insert("image".to_owned(), self.pin_other(&images, source, name, directory)?.into());
            return Ok(keys);
        }
        let other = Self::load(Path::new(source)).map_err(io::Error::other)?;
        secrets.extend(&other.secrets);
        let service =
            self.replacing_service(&other).map_err(|why| io::Error::other(format!("{source}: {why}")))?;
        if let Some(reference) = &service.image {
            keys.insert(
                "image".to_owned(),
                self.pin_other(&other.images, reference, name, directory)?.into(),
            );
        } else if other.files().next().is_some() {
            fs::remove_file(other.copy_with_values(&directory.join(name))?)?;
            keys.insert("directory".to_owned(), name.into());
        }
        if self.manifest.main_services().count() == 1 {
            keys.extend(service.run.clone().map(|run| ("run".to_owned(), as_value(run))));
            keys.insert("env".to_owned(), service.env.clone().into());
        }
        Ok(keys)
    }

    /// Returns the name under which the image is pinned. Two manifests may use one name for different images.
    fn pin_other(
        &self,
        images: &Images,
        reference: &str,
        name: &str,
        directory: &Path,
    ) -> io::Result<String> {
        let is_taken = self.images.ids().contains_key(reference);
        let alias = if is_taken { format!("{reference} ({name})") } else { reference.to_owned() };
        images.add_pin(reference, &alias, directory)?;
        Ok(alias)
    }

    /// The service of `other` that stands for its main role. An upgrade replaces only what `upgrade` has keys for.
    fn replacing_service<'a>(&self, other: &'a Self) -> Result<&'a Service, String> {
        let ours = Vec::from_iter(self.manifest.main_services());
        let theirs = Vec::from_iter(other.manifest.main_services());
        let first = theirs[0];
        if ours.len() != theirs.len() || theirs.iter().any(|service| service.image != first.image) {
            return Err(
                "both main roles must have the same number of services, with one image each".to_owned()
            );
        }
        for (our, their) in ours.iter().zip(&theirs) {
            let is_replaced = ours.len() == 1;
            let differences = [
                ("image", our.image.is_some() != their.image.is_some()),
                ("run", our.run != their.run && (!is_replaced || their.run.is_none())),
                (
                    "env",
                    our.env != their.env
                        && (!is_replaced || our.env.keys().any(|key| !their.env.contains_key(key))),
                ),
                ("entrypoint", our.entrypoint != their.entrypoint),
                ("files", our.files != their.files),
                ("lists", their.lists.iter().any(|(name, text)| our.lists.get(name) != Some(text))),
            ];
            if let Some((key, _)) = differences.into_iter().find(|(_, differs)| *differs) {
                return Err(format!(
                    "its `{key}` differs in a way that an upgrade cannot follow; write `upgrade` in the manifest instead"
                ));
            }
        }
        Ok(first)
    }
}

fn as_value(command: CommandLine) -> Value {
    match command {
        CommandLine::Shell(text) => text.into(),
        CommandLine::Words(words) => words.into(),
    }
}
