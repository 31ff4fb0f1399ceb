//! The namespaces of a host that outlive its programs: its user, its name, an empty network, and a tmpfs as its storage.
//!
//! A fresh tmpfs numbers its inodes and lists its directories in the same way every time, which the machine's file systems do not.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{getegid, geteuid, sethostname};
use rustix::net::{AddressFamily, SocketType, netlink, socket};
use rustix::process::{PidfdGetfdFlags, pidfd_getfd};

use crate::host::open_pidfd;
use crate::launch::reap;
use crate::software::Software;
use crate::sys;

/// Where [`Program::prepare`](crate::Program::prepare) finds the storage of its host.
pub const STORAGE: &str = "/dev/shm";

/// Where it finds a second tmpfs, if the host has an image. overlayfs creates files of its own there, which would change the inode numbers
/// of the storage.
pub const LAYER: &str = "/dev/shm/layer";

/// The name of another tmpfs in the storage, for the `/tmp` and `/dev/shm` of a host that runs programs of the machine. It must be a
/// device of its own: MariaDB does not sync a log that is on the device of `/dev/shm`.
pub const MEMORY: &str = "in-memory";

/// The capacity of each host's storage.
pub(crate) const STORAGE_BYTES: u64 = 4 << 30;

/// Programs never run as root. Root becomes this user, `nobody`; all other users keep their ids if they run programs of the machine.
const NOBODY: u32 = 65_534;

/// In the order in which they must be entered.
const KINDS: [(&str, CloneFlags); 4] = [
    ("user", CloneFlags::CLONE_NEWUSER),
    ("net", CloneFlags::CLONE_NEWNET),
    ("uts", CloneFlags::CLONE_NEWUTS),
    ("mnt", CloneFlags::CLONE_NEWNS),
];

#[derive(Debug)]
pub(crate) struct Namespaces {
    pub(crate) software: Software,
    handles: Vec<File>,
    storage: File,
    /// A netlink socket that lists the Unix sockets, if the kernel has that protocol.
    diagnostics: Option<OwnedFd>,
}

impl Namespaces {
    /// A child process creates them, and ends once they are open here.
    pub(crate) fn create(name: &str, address: Ipv4Addr, software: Software) -> io::Result<Self> {
        let (mut errors, mut error_writer) = io::pipe()?;
        let (mut release_reader, release) = io::pipe()?;
        let child = sys::fork(|| {
            sys::close_all_but(&[error_writer.as_raw_fd(), release_reader.as_raw_fd()]);
            if let Err(error) = set_up(name, address, software) {
                let _ = write!(error_writer, "{error}");
            }
            // It gets the lowest number.
            let _diagnostics = socket(AddressFamily::NETLINK, SocketType::RAW, Some(netlink::SOCK_DIAG));
            sys::close_all_but(&[libc::STDIN_FILENO, release_reader.as_raw_fd()]);
            i32::from(release_reader.read(&mut [0]).is_err())
        })?;
        drop(error_writer);
        let mut error = String::new();
        let opened = errors.read_to_string(&mut error).and_then(|_| {
            if !error.is_empty() {
                return Err(io::Error::other(format!("cannot create the namespaces of a host: {error}")));
            }
            let open = |(kind, _)| File::open(format!("/proc/{child}/ns/{kind}"));
            let handles = KINDS.into_iter().map(open).collect::<io::Result<_>>()?;
            let diagnostics =
                pidfd_getfd(open_pidfd(child)?, libc::STDIN_FILENO, PidfdGetfdFlags::empty()).ok();
            Ok(Self {
                software,
                handles,
                storage: File::open(format!("/proc/{child}/root{STORAGE}"))?,
                diagnostics,
            })
        });
        drop(release);
        reap(child);
        opened
    }

    /// Moves the calling process into them. It must have only one thread.
    pub(crate) fn enter(&self) -> io::Result<()> {
        for (handle, (_, kind)) in self.handles.iter().zip(KINDS) {
            setns(handle, kind)?;
        }
        Ok(())
    }

