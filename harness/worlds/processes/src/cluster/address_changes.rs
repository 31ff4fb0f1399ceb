//! Chooses the address at which a node restarts, and remembers who has to learn of it.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};

use contract::{Addresses, NodeConfig};
use nemesis_policy::Roster;
use replication::NodeId;

#[derive(Debug)]
pub struct AddressChanges {
    /// The address of each host, the clients' last.
    hosts: Vec<(NodeId, Ipv4Addr)>,
    /// No other host gets a former address as long as the network has unused ones.
    former: BTreeSet<Ipv4Addr>,
    unknown_to_clients: Vec<(NodeId, Ipv4Addr)>,
}

impl AddressChanges {
    pub fn of(roster: &Roster) -> Self {
        let names = [roster.all_nodes(), vec![roster.clients]].concat();
        let addresses = roster.layout.addresses(&names);
        Self {
            hosts: names.into_iter().zip(addresses).collect(),
            former: BTreeSet::new(),
            unknown_to_clients: Vec::new(),
        }
    }

    /// Gives `node` another address in its /24 network. Updates `addresses`, and the `arguments` of all nodes.
    pub fn move_node<'a>(
        &mut self,
        node: NodeId,
        addresses: &mut Addresses,
        arguments: impl Iterator<Item = &'a mut OsString>,
    ) -> Ipv4Addr {
        let index = self.hosts.iter().position(|(host, _)| *host == node).expect("it is in the roster");
        let old = self.hosts[index].1;
        let new = self.unused_near(old).unwrap_or_else(|| {
            self.former.clear();
            self.unused_near(old).expect("a run has fewer than 254 hosts")
        });
        self.former.insert(old);
        self.hosts[index].1 = new;
        self.unknown_to_clients.push((node, new));

        let listening = addresses.0.get_mut(&node).expect("every node has an address");
        let outdated = NodeConfig::peer_argument(node, *listening);
        *listening = SocketAddr::new(new.into(), listening.port());
        for argument in arguments.filter(|argument| **argument == outdated) {
            *argument = NodeConfig::peer_argument(node, *listening);
        }
        new
    }

    /// The changes since the last call.
    pub fn take_news(&mut self) -> Vec<(NodeId, Ipv4Addr)> {
        std::mem::take(&mut self.unknown_to_clients)
    }

    fn unused_near(&self, address: Ipv4Addr) -> Option<Ipv4Addr> {
        let [a, b, c, _] = address.octets();
        let mut network = (1..=254).map(|last| Ipv4Addr::new(a, b, c, last));
        network.find(|free| !self.former.contains(free) && self.hosts.iter().all(|(_, used)| used != free))
    }
}
