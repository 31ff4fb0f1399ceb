//! What a system whose nodes differ adds to its roster: roles, nodes without faults, promises about crashes, host names,
//! fixed addresses and latencies.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::{CrashPromise, Link};

/// The roles and hosts of a system. Empty if all of its nodes are alike.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The roles of the services in the roster.
    pub roles: Vec<Role>,
    /// Nodes that run, but that no fault is aimed at. Like the clients, they reach both sides of a partition.
    pub excluded: Vec<NodeId>,
    /// Nodes that run the software of others, such as a stock database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stock: Vec<NodeId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub crash_promises: Vec<CrashPromise>,
    /// The hosts that differ from the default.
    pub hosts: BTreeMap<NodeId, Host>,
    /// The nodes that others find by name, so that they can restart at a new address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub movable: Vec<NodeId>,
    /// Of several entries for a link, the last one counts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub latencies: Vec<Latency>,
}

/// The time that a packet takes between any host of one group and any host of another, in either direction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Latency {
    pub groups: [Vec<NodeId>; 2],
    pub delay: Duration,
}

/// Peers on which the replicas depend, such as the members of a coordination service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    pub name: String,
    pub nodes: Vec<NodeId>,
    /// How many of them may fail while the system still answers.
    pub spares: usize,
}

/// How a node appears in the network, and how it is stopped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Host {
    pub address: Option<Ipv4Addr>,
    /// What it calls itself, if that is not the name of the node.
    pub hostname: Option<String>,
    /// Further names that resolve to it.
    pub aliases: Vec<String>,
    pub stop_scope: StopScope,
}

/// The processes of a node that get SIGTERM when it is asked to stop.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StopScope {
    #[default]
    AllProcesses,
    /// Only the program that has started the server. It signals the server alone, as a container runtime does.
    Watcher,
}

impl Layout {
    /// Whether the system has other nodes than the peers under test, as an application with its database does.
    pub fn has_several_services(&self) -> bool {
        !self.roles.is_empty() || !self.excluded.is_empty()
    }

    /// Whether all nodes are alike.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// What the manifest adds to the time of every packet on `link`.
    pub fn latency(&self, link: Link) -> Duration {
        let entry = self.latencies.iter().rfind(|Latency { groups: [one, other], .. }| {
            (one.contains(&link.from) && other.contains(&link.to))
                || (other.contains(&link.from) && one.contains(&link.to))
        });
        if link.from == link.to { Duration::ZERO } else { entry.map_or(Duration::ZERO, |entry| entry.delay) }
    }

    /// What the host of `node` calls itself.
    pub fn hostname(&self, node: NodeId) -> String {
        self.hosts.get(&node).and_then(|host| host.hostname.clone()).unwrap_or_else(|| node.to_string())
    }

    /// The processes of `node` that are signalled when it is asked to stop.
    pub fn stop_scope(&self, node: NodeId) -> StopScope {
        self.hosts.get(&node).map(|host| host.stop_scope).unwrap_or_default()
    }

    /// The names of `node` for `/etc/hosts`. Its host name comes first, because a reverse lookup returns that one.
    pub fn names(&self, node: NodeId) -> Vec<String> {
        let mut names = vec![self.hostname(node)];
        let aliases = self.hosts.get(&node).into_iter().flat_map(|host| host.aliases.iter().cloned());
        let own = if self.is_name_of_other(node) { None } else { Some(node.to_string()) };
        for name in aliases.chain(own) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// Whether the name of `node` is a host name of another node.
    pub fn is_name_of_other(&self, node: NodeId) -> bool {
        let others = self.hosts.iter().filter(|(other, _)| **other != node);
        others
            .flat_map(|(_, host)| host.hostname.iter().chain(&host.aliases))
            .any(|name| name == node.as_str())
    }

    /// The address of each of `hosts`, in the same order.
    ///
    /// They are counted from 10.0.0.1. If some are fixed, the others are counted down from the end of the first one's /24 network, because
    /// servers often accept connections only from there.
    ///
    /// # Panics
    /// When fixed addresses leave too few others.
    pub fn addresses(&self, hosts: &[NodeId]) -> Vec<Ipv4Addr> {
        let fixed = |node: &NodeId| self.hosts.get(node).and_then(|host| host.address);
        let taken: Vec<Ipv4Addr> = hosts.iter().filter_map(fixed).collect();
        let candidates: Vec<Ipv4Addr> = match taken.first().map(Ipv4Addr::octets) {
            Some([a, b, c, _]) => (1..=254).rev().map(|last| Ipv4Addr::new(a, b, c, last)).collect(),
            None => (1..).take(hosts.len()).map(|number| Ipv4Addr::from_bits(10 << 24 | number)).collect(),
        };
        let mut free = candidates.into_iter().filter(|address| !taken.contains(address));
        let address = |node| fixed(node).or_else(|| free.next()).expect("a run has fewer than 254 hosts");
        hosts.iter().map(address).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(fixed: &[(usize, &str)], expected: [&str; 3]) {
        let host = |(number, address): &(usize, &str)| {
            (NodeId::replica(*number), Host { address: address.parse().ok(), ..Host::default() })
        };
        let layout = Layout { hosts: fixed.iter().map(host).collect(), ..Layout::default() };
        let addresses = layout.addresses(&[1, 2, 3].map(NodeId::replica));
        assert_eq!(Vec::from_iter(addresses.iter().map(Ipv4Addr::to_string)), expected);
    }

    #[test]
    fn hosts_without_a_fixed_address_get_a_free_one_in_the_same_network() {
        check(&[], ["10.0.0.1", "10.0.0.2", "10.0.0.3"]);
        check(&[(2, "172.20.5.254")], ["172.20.5.253", "172.20.5.254", "172.20.5.252"]);
    }
}
