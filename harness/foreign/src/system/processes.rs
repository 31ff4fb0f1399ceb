//! Starts the nodes and the clients of a system that a manifest describes.

use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

#[cfg(feature = "maelstrom")]
use contract::client::Successors;
use contract::log_checker::LogChecker;
use contract::process_system::{Contents, SecretsAs};
use contract::system::{EVENT_LOG, HOSTS_FILE};
use contract::test_commands::CommandSettings;
use contract::{
    Addresses, Clients, ClientsConfig, LogObserver, ManifestCommand, NodeConfig, NodeProgram, ProcessSystem,
};
#[cfg(feature = "maelstrom")]
use contract::{Framed, MessageTotals};
use nemesis::lab::{create_for_all_users, name_hosts, with_hidden};
use nemesis_policy::Roster;
use nemesis_policy::node_files::{Access, Directory, Files, IN_MEMORY, Root};
use record::services::ServiceNodes;
use replication::NodeId;

use super::{ExternalSystem, obstacles};
use crate::client::{BuiltinClients, EntryNodes, ExternalClients, Pool, Servers};
use crate::log_checker::ExternalLogChecker;
#[cfg(feature = "maelstrom")]
use crate::maelstrom::{MaelstromClients, Router, console, counter, message};
#[cfg(feature = "maelstrom")]
use crate::manifest::Protocol;
use crate::manifest::{Volume, VolumeContents};
use crate::node::assertions;
use crate::node::output::catch_up;
use crate::observer::ExternalObserver;

impl ExternalSystem {
    /// A node's view of the machine's files: it can write to its data, its assertions and its private directories. Beside its data lie
    /// logs, which its servers can only read.
    fn files(&self, node: NodeId, config: &NodeConfig) -> io::Result<Files> {
        let service = self.package.manifest.service_of(node);
        let home = config.data.parent().unwrap_or(&config.data);
        let readable = service.readable.iter().cloned().chain([self.directory()]);
        let mut directories: Vec<Directory> =
            readable.map(|path| Directory::at(path, Access::ReadOnly)).collect();
        directories.push(Directory::at(home, Access::SupervisorOnly));
        directories.push(Directory::at(&config.data, Access::Writable));
        fs::create_dir_all(home.join(assertions::DIRECTORY))?;
        directories.push(Directory::at(home.join(assertions::DIRECTORY), Access::Writable));
        for path in &service.private {
            let source = home.join("private").join(path.strip_prefix("/").unwrap_or(path));
            fs::create_dir_all(&source)?;
            directories.push(Directory { path: path.clone(), source, access: Access::Writable });
        }
        let Some(reference) = &service.image else {
            let given = [temporary_directories(home, &directories)?, directories].concat();
            return Ok(Files::Isolated(with_hidden(given)));
        };
        let image = self.package.images.get(reference).map_err(io::Error::other)?;
        Ok(Files::WithRoot(directories, self.root(node, image, config)?))
    }
}

/// `/tmp`, `/dev/shm` and `/var/tmp` of the node with this `home`, which outlast its programs. The last is on its disk, unless one of
/// its `other` directories must be mounted there.
fn temporary_directories(home: &Path, other: &[Directory]) -> io::Result<Vec<Directory>> {
    let in_memory = home.join(IN_MEMORY);
    let mut sources = vec![("/tmp", in_memory.join("tmp")), ("/dev/shm", in_memory.join("shm"))];
    if other.iter().any(|directory| directory.path.starts_with("/var/tmp")) {
        sources.push(("/var/tmp", in_memory.join("var")));
    } else {
        let on_disk = home.join("private/var/tmp");
        create_for_all_users(&on_disk)?;
        sources.push(("/var/tmp", on_disk));
    }
    let is_hidden = |path: &Path| other.iter().any(|directory| path.starts_with(&directory.path));
    sources.retain(|(path, _)| Path::new(path).is_dir() && !is_hidden(path.as_ref()));
    let directory =
        |(path, source): (&str, _)| Directory { path: path.into(), source, access: Access::Temporary };
    Ok(sources.into_iter().map(directory).collect())
}

