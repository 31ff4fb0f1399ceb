//! Finds the archive that has an image: at a path, among the files beside the manifest, or through a container tool.
//!
//! An error is the rest of a sentence that begins with the image.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read};
use std::path::{Path, PathBuf};

use serde_json::json;

use super::archive::{Archive, CACHED};
use super::cache::Entry;
use super::catalog::{self, DOCKER_MANIFEST, Listed, OCI_INDEX};
use super::digest::Digest;
use super::name::{EXTENSIONS, Name};
use super::tools::Tool;

/// An image, and the archive that has it.
#[derive(Debug)]
pub(super) struct Found {
    pub(super) image: Listed,
    pub(super) archive: Archive,
    pub(super) source: PathBuf,
    /// Whether only its tag has identified it, although the manifest gives a digest too.
    pub(super) lacks_digest: bool,
    /// Keeps an archive that a tool has exported.
    export: Option<Entry>,
}

/// What went wrong on the way. It is shown if the image is not found.
#[derive(Default)]
struct Search {
    problems: Vec<String>,
}

/// Why a reference leads to no image.
#[derive(Debug)]
pub(super) enum Miss {
    /// Nothing has an image of this name. The string lists what went wrong on the way, if anything.
    Absent(String),
    Unusable(String),
}

/// The image that a manifest in `directory` calls `reference`.
pub(super) fn by_reference(directory: &Path, reference: &str) -> Result<Found, Miss> {
    let path = directory.join(reference);
    let has_extension = EXTENSIONS.iter().any(|extension| reference.ends_with(extension));
    // A directory or a program with the name of the image is often what it was built from.
    if has_extension || is_archive(&path) && (path.is_dir() || has_image(&path)) {
        return at_path(&path).map_err(Miss::Unusable);
    }
    let Some(name) = Name::parse(reference) else { return at_path(&path).map_err(Miss::Unusable) };
    let mut search = Search::default();
    if let Some(found) = search.archives(directory, name)? {
        return Ok(found);
    }
    if let Some(found) = search.tools(reference, |_| true) {
        return Ok(found);
    }
    // Docker's classic image store does not save the digest under which a registry knows an image.
    if name.has_digest()
        && let Some(found) = Search::default().archives(directory, name.without_digest())?
    {
        return Ok(Found { lacks_digest: true, ..found });
    }
    if path.is_file() {
        search.problems.push(format!("the file {reference} has no image"));
    }
    Err(Miss::Absent(search.summary()))
}

/// The image `id`, which was at `source` when it was pinned.
pub(super) fn by_id(directory: &Path, reference: &str, id: Digest, source: &Path) -> Result<Found, String> {
    let mut search = Search::default();
    let has_id = |image: &Listed| image.id == id;
    let beside = [directory, Path::new(".")].into_iter().flat_map(archives_in);
    let mut paths = [source.to_owned()].into_iter().filter(|source| source.exists()).chain(beside);
    let found = paths.find_map(|path| search.archive(&path, has_id));
    let is_name = Name::parse(reference).is_some()
        && !EXTENSIONS.iter().any(|extension| reference.ends_with(extension));
    found.or_else(|| if is_name { search.tools(reference, has_id) } else { None }).ok_or_else(|| {
        let advice = format!("put an archive that has it into the current directory, such as from: docker save -o image.tar {id}");
        format!("with the id {id} was not found{}; {advice}", search.summary())
    })
}

fn at_path(path: &Path) -> Result<Found, String> {
    let unreadable = |error| format!("cannot be read from {}: {error}", path.display());
    let archive = Archive::open(path).map_err(unreadable)?;
    match <[Listed; 1]>::try_from(catalog::list(&archive).map_err(unreadable)?) {
        Ok([image]) => {
            Ok(Found { image, archive, source: path.to_owned(), lacks_digest: false, export: None })
        }
        Err(several) => {
            let names = Vec::from_iter(several.iter().filter_map(|image| image.names.first().cloned()));
            Err(format!(
                "is an archive of {} images; write the name of one instead: {}",
                several.len(),
                names.join(", ")
            ))
        }
    }
}

