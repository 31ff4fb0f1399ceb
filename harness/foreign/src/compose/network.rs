//! The names, addresses and ports of services. All of them are in one network.

use std::collections::BTreeSet;

use contract::user_file::ManifestError;
use toml::Value;

use super::draft::{Keys, ServiceDraft};
use super::project::Context;
use super::yaml::{self, Entry, Node};

/// They have no effect.
const NETWORK_KEYS: [&str; 10] = [
    "name",
    "driver",
    "driver_opts",
    "ipam",
    "external",
    "internal",
    "attachable",
    "labels",
    "enable_ipv4",
    "enable_ipv6",
];

/// Reads the `networks` of a service.
pub(super) fn join(networks: &Node, keys: &mut Keys) -> Result<(), ManifestError> {
    for Entry { node: network, .. } in networks.entries()? {
        network.only_keys(&["ipv4_address", "aliases", "priority", "gw_priority"])?;
        for alias in network.items_of("aliases")? {
            keys.push("aliases", alias.text()?, &alias.origin);
        }
        if let Some(address) = network.get("ipv4_address") {
            if keys.has("address") {
                return Err(address
                    .origin
                    .error("a second `ipv4_address` is not supported: a node has one address"));
            }
            keys.set("address", address.text()?, &address.origin);
        }
    }
    Ok(())
}

/// A service that is alone cannot tell the network of the machine from its own.
pub(super) fn check_mode(mode: &Node, context: &Context<'_>) -> Result<(), ManifestError> {
    let name = mode.text()?;
    if ["bridge", "default"].contains(&name.as_str()) || name == "host" && context.active.len() == 1 {
        return Ok(());
    }
    Err(mode
        .origin
        .error(format!("the `network_mode` {name:?} is not supported: each node has an address of its own")))
}

/// Reads `ports` or `expose`, and keeps the TCP ports inside the container. Of a range, that is the first.
pub(super) fn add_ports(ports: &Node, keys: &mut Keys) -> Result<(), ManifestError> {
    for item in ports.items()? {
        let text = item.get("target").unwrap_or(item).text()?;
        let (mapping, protocol) = text.split_once('/').unwrap_or((&text, "tcp"));
        let protocol = item.get("protocol").map_or_else(|| Ok(protocol.to_owned()), Node::text)?;
        let first = mapping.rsplit(':').next().and_then(|range| range.split('-').next()).unwrap_or_default();
        if let Ok(port @ 1..) = first.parse::<u16>()
            && protocol.eq_ignore_ascii_case("tcp")
            && !keys.items("ports").contains(&i64::from(port).into())
        {
            keys.push("ports", i64::from(port), &item.origin);
        }
    }
    Ok(())
}

/// Gives `services` the names that others have for them in `links` and `extra_hosts`.
pub(super) fn connect(services: &mut [ServiceDraft], context: &mut Context<'_>) -> Result<(), ManifestError> {
    for Entry { node, .. } in context.active {
        for link in node.items_of("links")? {
            if let Some((name, alias)) = link.text()?.split_once(':')
                && let Some(service) = services.iter_mut().find(|service| service.name == name)
            {
                service.keys.push("aliases", alias, &link.origin);
            }
        }
        let Some(hosts) = node.get("extra_hosts") else { continue };
        for (name, address) in extra_hosts(hosts)? {
            match services.iter_mut().find(|service| service.keys.text("address") == Some(&address)) {
                Some(service) => service.keys.push("aliases", Value::from(name), &hosts.origin),
                None => drop(context.without_effect.insert(format!("the extra host {name}"))),
            }
        }
    }
    if has_separate_networks(context.active)? {
        context.without_effect.insert("the separation of networks".to_owned());
    }
    context.root.entries_of("networks")?.iter().try_for_each(|network| network.node.only_keys(&NETWORK_KEYS))
}

/// Each name with its address.
fn extra_hosts(hosts: &Node) -> Result<Vec<(String, String)>, ManifestError> {
    if let yaml::Value::Map(entries) = &hosts.value {
        return entries.iter().map(|entry| Ok((entry.key.clone(), entry.node.text()?))).collect();
    }
    let split = |text: &String| {
        let (name, address) = text.split_once(['=', ':']).unwrap_or((text, ""));
        (name.to_owned(), address.to_owned())
    };
    Ok(hosts.texts()?.iter().map(split).collect())
}

/// Whether two services have no network in common.
fn has_separate_networks(services: &[&Entry]) -> Result<bool, ManifestError> {
    let mut all: Vec<BTreeSet<&str>> = Vec::new();
    for service in services {
        let networks = service.node.entries_of("networks")?;
        let names = networks.iter().map(|network| network.key.as_str());
        all.push(if networks.is_empty() { ["default"].into() } else { names.collect() });
    }
    Ok(all.iter().any(|one| all.iter().any(|other| one.is_disjoint(other))))
}
