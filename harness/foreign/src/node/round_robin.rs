//! Rotates the addresses of a name that several nodes have, as Docker's DNS server does. Most programs connect to the first.
//!
//! Programs read `/etc/hosts` while it is written. So a name with n addresses has 2n - 1 lines, of which n in a row are not comments. A
//! rotation changes only the first byte of some lines, and a torn read still finds a right address.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use contract::Addresses;
use contract::system::NODES_MAX;
use nemesis_policy::safe_open;
use replication::NodeId;

use crate::Manifest;

/// The name of the file in the node's home.
const FILE: &str = "hosts";

const INTERVAL: Duration = Duration::from_millis(230);

/// The hosts file of one node.
#[derive(Debug)]
pub(crate) struct RoundRobin {
    /// The lines with the names that only one node has.
    fixed: String,
    shared: BTreeMap<String, Vec<IpAddr>>,
    turn: usize,
    due: Instant,
}

impl RoundRobin {
    /// `None` unless `node` has an image, and several nodes have one name.
    pub(crate) fn of(manifest: &Manifest, node: NodeId, addresses: &Addresses) -> Option<Self> {
        manifest.service_of(node).image.as_ref()?;
        let layout = manifest.roster(NODES_MAX).layout;
        let mut shared: BTreeMap<String, Vec<IpAddr>> = BTreeMap::new();
        for (other, address) in &addresses.0 {
            layout
                .names(*other)
                .into_iter()
                .for_each(|name| shared.entry(name).or_default().push(address.ip()));
        }
        let own_name = layout.hostname(node);
        shared.retain(|name, owners| 1 < owners.len() && *name != own_name);
        if shared.is_empty() {
            return None;
        }
        let mut fixed = "127.0.0.1 localhost\n".to_owned();
        for (other, address) in &addresses.0 {
            let mut names = layout.names(*other);
            names.retain(|name| !shared.contains_key(name) && (*other == node || *name != own_name));
            fixed += &format!("{} {}\n", address.ip(), names.join(" "));
        }
        // Programs that resolve a name only once get different addresses on different nodes.
        let turn = addresses.0.keys().position(|other| *other == node)?;
        Some(Self { fixed, shared, turn, due: Instant::now() + INTERVAL })
    }

    /// Writes the file to the node's `home`, and returns its path.
    pub(crate) fn create(&self, home: &Path) -> io::Result<PathBuf> {
        fs::write(home.join(FILE), self.text())?;
        Ok(home.join(FILE))
    }

    pub(super) const fn due(&self) -> Instant {
        self.due
    }

    /// Rotates the addresses, if that is due. `records` is the node's home, writable.
    pub(super) fn poll(&mut self, records: &Path) {
        if Instant::now() < self.due {
            return;
        }
        self.due = Instant::now() + INTERVAL;
        self.turn += 1;
        // Without a free file descriptor, the order stays until the next turn.
        let file = safe_open::open_with(&records.join(FILE), OpenOptions::new().write(true));
        drop(file.and_then(|file| file.write_all_at(self.text().as_bytes(), 0)));
    }

    fn text(&self) -> String {
        let mut text = self.fixed.clone();
        for (name, addresses) in &self.shared {
            let first = self.turn % addresses.len();
            for (line, address) in addresses.iter().cycle().take(2 * addresses.len() - 1).enumerate() {
                let start = if (first..first + addresses.len()).contains(&line) { '\n' } else { '#' };
                text += &format!("{start}{address} {name}\n");
            }
        }
        text
    }
}
