//! Where and how a node runs.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use replication::NodeId;

use crate::Addresses;

/// Where and how one node runs.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    /// Addresses of all nodes, including this one.
    pub addresses: Addresses,
    /// Nodes that are not replicas yet.
    pub reserve: Vec<NodeId>,
    /// Data directory. It survives the death of the process.
    pub data: PathBuf,
    /// Path of its event log.
    pub events: PathBuf,
    pub seed: u64,
    pub options: NodeOptions,
}

/// What a user can choose for all nodes, by the names that the system gives it.
#[derive(Debug, Clone, Default)]
#[cfg_attr(feature = "clap", derive(clap::Args))]
pub struct NodeOptions {
    /// Flaw to inject
    #[cfg_attr(feature = "clap", arg(long))]
    pub flaw: Option<String>,
    /// How the node answers reads [default: in a simulation the seed decides, otherwise the system]
    #[cfg_attr(feature = "clap", arg(long))]
    pub reads: Option<String>,
    /// Whether commands are sent in batches: on or off
    #[cfg_attr(feature = "clap", arg(long))]
    pub batching: Option<String>,
}

impl NodeConfig {
    /// The word among the arguments of every node that says where `peer` listens.
    pub fn peer_argument(peer: NodeId, address: SocketAddr) -> OsString {
        format!("{peer}={address}").into()
    }

    /// The arguments with which this program runs `node` here. `kind` are the words after `tribunal node`.
    pub fn arguments(&self, kind: Vec<OsString>, node: NodeId) -> Vec<OsString> {
        let mut words = [vec!["node".into()], kind].concat();
        let mut put = |option: &str, value: OsString| words.extend([option.into(), value]);
        put("--name", node.as_str().into());
        self.addresses.0.iter().for_each(|(peer, at)| put("--peer", Self::peer_argument(*peer, *at)));
        self.reserve.iter().for_each(|peer| put("--reserve", peer.as_str().into()));
        put("--data", self.data.clone().into());
        put("--events", self.events.clone().into());
        put("--seed", self.seed.to_string().into());
        let NodeOptions { flaw, reads, batching } = &self.options;
        for (option, value) in [("--flaw", flaw), ("--reads", reads), ("--batching", batching)] {
            value.iter().for_each(|value| put(option, value.into()));
        }
        words
    }
}
