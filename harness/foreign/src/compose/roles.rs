//! Gives the services of a Compose file their roles, and adds what the user says about them.
//!
//! A Compose file does not say which services are peers, or which are under test. Every server gets faults. A service that only sets up
//! or drives the others gets none.

use std::collections::BTreeSet;

use contract::user_file::ManifestError;
use nemesis_policy::UnknownName;
use toml::Value;

use super::draft::{Draft, Key, Keys, ServiceDraft};
use super::extension::{Extension, Section};
use super::purpose::{self, Load};
use super::{known_servers, test_service};
use crate::manifest::is_key_of_service;

const SEPARATORS: [char; 3] = ['-', '_', '.'];

/// How likely a role is the one under test. The first field weighs most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// It is no single stock server behind a service of the team. With a client, its protocol decides instead.
    is_more_than_dependency: bool,
    is_more_than_coordinator: bool,
    /// Backups have a role of their own if their primary is called so. They refuse writes.
    is_more_than_backup: bool,
    nodes: i64,
    speaks_protocol_of_client: bool,
    is_called_primary: bool,
    /// With a client, the role under test must be one that it can talk to, so this does not count.
    keeps_state: bool,
    is_used_by_no_cluster: bool,
    /// Unlike a proxy in front of the others. With a client, this does not count either.
    is_used_by_server: bool,
}

pub(super) fn complete(draft: &mut Draft, extensions: &[Extension]) -> Result<(), ManifestError> {
    let sections = || extensions.iter().flat_map(|extension| &extension.sections);
    let keys =
        extensions.iter().flat_map(|extension| &extension.keys).filter(|key| key.name != test_service::KEY);
    let (of_main_role, of_system): (Vec<&Key>, Vec<&Key>) =
        keys.partition(|key| is_key_of_service(&key.name));
    of_system.into_iter().for_each(|key| draft.system.overlay(key));
    group_peers(&mut draft.services, stem);
    // `main` and `via` may name a service that would now get a role.
    let named = ["main", "via"].map(|key| draft.system.text(key).map(stem_without_numbers));
    group_peers(&mut draft.services, |name| {
        let stem = stem_without_numbers(name);
        if named.contains(&Some(stem.clone())) && draft.system.text("main") != Some(&stem) {
            String::new()
        } else {
            stem
        }
    });
    // Twice, because the sections decide which role is the main one, and they also override its keys.
    for section in sections() {
        check_name(section, &draft.services)?;
        apply(section, &mut draft.services);
    }
    let servers = server_roles(draft);
    let is_main_stated = draft.system.has("main");
    let main = main_role(draft, &servers)?;
    if !is_main_stated {
        mark_dependencies(draft, &servers, &main);
    }
    for service in &mut draft.services {
        report_exits(service, &main);
    }
    for service in draft.services.iter_mut().filter(|service| service.role() == main) {
        of_main_role.iter().for_each(|key| service.keys.overlay(key));
    }
    sections().for_each(|section| apply(section, &mut draft.services));
    for service in &mut draft.services {
        let is_server = servers.contains(service.role()) && !purpose::must_end(service);
        if service.role() != main {
            service.keys.set_default("lifetime", "any", &service.origin);
            let is_durable = service.keys.get("durable") != Some(&false.into());
            service.keys.set_default("faults", is_server && is_durable, &service.origin);
        }
        if is_server {
            service.keys.set_default("ports", Value::Array(Vec::new()), &service.origin);
        }
    }
    if !is_main_stated {
        draft.notes.extend(note(&draft.services, &main));
    }
    add_credentials(draft, &main);
    Ok(())
}

/// Services without a role whose names have the same `stem` get that as their role.
fn group_peers(services: &mut [ServiceDraft], stem: impl Fn(&str) -> String) {
    let mut alone = Vec::from_iter(
        services.iter_mut().filter(|service| !service.keys.has("role") && !purpose::must_end(service)),
    );
    let stems: Vec<String> = alone.iter().map(|service| stem(&service.name)).collect();
    for (service, stem) in alone.iter_mut().zip(&stems) {
        if !stem.is_empty() && 1 < stems.iter().filter(|other| *other == stem).count() {
            service.keys.set("role", stem.as_str(), &service.origin);
        }
    }
}

