//! Who is at the other end of a connection over loopback, and which files that user gets.

use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use procfs_core::net::TcpNetEntries;
use procfs_core::{ExplicitSystemInfo, FromReadSI};
use rustix::process::geteuid;

const READABLE_BY_ALL: u32 = 0o004;
const SEARCHABLE_BY_ALL: u32 = 0o001;

/// Of these, the table of sockets needs only the byte order.
const SYSTEM: ExplicitSystemInfo = ExplicitSystemInfo {
    boot_time_secs: 0,
    ticks_per_second: 0,
    page_size: 0,
    is_little_endian: cfg!(target_endian = "little"),
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Visitor {
    /// The user who serves, or root.
    Owner,
    OtherUser,
    /// The kernel does not say, as on macOS.
    Unknown,
}

impl Visitor {
    /// The owner of the socket at `peer` that is connected to `local`.
    pub(super) fn of(peer: SocketAddr, local: SocketAddr) -> Self {
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| TcpNetEntries::from_file(path, &SYSTEM));
        let mut sockets = tables.into_iter().flatten().flat_map(|table| table.0);
        // A socket that was closed has no inode, and is listed as root's.
        let found = sockets.find(|socket| {
            socket.inode != 0 && is_same(socket.local_address, peer) && is_same(socket.remote_address, local)
        });
        match found {
            Some(socket) if [0, geteuid().as_raw()].contains(&socket.uid) => Self::Owner,
            Some(_) => Self::OtherUser,
            None => Self::Unknown,
        }
    }

    /// Whether the visitor gets the canonical `path` in `store`. The owner may be forwarding the port, so nobody gets a file that is
    /// more private than the store, such as a run's copy of `.env`.
    pub(super) fn may_read(self, path: &Path, store: &Path) -> bool {
        match self {
            Self::Owner => allows(path, READABLE_BY_ALL) || !allows(store, READABLE_BY_ALL),
            Self::OtherUser => false,
            Self::Unknown => {
                allows(path, READABLE_BY_ALL)
                    && path.ancestors().skip(1).all(|directory| allows(directory, SEARCHABLE_BY_ALL))
            }
        }
    }
}

/// A socket of IPv6 may have the mapped form of an IPv4 address.
fn is_same(one: SocketAddr, other: SocketAddr) -> bool {
    one.port() == other.port() && one.ip().to_canonical() == other.ip().to_canonical()
}

fn allows(path: &Path, permission: u32) -> bool {
    path.metadata().is_ok_and(|file| file.mode() & permission != 0)
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn nobody_gets_a_private_file_and_only_the_owner_a_private_store() {
        let store = tempfile::tempdir().unwrap();
        let file = store.path().join(".env");
        fs::write(&file, "").unwrap();
        let readers = |store_mode, file_mode| {
            fs::set_permissions(&store, Permissions::from_mode(store_mode)).unwrap();
            fs::set_permissions(&file, Permissions::from_mode(file_mode)).unwrap();
            [Visitor::Owner, Visitor::OtherUser, Visitor::Unknown].map(|it| it.may_read(&file, store.path()))
        };
        assert_eq!(readers(0o755, 0o600), [false; 3]);
        assert_eq!(readers(0o700, 0o644), [true, false, false]);
        assert_eq!(readers(0o755, 0o644)[..2], [true, false]);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_connection_of_this_process_is_the_owners() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let client = tokio::net::TcpStream::connect(address).await.unwrap();
            let peer = client.local_addr().unwrap();
            assert_eq!(Visitor::of(peer, address), Visitor::Owner);
            drop(client);
            assert_eq!(Visitor::of(peer, address), Visitor::Unknown);
        });
    }
}
