//! Container images: finds them, verifies them, and unpacks them into a cache.
//!
//! An image is known by its id, which is the digest of its configuration and so covers all its layers. A saved package pins each image to
//! its id, and has no copy of it. Nothing here talks to a registry or builds an image.

mod accounts;
mod archive;
mod cache;
mod catalog;
mod compression;
mod config;
mod digest;
mod layer;
mod locate;
mod missing;
mod name;
#[cfg(test)]
mod tests;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io};

use serde::{Deserialize, Serialize};

pub(crate) use self::accounts::Account;
use self::cache::{Cache, Entry};
pub use self::cache::{DIRECTORY_VARIABLE, cache_directory};
pub(crate) use self::config::Config;
use self::digest::Digest;
use self::locate::{Found, Miss};
pub(crate) use self::missing::Builds;

/// The file beside a saved manifest with the ids of its images.
pub(crate) const PINS: &str = "tribunal-images.json";

/// The names in the cache entry of an image.
const ROOT: &str = "root";
const CONFIG: &str = "config.json";

/// The images that a manifest names. They are looked for only when they are needed.
#[derive(Debug, Default)]
pub struct Images {
    /// That of the manifest.
    directory: PathBuf,
    references: BTreeSet<String>,
    builds: Builds,
    pins: OnceLock<Result<BTreeMap<String, Pin>, ImageError>>,
    unpacked: OnceLock<Result<BTreeMap<String, Image>, ImageError>>,
}

/// An unpacked image. It stays in the cache as long as this exists.
#[derive(Debug)]
pub(crate) struct Image {
    pub(crate) config: Config,
    entry: Entry,
}

/// Why an image cannot be used.
#[derive(Debug, Clone, thiserror::Error)]
#[error("the image {reference:?} {problem}")]
pub struct ImageError {
    reference: String,
    problem: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Pin {
    id: Digest,
    /// The archive or layout that had it, relative to the manifest or absolute.
    source: PathBuf,
    /// See [`Found::lacks_digest`].
    #[serde(skip)]
    lacks_digest: bool,
}

impl Images {
    pub(crate) fn new<'a>(
        directory: &Path,
        references: impl Iterator<Item = &'a str>,
        builds: Builds,
    ) -> Self {
        Self {
            directory: directory.to_owned(),
            references: references.map(str::to_owned).collect(),
            builds,
            ..Self::default()
        }
    }

    /// Whether the manifest names no image.
    pub fn is_empty(&self) -> bool {
        self.references.is_empty()
    }

    /// The id of each image by its reference, as far as the images are found.
    pub fn ids(&self) -> BTreeMap<&str, String> {
        self.pins()
            .into_iter()
            .flatten()
            .map(|(reference, pin)| (reference.as_str(), pin.id.to_string()))
            .collect()
    }

