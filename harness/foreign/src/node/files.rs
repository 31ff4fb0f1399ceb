//! Puts the files of the manifest into the data directory of a node.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{chown, symlink};
use std::path::{Path, PathBuf};

use contract::program_files::create_parent;
use nix::unistd::User;

use super::{Node, assertions, own_address};

impl Node<'_> {
    /// Writes the manifest's `files` and links the other files. Those that exist stay, because servers rewrite their files.
    pub(super) fn set_up_files(&self) -> io::Result<()> {
        let data = self.launcher.data();
        let template = self.template.for_commands_of(self.service);
        for (name, text) in self.service.files.iter().filter(|(name, _)| !data.join(name).exists()) {
            fs::write(create_parent(data, name)?, template.fill(text))?;
        }
        let address = self.template.fill("{ip}");
        let with_address = self
            .service
            .files
            .iter()
            .filter(|(_, text)| **text != template.fill(text) && template.fill(text).contains(&address));
        own_address::update(
            &Vec::from_iter(with_address.map(|(name, _)| data.join(name))),
            &address,
            &self.records,
        )?;
        if self.service.image.is_none() {
            self.link_files(data)?;
        }
        if let Some(user) = &self.user {
            change_owner(&self.config.data, user)?;
            change_owner(&self.home.join(assertions::DIRECTORY), user)?;
        }
        Ok(())
    }

    /// Removes the manifest's `files`. A server that has rewritten one may keep its identity there.
    pub(super) fn remove_files(&self) -> io::Result<()> {
        let paths = self.service.files.keys().map(|name| self.launcher.data().join(name));
        paths.filter(|path| path.is_file()).try_for_each(fs::remove_file)
    }

    /// A link to a file of the other version is replaced.
    fn link_files(&self, data: &Path) -> io::Result<()> {
        let directory = self.package.directory.as_deref().expect("a node's manifest is a file");
        let has_versions = self.package.manifest.upgrade.is_some();
        for (name, source) in self.files_of_version() {
            let link = data.join(name);
            let source = directory.join(source);
            if has_versions && link.read_link().is_ok_and(|old| old.starts_with(directory) && old != source) {
                fs::remove_file(&link)?;
            }
            if !link.exists() {
                symlink(source, create_parent(data, name)?)?;
            }
        }
        Ok(())
    }

    /// The files beside the manifest, each by the name under which this version sees it.
    fn files_of_version(&self) -> BTreeMap<&Path, &Path> {
        let services = self.package.manifest.services_of_all_versions();
        let directories: Vec<&PathBuf> = services.flat_map(|service| &service.directory).collect();
        let common = self
            .package
            .files()
            .filter(|name| !directories.iter().any(|directory| name.starts_with(directory)));
        let own = self
            .package
            .files()
            .filter_map(|name| Some((name.strip_prefix(self.service.directory.as_ref()?).ok()?, name)));
        common.map(|name| (name, name)).chain(own).collect()
    }
}

/// Makes `user` the owner of `path` and everything in it.
fn change_owner(path: &Path, user: &User) -> io::Result<()> {
    if path.is_symlink() {
        return Ok(());
    }
    chown(path, Some(user.uid.as_raw()), Some(user.gid.as_raw()))?;
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            change_owner(&entry?.path(), user)?;
        }
    }
    Ok(())
}
