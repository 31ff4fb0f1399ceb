//! The keys of a service that runs an image: its volumes and its limits, and which keys go together.

use std::path::{Component, Path, PathBuf};

use contract::program_files::inside;
use serde::Deserialize;

use super::{CommandLine, HealthSettings, Service, missing};

/// Where the programs in an image find `{data}`, their logs and their assertions.
pub(crate) const HOME_IN_ROOT: &str = "/tribunal";

/// No volume may be at these paths, or below them.
const RESERVED: [&str; 3] = [HOME_IN_ROOT, "/proc", "/sys"];

/// The largest mode of a file: no set-user-ID, set-group-ID or sticky bit.
pub(crate) const MODE_MAX: u32 = 0o777;

const EXECUTABLE_MODE: u32 = 0o755;

/// A directory or file of a node that does not come from its image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Volume {
    /// Its absolute path in the root.
    pub target: PathBuf,
    pub contents: VolumeContents,
    pub is_read_only: bool,
    /// Whether it begins without the files that the image has there.
    pub is_empty: bool,
    /// Whether a file with a text can be executed.
    pub is_executable: bool,
    /// The permissions of a file with a text, if they are not the default.
    pub mode: Option<u32>,
}

/// What a [`Volume`] has at the first start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VolumeContents {
    /// What the image has there.
    Image,
    /// A file or directory, by its path from the manifest.
    Bind(PathBuf),
    /// The same directory as in all volumes with this name.
    Shared(String),
    /// A file with this text.
    Text(String),
}

/// Resource limits of the programs in an image.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ulimits {
    pub nofile: Option<Ulimit>,
}

/// One of [`Ulimits`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ulimit {
    pub soft: u64,
    pub hard: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
struct VolumeTable {
    target: PathBuf,
    source: Option<PathBuf>,
    shared: Option<String>,
    content: Option<String>,
    #[serde(default)]
    read_only: bool,
    #[serde(default)]
    empty: bool,
    #[serde(default)]
    executable: bool,
    mode: Option<String>,
}

