//! Implements [`System`] for a system that a manifest describes.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
#[cfg(feature = "maelstrom")]
use std::sync::OnceLock;
use std::time::Duration;
use std::{fs, io};

use contract::log_checker::LogChecker;
use contract::system::EVENT_LOG;
use contract::{
    Addresses, Clients, ClientsConfig, Delivery, FlawNote, LogObserver, NodeConfig, NodeProgram,
    ProcessSystem, System,
};
#[cfg(feature = "maelstrom")]
use contract::{Framed, MessageTotals};
use histories::Function;
use nemesis::Roster;
use nemesis::lab::{Access, Files, Folder, can_isolate, is_installed, name_hosts};
use replication::NodeId;
use replication::claims::{Claims, FaultKind, Promise, Spares, Survival};

use crate::Package;
use crate::client::{CLIENT_LOGS, ExternalClients, Pool};
use crate::log_checker::ExternalLogChecker;
#[cfg(feature = "maelstrom")]
use crate::maelstrom::{MaelstromClients, Router, console, counter, message};
use crate::manifest::Protocol;
use crate::node::assertions;
use crate::node::output::catch_up;
use crate::observer::{Durability, ExternalObserver, Leadership};

#[doc(hidden)]
pub use crate::compat::in_system::*;

/// Faults that every replicated system is expected to survive. A user who expects less leaves them out of `--nemesis`.
const SURVIVES: &[Survival] = &[
    Survival { fault: FaultKind::Packets, extent: "on any link" },
    Survival { fault: FaultKind::Partition, extent: "of any shape; it serves again when healed" },
    Survival { fault: FaultKind::Pause, extent: "of any nodes, for any time" },
    Survival {
        fault: FaultKind::Kill,
        extent: "of any nodes that start again; of as many as it can spare permanently",
    },
];

/// A system that a manifest describes.
#[derive(Debug)]
pub struct ExternalSystem {
    package: Package,
    claims: Claims,
    /// Connects clients with programs that speak a protocol. Opened when a cluster starts.
    #[cfg(feature = "maelstrom")]
    router: OnceLock<Arc<Router>>,
}

impl ExternalSystem {
    /// The system that `package` describes.
    #[must_use]
    pub fn new(package: Package) -> Self {
        let manifest = &package.manifest;
        let claims = Claims {
            system: "foreign",
            summary: "a system described by a manifest",
            promises: &[Promise::Linearizable, Promise::ExactlyOnce],
            survives: SURVIVES,
            unavailable: &[],
            reads: &[],
            disk: &[],
            servers_min: 1,
            spares: manifest.spares.map_or(Spares::Minority, Spares::Exactly),
            servers_default: manifest.nodes,
            recovers_within: manifest.recovers_within.0,
        };
        Self {
            package,
            claims,
            #[cfg(feature = "maelstrom")]
            router: OnceLock::new(),
        }
    }

    /// A node's view of the machine's files: it can write to its data, its assertions and its private directories. Beside its data lie
    /// logs, which its servers can only read.
    fn files(&self, place: &NodeConfig) -> io::Result<Files> {
        let home = place.data.parent().unwrap_or(&place.data);
        let folder = |path: PathBuf, access| Folder { path: path.clone(), source: path, access };
        let readable = self.package.manifest.readable.iter().cloned().chain([self.folder()]);
        let mut folders: Vec<Folder> = readable.map(|path| folder(path, Access::ReadOnly)).collect();
        folders.push(folder(home.to_owned(), Access::Entrusted));
        folders.push(folder(place.data.clone(), Access::Writable));
        fs::create_dir_all(home.join(assertions::FOLDER))?;
        folders.push(folder(home.join(assertions::FOLDER), Access::Writable));
        for path in &self.package.manifest.private {
            let source = home.join("private").join(path.strip_prefix("/").unwrap_or(path));
            fs::create_dir_all(&source)?;
            folders.push(Folder { path: path.clone(), source, access: Access::Writable });
        }
        Ok(Files::Isolated(folders))
    }

    /// Directory of the manifest. Each run has its own copy.
    fn folder(&self) -> PathBuf {
        self.package.folder.clone().unwrap_or_default()
    }
}

impl System for ExternalSystem {
    fn name(&self) -> &str {
        &self.package.name
    }