/// `name` without a number or a single letter at its end.
fn stem(name: &str) -> String {
    let without_number = name.trim_end_matches(|char: char| char.is_ascii_digit());
    let stem = match name.rsplit_once(SEPARATORS) {
        Some((stem, letter)) if letter.len() == 1 => stem,
        _ => without_number,
    };
    stem.trim_end_matches(SEPARATORS).to_owned()
}

/// `name` without any number or single letter: `node-db` for `node1-db`, and `worker` for `worker1a`.
fn stem_without_numbers(name: &str) -> String {
    let words = name.split(|char: char| char.is_ascii_digit() || SEPARATORS.contains(&char));
    let words = words.enumerate().filter(|(position, word)| usize::from(0 < *position) < word.len());
    Vec::from_iter(words.map(|(_, word)| word)).join("-")
}

fn check_name(section: &Section, services: &[ServiceDraft]) -> Result<(), ManifestError> {
    if services.iter().any(|service| is_about(section, service)) {
        return Ok(());
    }
    let names: BTreeSet<&str> =
        services.iter().flat_map(|service| [service.name.as_str(), service.role()]).collect();
    Err(section.origin.error(UnknownName::new("service or role", &section.name, names).to_string()))
}

fn apply(section: &Section, services: &mut [ServiceDraft]) {
    for service in services.iter_mut().filter(|service| is_about(section, service)) {
        section.keys.iter().for_each(|key| service.keys.overlay(key));
    }
}

/// A section is about the service with its name, and about all of the role with its name.
fn is_about(section: &Section, service: &ServiceDraft) -> bool {
    service.name == section.name || service.role() == section.name
}

/// The roles in which a service is a server.
fn server_roles(draft: &Draft) -> BTreeSet<String> {
    let load = if draft.system.has("client") { Load::Clients } else { Load::Services };
    let is_server = |service: &&ServiceDraft| {
        draft.system.text("via") == Some(service.role()) || purpose::is_server(service, &draft.services, load)
    };
    draft.services.iter().filter(is_server).map(|service| service.role().to_owned()).collect()
}

/// The role that `main` names, or else the first with the highest [`Rank`].
fn main_role(draft: &mut Draft, servers: &BTreeSet<String>) -> Result<String, ManifestError> {
    if let Some(main) = draft.system.get("main") {
        return Ok(main.as_str().unwrap_or_default().to_owned());
    }
    let may_get_faults = |service: &&ServiceDraft| {
        !purpose::must_end(service) && service.keys.get("faults") != Some(&false.into())
    };
    let mut candidates = Vec::from_iter(draft.services.iter().filter(may_get_faults));
    if candidates.iter().any(|service| servers.contains(service.role())) {
        candidates.retain(|service| servers.contains(service.role()));
    }
    let ranks = Vec::from_iter(candidates.iter().map(|service| rank(service, &candidates, &draft.system)));
    let highest = ranks.iter().max();
    let mut best =
        candidates.iter().zip(&ranks).filter(|(_, rank)| Some(*rank) == highest).map(|(service, _)| *service);
    let Some(first) = best.next() else {
        return Err(draft.services[0]
            .origin
            .error("every service is a job or excluded from faults, so none can be tested"));
    };
    let is_twin = |other: &&ServiceDraft| {
        other.role() != first.role() && other.keys.get("image") == first.keys.get("image")
    };
    if draft.system.has("client")
        && !draft.system.has("via")
        && let Some(twin) = best.find(is_twin)
    {
        return Err(twin.origin.error(format!(
            "{:?} and {:?} run the same image, and clients would talk to only one; give them the same `role` if they are peers, or \
             else name the one under test in `main`",
            first.name, twin.name
        )));
    }
    let main = first.role().to_owned();
    let origin = first.origin.clone();
    draft.system.set("main", main.as_str(), &origin);
    Ok(main)
}