    /// Replaces the address that programs find on their interface. Only a process inside the namespaces may do that.
    pub(crate) fn set_address(&self, address: Ipv4Addr) -> io::Result<()> {
        let (mut errors, mut error_writer) = io::pipe()?;
        let child = sys::fork(|| {
            let result = self.enter().and_then(|()| {
                sys::configure_loopback(socket(AddressFamily::INET, SocketType::DGRAM, None)?, address)
            });
            result.map_or_else(|error| i32::from(write!(error_writer, "{error}").is_ok()), |()| 0)
        })?;
        drop(error_writer);
        let error = io::read_to_string(&mut errors);
        reap(child);
        match error?.as_str() {
            "" => Ok(()),
            error => Err(io::Error::other(format!("cannot change the address of a host: {error}"))),
        }
    }

    /// The descriptor of the storage must refer to that of `copy` already. It stays, because its number is part of paths.
    pub(crate) fn replace_with(&mut self, copy: Self) {
        self.handles = copy.handles;
        self.diagnostics = copy.diagnostics;
    }

    pub(crate) fn socket_diagnostics(&self) -> io::Result<&OwnedFd> {
        self.diagnostics.as_ref().ok_or_else(|| io::Error::other("the kernel does not list its sockets"))
    }

    pub(crate) fn open_storage(&self) -> io::Result<OwnedFd> {
        Ok(self.storage.try_clone()?.into())
    }

    pub(crate) fn open_layer(&self) -> io::Result<OwnedFd> {
        let name = Path::new(LAYER).strip_prefix(STORAGE).expect("it lies in the storage");
        Ok(File::open(self.storage().join(name))?.into())
    }

    /// `None` if the host has no [`MEMORY`].
    pub(crate) fn open_memory(&self) -> io::Result<Option<OwnedFd>> {
        if self.software != Software::Machine {
            return Ok(None);
        }
        Ok(Some(File::open(self.storage().join(MEMORY))?.into()))
    }

    /// The devices whose files outlive the host's programs.
    pub(crate) fn lasting_devices(&self) -> io::Result<Vec<u64>> {
        let mut devices = vec![self.storage_device()?];
        if let Some(memory) = self.open_memory()? {
            devices.push(File::from(memory).metadata()?.dev());
        }
        Ok(devices)
    }

    pub(crate) fn storage_device(&self) -> io::Result<u64> {
        Ok(self.storage.metadata()?.dev())
    }

    /// A path of the storage that only this process can use.
    pub(crate) fn storage(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.storage.as_raw_fd()).into()
    }
}

fn set_up(name: &str, address: Ipv4Addr, software: Software) -> io::Result<()> {
    let user = geteuid().as_raw();
    let group = getegid().as_raw();
    let map =
        |id: u32| format!("{} {id} 1", if id == 0 || software != Software::Machine { NOBODY } else { id });
    unshare(KINDS.into_iter().map(|(_, kind)| kind).collect())?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", map(user))?;
    fs::write("/proc/self/gid_map", map(group))?;
    sethostname(name)?;
    // No packet ever uses the interface. It is for programs that list their addresses.
    sys::configure_loopback(socket(AddressFamily::INET, SocketType::DGRAM, None)?, address)?;
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
    let options = format!("size={STORAGE_BYTES},mode=0755");
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("tmpfs"), STORAGE, Some("tmpfs"), flags, Some(&*options))?;
    if software.root().is_some() {
        fs::create_dir(LAYER)?;
        mount(Some("tmpfs"), LAYER, Some("tmpfs"), flags, Some(&*options))?;
    }
    if software == Software::Machine {
        let memory = Path::new(STORAGE).join(MEMORY);
        fs::create_dir(&memory)?;
        mount(Some("tmpfs"), &memory, Some("tmpfs"), flags, Some(&*options))?;
    }
    Ok(())
}