    fn summary(&self) -> &str {
        match self.package.manifest.summary.as_str() {
            "" => self.claims.summary,
            summary => summary,
        }
    }

    fn claims(&self) -> &Claims {
        &self.claims
    }

    fn flaws(&self) -> Vec<FlawNote> {
        Vec::new()
    }

    fn offers(&self, f: Function) -> bool {
        match (&self.package.manifest.offers, self.package.manifest.protocol) {
            (Some(offers), _) => offers.contains(&f),
            (None, Some(Protocol::Maelstrom)) => {
                matches!(f, Function::Read | Function::Write | Function::Cas | Function::Txn)
            }
            (None, None) => f != Function::Txn,
        }
    }

    fn delivery(&self) -> Delivery {
        self.package.manifest.delivery
    }

    fn availability(&self) -> Option<f64> {
        self.package.manifest.availability
    }

    fn missing_program(&self) -> Option<String> {
        if let Err(old) = can_isolate() {
            return Some(format!("{} cannot run: {old}", self.name()));
        }
        let missing = self.package.manifest.needs.iter().filter(|(needed, _)| !is_here(needed));
        let problems = missing.map(|(needed, install)| {
            let is_command = needed.contains(' ');
            let problem =
                if is_command { format!("`{needed}` fails") } else { format!("{needed} is not installed") };
            format!("{problem}; {install}")
        });
        let absent = self.package.manifest.readable.iter().filter(|path| !path.exists());
        let absent = absent.map(|path| format!("{} is in `readable`, but does not exist", path.display()));
        let problems: Vec<String> = problems.chain(absent).collect();
        (!problems.is_empty()).then(|| format!("{} cannot run: {}", self.name(), problems.join("; ")))
    }

    fn detector(&self) -> Duration {
        self.package.manifest.detects_within.0
    }

    fn reports_elections(&self) -> bool {
        self.package.manifest.election.is_some()
    }

    fn value_names(&self) -> Vec<&str> {
        self.package.manifest.value_names().into_iter().collect()
    }

    fn roster(&self, nodes: usize) -> Roster {
        let replicas = match self.package.manifest.protocol {
            Some(Protocol::Maelstrom) => self.package.manifest.maelstrom.names_of(nodes),
            None => (1..=nodes).map(NodeId::replica).collect(),
        };
        Roster {
            replicas,
            reserve: Vec::new(),
            services: Vec::new(),
            clients: "clients".parse().expect("the clients' name is a node's name"),
            spares: self.package.manifest.spares_of(nodes),
        }
    }

    fn manifest(&self) -> Option<PathBuf> {
        self.package.path.clone()
    }

    fn is_external(&self) -> bool {
        true
    }

    fn build(&self) -> Option<String> {
        Some(self.package.digest())
    }

    fn commit(&self) -> Option<String> {
        let mut git = Command::new("git");
        git.arg("-C").arg(self.package.folder.as_ref()?);
        git.args(["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"]);
        let message = git.output().ok().filter(|output| output.status.success())?.stdout;
        Some(String::from_utf8_lossy(&message).trim().to_owned()).filter(|commit| !commit.is_empty())
    }

    fn save(&self, folder: &Path) -> io::Result<Option<PathBuf>> {
        self.package.save(folder).map(Some)
    }

    fn as_processes(&self) -> Option<&dyn ProcessSystem> {
        Some(self)
    }
}

impl ProcessSystem for ExternalSystem {
    fn forms_within(&self) -> Duration {
        self.package.manifest.starts_within.0
    }

    /// Makes the names of all nodes resolve, for nodes and clients alike.
    fn prepare(&self, addresses: &Addresses, folder: &Path) -> io::Result<()> {
        let hosts = folder.join("hosts");
        fs::write(&hosts, addresses.hosts_file())?;
        self.prepare_clients(addresses);
        #[cfg(feature = "maelstrom")]
        if let Some(Protocol::Maelstrom) = self.package.manifest.protocol {
            console::follow(&self.package.manifest.maelstrom, addresses, folder);
        }
        name_hosts(&hosts)
    }

