//! Sets up the root directory of a node that runs an image: which mounts it has, and what its volumes begin with.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use contract::NodeConfig;
use contract::system::{NODES_MAX, SHARED_VOLUMES};
use nemesis_policy::in_root::resolve;
use nemesis_policy::node_files::{Root, RootMount, Source};
use nemesis_policy::runbook::Version;
use replication::NodeId;

use super::{ExternalSystem, antithesis};
use crate::Package;
use crate::container::Container;
use crate::image::Image;
use crate::manifest::{HOME_IN_ROOT, Volume, VolumeContents};
use crate::node::round_robin::RoundRobin;
use crate::node::{assertions, output};

/// What the programs in an image see of the node's own view.
const OF_NODE: [&str; 3] = ["/proc", "/sys", "/dev"];

const HOSTS: &str = "/etc/hosts";

// Names in the node's home.
const HOSTNAME: &str = "hostname";
const LAYER: &str = Root::LAYER;

/// The places of one node's volumes.
struct Volumes<'a> {
    image: &'a Image,
    package: &'a Package,
    /// The directory of the manifest.
    system: PathBuf,
    /// The node's data directory, which is on its disk.
    data: &'a Path,
    shared: PathBuf,
}

impl ExternalSystem {
    /// The root of `node`, which has this `config`. Call it once, before the node's first start.
    pub(super) fn root(&self, node: NodeId, image: &Image, config: &NodeConfig) -> io::Result<Root> {
        let data = config.data.as_path();
        let manifest = &self.package.manifest;
        let service = manifest.service_of(node);
        let home = data.parent().unwrap_or(data);
        let container = Container::new(service, image).map_err(io::Error::other)?;
        container.write(home, Version::Old)?;
        fs::write(home.join(HOSTNAME), manifest.roster(NODES_MAX).layout.hostname(node) + "\n")?;
        let in_home = |path: &Path| Path::new(HOME_IN_ROOT).join(path.file_name().unwrap_or_default());
        let mount = |target: &Path, source| RootMount { target: target.to_owned(), source };
        let mut mounts = Vec::from(OF_NODE.map(|path| mount(path.as_ref(), Source::OfNode(path.into()))));
        let hosts = match RoundRobin::of(manifest, node, &config.addresses) {
            Some(round_robin) => Source::ReadOnly(round_robin.create(home)?),
            None => Source::OfNode(HOSTS.into()),
        };
        mounts.push(mount(HOSTS.as_ref(), hosts));
        mounts.push(mount("/etc/hostname".as_ref(), Source::ReadOnly(home.join(HOSTNAME))));
        mounts.extend(output::logs(home).map(|log| mount(&in_home(&log), Source::ReadOnly(log.clone()))));
        let assertions = home.join(assertions::DIRECTORY);
        mounts.push(mount(&in_home(&assertions), Source::Writable(assertions.clone())));
        mounts.extend(antithesis::mounts(service, &self.directory(), home)?);
        mounts.extend(service.tmpfs.iter().map(|target| mount(target, Source::Tmpfs)));
        let volumes = Volumes {
            image,
            package: &self.package,
            system: self.directory(),
            data,
            shared: home.with_file_name(SHARED_VOLUMES),
        };
        let of_data = Volume::of_image(in_home(data));
        for volume in container.volumes(service).iter().chain([&of_data]) {
            let source = volumes.create(volume).map_err(|error| {
                io::Error::new(
                    error.kind(),
                    format!("cannot create the volume {:?} of {node}: {error}", volume.target),
                )
            })?;
            mounts.push(mount(&volume.target, source));
        }
        // A link in the image can put one mount below another.
        let depth = |mount: &RootMount| {
            resolve(&image.root(), &mount.target).map_or(0, |path| path.components().count())
        };
        mounts.sort_by_cached_key(depth);
        Ok(Root {
            image: image.root(),
            layer: home.join(LAYER),
            users: container.account.identity().users(),
            mounts,
        })
    }

