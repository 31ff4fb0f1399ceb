//! Lists the images in an archive: from the `manifest.json` of `docker save`, and from the `index.json` of an OCI layout.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::archive::Archive;
use super::digest::Digest;
use super::invalid;

pub(super) const DOCKER_MANIFEST: &str = "manifest.json";
pub(super) const OCI_INDEX: &str = "index.json";

/// The limits on the documents that an index leads to, and on the depth of nested indexes.
const DOCUMENTS_MAX: usize = 1_000;
const DEPTH_MAX: usize = 4;

/// The limit on their total size, because the configurations stay in memory.
const DOCUMENTS_BYTES_MAX: usize = 64 << 20;

/// Registries accept names of 255 characters, and tags of 128.
const NAME_BYTES_MAX: usize = 1_024;

/// What an index may list beside artifacts, and the configurations of images.
const MEDIA_TYPES: [&str; 6] = [
    "application/vnd.oci.image.index.v1+json",
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.oci.image.config.v1+json",
    "application/vnd.docker.distribution.manifest.list.v2+json",
    "application/vnd.docker.distribution.manifest.v2+json",
    "application/vnd.docker.container.image.v1+json",
];

/// Docker allows 127.
const LAYERS_MAX: usize = 1_000;

/// The annotations with the name of an image. The second may have only its tag.
const NAME_ANNOTATIONS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];

const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

/// An image for this machine. Its configuration has been verified, and its layers not yet.
#[derive(Debug, Clone)]
pub(super) struct Listed {
    pub(super) id: Digest,
    pub(super) names: Vec<String>,
    /// Of the manifest and the indexes that lead to it.
    pub(super) digests: Vec<Digest>,
    pub(super) config: Vec<u8>,
    pub(super) layers: Vec<Layer>,
}

