//! Copies files from the storage of the hosts to the directory of a run, where a real run would have left them.
//!
//! Programs have written them, so symbolic links are copied and never followed.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use contract::system::{HOSTS_FILE, SHARED_VOLUMES};
use nemesis_policy::node_files::IN_MEMORY;
use processes::interrupt::continue_unless;
use procsim::Simulation;
use record::store::layout::{CLIENTS, ON_DISK};
use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

use super::hosts::{Hosts, SYSTEM};

const CHUNK_BYTES: usize = 64 << 10;

/// Without setuid and setgid, which would give a program of the system the rights of the user.
const PERMISSION_BITS: u32 = 0o1777;

/// Logs have a limit, and are wanted after an interruption too.
pub(super) fn logs(simulation: &Simulation, hosts: &Hosts, run: &Path) -> io::Result<()> {
    let copy = |from: &Path, to: &Path| copy(from, to, &AtomicBool::new(false));
    for (id, node) in hosts.nodes() {
        let to = run.join(node.as_str());
        fs::create_dir_all(&to)?;
        for entry in fs::read_dir(hosts.home(simulation, id))? {
            let entry = entry?;
            if entry.file_name() != IN_MEMORY && !ON_DISK.iter().any(|data| entry.file_name() == *data) {
                copy(&entry.path(), &to.join(entry.file_name()))?;
            }
        }
    }
    let clients = simulation.storage(hosts.clients());
    if clients.join(SYSTEM).symlink_metadata().is_ok_and(|system| system.is_dir()) {
        copy(&clients.join(SYSTEM).join(CLIENTS), &run.join(SYSTEM).join(CLIENTS))?;
    }
    // The clients could have changed their own copy.
    let (first, _) = hosts.nodes().next().expect("a cluster has a node");
    copy(&simulation.storage(first).join(HOSTS_FILE), &run.join(HOSTS_FILE))
}

pub(super) fn data(
    simulation: &Simulation,
    hosts: &Hosts,
    run: &Path,
    interrupted: &AtomicBool,
) -> io::Result<()> {
    for (id, node) in hosts.nodes() {
        for name in ON_DISK {
            copy(&hosts.home(simulation, id).join(name), &run.join(node.as_str()).join(name), interrupted)?;
        }
    }
    hosts
        .shared_volumes
        .iter()
        .try_for_each(|shared| copy(shared.path(), &run.join(SHARED_VOLUMES), interrupted))
}

/// Copies a tree with its modes and hard links. Does nothing if `from` does not exist, or is a pipe or a socket.
pub(super) fn copy(from: &Path, to: &Path, interrupted: &AtomicBool) -> io::Result<()> {
    TreeCopy { interrupted, linked: BTreeMap::new() }.copy(from, to)
}

struct TreeCopy<'a> {
    interrupted: &'a AtomicBool,
    /// The first copy of each file that has several names, by its device and inode.
    linked: BTreeMap<(u64, u64), PathBuf>,
}

impl TreeCopy<'_> {
    fn copy(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        continue_unless(self.interrupted)?;
        let found = match from.symlink_metadata() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            metadata => metadata?,
        };
        let mode = found.mode() & PERMISSION_BITS;
        if found.is_symlink() {
            symlink(fs::read_link(from)?, to)
        } else if found.is_dir() {
            fs::create_dir_all(to)?;
            for entry in fs::read_dir(from)? {
                let entry = entry?;
                self.copy(&entry.path(), &to.join(entry.file_name()))?;
            }
            // Its owner must be able to remove the run.
            fs::set_permissions(to, Permissions::from_mode(mode | 0o700))
        } else if !found.is_file() {
            Ok(())
        } else if let Some(first) = self.linked.get(&(found.dev(), found.ino())) {
            fs::hard_link(first, to)
        } else {
            if 1 < found.nlink() {
                self.linked.insert((found.dev(), found.ino()), to.to_owned());
            }
            let copy = File::create_new(to)?;
            copy.set_permissions(Permissions::from_mode(mode))?;
            copy_sparse(&File::open(from)?, &copy, self.interrupted)
        }
    }
}

/// Databases preallocate large logs that stay nearly empty, and may have holes of terabytes.
fn copy_sparse(from: &File, to: &File, interrupted: &AtomicBool) -> io::Result<()> {
    let zeros = vec![0; CHUNK_BYTES];
    let mut chunk = zeros.clone();
    let mut offset = 0;
    loop {
        continue_unless(interrupted)?;
        offset = match seek(from, SeekFrom::Data(offset)) {
            Err(Errno::NXIO) => break,
            data => data?,
        };
        let length = from.read_at(&mut chunk, offset)?;
        if length == 0 {
            break;
        }
        if chunk[..length] != zeros[..length] {
            to.write_all_at(&chunk[..length], offset)?;
        }
        offset += length as u64;
    }
    to.set_len(from.metadata()?.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_holes_of_a_file_are_not_read() {
        let [from, to] = [(); 2].map(|()| tempfile::tempfile().unwrap());
        from.write_all_at(b"middle", 1 << 40).unwrap();
        from.set_len(2 << 40).unwrap();
        copy_sparse(&from, &to, &AtomicBool::new(false)).unwrap();
        let mut bytes = [0; 6];
        to.read_exact_at(&mut bytes, 1 << 40).unwrap();
        assert_eq!((&bytes, to.metadata().unwrap().len()), (b"middle", 2 << 40));
    }

    #[test]
    fn modes_and_hard_links_are_kept() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::create_dir_all(path("from/db")).unwrap();
        for (name, mode) in [("from/db/key", 0o600), ("from/hook", 0o4755)] {
            File::create(path(name)).unwrap().set_permissions(Permissions::from_mode(mode)).unwrap();
        }
        fs::set_permissions(path("from/db"), Permissions::from_mode(0o700)).unwrap();
        fs::hard_link(path("from/hook"), path("from/db/alias")).unwrap();
        copy(&path("from"), &path("to"), &AtomicBool::new(false)).unwrap();
        let [db, key, hook, alias] =
            ["to/db", "to/db/key", "to/hook", "to/db/alias"].map(|name| path(name).metadata().unwrap());
        assert_eq!([&db, &key, &hook].map(|found| found.mode() & 0o7777), [0o700, 0o600, 0o755]);
        assert_eq!((key.nlink(), hook.nlink(), hook.ino()), (1, 2, alias.ino()));
    }

    #[test]
    fn an_interruption_ends_a_copy() {
        let [from, to] = [(); 2].map(|()| tempfile::tempfile().unwrap());
        from.write_all_at(b"data", 0).unwrap();
        let error = copy_sparse(&from, &to, &AtomicBool::new(true)).unwrap_err();
        assert_eq!((error.kind(), to.metadata().unwrap().len()), (io::ErrorKind::Interrupted, 0));
    }
}
