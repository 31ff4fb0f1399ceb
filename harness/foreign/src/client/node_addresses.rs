//! The addresses at which clients reach the nodes. One changes when its node restarts elsewhere.

use std::net::IpAddr;
use std::sync::Mutex;

use contract::Addresses;
use replication::NodeId;

use crate::lock;

#[derive(Debug)]
pub(crate) struct NodeAddresses(Mutex<Addresses>);

impl NodeAddresses {
    pub(super) fn of(&self, node: NodeId) -> IpAddr {
        lock(&self.0).0[&node].ip()
    }

    pub(super) fn all(&self) -> Addresses {
        lock(&self.0).clone()
    }

    pub(super) fn set(&self, node: NodeId, ip: IpAddr) {
        lock(&self.0).0.entry(node).and_modify(|address| address.set_ip(ip));
    }
}

impl From<Addresses> for NodeAddresses {
    fn from(addresses: Addresses) -> Self {
        Self(Mutex::new(addresses))
    }
}