#[derive(Debug, Clone)]
pub(super) struct Layer {
    /// Its name in the archive.
    pub(super) file: String,
    /// The digest of that file, if the archive has one.
    pub(super) stored: Option<Digest>,
    /// The digest after decompression.
    pub(super) diff_id: Digest,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerImage {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

/// An index or a manifest.
#[derive(Deserialize)]
struct Document {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    media_type: Option<String>,
    digest: Digest,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

#[derive(Deserialize)]
struct Platform {
    #[serde(default)]
    os: String,
    #[serde(default)]
    architecture: String,
}

#[derive(Deserialize)]
struct Header {
    #[serde(flatten)]
    platform: Platform,
    rootfs: RootFs,
}

#[derive(Deserialize)]
struct RootFs {
    diff_ids: Option<Vec<Digest>>,
}

struct Catalog<'a> {
    archive: &'a Archive,
    images: Vec<Listed>,
    other_platforms: BTreeSet<String>,
    /// A manifest that an index lists, and that the archive lacks. Docker saves only the platforms that it has pulled.
    missing: Option<String>,
    documents: usize,
    documents_bytes: usize,
}

/// The names and digests by which an image was reached.
#[derive(Clone, Default)]
struct Route {
    names: Vec<String>,
    digests: Vec<Digest>,
}

/// The result is not empty.
pub(super) fn list(archive: &Archive) -> io::Result<Vec<Listed>> {
    let mut catalog = Catalog {
        archive,
        images: Vec::new(),
        other_platforms: BTreeSet::new(),
        missing: None,
        documents: 0,
        documents_bytes: 0,
    };
    let has = |name| archive.file(name).is_ok();
    if !has(DOCKER_MANIFEST) && !has(OCI_INDEX) {
        return Err(invalid(format!(
            "it has neither {DOCKER_MANIFEST} nor {OCI_INDEX}, so it is not from `docker save` and no OCI layout"
        )));
    }
    if has(DOCKER_MANIFEST) {
        let images: Vec<DockerImage> = parse(DOCKER_MANIFEST, &archive.document(DOCKER_MANIFEST)?)?;
        images.into_iter().try_for_each(|image| catalog.add_docker_image(image))?;
    }
    if has(OCI_INDEX) {
        catalog.add_document(parse(OCI_INDEX, &archive.document(OCI_INDEX)?)?, &Route::default())?;
    }
    if catalog.images.is_empty() {
        if let Some(name) = catalog.missing
            && catalog.other_platforms.is_empty()
        {
            return Err(invalid(format!("{name} is missing")));
        }
        let others = catalog.other_platforms.iter().map(|platform| format!(", only for {platform}")).next();
        return Err(invalid(format!(
            "it has no image for linux/{ARCHITECTURE}{}",
            others.unwrap_or_default()
        )));
    }
    Ok(catalog.images)
}

impl Catalog<'_> {
    fn add_docker_image(&mut self, image: DockerImage) -> io::Result<()> {
        let last_name = image.config.rsplit(['/', ':']).next().unwrap_or_default();
        let config = self.read(&image.config, Digest::from_hex(last_name.trim_end_matches(".json")))?;
        let layers = image.layers.into_iter().flatten().map(|file| (file, None));
        self.add(
            config,
            layers.collect(),
            Route { names: image.repo_tags.unwrap_or_default(), digests: Vec::new() },
        )
    }

    fn add_document(&mut self, document: Document, route: &Route) -> io::Result<()> {
        if let Some(descriptor @ Descriptor { digest, .. }) = &document.config {
            if descriptor.is_artifact() {
                return Ok(());
            }
            let config = self.read(&blob(*digest), Some(*digest))?;
            let layers =
                document.layers.into_iter().flatten().map(|layer| (blob(layer.digest), Some(layer.digest)));
            return self.add(config, layers.collect(), route.clone());
        }
        if DEPTH_MAX <= route.digests.len() {
            return Err(invalid(format!("its indexes are nested more than {DEPTH_MAX} deep")));
        }
        for descriptor in document.manifests.iter().flatten().filter(|descriptor| !descriptor.is_artifact()) {
            let digest = descriptor.digest;
            if self.archive.file(&blob(digest)).is_err() {
                self.missing = Some(blob(digest));
                continue;
            }
            if descriptor.platform.as_ref().is_some_and(|platform| !self.accepts(platform)) {
                continue;
            }
            let mut route = route.clone();
            route.digests.push(digest);
            route.names.extend(descriptor.names().cloned());
            let known = self.images.len();
            let bytes = self.read(&blob(digest), Some(digest))?;
            self.add_document(parse(&blob(digest), &bytes)?, &route)?;
            // Of the variants of a platform, the first is the one that every CPU can run.
            if 1 < route.digests.len() && known < self.images.len() {
                break;
            }
        }
        Ok(())
    }

    fn add(&mut self, config: Vec<u8>, files: Vec<(String, Option<Digest>)>, route: Route) -> io::Result<()> {
        let Header { platform, rootfs } = parse("its configuration", &config)?;
        if !self.accepts(&platform) {
            return Ok(());
        }
        let diff_ids = rootfs.diff_ids.unwrap_or_default();
        if diff_ids.len() != files.len() {
            return Err(invalid(format!(
                "it has {} layers, but digests for {}",
                files.len(),
                diff_ids.len()
            )));
        }
        if LAYERS_MAX < files.len() {
            return Err(invalid(format!("it has more than {LAYERS_MAX} layers")));
        }
        let id = Digest::of(&config);
        let layers =
            files.into_iter().zip(diff_ids).map(|((file, stored), diff_id)| Layer { file, stored, diff_id });
        if let Some(known) = self.images.iter_mut().find(|known| known.id == id) {
            known.names.extend(route.names);
            known.digests.extend(route.digests);
        } else {
            self.images.push(Listed {
                id,
                names: route.names,
                digests: route.digests,
                config,
                layers: layers.collect(),
            });
        }
        Ok(())
    }

    fn accepts(&mut self, Platform { os, architecture }: &Platform) -> bool {
        let is_ours =
            ["", "linux"].contains(&os.as_str()) && ["", ARCHITECTURE].contains(&architecture.as_str());
        // Attestations have this platform.
        if !is_ours && os != "unknown" {
            self.other_platforms.insert(format!("{os}/{architecture}"));
        }
        is_ours
    }

    fn read(&mut self, name: &str, digest: Option<Digest>) -> io::Result<Vec<u8>> {
        self.documents += 1;
        if DOCUMENTS_MAX < self.documents {
            return Err(invalid(format!("it has more than {DOCUMENTS_MAX} manifests and configurations")));
        }
        let bytes = self.archive.document(name)?;
        self.documents_bytes += bytes.len();
        if DOCUMENTS_BYTES_MAX < self.documents_bytes {
            let mib = DOCUMENTS_BYTES_MAX >> 20;
            return Err(invalid(format!("its manifests and configurations have more than {mib} MiB")));
        }
        let verified = digest.map_or(Ok(()), |digest| digest.verify(Digest::of(&bytes)));
        verified.map(|()| bytes).map_err(|error| invalid(format!("{name}: {error}")))
    }
}

impl Descriptor {
    /// Whether it is something other than a part of an image, such as a signature.
    fn is_artifact(&self) -> bool {
        self.media_type.as_deref().is_some_and(|media_type| !MEDIA_TYPES.contains(&media_type))
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        let names = NAME_ANNOTATIONS.iter().filter_map(|key| self.annotations.as_ref()?.get(*key));
        names.filter(|name| name.len() <= NAME_BYTES_MAX)
    }
}

fn blob(digest: Digest) -> String {
    format!("blobs/sha256/{}", digest.hex())
}

fn parse<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> io::Result<T> {
    serde_json::from_slice(bytes).map_err(|error| invalid(format!("{name} is invalid: {error}")))
}
