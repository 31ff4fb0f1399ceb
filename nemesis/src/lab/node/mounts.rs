//! A node's view of the machine's files: it can read all that are not hidden, and write only to its own directories.
//!
//! A third-party server may write anywhere, and often runs as root. Here it has its own `/tmp`, `/var/tmp`, `/run`, `/dev` and `/dev/shm`;
//! every other directory is read-only, except those the node was given. The node cannot undo this: it has neither the capability to mount
//! nor access to the files of processes that have another view.

use std::ffi::{CString, OsStr, OsString};
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use caps::{CapSet, Capability};
use nemesis_policy::node_files::{Access, Directory, Files, IN_MEMORY};
use nix::fcntl::{self, OFlag};
use nix::mount::{MsFlags, mount};
use nix::sys::stat::Mode;

use super::private_mount::{DESCRIPTOR, pass_mount_fd};
use super::root::{self, OpenRoot};
use crate::lab::confinement::landlock;
use crate::lab::error::named;

/// Directories that are private in every isolated node. They are empty at each start, unless it is given a temporary directory there.
pub(in crate::lab) const FRESH: [&str; 4] = ["/tmp", "/var/tmp", "/run", "/dev"];

/// The devices that it may use.
pub(in crate::lab) const DEVICES: [&str; 6] = ["null", "zero", "full", "random", "urandom", "tty"];

/// What is mounted over a hidden directory.
const EMPTY: &str = "/dev/.empty";

/// Links that programs expect in `/dev`.
const DEVICE_LINKS: [(&str, &str); 4] = [
    ("fd", "/proc/self/fd"),
    ("stdin", "/proc/self/fd/0"),
    ("stdout", "/proc/self/fd/1"),
    ("stderr", "/proc/self/fd/2"),
];

/// Puts [`Files`] into effect for a process.
pub trait FileView: Sized {
    /// The view as arguments of the supervisor: the number of directories, then the directories.
    fn to_arguments(&self) -> Vec<OsString>;

    /// Reads [`Self::to_arguments`], and returns the arguments that follow.
    fn of_arguments(arguments: &[OsString]) -> Option<(Self, &[OsString])>;

    /// Whether the first program has a directory that it alone can write to.
    fn has_supervisor_only(&self) -> bool;

    /// Gives this view to the calling thread, which has no mount namespace, and starts `program` next. Every directory must already be at
    /// its path.
    fn apply_without_mounts(&self, program: &mut Command) -> io::Result<()>;

    /// Gives this view to the calling process, which must have its own mount namespace, and starts `program` next. The programs it starts
    /// cannot change the view.
    fn apply(&self, program: &mut Command) -> io::Result<()>;
}

impl FileView for Files {
    fn to_arguments(&self) -> Vec<OsString> {
        let Some(directories) = self.directories() else { return vec!["shared".into()] };
        let mut arguments = Vec::new();
        if let Some(root) = self.root() {
            arguments.push("root".into());
            arguments.extend(root::to_arguments(root));
        }
        arguments.push(directories.len().to_string().into());
        for Directory { path, source, access } in directories {
            let access = match access {
                Access::ReadOnly => "ro",
                Access::Writable => "rw",
                Access::SupervisorOnly => "first",
                Access::Temporary => "tmp",
                Access::Hidden => "hidden",
            };
            arguments.extend([access.into(), path.into(), source.into()]);
        }
        arguments
    }

    fn of_arguments(arguments: &[OsString]) -> Option<(Self, &[OsString])> {
        let (first, rest) = arguments.split_first()?;
        if first == "shared" {
            return Some((Self::Shared, rest));
        }
        if first == "root" {
            let (root, rest) = root::of_arguments(rest)?;
            let (files, rest) = Self::of_arguments(rest)?;
            return Some((Self::WithRoot(files.directories()?.to_vec(), root), rest));
        }
        let count: usize = first.to_str()?.parse().ok()?;
        let (directories, rest) = rest.split_at_checked(3 * count)?;
        let directory = |words: &[OsString]| Directory {
            access: match words[0].to_str() {
                Some("rw") => Access::Writable,
                Some("first") => Access::SupervisorOnly,
                Some("tmp") => Access::Temporary,
                Some("hidden") => Access::Hidden,
                _ => Access::ReadOnly,
            },
            path: PathBuf::from(&words[1]),
            source: PathBuf::from(&words[2]),
        };
        Some((Self::Isolated(directories.chunks_exact(3).map(directory).collect()), rest))
    }

    fn has_supervisor_only(&self) -> bool {
        let Some(directories) = self.directories() else { return false };
        directories.iter().any(|directory| directory.access == Access::SupervisorOnly)
    }

