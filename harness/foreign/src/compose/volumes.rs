//! Decides what each mount of a Compose file is: a node's own volume, one that nodes share, or files of the user.
//!
//! A run never changes the user's files. A bind of a directory that is missing or empty is only a place for data, and becomes a volume.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

use contract::user_file::ManifestError;
use nemesis_policy::UnknownName;
use toml::Table;

use super::draft::{Origin, ServiceDraft};
use super::project::Context;
use super::yaml::{Node, Value};
use crate::manifest::MODE_MAX;

/// The options of the short syntax that change nothing here.
const IGNORED_OPTIONS: [&str; 7] = ["rw", "z", "Z", "cached", "delegated", "consistent", "rprivate"];

/// Files of the machine that are mounted to give a container its time zone.
const TIME_ZONE: [&str; 2] = ["/etc/localtime", "/etc/timezone"];

/// The keys that mount single files, each with the directory of their targets.
pub(super) const FILE_KEYS: [(&str, &str); 2] = [("secrets", "/run/secrets"), ("configs", "/")];

struct Mount {
    origin: Origin,
    source: Source,
    target: String,
    is_read_only: bool,
    /// Whether a volume begins without the files of the image.
    is_empty: bool,
}

#[derive(PartialEq, Eq)]
enum Source {
    Anonymous,
    Named(String),
    /// A directory of the machine that is missing or empty.
    Empty(PathBuf),
    /// Relative to the Compose file.
    Files(PathBuf),
    Text {
        text: String,
        mode: Option<u32>,
    },
    Tmpfs,
    TimeZone,
}

/// A mount, and the index of its service.
struct Placed {
    service: usize,
    mount: Mount,
}

/// What cannot be converted is added to the refusals of the `context`.
pub(super) fn convert(services: &mut [ServiceDraft], context: &mut Context<'_>) {
    let mut all = Vec::new();
    for (service, entry) in context.active.iter().enumerate() {
        for mount in mounts_of(&entry.node, context) {
            match mount {
                Ok(mount) => all.push(Placed { service, mount }),
                Err(error) => context.refusals.push(error),
            }
        }
    }
    let empty_directories: BTreeSet<&PathBuf> =
        all.iter().filter_map(|placed| placed.mount.empty_directory()).collect();
    for Placed { service, mount } in &all {
        let users = Vec::from_iter(all.iter().filter(|other| other.mount.source == mount.source));
        let nodes: i64 = users.iter().map(|user| services[user.service].count()).sum();
        let is_shared = 1 < nodes && users.iter().any(|user| !user.mount.is_read_only);
        let keys = &mut services[*service].keys;
        let mut volume = Table::from_iter([("target".to_owned(), mount.target.as_str().into())]);
        let mut add = |key: &str, value: toml::Value| drop(volume.insert(key.to_owned(), value));
        match &mount.source {
            Source::Tmpfs => {
                keys.push("tmpfs", mount.target.as_str(), &mount.origin);
                continue;
            }
            Source::TimeZone => {
                context.without_effect.insert("the time zone of the machine".to_owned());
                continue;
            }
            Source::Named(name) if is_shared => add("shared", name.as_str().into()),
            Source::Empty(path) if is_shared => {
                let number = empty_directories.iter().take_while(|other| **other < path).count() + 1;
                add("shared", format!("bind-{number}").into());
            }
            Source::Anonymous | Source::Named(_) | Source::Empty(_) => {}
            Source::Text { text, mode } => {
                add("content", text.as_str().into());
                if let Some(mode) = mode {
                    add("mode", format!("{mode:04o}").into());
                }
            }
            Source::Files(path) => {
                add("source", path.display().to_string().into());
                if is_shared && std::ptr::eq(mount, &users[0].mount) && context.directory.join(path).is_dir()
                {
                    let path = path.display();
                    let note = format!(
                        "each node gets its own copy of {path}, and does not see what others write there"
                    );
                    context.notes.push(mount.origin.note(note));
                }
            }
        }
        if mount.is_read_only {
            add("read-only", true.into());
        }
        if mount.is_empty || mount.empty_directory().is_some() {
            add("empty", true.into());
        }
        keys.push("volumes", volume, &mount.origin);
    }
}