impl ProcessSystem for ExternalSystem {
    fn forms_within(&self) -> Duration {
        self.package.manifest.startup_limit()
    }

    /// Makes the names of all nodes resolve, for nodes and clients alike.
    fn prepare(&self, roster: &Roster, addresses: &Addresses, directory: &Path) -> io::Result<()> {
        let hosts = directory.join(HOSTS_FILE);
        fs::write(&hosts, addresses.hosts_file(&roster.layout))?;
        self.prepare_clients(addresses);
        #[cfg(feature = "maelstrom")]
        if let Some(Protocol::Maelstrom) = self.package.manifest.protocol {
            console::follow(&self.package.manifest.maelstrom, addresses, directory);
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

    fn has_image(&self, node: NodeId) -> bool {
        self.package.manifest.service_of(node).image.is_some()
    }

    fn has_shared_volumes(&self) -> bool {
        let mut volumes = self.package.manifest.services.iter().flat_map(|service| &service.volumes);
        volumes.any(|volume| matches!(volume.contents, VolumeContents::Shared(_)))
    }

    fn is_self_contained(&self) -> bool {
        let manifest = &self.package.manifest;
        manifest.client_command().is_none() && manifest.services.iter().all(|service| service.image.is_some())
    }

    fn uses_disk(&self, node: NodeId) -> bool {
        let service = self.package.manifest.service_of(node);
        let Some(Ok(container)) = self.container(service) else { return true };
        // Mounted files of the user are on the disk too, but are more often configuration than data.
        let is_for_data = |volume: &Volume| !volume.is_read_only && volume.contents == VolumeContents::Image;
        container.volumes(service).iter().any(is_for_data)
            || service.texts().any(|text| text.contains("{data}"))
    }

    fn entry_nodes(&self, roster: &Roster) -> Vec<NodeId> {
        self.package.manifest.entry_nodes(roster)
    }

    #[cfg(feature = "maelstrom")]
    fn successors(&self) -> Successors {
        match self.package.manifest.protocol {
            Some(Protocol::Maelstrom) => Successors::KeepNode,
            None => Successors::TryNextNode,
        }
    }

    fn services(&self, roster: &Roster) -> Vec<ServiceNodes> {
        self.package.manifest.service_nodes(roster)
    }

    fn contents(&self) -> Contents {
        let manifest = &self.package.manifest;
        let of_services = manifest.services.iter().flat_map(|service| service.env.keys());
        let volumes = manifest.services.iter().flat_map(|service| &service.volumes);
        let texts = volumes.filter(|volume| matches!(volume.contents, VolumeContents::Text(_)));
        let files = self.package.files().chain(texts.map(|volume| volume.target.as_path()));
        let needed_variables =
            BTreeSet::from_iter(self.package.secret_names().chain(&manifest.pass_env).cloned());
        let variables = of_services.chain(&manifest.replaced_variables);
        Contents {
            variables: variables.filter(|name| !needed_variables.contains(*name)).cloned().collect(),
            files: files.map(Path::to_owned).collect(),
            needed_variables,
            made_up_secrets: self.package.made_up_secrets().iter().cloned().collect(),
        }
    }

    fn write_secrets(&self, directory: &Path, form: SecretsAs) -> io::Result<()> {
        self.package.write_secrets(directory, form)
    }

    fn passed_variables(&self) -> &[String] {
        &self.package.manifest.pass_env
    }

    fn sandbox_obstacles(&self, printed: &str, run: &Path) -> Vec<String> {
        if self.is_self_contained() {
            return Vec::new();
        }
        obstacles::find(&self.package, self.package.manifest.texts(), printed, run)
    }

    fn embed_images(&self, directory: &Path) -> io::Result<()> {
        self.package.images.embed(directory)
    }

    fn node_program(&self, node: NodeId, config: &NodeConfig) -> io::Result<NodeProgram> {
        let manifest = self.package.path.clone().unwrap_or_default();
        let args = config.arguments(vec!["foreign".into(), "--manifest".into(), manifest.into()], node);
        // The node may have a private directory in the place where this program lies.
        Ok(NodeProgram { program: "/proc/self/exe".into(), args, files: self.files(node, config)? })
    }

    fn upgraded_root(&self, node: NodeId, old: &Root, home: &Path) -> io::Result<Option<Root>> {
        self.root_after_upgrade(node, old, home)
    }

    fn clients(&self, roster: &Roster, addresses: &Addresses, config: ClientsConfig) -> Box<dyn Clients> {
        let manifest = &self.package.manifest;
        let nodes = manifest.entry_nodes(roster);
        #[cfg(feature = "maelstrom")]
        if let Some(router) = self.router.get().cloned() {
            return Box::new(MaelstromClients { router, nodes, config, timeout: manifest.timeout.0 });
        }
        let nodes = EntryNodes::new(nodes, roster);
        if let Some(settings) = manifest.builtin_client() {
            let servers =
                Servers { nodes, addresses: addresses.clone().into(), layout: roster.layout.clone() };
            return Box::new(BuiltinClients::new(manifest, settings.clone(), servers, config));
        }
        let pool = Arc::new(Pool::new(manifest.clone(), addresses.clone(), self.directory()));
        Box::new(ExternalClients { config, nodes, pool })
    }

    fn observer(&self, roster: &Roster) -> Box<dyn LogObserver> {
        let manifest = &self.package.manifest;
        Box::new(ExternalObserver::of(manifest, roster))
    }

    fn log_checker(&self, _: &Roster) -> Option<Box<dyn LogChecker>> {
        Some(Box::new(ExternalLogChecker::of(&self.package.manifest)))
    }

    #[cfg(feature = "maelstrom")]
    fn framed(&self, bytes: &[u8]) -> Option<Framed> {
        self.package.manifest.protocol.and_then(|Protocol::Maelstrom| message::framed(bytes))
    }

    #[cfg(feature = "maelstrom")]
    fn message_content(&self, bytes: &[u8], _: record::message::Route) -> Option<serde_json::Value> {
        self.package
            .manifest
            .protocol
            .and_then(|Protocol::Maelstrom| message::shown_body(bytes))
            .map(Into::into)
    }

    fn proto_files(&self) -> Vec<(String, String)> {
        self.package.proto_files().unwrap_or_default()
    }

    #[cfg(feature = "maelstrom")]
    fn message_totals(&self, roster: &Roster, directory: &Path) -> Option<MessageTotals> {
        self.package.manifest.protocol.map(|Protocol::Maelstrom| counter::totals(&roster.replicas, directory))
    }

    fn flush_logs(&self, roster: &Roster, directory: &Path) -> io::Result<()> {
        for node in roster.all_nodes() {
            catch_up(
                self.package.manifest.service_of(node),
                node,
                &directory.join(node.as_str()).join(EVENT_LOG),
            )?;
        }
        Ok(())
    }

    fn commands(&self) -> Vec<ManifestCommand<'_>> {
        let manifest = &self.package.manifest;
        let needs = manifest.needs.keys().map(|needed| ("needs", needed));
        manifest.keyed_commands().chain(needs).map(|(key, text)| ManifestCommand { key, text }).collect()
    }

    fn test_commands(&self) -> Option<CommandSettings<'_>> {
        let manifest = &self.package.manifest;
        manifest
            .may_have_tests()
            .then_some(CommandSettings { only_templates: manifest.only_templates.as_deref() })
    }

    fn client_logs(&self) -> Option<PathBuf> {
        Some(self.package.directory.as_ref()?.join(record::store::layout::CLIENTS))
    }
}
