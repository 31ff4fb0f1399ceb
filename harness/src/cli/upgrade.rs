//! `--upgrade-from` and `--upgrade-to`: a system with two versions, from manifests or images that have one each.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::Args;
use engine::SystemName;
use foreign::Package;
use foreign::package::OtherVersions;
use nemesis_policy::{FaultFamily, Selection};
use record::finding::checkout::UPGRADES;
use record::store::files;
use tempfile::TempDir;
use trials::Registry;

use crate::cli::CliError;

#[derive(Debug, Default, Args)]
pub(in crate::cli) struct UpgradeArgs {
    /// Begin with this version, and upgrade under load: a manifest, a Compose file or an image
    #[arg(long, value_name = "OLD", help_heading = "Faults")]
    upgrade_from: Option<String>,
    /// Upgrade to this version under load: a manifest, a Compose file or an image
    #[arg(long, value_name = "NEW", help_heading = "Faults")]
    upgrade_to: Option<String>,
}

impl UpgradeArgs {
    pub(super) const fn is_given(&self) -> bool {
        self.upgrade_from.is_some() || self.upgrade_to.is_some()
    }

    /// A copy of `system` in the `store` that has both versions.
    pub(super) fn combine(
        &self,
        system: &SystemName,
        registry: &Registry,
        store: &Path,
    ) -> Result<SystemName, CliError> {
        let versions = OtherVersions { old: self.upgrade_from.as_deref(), new: self.upgrade_to.as_deref() };
        let system = registry.installed(system).map_err(CliError::arguments)?;
        let shipped = foreign::shipped::ALL.iter().find(|shipped| shipped.name == system.name());
        let package = match (system.manifest(), shipped) {
            (Some(path), _) => Package::load(&path).map_err(CliError::arguments)?,
            (None, Some(shipped)) => Package::shipped(shipped),
            (None, None) => {
                return Err(CliError::arguments(format!(
                    "an upgrade needs a system with a manifest, which {system} is not"
                )));
            }
        };
        let manifest = save(&package, versions, &store.join(UPGRADES));
        Ok(manifest
            .map_err(|error| CliError::arguments(format!("cannot upgrade {system}: {error}")))?
            .as_path()
            .into())
    }
}

/// The value of `--nemesis` that has these `nemeses`, and upgrades.
pub(super) fn with_upgrades(nemeses: &str) -> String {
    let upgrade = FaultFamily::Upgrade;
    let has_upgrade = |named: Selection| named.nemeses().iter().any(|nemesis| nemesis.family == upgrade);
    if nemeses == Selection::NONE {
        upgrade.to_string()
    } else if nemeses.parse().is_ok_and(has_upgrade) {
        nemeses.to_owned()
    } else {
        format!("{nemeses},{upgrade}")
    }
}

/// Writes the combined package to a directory in `parent` that is named after its contents. Returns the path of its manifest.
fn save(package: &Package, versions: OtherVersions<'_>, parent: &Path) -> io::Result<PathBuf> {
    files::create_in_store(parent)?;
    let draft = TempDir::new_in(parent)?;
    let manifest = package.save_with_upgrade(versions, draft.path())?;
    let combined = Package::load(&manifest).map_err(|error| io::Error::other(error.message))?;
    let directory = parent.join(combined.digest());
    match fs::rename(draft.path(), &directory) {
        Err(error) if !directory.is_dir() => Err(error),
        Ok(()) | Err(_) => Ok(directory.join(manifest.file_name().unwrap_or_default())),
    }
}