fn mounts_of(service: &Node, context: &mut Context<'_>) -> Vec<Result<Mount, ManifestError>> {
    let mut mounts = Vec::new();
    match service.items_of("volumes") {
        Ok(items) => mounts.extend(items.iter().map(|item| Mount::of_volume(item, context))),
        Err(error) => mounts.push(Err(error)),
    }
    for (key, directory) in FILE_KEYS {
        match service.items_of(key) {
            Ok(items) => {
                mounts.extend(items.iter().map(|item| Mount::of_file(item, key, directory, context)))
            }
            Err(error) => mounts.push(Err(error)),
        }
    }
    mounts
}

impl Mount {
    const fn empty_directory(&self) -> Option<&PathBuf> {
        if let Source::Empty(path) = &self.source { Some(path) } else { None }
    }

    fn of_volume(node: &Node, context: &mut Context<'_>) -> Result<Self, ManifestError> {
        if let Value::Map(_) = node.value {
            return Self::of_long_syntax(node, context);
        }
        let text = node.text()?;
        let mut parts = text.splitn(3, ':');
        let (source, target) = match (parts.next().unwrap_or_default(), parts.next()) {
            (target, None) => (Source::Anonymous, target),
            (path, Some(target)) if path.starts_with(['.', '/', '~']) => {
                (Source::of_bind(path, &node.origin, context)?, target)
            }
            (name, Some(target)) => (Source::of_name(name, &node.origin, context)?, target),
        };
        let options: Vec<&str> = parts.flat_map(|options| options.split(',')).collect();
        let is_known = |option: &&&str| ["ro", "nocopy"].contains(option) || IGNORED_OPTIONS.contains(option);
        if let Some(option) = options.iter().find(|option| !is_known(option)) {
            return Err(node.origin.error(format!("the option {option:?} of a mount is not supported")));
        }
        Ok(Self {
            origin: node.origin.clone(),
            source,
            target: absolute(target),
            is_read_only: options.contains(&"ro"),
            is_empty: options.contains(&"nocopy"),
        })
    }

    fn of_long_syntax(node: &Node, context: &mut Context<'_>) -> Result<Self, ManifestError> {
        let origin = node.origin.clone();
        node.only_keys(&["type", "source", "target", "read_only", "consistency", "bind", "volume", "tmpfs"])?;
        node.get("bind").map_or(Ok(()), |options| options.only_keys(&["create_host_path", "selinux"]))?;
        node.get("volume").map_or(Ok(()), |options| options.only_keys(&["nocopy", "labels"]))?;
        let source = match (node.required("type")?.text()?.as_str(), node.get("source")) {
            ("volume", Some(name)) => Source::of_name(&name.text()?, &origin, context)?,
            ("volume", None) => Source::Anonymous,
            ("bind", _) => Source::of_bind(&node.required("source")?.text()?, &origin, context)?,
            ("tmpfs", _) => Source::Tmpfs,
            (other, _) => return Err(origin.error(format!("a mount of the type {other:?} is not supported"))),
        };
        Ok(Self {
            origin,
            source,
            target: absolute(&node.required("target")?.text()?),
            is_read_only: node.get("read_only").map_or(Ok(false), Node::flag)?,
            is_empty: node
                .get("volume")
                .and_then(|options| options.get("nocopy"))
                .map_or(Ok(false), Node::flag)?,
        })
    }

    /// An item of `secrets` or `configs`, which is the `key`. Every file seems to belong to its reader, so it needs no owner.
    fn of_file(
        node: &Node,
        key: &str,
        directory: &str,
        context: &Context<'_>,
    ) -> Result<Self, ManifestError> {
        let is_long = matches!(node.value, Value::Map(_));
        if is_long {
            node.only_keys(&["source", "target", "uid", "gid", "mode"])?;
        }
        let name = if is_long { node.required("source")? } else { node }.text()?;
        let kind = if key == "secrets" { "secret" } else { "config" };
        let mode = node.get("mode").map(file_mode).transpose()?;
        let source =
            Source::of_definition(definition(kind, key, &name, &node.origin, context)?, mode, context)?;
        let target = Path::new(directory).join(node.get("target").map_or(Ok(name), Node::text)?);
        let target = target.display().to_string();
        Ok(Self { origin: node.origin.clone(), source, target, is_read_only: true, is_empty: false })
    }
}