    /// What was assumed to find them.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        let unverified = self.pins().into_iter().flatten().filter(|(_, pin)| pin.lacks_digest);
        unverified.map(|(reference, pin)| {
            let archive = pin.source.file_name().unwrap_or_default().display();
            format!("{archive} does not have the digest of {reference}, so the image with its tag is used")
        })
    }

    /// Puts the images into the package that was saved to `directory`, so that it needs no other file.
    pub fn embed(&self, directory: &Path) -> io::Result<()> {
        let mut pins = self.pins().map_err(io::Error::other)?.clone();
        for (reference, pin) in &mut pins {
            let found = self.find(reference, pin).map_err(io::Error::other)?;
            pin.source = format!("image-{}.tar", pin.id.hex()).into();
            found.write_archive(&directory.join(&pin.source))?;
        }
        write_pins(&pins, directory)
    }

    /// Pins the images of the package that is saved to `directory`.
    pub(crate) fn save(&self, directory: &Path) -> io::Result<()> {
        write_pins(self.pins().map_err(io::Error::other)?, directory)
    }

    /// Pins the image that `reference` names here under the name `alias`, in the package that was saved to `directory`.
    pub(crate) fn add_pin(&self, reference: &str, alias: &str, directory: &Path) -> io::Result<()> {
        let mut pins = Self::new(directory, [].into_iter(), Builds::default()).saved_pins()?;
        pins.insert(alias.to_owned(), self.pins().map_err(io::Error::other)?[reference].clone());
        write_pins(&pins, directory)
    }

    /// The image with this reference of the manifest. The first call unpacks all that are not in the cache.
    pub(crate) fn get(&self, reference: &str) -> Result<&Image, ImageError> {
        let unpack_all = || {
            let unpack =
                |(reference, pin): (&String, _)| Ok((reference.clone(), self.unpack(reference, pin)?));
            self.pins()?.iter().map(unpack).collect()
        };
        let images = self.unpacked.get_or_init(unpack_all).as_ref().map_err(Clone::clone)?;
        Ok(images.get(reference).expect("the manifest names it"))
    }

    fn pins(&self) -> Result<&BTreeMap<String, Pin>, ImageError> {
        self.pins.get_or_init(|| self.pin_all()).as_ref().map_err(Clone::clone)
    }

    fn pin_all(&self) -> Result<BTreeMap<String, Pin>, ImageError> {
        let mut pins = BTreeMap::new();
        let mut missing = BTreeMap::new();
        for reference in &self.references {
            match self.pin(reference) {
                Ok(pin) => drop(pins.insert(reference.clone(), pin)),
                Err(Miss::Absent(problems)) => drop(missing.insert(reference.as_str(), problems)),
                Err(Miss::Unusable(problem)) => return Err(ImageError::new(reference, problem)),
            }
        }
        if missing.is_empty() {
            Ok(pins)
        } else {
            Err(missing::error(&missing, &self.builds, &self.directory))
        }
    }

    fn pin(&self, reference: &str) -> Result<Pin, Miss> {
        let saved =
            self.saved_pins().map_err(|error| Miss::Unusable(format!("has no id in {PINS}: {error}")));
        if let Some(pin) = saved?.remove(reference) {
            return Ok(Pin { source: self.directory.join(pin.source), ..pin });
        }
        let found = locate::by_reference(&self.directory, reference)?;
        Ok(Pin { id: found.image.id, source: found.source, lacks_digest: found.lacks_digest })
    }

    fn saved_pins(&self) -> io::Result<BTreeMap<String, Pin>> {
        match nemesis_policy::safe_open::read_begin(&self.directory.join(PINS), archive::DOCUMENT_BYTES_MAX) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeMap::new()),
            bytes => Ok(serde_json::from_slice(&bytes?)?),
        }
    }

    fn unpack(&self, reference: &str, pin: &Pin) -> Result<Image, ImageError> {
        let fill = |directory: &Path| {
            let found = self.find(reference, pin).map_err(io::Error::other)?;
            fs::write(directory.join(CONFIG), &found.image.config)?;
            layer::unpack_all(&found.archive, &found.image.layers, &directory.join(ROOT))
        };
        let image = Cache::open().and_then(|cache| cache.entry(pin.id, fill)).and_then(|entry| {
            Ok(Image { config: Config::parse(&fs::read(entry.path().join(CONFIG))?)?, entry })
        });
        image.map_err(|error| {
            error
                .downcast()
                .unwrap_or_else(|error| ImageError::new(reference, format!("cannot be unpacked: {error}")))
        })
    }

    fn find(&self, reference: &str, pin: &Pin) -> Result<Found, ImageError> {
        locate::by_id(&self.directory, reference, pin.id, &pin.source)
            .map_err(|problem| ImageError::new(reference, problem))
    }
}

impl Image {
    /// The directory with its files.
    pub(crate) fn root(&self) -> PathBuf {
        self.entry.path().join(ROOT)
    }
}

impl ImageError {
    /// `problem` continues a sentence that begins with the image.
    pub(crate) fn new(reference: &str, problem: String) -> Self {
        Self { reference: reference.to_owned(), problem: histories::plain(&problem) }
    }
}

/// The archives and layouts in `directory` that have images.
pub(crate) fn archives_in(directory: &Path) -> Vec<PathBuf> {
    let mut paths = locate::archives_in(directory);
    paths.retain(|path| locate::has_image(path));
    paths
}

fn write_pins(pins: &BTreeMap<String, Pin>, directory: &Path) -> io::Result<()> {
    if pins.is_empty() { Ok(()) } else { fs::write(directory.join(PINS), serde_json::to_vec_pretty(pins)?) }
}

fn invalid(message: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message.into())
}