    fn apply_without_mounts(&self, program: &mut Command) -> io::Result<()> {
        let Some(directories) = self.directories() else { return Ok(()) };
        if self.root().is_some() {
            return Err(io::Error::other("an image needs user namespaces"));
        }
        let moved = directories.iter().find(|it| it.path != it.source && it.access != Access::Temporary);
        if let Some(Directory { path, .. }) = moved {
            return Err(named(path)(io::Error::other(
                "a private directory at this path needs user namespaces",
            )));
        }
        let own_tmp =
            directories.iter().find(|it| it.access == Access::Temporary && it.path == Path::new("/tmp"));
        let scratch = own_tmp.map_or_else(|| Path::new(IN_MEMORY).join("tmp"), |tmp| tmp.source.clone());
        program.envs(landlock::restrict(self, &std::path::absolute(scratch)?, landlock::Network::OfLab)?.0);
        Ok(())
    }

    fn apply(&self, program: &mut Command) -> io::Result<()> {
        let Some(directories) = self.directories() else { return Ok(()) };
        let (hidden, directories): (Vec<&Directory>, Vec<&Directory>) =
            directories.iter().partition(|mount| mount.access == Access::Hidden);
        for mount in directories.iter().filter(|mount| mount.access == Access::SupervisorOnly) {
            pass_mount_fd(&mount.source, DESCRIPTOR, program)?;
        }
        let root = self.root().map(|root| OpenRoot::new(root, program)).transpose()?;
        let directory = std::env::current_dir()?;
        let temporary = || directories.iter().filter(|mount| mount.access == Access::Temporary);
        for mount in temporary().filter(|mount| !mount.source.exists()) {
            create_for_all_users(&mount.source)?;
        }
        // Opened first, because the next steps may mount over these directories.
        let sources: Vec<File> =
            directories.iter().map(|mount| open(&mount.source)).collect::<io::Result<_>>()?;
        // A container may lack some devices.
        let devices = DEVICES.iter().map(|name| Path::new("/dev").join(name)).filter(|path| path.exists());
        let devices: Vec<(PathBuf, File)> =
            devices.map(|path| Ok((path.clone(), open(&path)?))).collect::<io::Result<_>>()?;
        for path in FRESH.map(Path::new).into_iter().filter(|path| temporary().all(|it| it.path != *path)) {
            cover(path)?;
        }
        for (path, device) in &devices {
            File::create(path)?;
            bind(device, path)?;
        }
        for (name, target) in DEVICE_LINKS {
            symlink(target, Path::new("/dev").join(name))?;
        }
        // The server may run as another user, and needs it for semaphores.
        create_for_all_users(Path::new("/dev/shm"))?;
        for (mount, source) in directories.iter().zip(&sources) {
            make_directory(&mount.path)?;
            bind(source, &mount.path)?;
        }
        hide(&hidden)?;
        root.iter().try_for_each(OpenRoot::mount_overlay)?;
        set_writable(Path::new("/"), Depth::Tree, Access::ReadOnly)?;
        let is_of_machine = |path: &Path| {
            directories.iter().any(|mount| mount.access == Access::ReadOnly && mount.path == path)
        };
        let fresh = FRESH.map(Path::new).into_iter().filter(|path| !is_of_machine(path));
        for path in fresh.chain(temporary().map(|mount| mount.path.as_path())) {
            set_writable(path, Depth::Mount, Access::Writable)?;
        }
        // A disk may be mounted in the node's directory.
        for mount in directories.iter().filter(|mount| mount.access == Access::Writable) {
            set_writable(&mount.path, Depth::Tree, Access::Writable)?;
        }
        root.iter().try_for_each(OpenRoot::mount_contents)?;
        for capability in [Capability::CAP_SYS_ADMIN, Capability::CAP_SYS_PTRACE] {
            caps::drop(None, CapSet::Bounding, capability).map_err(io::Error::other)?;
        }
        // The old working directory still belongs to the old view.
        std::env::set_current_dir(directory)
    }
}

/// Mounts an empty directory or `/dev/null` over each of the `hidden` paths that exists.
fn hide(hidden: &[&Directory]) -> io::Result<()> {
    if hidden.is_empty() {
        return Ok(());
    }
    fs::create_dir_all(EMPTY)?;
    let empty = open(EMPTY.as_ref())?;
    let null = open("/dev/null".as_ref())?;
    for Directory { path, .. } in hidden {
        let Ok(found) = path.metadata() else { continue };
        match bind(if found.is_dir() { &empty } else { &null }, path) {
            // A socket may be removed at any moment.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            bound => bound?,
        }
    }
    Ok(())
}

/// Creates a directory with the permissions of `/tmp`.
pub fn create_for_all_users(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path).map_err(named(path))?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o1777))
}

/// Opens a path only to bind-mount it elsewhere.
pub(super) fn open(path: &Path) -> io::Result<File> {
    let opened = fcntl::open(path, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty());
    opened.map(File::from).map_err(|errno| named(path)(errno.into()))
}

