//! Finds the secrets of an original package: in its manifest, in the variables of its Compose file, and in its files of variables.

use std::path::{Path, PathBuf};

use nemesis_policy::safe_open;
use secrets::{has_secret_value, is_env_file, looks_random, secrets_in};
use toml::{Table, Value};

use super::Secrets;
use crate::manifest::VolumeContents;
use crate::{Package, compose};

/// Where Compose mounts the files of `secrets`.
const MOUNTED_SECRETS: &str = "/run/secrets";
const MOUNTED_BYTES_MAX: u64 = 4 << 10;

/// `variables` are those that its Compose file may have used.
pub(in crate::package) fn discover(package: &Package, variables: &[(String, String)]) -> Secrets {
    let mut found = Secrets { origins: Vec::from_iter(package.path.clone()), ..Secrets::default() };
    let directory = package.directory.clone().unwrap_or_default();
    let manifest: Table = package.text.parse().unwrap_or_default();
    let mut settings = Vec::new();
    add_settings("", &Value::Table(manifest), &mut settings);

    let is_used = |value: &str| settings.iter().any(|(_, setting)| setting.contains(value));
    let of_files = package.files().filter(|name| is_env_file(name));
    let of_files = Vec::from_iter(of_files.flat_map(|name| compose::variables_in(&directory.join(name))));
    for (name, value) in variables.iter().filter(|(_, value)| is_used(value)).chain(&of_files) {
        if looks_random(value) && !names_a_part(package, value) {
            found.add(name, value);
        }
        found.add_setting(name, value);
    }
    for (name, value) in &settings {
        found.add_setting(name, value);
    }
    for (name, text) in mounted_secrets(package, &directory) {
        if has_secret_value("secret", text.trim()) && !text.trim().contains('\n') {
            found.add(&name.to_string_lossy(), text.trim());
        }
    }
    found
}

impl Secrets {
    fn add_setting(&mut self, name: &str, value: &str) {
        if has_secret_value(name, value) && !value.contains('{') {
            return self.add(name, value);
        }
        for part in secrets_in(value) {
            self.add(&format!("{name}_secret"), part);
        }
    }
}

/// Adds each string below `value` with the name of its key. The words of a command become one string.
fn add_settings(name: &str, value: &Value, settings: &mut Vec<(String, String)>) {
    match value {
        Value::String(text) => settings.push((name.to_owned(), text.clone())),
        Value::Array(items) => {
            let words = Vec::from_iter(items.iter().filter_map(Value::as_str));
            settings.push((name.to_owned(), words.join(" ")));
            items.iter().filter(|item| !item.is_str()).for_each(|item| add_settings(name, item, settings));
        }
        Value::Table(table) => table.iter().for_each(|(name, value)| add_settings(name, value, settings)),
        Value::Integer(_) | Value::Float(_) | Value::Boolean(_) | Value::Datetime(_) => {}
    }
}

/// Whether `value` is in the name of an image or a file, as a commit often is. A copy must know those.
fn names_a_part(package: &Package, value: &str) -> bool {
    let mut images = package.manifest.services_of_all_versions().filter_map(|service| service.image.as_ref());
    images.any(|image| image.contains(value))
        || package.files().any(|name| name.to_string_lossy().contains(value))
}

/// The name and the text of each.
fn mounted_secrets(package: &Package, directory: &Path) -> Vec<(PathBuf, String)> {
    let mut secrets = Vec::new();
    for volume in package.manifest.services.iter().flat_map(|service| &service.volumes) {
        let Ok(name) = volume.target.strip_prefix(MOUNTED_SECRETS) else { continue };
        let text = match &volume.contents {
            VolumeContents::Text(text) => Some(text.clone()),
            VolumeContents::Bind(source) => {
                let bytes = safe_open::read_begin(&directory.join(source), MOUNTED_BYTES_MAX);
                bytes.ok().and_then(|bytes| String::from_utf8(bytes).ok())
            }
            VolumeContents::Image | VolumeContents::Shared(_) => None,
        };
        secrets.extend(text.map(|text| (name.to_owned(), text)));
    }
    secrets
}
