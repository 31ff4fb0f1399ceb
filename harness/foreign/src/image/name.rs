//! The names of images, such as `redis:7`, which has several spellings.

use std::path::Path;

use super::catalog::Listed;
use super::digest::Digest;

/// What Docker and Podman put before a short name.
const IMPLIED: [&str; 4] = ["docker.io/", "index.docker.io/", "localhost/", "library/"];

/// How the name of an archive ends.
pub(super) const EXTENSIONS: [&str; 6] = [".tar", ".tar.gz", ".tgz", ".tar.zst", ".tzst", ".oci"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Name<'a> {
    repository: &'a str,
    tag: &'a str,
    digest: Option<Digest>,
}

impl<'a> Name<'a> {
    /// `None` if it cannot be a name.
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let is_allowed = |char: char| char.is_ascii_alphanumeric() || "._-/:@".contains(char);
        if !text.starts_with(|char: char| char.is_ascii_alphanumeric()) || !text.chars().all(is_allowed) {
            return None;
        }
        let (text, digest) = match text.split_once('@') {
            Some((text, digest)) => (text, Some(Digest::try_from(digest.to_owned()).ok()?)),
            None => (text, None),
        };
        // A colon before a slash belongs to the port of a registry.
        let (repository, tag) =
            text.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((text, "latest"));
        let repository =
            IMPLIED.iter().fold(repository, |rest, prefix| rest.strip_prefix(prefix).unwrap_or(rest));
        Some(Self { repository, tag, digest })
    }

    /// Whether it names an `image` of the archive at `path`. A layout may have only the tag, and then has the name of the repository.
    pub(super) fn matches(self, image: &Listed, path: &Path) -> bool {
        if let Some(digest) = self.digest {
            return image.digests.contains(&digest);
        }
        let (full_names, tags): (Vec<_>, Vec<_>) =
            image.names.iter().partition(|name| name.contains([':', '/']));
        if !full_names.is_empty() {
            return full_names.iter().any(|name| Name::parse(name) == Some(self));
        }
        let file = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let stem = EXTENSIONS.iter().find_map(|extension| file.strip_suffix(extension)).unwrap_or(file);
        stem == self.short() && tags.iter().any(|tag| *tag == self.tag || Name::parse(tag) == Some(self))
    }

    pub(super) const fn has_digest(self) -> bool {
        self.digest.is_some()
    }

    pub(super) const fn without_digest(self) -> Self {
        Self { digest: None, ..self }
    }

    /// The last part of its repository.
    pub(super) fn short(self) -> &'a str {
        self.repository.rsplit('/').next().unwrap_or_default()
    }
}