    /// The `old` root of the node with this `home`, with the image of the new version. `None` if it has no upgrade.
    pub(super) fn root_after_upgrade(
        &self,
        node: NodeId,
        old: &Root,
        home: &Path,
    ) -> io::Result<Option<Root>> {
        let manifest = &self.package.manifest;
        let service = manifest.service_at(node, Version::New);
        let (Some(reference), Some(_)) = (&service.image, &manifest.upgrade) else { return Ok(None) };
        let image = self.package.images.get(reference).map_err(io::Error::other)?;
        let container = Container::new(service, image).map_err(io::Error::other)?;
        let is_mounted = |volume: &Volume| old.mounts.iter().any(|mount| mount.target == volume.target);
        if let Some(Volume { target, .. }) =
            container.volumes(service).iter().find(|volume| !is_mounted(volume))
        {
            let advice = "add it to `volumes`";
            return Err(io::Error::other(format!(
                "{reference} has the volume {target:?}, and the old image does not; {advice}"
            )));
        }
        container.write(home, Version::New)?;
        Ok(Some(Root { image: image.root(), users: container.account.identity().users(), ..old.clone() }))
    }
}

impl Volumes<'_> {
    fn create(&self, volume: &Volume) -> io::Result<Source> {
        let of_image = resolve(&self.image.root(), &volume.target)?;
        let path = match &volume.contents {
            VolumeContents::Bind(source) if volume.is_read_only && self.system.join(source).exists() => {
                self.system.join(source)
            }
            VolumeContents::Bind(source) => {
                let path = self.copy_to_disk(&self.system.join(source), &volume.target)?;
                self.package.reveal_secrets_in(&path, source)?;
                path
            }
            VolumeContents::Text(text) => {
                let path = self.place_on_disk(&volume.target);
                fs::write(&path, text)?;
                if let Some(mode) = volume.mode {
                    // Every file belongs to its reader.
                    fs::set_permissions(&path, Permissions::from_mode(mode | 0o400))?;
                }
                path
            }
            VolumeContents::Image if volume.is_empty => {
                let path = self.place_on_disk(&volume.target);
                fs::create_dir(&path)?;
                path
            }
            VolumeContents::Image => self.copy_to_disk(&of_image, &volume.target)?,
            VolumeContents::Shared(name) => {
                let path = self.shared.join(name);
                fs::create_dir_all(&path)?;
                if !volume.is_empty && of_image.is_dir() && fs::read_dir(&path)?.next().is_none() {
                    copy(&of_image, &path)?;
                }
                path
            }
        };
        Ok(if volume.is_read_only { Source::ReadOnly(path) } else { Source::Writable(path) })
    }

    /// Each volume lies directly in the data directory, where no program can replace it with a link.
    fn place_on_disk(&self, target: &Path) -> PathBuf {
        let mut name = Vec::from_iter(target.iter().skip(1).map(|name| name.to_string_lossy())).join("-");
        while self.data.join(&name).exists() {
            name.push('-');
        }
        self.data.join(name)
    }

    fn copy_to_disk(&self, original: &Path, target: &Path) -> io::Result<PathBuf> {
        let path = self.place_on_disk(target);
        match original.canonicalize() {
            Ok(original) => copy(&original, &path)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => fs::create_dir(&path)?,
            Err(error) => return Err(error),
        }
        Ok(path)
    }
}

/// Follows no link. Entries are created in the order of their names, which decides their inode numbers in a simulation.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let found = from.symlink_metadata()?;
    if found.is_symlink() {
        return symlink(fs::read_link(from)?, to);
    }
    if found.is_dir() {
        fs::create_dir_all(to)?;
        let mut names =
            fs::read_dir(from)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
        names.sort();
        names.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)))?;
    } else {
        fs::copy(from, to)?;
    }
    fs::set_permissions(to, Permissions::from_mode(found.permissions().mode() | 0o200))
}