impl<'de> Deserialize<'de> for Volume {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::of_table(VolumeTable::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

impl Volume {
    fn of_table(
        VolumeTable { target, source, shared, content, read_only, empty, executable, mode }: VolumeTable,
    ) -> Result<Self, String> {
        check_target(&target)?;
        if executable && content.is_none() {
            return Err("only a volume with `content` can be `executable`".to_owned());
        }
        let mode = match mode {
            Some(_) if content.is_none() => {
                return Err("only a volume with `content` can have a `mode`".to_owned());
            }
            Some(_) if executable => return Err("a volume has either `mode` or `executable`".to_owned()),
            Some(mode) => Some(parse_mode(&mode)?),
            None => executable.then_some(EXECUTABLE_MODE),
        };
        let is_executable = mode.is_some_and(|mode| mode & 0o111 != 0);
        let is_name = |name: &str| {
            name.starts_with(|char: char| char.is_ascii_alphanumeric())
                && name.chars().all(|char| char.is_ascii_alphanumeric() || "._-".contains(char))
        };
        let contents = match (source, shared, content) {
            (None, None, None) => VolumeContents::Image,
            (Some(source), None, None) if source == Path::new(".") => VolumeContents::Bind(PathBuf::new()),
            (Some(source), None, None) => VolumeContents::Bind(inside(&source).ok_or_else(|| {
                format!(
                    "{source:?} is not below the directory of the manifest; a run keeps a copy of each source"
                )
            })?),
            (None, Some(name), None) if is_name(&name) => VolumeContents::Shared(name),
            (None, Some(name), None) => {
                return Err(format!(
                    "{name:?} is not a name for a volume: use letters, digits, `.`, `_` and `-`"
                ));
            }
            (None, None, Some(text)) => VolumeContents::Text(text),
            _ => return Err("a volume has either `source` or `shared` or `content`".to_owned()),
        };
        Ok(Self { target, contents, is_read_only: read_only, is_empty: empty, is_executable, mode })
    }

    /// One that begins with the files of the image.
    pub(crate) const fn of_image(target: PathBuf) -> Self {
        Self {
            target,
            contents: VolumeContents::Image,
            is_read_only: false,
            is_empty: false,
            is_executable: false,
            mode: None,
        }
    }
}

fn parse_mode(text: &str) -> Result<u32, String> {
    let mode = u32::from_str_radix(text, 8).ok().filter(|mode| *mode <= MODE_MAX);
    mode.ok_or_else(|| format!("{text:?} is not a mode such as \"0400\""))
}

impl Service {
    /// The files and directories beside the manifest that its volumes show.
    pub(crate) fn bind_sources(&self) -> impl Iterator<Item = &PathBuf> {
        self.volumes.iter().filter_map(|volume| match &volume.contents {
            VolumeContents::Bind(source) => Some(source),
            VolumeContents::Image | VolumeContents::Shared(_) | VolumeContents::Text(_) => None,
        })
    }

    /// The first key about its command or its image that is not allowed, and a sentence that says why.
    pub(super) fn first_invalid_container_key(&self) -> Option<(&'static str, String)> {
        let first_set =
            |keys: &[(&'static str, bool)]| keys.iter().find(|(_, is_set)| *is_set).map(|(key, _)| *key);
        let optional = [("setup", &self.setup), ("version", &self.version)];
        if let Some((key, _)) =
            optional.iter().find(|(_, command)| **command == Some(CommandLine::Words(Vec::new())))
        {
            return Some((key, "the command is empty".to_owned()));
        }
        if self.image.is_some() {
            let of_machine = (!self.private.is_empty()).then(|| {
                ("private", "`private` is for directories of the machine; an image has `volumes`".to_owned())
            });
            return of_machine.or_else(|| self.first_invalid_key_of_image());
        }
        let of_image = first_set(&[
            ("entrypoint", self.entrypoint.is_some()),
            ("workdir", self.workdir.is_some()),
            ("groups", !self.groups.is_empty()),
            ("volumes", !self.volumes.is_empty()),
            ("tmpfs", !self.tmpfs.is_empty()),
            ("ulimits", self.ulimits.nofile.is_some()),
            ("healthcheck", self.healthcheck.settings() != Some(&HealthSettings::default())),
        ]);
        match (of_image, &self.run) {
            (Some(key), _) => Some((key, format!("`{key}` needs an `image`"))),
            (None, None) => Some(("run", missing("run"))),
            (None, Some(run)) if run.is_empty() => {
                Some(("run", "the command that runs a node is empty".to_owned()))
            }
            (None, Some(_)) => None,
        }
    }

    fn first_invalid_key_of_image(&self) -> Option<(&'static str, String)> {
        let targets = Vec::from_iter(self.volumes.iter().map(|volume| &volume.target).chain(&self.tmpfs));
        let is_repeated = |target: &&&PathBuf| 1 < targets.iter().filter(|other| other == target).count();
        let has_entrypoint = self.entrypoint.as_ref().is_some_and(|words| !words.is_empty());
        Some(if self.image.as_ref().is_some_and(|image| image.trim().is_empty()) {
            ("image", "the name of the image is empty".to_owned())
        } else if has_entrypoint && matches!(self.run, Some(CommandLine::Shell(_))) {
            ("run", "with an `entrypoint`, `run` is the list of its arguments".to_owned())
        } else if let Some(workdir) = self.workdir.as_ref().filter(|workdir| !workdir.is_absolute()) {
            ("workdir", format!("{workdir:?} is not an absolute path"))
        } else if let Some(error) = self.tmpfs.iter().find_map(|target| check_target(target).err()) {
            ("tmpfs", error)
        } else if let Some(target) = targets.iter().find(is_repeated) {
            (
                if self.volumes.is_empty() { "tmpfs" } else { "volumes" },
                format!("{target:?} is mounted twice"),
            )
        } else if self.ulimits.nofile.is_some_and(|limit| limit.hard < limit.soft) {
            ("ulimits", "the soft limit is above the hard one".to_owned())
        } else {
            return None;
        })
    }
}

/// Checks the path at which something is mounted.
pub(crate) fn check_target(target: &Path) -> Result<(), String> {
    let is_plain = target.components().skip(1).all(|part| matches!(part, Component::Normal(_)));
    if !target.is_absolute() || !is_plain || target.parent().is_none() {
        return Err(format!(
            "{target:?} is not an absolute path below the root directory, such as \"/data\""
        ));
    }
    match RESERVED.iter().find(|reserved| target.starts_with(reserved)) {
        Some(reserved) => Err(format!("nothing can be mounted at {reserved} or below it")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use crate::Manifest;

    #[test]
    fn keys_that_do_not_go_together_are_refused_with_their_line() {
        for (first, second, expected) in [
            ("run = 'a'", "volumes = [{ target = '/d' }]", "`volumes` needs an `image`"),
            ("nodes = 1", "run = []", "the command that runs a node is empty"),
            ("image = 'a'", "private = ['/d']", "`private` is for directories of the machine"),
            ("image = 'a'", "run = 'a'\nentrypoint = ['b']", "with an `entrypoint`, `run` is the list"),
            ("image = 'a'", "workdir = 'd'", "\"d\" is not an absolute path"),
            ("image = 'a'", "tmpfs = ['/d/..']", "\"/d/..\" is not an absolute path below"),
            ("image = 'a'", "volumes = [{ target = '/' }]", "\"/\" is not an absolute path below"),
            ("image = 'a'", "volumes = [{ target = '/proc/x' }]", "nothing can be mounted at /proc"),
            ("image = 'a'", "volumes = [{ target = '/d', source = '../x' }]", "\"../x\" is not below"),
            ("image = 'a'", "volumes = [{ target = '/d', shared = '../x' }]", "\"../x\" is not a name"),
            ("image = 'a'", "volumes = [{ target = '/d' }, { target = '/d/' }]", "\"/d\" is mounted twice"),
            ("image = 'a'", "ulimits.nofile = { soft = 2, hard = 1 }", "the soft limit is above"),
            ("image = 'a'", "ready = { command = [] }", "the command is empty"),
        ] {
            let text = format!("client = 'c'\n{first}\n{second}");
            let refusal = Manifest::parse("x.toml", &text).unwrap_err().to_string();
            assert!(refusal.starts_with(&format!("x.toml, line 3: {expected}")), "{refusal}");
        }
    }
}