impl Source {
    fn of_name(name: &str, origin: &Origin, context: &mut Context<'_>) -> Result<Self, ManifestError> {
        let volume = definition("volume", "volumes", name, origin, context)?;
        volume.only_keys(&["name", "driver", "labels", "external"])?;
        if let Some(driver) = volume.get("driver")
            && driver.text()? != "local"
        {
            return Err(driver.origin.error("the only supported `driver` of volumes is \"local\""));
        }
        if volume.get("external").is_some_and(|external| external.flag().unwrap_or(true)) {
            context.without_effect.insert(format!("the data in the external volume {name}"));
        }
        Ok(Self::Named(name.to_owned()))
    }

    /// The contents of a secret or a config. As in Compose, the `mode` does not apply to a file of the machine.
    fn of_definition(node: &Node, mode: Option<u32>, context: &Context<'_>) -> Result<Self, ManifestError> {
        node.only_keys(&["name", "labels", "file", "environment", "content"])?;
        let of_text = |text| Self::Text { text, mode };
        if let Some(content) = node.get("content") {
            return content.text().map(of_text);
        }
        if let Some(variable) = node.get("environment") {
            let name = variable.text()?;
            let value = context.variables.get(&name).cloned();
            return value
                .map(of_text)
                .ok_or_else(|| variable.origin.error(format!("the variable {name} is not set")));
        }
        let file = node.required("file")?;
        match Self::of_bind(&file.text()?, &file.origin, context)? {
            Self::Empty(path) => Err(file.origin.error(format!("there is no file {}", path.display()))),
            source => Ok(source),
        }
    }

    fn of_bind(written: &str, origin: &Origin, context: &Context<'_>) -> Result<Self, ManifestError> {
        if written.ends_with(".sock") {
            return Err(
                origin.error(format!("{written} is a socket of the machine, which a node cannot reach"))
            );
        }
        if TIME_ZONE.contains(&written) {
            return Ok(Self::TimeZone);
        }
        let canonical = |directory: &Path| {
            directory.join(".").canonicalize().map_err(|error| origin.error(error.to_string()))
        };
        let path = normalized(&match written.strip_prefix('~') {
            Some(rest) => PathBuf::from(format!(
                "{}/{rest}",
                context.variables.get("HOME").map_or("/~", String::as_str)
            )),
            None => canonical(&origin.directory)?.join(written),
        });
        let is_empty = fs::read_dir(&path).is_ok_and(|mut entries| entries.next().is_none());
        if is_empty || !path.exists() {
            return Ok(Self::Empty(path));
        }
        match path.strip_prefix(canonical(context.directory)?) {
            Ok(inside) => Ok(Self::Files(Path::new(".").join(inside))),
            Err(_) => Err(origin.error(format!(
                "{written} is outside the directory of the Compose file, so a run could not keep it; copy it there"
            ))),
        }
    }
}

/// What the top-level `key` says about the `kind` of thing with this `name`.
fn definition<'a>(
    kind: &'static str,
    key: &str,
    name: &str,
    origin: &Origin,
    context: &Context<'a>,
) -> Result<&'a Node, ManifestError> {
    let all = context.root.entries_of(key)?;
    let unknown =
        || origin.error(UnknownName::new(kind, name, all.iter().map(|entry| entry.key.as_str())).to_string());
    all.iter().find(|entry| entry.key == name).map(|entry| &entry.node).ok_or_else(unknown)
}

/// `0555`, `0o555`, or the same number in decimal.
fn file_mode(node: &Node) -> Result<u32, ManifestError> {
    let text = node.text()?;
    let radix = if text.starts_with('0') { 8 } else { 10 };
    u32::from_str_radix(text.trim_start_matches("0o"), radix)
        .ok()
        .filter(|mode| *mode <= MODE_MAX)
        .ok_or_else(|| node.origin.error(format!("{text:?} is not a mode such as 0555")))
}

/// Docker takes a relative target for an absolute one, and removes `.` and `..`.
pub(super) fn absolute(target: &str) -> String {
    normalized(&Path::new("/").join(target)).display().to_string()
}

/// `path` without `.` and `..`.
fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            normal.pop();
        } else {
            normal.push(component);
        }
    }
    normal
}
