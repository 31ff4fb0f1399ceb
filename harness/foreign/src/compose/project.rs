//! The top level of a Compose project: its active services, and what they need of each other.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use contract::system::NODES_MAX;
use contract::user_file::ManifestError;

use super::draft::{Draft, Keys, Origin, ServiceDraft, refuse_all};
use super::extension::{self, Extension, Section};
use super::interpolation::Variables;
use super::loader::Loaded;
use super::yaml::{Entry, Node};
use super::{network, service, test_service, volumes};

const KEYS: [&str; 7] = ["version", "name", "services", "networks", "volumes", "secrets", "configs"];

/// What a Compose project says.
pub(super) struct Project {
    pub(super) draft: Draft,
    pub(super) extensions: Vec<Extension>,
    /// A service that builds it, by the name of an image.
    pub(super) builds: BTreeMap<String, String>,
}

/// What the services of a project share.
pub(super) struct Context<'a> {
    pub(super) project: &'a str,
    pub(super) root: &'a Node,
    /// That of the first Compose file.
    pub(super) directory: &'a Path,
    pub(super) variables: Variables,
    pub(super) active: &'a [&'a Entry],
    /// The services that others wait for: until they have succeeded, and until they are healthy.
    pub(super) jobs: BTreeSet<String>,
    pub(super) awaited: BTreeSet<String>,
    /// The keys that would change something in Docker, and do not here.
    pub(super) without_effect: BTreeSet<String>,
    pub(super) notes: Vec<String>,
    /// They are collected, so that one message names all.
    pub(super) refusals: Vec<ManifestError>,
}

impl Project {
    /// `file` is its first file, and `beside` what a manifest adds.
    pub(super) fn read(
        Loaded { name, root }: &Loaded,
        file: &Origin,
        variables: Variables,
        beside: Option<Extension>,
    ) -> Result<Self, ManifestError> {
        let all = root.entries_of("services")?;
        let mut of_project = Vec::from_iter(root.get(extension::KEY).map(Extension::of_project).transpose()?);
        let tests = test_service::choose(all, of_project.iter().chain(&beside))?;
        let active = active_services(all, &tests.names, &variables, file)?;
        let mut context = Context {
            project: name,
            root,
            directory: &file.directory,
            variables,
            active: &active,
            jobs: BTreeSet::new(),
            awaited: BTreeSet::new(),
            without_effect: BTreeSet::new(),
            notes: Vec::from_iter(tests.note),
            refusals: Vec::from_iter(root.only_keys(&KEYS).err()),
        };
        let mut services = Vec::from_iter(active.iter().map(|entry| service::convert(entry, &mut context)));
        for (draft, entry) in services.iter_mut().zip(&active) {
            service::complete(draft, &entry.node, &tests.names, &mut context);
            if let Some(node) = entry.node.get(extension::KEY) {
                of_project
                    .push(Extension { keys: Vec::new(), sections: vec![Section::of(&entry.key, node)?] });
            }
        }
        let connected = network::connect(&mut services, &mut context);
        context.refusals.extend(connected.err());
        volumes::convert(&mut services, &mut context);
        let builds = builds(&services, &active);
        let extensions = of_project.into_iter().chain(beside).collect();
        Ok(Self { draft: context.finish(services, file)?, extensions, builds })
    }
}

impl Context<'_> {
    fn finish(mut self, services: Vec<ServiceDraft>, file: &Origin) -> Result<Draft, ManifestError> {
        self.refusals.sort_by_key(|error| (error.file.clone(), error.line));
        let with_advice = |error: ManifestError| ManifestError {
            message: error.message + " (tribunal help compose)",
            ..error
        };
        refuse_all(self.refusals).map_err(with_advice)?;
        if !self.without_effect.is_empty() {
            let keys = Vec::from_iter(self.without_effect).join(", ");
            self.notes.push(file.note(format!("these have no effect here: {keys}")));
        }
        self.notes.extend(self.variables.note(file));
        let mut system = Keys::default();
        let used = self.variables.used();
        if !used.is_empty() {
            system.set("replaced-variables", used, file);
        }
        Ok(Draft { system, services, notes: self.notes, private_variables: self.variables.into_private() })
    }
}

fn builds(services: &[ServiceDraft], entries: &[&Entry]) -> BTreeMap<String, String> {
    let built = services.iter().zip(entries).filter(|(_, entry)| entry.node.get("build").is_some());
    built
        .filter_map(|(service, _)| Some((service.keys.text("image")?.to_owned(), service.name.clone())))
        .collect()
}

/// The services that `docker compose up` would start, and those that `docker compose run` would start for the `tests`.
fn active_services<'a>(
    all: &'a [Entry],
    tests: &BTreeSet<String>,
    variables: &Variables,
    file: &Origin,
) -> Result<Vec<&'a Entry>, ManifestError> {
    let chosen = variables.get("COMPOSE_PROFILES").map_or("", String::as_str);
    let is_chosen =
        |profile: &String| chosen.split(',').map(str::trim).any(|name| name == profile || name == "*");
    let needed = with_dependencies(all, tests)?;
    let mut active = Vec::new();
    for service in all {
        let profiles = service.node.get("profiles").map(Node::texts).transpose()?.unwrap_or_default();
        let is_enabled =
            profiles.is_empty() || profiles.iter().any(is_chosen) || needed.contains(service.key.as_str());
        if tests.contains(&service.key) || is_enabled && service::replicas(&service.node)? != Some(0) {
            active.push(service);
        }
    }
    match active.len() {
        0 if all.is_empty() => Err(file.error("it has no `services`")),
        0 => Err(file.error("all services have `profiles`: name one in the variable COMPOSE_PROFILES")),
        count if NODES_MAX < count => {
            Err(file.error(format!("{count} services are too many: the maximum is {NODES_MAX}")))
        }
        _ => Ok(active),
    }
}

fn with_dependencies<'a>(
    all: &'a [Entry],
    names: &'a BTreeSet<String>,
) -> Result<BTreeSet<&'a str>, ManifestError> {
    let by_name: BTreeMap<&str, &Node> =
        all.iter().map(|service| (service.key.as_str(), &service.node)).collect();
    let mut found = BTreeSet::new();
    let mut pending = Vec::from_iter(names.iter().map(String::as_str));
    while let Some(name) = pending.pop() {
        let is_new = found.insert(name);
        if is_new && let Some(service) = by_name.get(name) {
            for Entry { key, node, .. } in service.entries_of("depends_on")? {
                if node.get("required").map_or(Ok(true), Node::flag)? {
                    pending.push(key);
                }
            }
        }
    }
    Ok(found)
}
