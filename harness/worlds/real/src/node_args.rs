//! The arguments of a node's process. [`NodeConfig::arguments`] writes them.

use std::io;
use std::net::{AddrParseError, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use contract::{Addresses, NodeConfig, NodeOptions};
use replication::NodeId;
use replication::node_id::NodeIdError;

/// A node and its [`NodeConfig`].
#[derive(Debug, Args)]
pub struct NodeConfigArgs {
    /// Name of the node
    #[arg(long)]
    pub name: NodeId,
    /// Name and address of a node, as NAME=ADDRESS:PORT; once for each node, including this one
    #[arg(long = "peer")]
    peers: Vec<Peer>,
    /// Data directory, which survives the death of the process
    #[arg(long)]
    data: PathBuf,
    /// Path of its event log
    #[arg(long)]
    events: PathBuf,
    /// Random seed
    #[arg(long)]
    seed: u64,
    /// Node that is not a member yet and may become one
    #[arg(long)]
    reserve: Vec<NodeId>,
    #[command(flatten)]
    options: NodeOptions,
}

#[derive(Debug, Clone, Copy)]
struct Peer {
    name: NodeId,
    address: SocketAddr,
}

/// Why a node did not run until it was told to stop.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error("no system {0:?}")]
    System(String),
    #[error("no --peer gives the address of {0}")]
    Address(NodeId),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Lets the server in this process say why it ignores what it receives.
pub fn log_to_stderr() {
    tracing_subscriber::fmt().with_writer(io::stderr).init();
}

impl NodeConfigArgs {
    /// The configuration that these arguments describe.
    pub fn checked(self) -> Result<NodeConfig, NodeError> {
        let Self { name, peers, data, events, seed, reserve, options } = self;
        let addresses = Addresses(peers.iter().map(|peer| (peer.name, peer.address)).collect());
        let has_address = addresses.0.contains_key(&name);
        has_address
            .then_some(NodeConfig { addresses, reserve, data, events, seed, options })
            .ok_or(NodeError::Address(name))
    }
}

#[derive(Debug, thiserror::Error)]
enum PeerError {
    #[error("{0:?} is not NAME=ADDRESS:PORT")]
    Malformed(String),
    #[error(transparent)]
    Name(NodeIdError),
    #[error("{0:?} is not an address and port: {1}")]
    Address(String, AddrParseError),
}

impl FromStr for Peer {
    type Err = PeerError;

    fn from_str(text: &str) -> Result<Self, PeerError> {
        let (name, address) = text.split_once('=').ok_or_else(|| PeerError::Malformed(text.to_owned()))?;
        let name = name.parse().map_err(PeerError::Name)?;
        let address = address.parse().map_err(|error| PeerError::Address(address.to_owned(), error))?;
        Ok(Self { name, address })
    }
}
