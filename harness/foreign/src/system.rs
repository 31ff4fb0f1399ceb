//! Implements [`System`] for a system that a manifest describes.

#[cfg(target_os = "linux")]
mod antithesis;
mod needs;
#[cfg(target_os = "linux")]
mod obstacles;
#[cfg(target_os = "linux")]
mod processes;
#[cfg(target_os = "linux")]
mod root;

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
#[cfg(feature = "maelstrom")]
use std::sync::Arc;
use std::sync::OnceLock;
use std::time::Duration;

use contract::{Delivery, FlawNote, System};
use histories::Function;
use histories::promise::Consistency;
use nemesis_policy::Roster;
use record::store::RunDirectory;
use replication::claims::{Claims, FaultKind, Promise, Spares, Survival};

use crate::Package;
use crate::container::Container;
use crate::image::ImageError;
#[cfg(feature = "maelstrom")]
use crate::maelstrom::Router;
use crate::manifest::{Protocol, Service};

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
    /// Those of the package and of its images, which are looked for only when they are needed.
    notes: OnceLock<Vec<String>>,
    /// Each cell of a plan asks for it, and git takes long in a large checkout.
    commit: OnceLock<Option<String>>,
    /// Connects clients with programs that speak a protocol. Opened when a cluster starts.
    #[cfg(feature = "maelstrom")]
    router: OnceLock<Arc<Router>>,
}

impl ExternalSystem {
    /// The system that `package` describes.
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
            spares: manifest.stated_spares(manifest.main_role()).map_or(Spares::Minority, Spares::Exactly),
            servers_default: manifest.replica_count(),
            recovers_within: manifest.recovers_within.0,
        };
        Self {
            package,
            claims,
            notes: OnceLock::new(),
            commit: OnceLock::new(),
            #[cfg(feature = "maelstrom")]
            router: OnceLock::new(),
        }
    }

    /// `None` unless `service` has an image, which is unpacked if it is not in the cache.
    fn container(&self, service: &Service) -> Option<Result<Container, ImageError>> {
        Some(
            self.package.images.get(service.image.as_ref()?).and_then(|image| Container::new(service, image)),
        )
    }

    /// Directory of the manifest. Each run has its own copy.
    fn directory(&self) -> PathBuf {
        self.package.directory.clone().unwrap_or_default()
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

    fn has_clients(&self) -> bool {
        self.package.manifest.has_client()
    }

    fn offers(&self, f: Function) -> bool {
        match (self.package.manifest.offered(), self.package.manifest.protocol) {
            (Some(offers), _) => offers.contains(&f),
            (None, Some(Protocol::Maelstrom)) => {
                matches!(f, Function::Read | Function::Write | Function::Cas | Function::Txn)
            }
            (None, None) => self.has_clients() && f != Function::Txn,
        }
    }

    fn lists_its_operations(&self) -> bool {
        self.package.manifest.offered().is_some()
    }

    fn has_builtin_client(&self) -> bool {
        self.package.manifest.builtin_client().is_some()
    }

    fn client_timeout(&self) -> Option<Duration> {
        let manifest = &self.package.manifest;
        manifest.client_command().map(|_| manifest.timeout.0)
    }

    fn offered_workload_files(&self) -> Vec<&str> {
        self.package.manifest.offered_workload_files()
    }

    fn consistencies(&self) -> &[Consistency] {
        &self.package.manifest.consistency.0
    }

    fn delivery(&self) -> Delivery {
        self.package.manifest.delivery
    }

    fn availability(&self) -> Option<f64> {
        self.package.manifest.availability
    }

    fn may_never_communicate(&self) -> bool {
        let manifest = &self.package.manifest;
        let is_local = |service: &Service| service.ready.is_none() && service.image.is_none();
        let has_only_commands =
            !manifest.has_client() && matches!(&manifest.services[..], [only] if is_local(only));
        manifest.protocol.is_some() || has_only_commands
    }

    fn missing_program(&self) -> Option<String> {
        #[cfg(target_os = "linux")]
        if let Err(old) = nemesis::lab::can_isolate() {
            return Some(format!("{} cannot run: {old}", self.name()));
        }
        let problems = needs::unmet(&self.package).into_iter();
        let absent = self.package.manifest.readable().filter(|path| !path.exists());
        let absent = absent.map(|path| format!("{} is in `readable`, but does not exist", path.display()));
        let unusable = self
            .package
            .manifest
            .services_of_all_versions()
            .find_map(|service| self.container(service)?.err());
        let problems: Vec<String> =
            problems.chain(absent).chain(unusable.map(|error| error.to_string())).collect();
        (!problems.is_empty()).then(|| format!("{} cannot run: {}", self.name(), problems.join("; ")))
    }

    fn notes(&self) -> &[String] {
        self.notes
            .get_or_init(|| self.package.notes.iter().cloned().chain(self.package.images.notes()).collect())
    }

    fn detector(&self) -> Duration {
        self.package.manifest.detects_within.0
    }

    fn reports_elections(&self) -> bool {
        self.package.manifest.services.iter().any(|service| service.election.is_some())
    }

    fn value_names(&self) -> Vec<&str> {
        self.package.manifest.value_names().into_iter().collect()
    }

    fn roster(&self, nodes: usize) -> Roster {
        self.package.manifest.roster(nodes)
    }

    fn roster_with_reserve(&self, nodes: usize, reserve: usize) -> Roster {
        self.package.manifest.roster_with_reserve(nodes, reserve)
    }

    fn can_change_members(&self) -> bool {
        self.package.manifest.membership.is_some()
    }

    fn fixed_nodes(&self) -> Option<usize> {
        let manifest = &self.package.manifest;
        (!manifest.can_scale()).then(|| manifest.replica_count())
    }

    fn states_nodes(&self) -> bool {
        self.package.manifest.states_replica_count()
    }

    fn manifest(&self) -> Option<PathBuf> {
        self.package.path.clone()
    }

    fn is_external(&self) -> bool {
        true
    }

    fn has_connections(&self) -> bool {
        self.package.manifest.protocol != Some(Protocol::Maelstrom)
    }

    fn build(&self) -> Option<String> {
        Some(self.package.digest())
    }

    fn commit(&self) -> Option<String> {
        self.commit.get_or_init(|| commit_of(self.package.directory.as_ref()?)).clone()
    }

    fn save(&self, directory: &Path) -> io::Result<Option<PathBuf>> {
        self.package.save(directory).map(Some)
    }

    #[cfg(target_os = "linux")]
    fn as_processes(&self) -> Option<&dyn contract::ProcessSystem> {
        Some(self)
    }
}

fn commit_of(directory: &Path) -> Option<String> {
    // A pack may bring a repository along, whose configuration names programs for Git to run.
    let run = directory.parent().filter(|run| RunDirectory::open(run).test().exists());
    let mut git = Command::new("git");
    git.arg("-C").arg(run.and_then(Path::parent).unwrap_or(directory));
    git.args(["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"]);
    let message = git.output().ok().filter(|output| output.status.success())?.stdout;
    Some(String::from_utf8_lossy(&message).trim().to_owned()).filter(|commit| !commit.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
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
            nemesis::lab::can_isolate().is_err() || missing.contains("/no/such/directory is in `readable`"),
            "{missing}"
        );
    }
}