/// Mounts an empty tmpfs over a directory.
pub(super) fn cover(path: &Path) -> io::Result<()> {
    if !path.is_dir() {
        return Ok(());
    }
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    // In a sticky directory, Linux refuses `O_CREAT` on another user's device, and so `> /dev/null`.
    let options = if path == Path::new("/dev") { "mode=755" } else { "mode=1777" };
    mount(Some("tmpfs"), path, Some("tmpfs"), flags, Some(options)).map_err(|error| named(path)(error.into()))
}

pub(super) fn bind(source: &File, path: &Path) -> io::Result<()> {
    let source = format!("/proc/self/fd/{}", source.as_raw_fd());
    let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
    mount(Some(OsStr::new(&source)), path, None::<&str>, flags, None::<&str>)
        .map_err(|error| named(path)(error.into()))
}

/// Makes a directory as a mount point. This writes only within the node's own directories.
fn make_directory(path: &Path) -> io::Result<()> {
    if path.exists() {
        return Ok(());
    }
    if let Some(fresh) = FRESH.iter().find(|fresh| path.starts_with(fresh)) {
        // An earlier program of the node may have left it there.
        if let Some(link) =
            path.ancestors().take_while(|above| *above != Path::new(fresh)).find(|above| above.is_symlink())
        {
            return Err(named(link)(io::Error::other("a link is in the way of a mount point")));
        }
        return fs::create_dir_all(path).map_err(named(path));
    }
    Err(named(path)(io::Error::new(io::ErrorKind::NotFound, "there is no such directory on this machine")))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    /// One mount.
    Mount,
    /// A mount and all below it.
    Tree,
}

pub(super) fn set_writable(path: &Path, depth: Depth, access: Access) -> io::Result<()> {
    if !path.exists() {
        return Ok(());
    }
    let name = CString::new(path.as_os_str().as_bytes())?;
    let (set, clear) = match access {
        Access::ReadOnly | Access::SupervisorOnly | Access::Hidden => (libc::MOUNT_ATTR_RDONLY, 0),
        Access::Writable | Access::Temporary => (0, libc::MOUNT_ATTR_RDONLY),
    };
    let attributes = libc::mount_attr { attr_set: set, attr_clr: clear, propagation: 0, userns_fd: 0 };
    let flags = match depth {
        Depth::Mount => 0,
        Depth::Tree => libc::AT_RECURSIVE,
    };
    // SAFETY: both pointers are valid for the call, and the size is that of the structure.
    let done = unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            name.as_ptr(),
            flags,
            std::ptr::from_ref(&attributes),
            size_of::<libc::mount_attr>(),
        )
    };
    if done == 0 { Ok(()) } else { Err(named(path)(io::Error::last_os_error())) }
}

/// The kernel cannot isolate the files of a node.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("it needs Linux 5.12 or later, for mount_setattr(2), and this is {release}")]
pub struct KernelTooOld {
    release: String,
}

/// Checks that this machine can isolate the files of a node. Linux can since version 5.12.
pub fn can_isolate() -> Result<(), KernelTooOld> {
    // SAFETY: with a size of 0 the kernel reads nothing. It refuses the call, unless it does not know it at all.
    unsafe {
        libc::syscall(libc::SYS_mount_setattr, -1, std::ptr::null::<u8>(), 0, std::ptr::null::<u8>(), 0)
    };
    if io::Error::last_os_error().raw_os_error() != Some(libc::ENOSYS) {
        return Ok(());
    }
    let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    Err(KernelTooOld { release: release.trim().to_owned() })
}

#[cfg(test)]
mod tests {
    use nemesis_policy::node_files::{Root, RootMount, Source, Users};

    use super::*;

    #[test]
    fn a_view_passes_through_arguments() {
        let directory = Directory { path: "/a".into(), source: "/b c".into(), access: Access::Writable };
        let with = |access| Directory { path: "/d".into(), source: "/d".into(), access };
        let all = vec![
            directory,
            with(Access::ReadOnly),
            with(Access::SupervisorOnly),
            with(Access::Temporary),
            with(Access::Hidden),
        ];
        let sources = [
            Source::ReadOnly("/e".into()),
            Source::Writable("/f".into()),
            Source::OfNode("/g".into()),
            Source::Tmpfs,
        ];
        let mounts = sources.map(|source| RootMount { target: "/t".into(), source }).to_vec();
        let root = Root { image: "/i".into(), layer: "/l".into(), users: Users::Emulated, mounts };
        let with_root = Files::WithRoot(all.clone(), root);
        for files in [Files::Shared, Files::Isolated(Vec::new()), Files::Isolated(all), with_root] {
            let mut arguments = files.to_arguments();
            arguments.push("program".into());
            let (read, rest) = Files::of_arguments(&arguments).expect("they are well formed");
            assert_eq!((read, rest), (files, &[OsString::from("program")][..]));
        }
        assert_eq!(Files::of_arguments(&["2".into(), "rw".into()]), None);
    }
}
