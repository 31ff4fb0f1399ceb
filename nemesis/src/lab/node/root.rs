//! Mounts the root directory of a node that runs an image: an overlay of the image and the node's own changes, with its volumes.
//!
//! The root is part of the node's view, at [`ROOT`]. The node's first program stays outside, and starts the others inside.

use std::ffi::OsString;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use nemesis_policy::in_root::resolve;
use nemesis_policy::node_files::{Access, ROOT, Root, RootMount, Source, Users};
use nix::mount::{MsFlags, mount};

use super::mounts::{Depth, bind, cover, open, set_writable};
use super::private_mount::{PROC_DESCRIPTOR, pass_mount_fd};
use crate::lab::error::named;

/// The capacity of a node's writable layer.
const LAYER_BYTES_MAX: u64 = 4 << 30;

/// The directories of a root, opened before other mounts hide them.
pub(super) struct OpenRoot<'a> {
    root: &'a Root,
    image: File,
    layer: File,
    /// Of each mount that has its source on the machine.
    sources: Vec<Option<File>>,
}

/// Mounts the tmpfs that holds the writable layer of `root` until the calling process ends. The file system of a run's directory may
/// lack what overlayfs needs.
pub fn mount_layer(root: &Root) -> io::Result<()> {
    let options = format!("size={LAYER_BYTES_MAX},mode=0755");
    fs::create_dir_all(&root.layer)?;
    mount(Some("tmpfs"), &root.layer, Some("tmpfs"), MsFlags::MS_NOSUID | MsFlags::MS_NODEV, Some(&*options))
        .map_err(|errno| io::Error::other(format!("an image needs user and mount namespaces: {errno}")))
}

impl<'a> OpenRoot<'a> {
    /// `program` is the node's first one.
    pub(super) fn new(root: &'a Root, program: &mut Command) -> io::Result<Self> {
        if root.users != Users::Simulated {
            pass_mount_fd(Path::new("/proc"), PROC_DESCRIPTOR, program)?;
        }
        let source = |mount: &RootMount| match &mount.source {
            Source::ReadOnly(path) | Source::Writable(path) => open(path).map(Some),
            Source::OfNode(_) | Source::Tmpfs => Ok(None),
        };
        let sources = root.mounts.iter().map(source).collect::<io::Result<_>>()?;
        Ok(Self { root, image: open(&root.image)?, layer: open(&root.layer)?, sources })
    }

    /// While the layer is still writable.
    pub(super) fn mount_overlay(&self) -> io::Result<()> {
        let [image, layer] =
            [&self.image, &self.layer].map(|file| format!("/proc/self/fd/{}", file.as_raw_fd()));
        let [upper, work] = Root::LAYER_DIRECTORIES.map(|name| format!("{layer}/{name}"));
        for directory in [ROOT, &upper, &work].map(Path::new).into_iter().filter(|path| !path.exists()) {
            create_directory(directory)?;
        }
        // Without `userxattr`, removed directories of the image would reappear.
        let options = format!("lowerdir={image},upperdir={upper},workdir={work},userxattr,xino=off");
        mount(
            Some("overlay"),
            ROOT,
            Some("overlay"),
            MsFlags::MS_NOSUID | MsFlags::MS_NODEV,
            Some(&*options),
        )
        .map_err(|errno| io::Error::other(format!("cannot mount its image with overlayfs: {errno}")))?;
        // The kernel creates it without permissions, and a snapshot must read it.
        fs::set_permissions(format!("{work}/work"), Permissions::from_mode(0o700))
    }

    /// After the rest of the view has become read-only, so that no link in the root can lead a write to the machine's files.
    pub(super) fn mount_contents(&self) -> io::Result<()> {
        set_writable(Path::new(ROOT), Depth::Mount, Access::Writable)?;
        for (mount, source) in self.root.mounts.iter().zip(&self.sources) {
            mount_one(mount, source.as_ref()).map_err(|error| {
                io::Error::other(format!("cannot mount {} in its image: {error}", mount.target.display()))
            })?;
        }
        Ok(())
    }
}

fn mount_one(mount: &RootMount, opened: Option<&File>) -> io::Result<()> {
    let target = resolve(Path::new(ROOT), &mount.target)?;
    let access = match &mount.source {
        Source::Tmpfs => return create_directory(&target).and_then(|()| cover(&target)),
        Source::OfNode(path) => return bind_at(&open(path)?, &target),
        Source::ReadOnly(_) => Access::ReadOnly,
        Source::Writable(_) => Access::Writable,
    };
    bind_at(opened.expect("the sources on the machine are open"), &target)?;
    set_writable(&target, Depth::Mount, access)
}

fn bind_at(source: &File, target: &Path) -> io::Result<()> {
    if source.metadata()?.is_dir() {
        create_directory(target)?;
    } else if !target.exists() {
        target.parent().map_or(Ok(()), create_directory)?;
        File::create_new(target)?;
    }
    bind(source, target)
}

fn create_directory(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path).map_err(named(path))
}

/// The root as arguments of the supervisor.
pub(super) fn to_arguments(root: &Root) -> Vec<OsString> {
    let users = match root.users {
        Users::Fixed => "fixed",
        Users::Emulated => "emulated",
        Users::Simulated => "simulated",
    };
    let count = root.mounts.len().to_string();
    let mut arguments = vec![(&root.image).into(), (&root.layer).into(), users.into(), count.into()];
    for RootMount { target, source } in &root.mounts {
        let (kind, path) = match source {
            Source::ReadOnly(path) => ("ro", path.as_path()),
            Source::Writable(path) => ("rw", path.as_path()),
            Source::OfNode(path) => ("node", path.as_path()),
            Source::Tmpfs => ("tmpfs", Path::new("")),
        };
        arguments.extend([kind.into(), target.into(), path.into()]);
    }
    arguments
}

/// Reads [`to_arguments`], and returns the arguments that follow.
pub(super) fn of_arguments(arguments: &[OsString]) -> Option<(Root, &[OsString])> {
    let ([image, layer, users, count], rest) = arguments.split_first_chunk()?;
    let users = match users.to_str()? {
        "fixed" => Users::Fixed,
        "emulated" => Users::Emulated,
        _ => Users::Simulated,
    };
    let (mounts, rest) = rest.split_at_checked(3 * count.to_str()?.parse::<usize>().ok()?)?;
    let mount = |[kind, target, path]: &[OsString; 3]| RootMount {
        target: PathBuf::from(target),
        source: match kind.to_str() {
            Some("ro") => Source::ReadOnly(path.into()),
            Some("rw") => Source::Writable(path.into()),
            Some("node") => Source::OfNode(path.into()),
            _ => Source::Tmpfs,
        },
    };
    let mounts = mounts.as_chunks().0.iter().map(mount).collect();
    Some((Root { image: image.into(), layer: layer.into(), users, mounts }, rest))
}