    #[cfg(feature = "maelstrom")]
    fn prepare_clients(&self, addresses: &Addresses) {
        if let Some(Protocol::Maelstrom) = self.package.manifest.protocol {
            self.router.get_or_init(|| Router::open(addresses, self.package.manifest.maelstrom.topology));
        }
    }

    fn preempt_one_in(&self) -> Option<NonZeroU32> {
        self.package.manifest.preempt_one_in
    }

    fn node_program(&self, node: NodeId, place: &NodeConfig) -> io::Result<NodeProgram> {
        let manifest = self.package.path.clone().unwrap_or_default();
        let args = place.arguments(vec!["foreign".into(), "--manifest".into(), manifest.into()], node);
        // The node may have a private directory in the place where this program lies.
        Ok(NodeProgram { program: "/proc/self/exe".into(), args, files: self.files(place)? })
    }

    fn clients(&self, roster: &Roster, addresses: &Addresses, config: ClientsConfig) -> Box<dyn Clients> {
        let manifest = &self.package.manifest;
        let nodes = roster.replicas.clone();
        #[cfg(feature = "maelstrom")]
        if let Some(router) = self.router.get().cloned() {
            return Box::new(MaelstromClients { router, nodes, config, timeout: manifest.timeout.0 });
        }
        let pool = Arc::new(Pool::new(manifest.clone(), addresses.clone(), self.folder()));
        Box::new(ExternalClients { config, nodes, pool })
    }

    fn observer(&self, roster: &Roster) -> Box<dyn LogObserver> {
        let manifest = &self.package.manifest;
        let leadership = if manifest.primary.is_some() { Leadership::Known } else { Leadership::Unknown };
        let durability = if manifest.durable { Durability::Durable } else { Durability::Volatile };
        let has_probe = manifest.ready.is_some() || manifest.setup.is_some();
        let protocol = if has_probe { None } else { manifest.protocol };
        Box::new(ExternalObserver::new(roster, leadership, durability).speaking(protocol))
    }

    fn log_checker(&self, _: &Roster) -> Option<Box<dyn LogChecker>> {
        Some(Box::new(ExternalLogChecker::of(&self.package.manifest)))
    }

    #[cfg(feature = "maelstrom")]
    fn framed(&self, bytes: &[u8]) -> Option<Framed> {
        self.package.manifest.protocol.and_then(|Protocol::Maelstrom| message::framed(bytes))
    }

    #[cfg(feature = "maelstrom")]
    fn message_body(&self, bytes: &[u8]) -> Option<String> {
        self.package.manifest.protocol.and_then(|Protocol::Maelstrom| message::shown_body(bytes))
    }

    #[cfg(feature = "maelstrom")]
    fn message_totals(&self, roster: &Roster, folder: &Path) -> Option<MessageTotals> {
        self.package.manifest.protocol.map(|Protocol::Maelstrom| counter::totals(&roster.replicas, folder))
    }

    fn flush_logs(&self, roster: &Roster, folder: &Path) -> io::Result<()> {
        for node in &roster.replicas {
            catch_up(&self.package.manifest, *node, &folder.join(node.as_str()).join(EVENT_LOG))?;
        }
        Ok(())
    }

    fn client_logs(&self) -> Option<PathBuf> {
        Some(self.package.folder.as_ref()?.join(CLIENT_LOGS))
    }
}

/// Whether a program is installed, or a command with arguments succeeds.
fn is_here(needed: &str) -> bool {
    if needed.contains(' ') {
        let test = Command::new("sh").arg("-c").arg(needed).output();
        return test.is_ok_and(|output| output.status.success());
    }
    is_installed(needed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_readable_directory_must_exist_before_the_start() {
        let manifest = "run = 'a'\nclient = 'b'\nreadable = ['/no/such/directory']";
        let system = ExternalSystem::new(Package::shipped(&crate::package::Shipped {
            name: "kv",
            manifest,
            files: &[],
        }));
        let missing = system.missing_program().expect("it cannot run");
        assert!(
            can_isolate().is_err() || missing.contains("/no/such/directory is in `readable`"),
            "{missing}"
        );
    }

    #[test]
    fn a_need_is_a_program_or_a_command_that_succeeds() {
        assert!(is_here("sh"));
        assert!(!is_here("no-such-program"));
        assert!(is_here("test -d /"));
        assert!(!is_here("test -f /"));
    }
}
