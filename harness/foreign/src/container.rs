//! What a service and its image say together about the programs of a node, by the rules of Docker.
//!
//! The harness writes it to the node's home, because the node sees the files of its image but not their configuration.

use std::path::{Path, PathBuf};
use std::{fs, io};

use nemesis_policy::runbook::Version;
use serde::{Deserialize, Serialize};

use crate::image::{Account, Config, Image, ImageError};
use crate::manifest::{CommandLine, Service, Volume, check_target};
use crate::template::Template;

/// The shell of an image.
pub(crate) const SHELL: &str = "/bin/sh";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Container {
    pub(crate) config: Config,
    pub(crate) account: Account,
}

impl Container {
    pub(crate) fn new(service: &Service, image: &Image) -> Result<Self, ImageError> {
        let refuse = |problem| ImageError::new(service.image.as_deref().unwrap_or_default(), problem);
        let user = service.user.as_ref().unwrap_or(&image.config.user);
        let account = Account::find(&image.root(), user, &service.groups).map_err(refuse)?;
        let container = Self { config: image.config.clone(), account };
        if container.words(service, str::to_owned).is_empty() {
            return Err(refuse("has no command, so the manifest needs `run`".to_owned()));
        }
        if let Some(error) =
            container.volumes(service).iter().find_map(|volume| check_target(&volume.target).err())
        {
            return Err(refuse(format!("has a volume that cannot be used: {error}")));
        }
        Ok(container)
    }

    pub(crate) fn read(home: &Path, version: Version) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(home.join(file_name(version)))?)?)
    }

    pub(crate) fn write(&self, home: &Path, version: Version) -> io::Result<()> {
        fs::write(home.join(file_name(version)), serde_json::to_vec(self)?)
    }

    /// The program that runs the node, and its arguments. Placeholders are replaced only in the words of the manifest.
    pub(crate) fn command(&self, service: &Service, template: &Template) -> Vec<String> {
        self.words(service, |text| template.fill(text))
    }

    pub(crate) fn workdir(&self, service: &Service) -> PathBuf {
        service.workdir.clone().unwrap_or_else(|| Path::new("/").join(&self.config.working_dir))
    }

    /// Those of the service, and those of the image at other paths.
    pub(crate) fn volumes(&self, service: &Service) -> Vec<Volume> {
        let is_taken = |target: &PathBuf| {
            service.tmpfs.contains(target) || service.volumes.iter().any(|volume| volume.target == *target)
        };
        let of_image = self
            .config
            .volumes
            .keys()
            .map(|target| Path::new("/").join(target))
            .filter(|target| !is_taken(target));
        service.volumes.iter().cloned().chain(of_image.map(Volume::of_image)).collect()
    }

    fn words(&self, service: &Service, fill: impl Fn(&str) -> String) -> Vec<String> {
        let filled = |words: &[String]| Vec::from_iter(words.iter().map(|word| fill(word)));
        let arguments = match (&service.run, &service.entrypoint) {
            (Some(CommandLine::Shell(text)), _) => {
                return vec![SHELL.to_owned(), "-c".to_owned(), fill(text)];
            }
            (Some(CommandLine::Words(words)), _) => filled(words),
            (None, Some(_)) => Vec::new(),
            (None, None) => self.config.cmd.clone(),
        };
        [service.entrypoint.as_deref().map_or_else(|| self.config.entrypoint.clone(), filled), arguments]
            .concat()
    }
}

/// Its name in the node's home.
const fn file_name(version: Version) -> &'static str {
    match version {
        Version::Old => "container.json",
        Version::New => "upgraded-container.json",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Manifest;

    #[test]
    fn the_entrypoint_and_the_command_combine_as_in_docker() {
        let config = serde_json::from_str(r#"{"Entrypoint": ["entry"], "Cmd": ["cmd", "{name}"]}"#).unwrap();
        let account = Account { user: 0, group: 0, groups: Vec::new(), home: String::new() };
        let container = Container { config, account };
        for (keys, expected) in [
            ("", "entry cmd {name}"),
            ("run = ['a', '{name}']", "entry a n1"),
            ("run = []", "entry"),
            ("run = 'a {name}'", "/bin/sh -c a n1"),
            ("entrypoint = ['{name}']", "n1"),
            ("entrypoint = ['b']\nrun = ['a']", "b a"),
            ("entrypoint = []\nrun = ['a']", "a"),
            ("entrypoint = []", ""),
        ] {
            let manifest = Manifest::parse("x.toml", &format!("image = 'i'\nclient = 'c'\n{keys}")).unwrap();
            assert_eq!(
                container.command(&manifest.services[0], &Template::example(&manifest)).join(" "),
                expected
            );
        }
    }
}
