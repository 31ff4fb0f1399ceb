//! Runs a node of one of the built-in systems as a process.

use std::io;

use contract::{BuiltinNode, NodeConfig, System};
use nemesis_policy::Roster;
use replica_server::{BootArgs, Listen, serve};
use replication::NodeId;
use simulator::builtin::BuiltinSystem;

use crate::builtin::Builtin;

impl<S: BuiltinSystem> BuiltinNode for Builtin<S> {
    fn serve(&self, node: NodeId, node_config: &NodeConfig) -> io::Result<()> {
        let is_replica = |node: &NodeId| !S::services().contains(node) && !node_config.reserve.contains(node);
        let replicas = node_config.addresses.0.keys().copied().filter(is_replica).collect();
        let mut config =
            S::config(&Roster { replicas, reserve: node_config.reserve.clone(), ..self.roster(0) });
        S::configure(&mut config, &node_config.options)?;
        let peers = node_config.addresses.0.clone();
        let address = *peers.get(&node).ok_or_else(|| io::Error::other(format!("{node} has no address")))?;
        let boot = BootArgs { node, seed: node_config.seed };
        serve::<S::Replica>(&config, boot, Listen { address, peers }, &node_config.data, &node_config.events)
            .map_err(io::Error::other)
    }
}
