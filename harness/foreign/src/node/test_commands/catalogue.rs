//! The test commands that a node has: those of its manifest, and the files of its templates.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use contract::test_commands::{CommandKind, TestCommand};
use nix::unistd::User;

use crate::antithesis::TEMPLATES;
use crate::manifest::{CommandLine, Service};
use crate::node::launcher::{Launcher, put_under_test};

/// An image that has this directory was prepared for Antithesis.
const ANTITHESIS: &str = "/opt/antithesis";

/// The prefix of the files in a template that are no commands.
const HELPER: &str = "helper_";

/// The most entries of a directory that are looked at.
const ENTRIES_MAX: usize = 1_000;

pub(in crate::node) struct Catalogue<'a> {
    pub(in crate::node) service: &'a Service,
    /// The directory of the manifest.
    pub(in crate::node) package: &'a Path,
    pub(in crate::node) launcher: &'a Launcher<'a>,
    /// The user of the machine that runs the node, if that is not the caller.
    pub(in crate::node) user: Option<&'a User>,
}

impl Catalogue<'_> {
    /// The commands of its templates. `None` if nothing suggests that the node was prepared for Antithesis.
    pub(super) fn found_templates(&self) -> Option<Vec<TestCommand>> {
        let (mut commands, _) = self.list();
        commands.retain(|command| command.template.is_some());
        let has_sign = self.launcher.has_image() && self.is_directory(Path::new(ANTITHESIS));
        (has_sign || !commands.is_empty()).then_some(commands)
    }

    /// All commands, and a warning for what was skipped.
    pub(super) fn list(&self) -> (Vec<TestCommand>, Vec<String>) {
        let listed = self.service.tests.iter();
        let mut commands = Vec::from_iter(listed.map(|(name, entry)| TestCommand {
            template: None,
            name: name.clone(),
            kind: entry.kind,
        }));
        let mut warnings = Vec::new();
        for (template, directory) in self.templates(&mut warnings) {
            for name in self.entries(&directory, &mut warnings) {
                let is_directory = self.is_directory(&directory.join(&name));
                match CommandKind::of_file(&name) {
                    Some(kind) if !is_directory => {
                        commands.push(TestCommand { template: Some(template.clone()), name, kind });
                    }
                    _ if is_directory || name.starts_with(HELPER) => {}
                    _ => warnings.push(format!(
                        "{template}/{name} is not run: its name has no prefix of a test command"
                    )),
                }
            }
        }
        (commands, warnings)
    }

    /// The process that executes `command`.
    pub(super) fn process(&self, TestCommand { template, name, .. }: &TestCommand) -> io::Result<Command> {
        let process = match template {
            None => self.service.tests.get(name).map(|entry| match &entry.run {
                Some(run) => self.launcher.command(&CommandLine::Shell(run.clone())),
                None => self.launcher.server(),
            }),
            Some(template) => {
                let directory = self.templates(&mut Vec::new()).remove(template);
                directory.map(|directory| self.launcher.program(directory.join(name)))
            }
        };
        let mut process = process.ok_or_else(|| io::Error::other("the node no longer has it"))?;
        put_under_test(&mut process);
        if let Some(user) = self.user {
            process.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        Ok(process)
    }

    /// The exit codes of `command` that are no failure.
    pub(super) fn inconclusive(&self, command: &TestCommand) -> &[u8] {
        if command.template.is_some() {
            return &[];
        }
        self.service.tests.get(&command.name).map_or(&[], |entry| &entry.inconclusive)
    }

    /// The directory of each template, as programs see it. In an image, those beside the manifest are mounted among its own.
    fn templates(&self, warnings: &mut Vec<String>) -> BTreeMap<String, PathBuf> {
        let mut directories = Vec::new();
        if !self.launcher.has_image() {
            directories.extend(self.service.templates.iter().map(|path| self.package.join(path)));
        } else if self.is_directory(Path::new(TEMPLATES)) {
            let entries = self.entries(Path::new(TEMPLATES), warnings).into_iter();
            directories.extend(entries.map(|name| Path::new(TEMPLATES).join(name)));
            directories.retain(|path| self.is_directory(path));
        }
        let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        directories.into_iter().map(|path| (name(&path), path)).collect()
    }

    /// The names in `directory`, sorted.
    fn entries(&self, directory: &Path, warnings: &mut Vec<String>) -> Vec<String> {
        let read = || -> io::Result<Vec<String>> {
            let entries = fs::read_dir(self.launcher.resolve(directory)?)?;
            entries
                .take(ENTRIES_MAX + 1)
                .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
                .collect()
        };
        let shown = directory.strip_prefix(self.package).unwrap_or(directory).display();
        let mut names = read().unwrap_or_else(|error| {
            warnings.push(format!("the test commands in {shown} cannot be listed: {error}"));
            Vec::new()
        });
        if ENTRIES_MAX < names.len() {
            warnings.push(format!("{shown} has more than {ENTRIES_MAX} entries; some were skipped"));
        }
        names.sort();
        names
    }

    fn is_directory(&self, path: &Path) -> bool {
        self.launcher.resolve(path).is_ok_and(|path| path.is_dir())
    }
}
