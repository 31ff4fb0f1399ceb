//! The logs of the hosts: their limit, and their checksums.
//!
//! The logs of a node are measured after each write, and those of the clients at intervals of virtual time. So they are truncated at the
//! same moment in every run.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use contract::system::EVENT_LOG;
use nemesis::lab::shorten_log;
use processes::cluster::{LogLimit, OUTPUTS};
use procsim::{HostId, Simulation};
use record::store::layout;

use super::hosts::{Hosts, SYSTEM, append_to};

#[derive(Debug)]
pub(super) struct Logs {
    outputs: Vec<Output>,
    /// The directory of the clients' logs, which they can replace with a link.
    clients: PathBuf,
    limit: LogLimit,
}

/// A file to which the programs of a node print.
#[derive(Debug)]
struct Output {
    host: HostId,
    path: PathBuf,
    file: File,
}

impl Logs {
    pub(super) fn open(simulation: &mut Simulation, hosts: &Hosts) -> io::Result<Self> {
        let mut outputs = Vec::new();
        for (host, _) in hosts.nodes() {
            for path in OUTPUTS.map(|name| hosts.home(simulation, host).join(name)) {
                let file = append_to(&path)?;
                simulation.watch_writes(host, &file)?;
                outputs.push(Output { host, path, file });
            }
        }
        let clients = simulation.storage(hosts.clients()).join(SYSTEM).join(layout::CLIENTS);
        Ok(Self { outputs, clients, limit: LogLimit::default() })
    }

    /// Truncates the logs of a `host` that have become too long.
    pub(super) fn limit_host(&mut self, host: HostId) {
        self.limit.limit_nodes(|bytes_max| {
            let outputs = self.outputs.iter().filter(|output| output.host == host);
            outputs
                .filter(|output| shorten_log(&output.file, bytes_max))
                .map(|output| output.path.clone())
                .collect()
        });
    }

    /// The same for all logs, from time to time. A file can also grow without a write.
    pub(super) fn poll(&mut self, now: Duration) {
        let is_due = self.limit.take_turn(now);
        if is_due {
            self.limit_all();
        }
    }

    pub(super) fn limit_all(&mut self) {
        for host in Vec::from_iter(self.outputs.iter().step_by(OUTPUTS.len()).map(|output| output.host)) {
            self.limit_host(host);
        }
        let is_directory = |path: &Path| path.symlink_metadata().is_ok_and(|found| found.is_dir());
        if self.clients.ancestors().take(2).all(is_directory) {
            self.limit.limit_clients(&self.clients);
        }
    }

    /// See [`LogLimit::take_warnings`].
    pub(super) fn take_warnings(&mut self) -> Vec<String> {
        self.limit_all();
        self.limit.take_warnings()
    }
}

/// The checksum of each log of each node, by its path in the directory of a run.
pub(super) fn checksums(simulation: &Simulation, hosts: &Hosts) -> io::Result<BTreeMap<String, String>> {
    let mut checksums = BTreeMap::new();
    for (id, node) in hosts.nodes() {
        for name in OUTPUTS.into_iter().chain([EVENT_LOG]) {
            checksums.insert(format!("{node}/{name}"), checksum(&hosts.home(simulation, id).join(name))?);
        }
    }
    Ok(checksums)
}

fn checksum(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let mut hasher = crc32fast::Hasher::new();
    let mut chunk = vec![0; 64 << 10];
    loop {
        match file.read(&mut chunk)? {
            0 => return Ok(format!("{:08x}", hasher.finalize())),
            length => hasher.update(&chunk[..length]),
        }
    }
}