/// The archives and layouts in `directory`.
pub(super) fn archives_in(directory: &Path) -> Vec<PathBuf> {
    let mut paths =
        Vec::from_iter(fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()));
    let has_extension =
        |path: &Path| EXTENSIONS.iter().any(|extension| path.to_string_lossy().ends_with(extension));
    paths.retain(|path| is_archive(path) && (path.is_dir() || has_extension(path)));
    paths.sort();
    paths
}

/// Whether `path` is an archive or a layout that has an image.
pub(super) fn has_image(path: &Path) -> bool {
    Archive::open(path).and_then(|archive| catalog::list(&archive)).is_ok()
}

fn is_archive(path: &Path) -> bool {
    path.is_file() || [OCI_INDEX, DOCKER_MANIFEST].iter().any(|name| path.join(name).is_file())
}

impl Search {
    fn archives(&mut self, directory: &Path, name: Name<'_>) -> Result<Option<Found>, Miss> {
        let paths = archives_in(directory);
        let mut all = paths.iter().filter_map(|path| self.archive(path, |image| name.matches(image, path)));
        let Some(first) = all.next() else { return Ok(None) };
        match all.find(|other| other.image.id != first.image.id) {
            Some(other) => Err(Miss::Unusable(format!(
                "is ambiguous: {} and {} have different images of that name",
                first.source.display(),
                other.source.display()
            ))),
            None => Ok(Some(first)),
        }
    }

    fn archive(&mut self, path: &Path, is_wanted: impl Fn(&Listed) -> bool) -> Option<Found> {
        let listed = Archive::open(path).and_then(|archive| Ok((catalog::list(&archive)?, archive)));
        let name = path.file_name().unwrap_or_default().display();
        let (images, archive) =
            listed.map_err(|error| self.problems.push(format!("{name}: {error}"))).ok()?;
        let source = std::path::absolute(path).ok()?;
        Some(Found {
            image: images.into_iter().find(is_wanted)?,
            archive,
            source,
            lacks_digest: false,
            export: None,
        })
    }

    fn tools(&mut self, name: &str, is_wanted: impl Fn(&Listed) -> bool) -> Option<Found> {
        Tool::ALL.into_iter().find_map(|tool| match tool.export(name) {
            Ok(entry) => {
                let found = self.archive(&entry.path().join(CACHED), &is_wanted)?;
                Some(Found { export: Some(entry), ..found })
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                self.problems.push(error.to_string());
                None
            }
        })
    }

    fn summary(&self) -> String {
        if self.problems.is_empty() { String::new() } else { format!(" ({})", self.problems.join("; ")) }
    }
}

impl Found {
    /// Writes the image alone to a file in the format of `docker save`.
    pub(super) fn write_archive(self, path: &Path) -> io::Result<()> {
        let mut tar = tar::Builder::new(BufWriter::new(File::create(path)?));
        let mut append = |name: &str, bytes: u64, contents: &mut dyn Read| {
            let mut header = tar::Header::new_gnu();
            header.set_size(bytes);
            header.set_mode(0o644);
            tar.append_data(&mut header, name, contents)
        };
        let config = format!("{}.json", self.image.id.hex());
        append(&config, self.image.config.len() as u64, &mut &self.image.config[..])?;
        let names = Vec::from_iter((1..=self.image.layers.len()).map(|number| format!("{number}.layer")));
        for (name, layer) in names.iter().zip(&self.image.layers) {
            let mut file = self.archive.file(&layer.file)?;
            append(name, file.limit(), &mut file)?;
        }
        let manifest = json!([{ "Config": config, "RepoTags": [], "Layers": names }]).to_string();
        append(DOCKER_MANIFEST, manifest.len() as u64, &mut manifest.as_bytes())?;
        drop(self.export);
        tar.into_inner()?.into_inner().map(drop).map_err(io::Error::from)
    }
}
