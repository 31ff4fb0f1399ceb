//! Says which images are missing, and which commands put them beside the manifest.

use std::collections::BTreeMap;
use std::path::Path;

use super::ImageError;
use super::name::Name;

/// The images that a Compose file builds.
#[derive(Debug, Clone, Default)]
pub(crate) struct Builds {
    /// The options with which `docker compose` reads the same files.
    pub(crate) options: String,
    /// A service that builds it, by the name of an image.
    pub(crate) services: BTreeMap<String, String>,
}

/// The error for the `missing` images of the manifest in `directory`. Each has the problems of its search.
pub(super) fn error(missing: &BTreeMap<&str, String>, builds: &Builds, directory: &Path) -> ImageError {
    let (first, problems) = missing.first_key_value().expect("an image is missing");
    let others = Vec::from_iter(missing.keys().skip(1).map(|reference| format!("{reference:?}")));
    let others = match &others[..] {
        [] => String::new(),
        [other] => format!(", nor was {other}"),
        several => format!(", nor were {}", several.join(", ")),
    };
    let commands = commands(&Vec::from_iter(missing.keys().copied()), builds).join(" && ");
    let problem = format!("was not found{problems}{others}; in {}, run: {commands}", directory.display());
    ImageError::new(first, problem)
}

fn commands(references: &[&str], builds: &Builds) -> Vec<String> {
    let mut commands = Vec::new();
    let services =
        Vec::from_iter(references.iter().filter_map(|name| Some(builds.services.get(*name)?.as_str())));
    if !services.is_empty() {
        commands.push(format!("docker compose {} build {}", builds.options, services.join(" ")));
    }
    let mut tags = Vec::new();
    for reference in references {
        if !builds.services.contains_key(*reference) {
            commands.push(format!("docker pull {reference}"));
        }
        let (tag, digest) = reference.split_once('@').unwrap_or((reference, ""));
        if !digest.is_empty() {
            commands.push(format!("docker tag {reference} {tag}"));
        }
        tags.push(tag);
    }
    let file = Name::parse(references[0]).expect("only names are searched for").short();
    commands.push(format!("docker save -o {file}.tar {}", tags.join(" ")));
    commands
}