fn rank(service: &ServiceDraft, candidates: &[&ServiceDraft], system: &Keys) -> Rank {
    let nodes_of =
        |role: &str| candidates.iter().filter(|other| other.role() == role).map(|other| other.count()).sum();
    let mut clusters =
        candidates.iter().filter(|other| other.role() != service.role() && 1 < nodes_of(other.role()));
    let known = known_servers::of(service).map(|known| known.protocol);
    let speaks_protocol_of_client =
        match system.get("client").and_then(|client| client.get("protocol")?.as_str()) {
            Some("http") => known.is_none(),
            Some(protocol) => known == Some(protocol),
            None => false,
        };
    let is_tested_itself = speaks_protocol_of_client && known == Some("etcd");
    let coordinates =
        purpose::is_coordinator(service) && clusters.clone().any(|other| !purpose::is_coordinator(other));
    Rank {
        is_more_than_dependency: system.has("client")
            || 1 < nodes_of(service.role())
            || !is_dependency(service, candidates),
        is_more_than_coordinator: is_tested_itself || !coordinates,
        is_more_than_backup: !purpose::is_called_backup(service)
            || !candidates.iter().any(|other| purpose::is_called_primary(other)),
        nodes: nodes_of(service.role()),
        speaks_protocol_of_client,
        is_called_primary: purpose::is_called_primary(service),
        keeps_state: !system.has("client") && purpose::keeps_state(service),
        is_used_by_no_cluster: !clusters.any(|other| purpose::uses(other, service)),
        is_used_by_server: !system.has("client")
            && candidates.iter().any(|other| other.role() != service.role() && purpose::uses(other, service)),
    }
}

/// Whether `service` is stock software that one of the team's own `servers` uses.
fn is_dependency(service: &ServiceDraft, servers: &[&ServiceDraft]) -> bool {
    purpose::is_stock(service)
        && servers.iter().any(|other| !purpose::is_stock(other) && purpose::uses(other, service))
}

/// Marks the stock servers that the team's own servers use.
fn mark_dependencies(draft: &mut Draft, servers: &BTreeSet<String>, main: &str) {
    let candidates = Vec::from_iter(
        draft
            .services
            .iter()
            .filter(|service| servers.contains(service.role()) && !purpose::must_end(service)),
    );
    let is_main_stock = candidates.iter().any(|service| service.role() == main && purpose::is_stock(service));
    if is_main_stock || draft.system.has("client") {
        return;
    }
    let names = BTreeSet::from_iter(
        candidates
            .iter()
            .filter(|service| is_dependency(service, &candidates))
            .map(|service| service.name.clone()),
    );
    for service in draft.services.iter_mut().filter(|service| names.contains(&service.name)) {
        service.keys.set_default("stock", true, &service.origin);
    }
}

/// In production a restart hides a crash, which a test must report. A worker may still do its job, exit with 0, and be started again.
fn report_exits(service: &mut ServiceDraft, main: &str) {
    let is_stock = service.keys.get("stock") == Some(&true.into());
    let restart = match service.keys.text("restart") {
        None | Some("never") => return,
        Some("always") if service.role() != main && !is_stock => "unless-stopped",
        Some(_) => "before-load",
    };
    service.keys.set("restart", restart, &service.origin);
}

/// Says what was guessed, if there was a choice.
fn note(services: &[ServiceDraft], main: &str) -> Option<String> {
    let others = services.iter().filter(|service| service.role() != main);
    let roles = |faults: bool| {
        let matching = others.clone().filter(|service| service.keys.get("faults") == Some(&faults.into()));
        Vec::from_iter(matching.map(ServiceDraft::role).collect::<BTreeSet<_>>()).join(", ")
    };
    others.clone().next()?;
    let lists = [("faults also go to", roles(true)), ("no faults go to", roles(false))];
    let lists = lists
        .iter()
        .filter(|(_, roles)| !roles.is_empty())
        .map(|(words, roles)| format!("; {words} {roles}"));
    Some(format!(
        "the role under test is {main}{}; `main` and `faults` change that",
        String::from_iter(lists)
    ))
}

fn add_credentials(draft: &mut Draft, main: &str) {
    let Some(server) = draft.services.iter().find(|service| service.role() == main) else { return };
    if let Some(Value::Table(client)) = draft.system.get_mut("client") {
        known_servers::add_credentials(client, server);
    }
}
