//! The command that runs a node. [`Place::arguments`] writes it.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Subcommand};
use contract::{Addresses, NodeOptions, Place};
use replication::NodeId;

use crate::Registry;

/// The words after `tribunal node`.
#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    /// A node of a system that is part of this program
    Own {
        /// Name of the system
        system: String,
        #[command(flatten)]
        place: PlaceArgs,
    },
    /// A node of a system that a manifest describes
    Foreign {
        /// Path of the manifest
        #[arg(long)]
        manifest: PathBuf,
        #[command(flatten)]
        place: PlaceArgs,
    },
    /// The earlier name of `own vr`
    #[command(hide = true)]
    Vr(PlaceArgs),
}

/// A node and its [`Place`].
#[derive(Debug, Args)]
pub struct PlaceArgs {
    /// Name of the node
    #[arg(long)]
    name: NodeId,
    /// Name and address of a node, as NAME=ADDRESS:PORT; once for each node, including this one
    #[arg(long = "peer")]
    peers: Vec<Peer>,
    /// Data folder, which survives the death of the process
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

impl NodeCommand {
    /// Runs the node until it receives a signal to stop. Returns the exit code.
    ///
    /// # Errors
    /// If it cannot start, or its disk fails.
    pub fn run(self, registry: &Registry) -> Result<u8, NodeError> {
        match self {
            Self::Vr(place) => Self::Own { system: "vr".to_owned(), place }.run(registry),
            Self::Own { system: name, place } => {
                let system = registry.compiled(&name).ok_or(NodeError::System(name))?;
                log_to_stderr();
                system.serve(place.name, &place.checked()?)?;
                Ok(0)
            }
            Self::Foreign { manifest, place } => {
                Ok(foreign::node::run(&manifest, place.name, &place.checked()?)?)
            }
        }
    }
}

/// Lets the server in this process say why it ignores what it receives.
pub fn log_to_stderr() {
    tracing_subscriber::fmt().with_writer(io::stderr).init();
}

impl PlaceArgs {
    fn checked(self) -> Result<Place, NodeError> {
        let Self { name, peers, data, events, seed, reserve, options } = self;
        let addresses = Addresses(peers.iter().map(|peer| (peer.name, peer.address)).collect());
        let has_address = addresses.0.contains_key(&name);
        has_address
            .then_some(Place { addresses, reserve, data, events, seed, options })
            .ok_or(NodeError::Address(name))
    }
}

impl FromStr for Peer {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, address) =
            text.split_once('=').ok_or_else(|| format!("{text:?} is not NAME=ADDRESS:PORT"))?;
        let name = name.parse::<NodeId>().map_err(|error| error.to_string())?;
        let address =
            address.parse().map_err(|error| format!("{address:?} is not an address and port: {error}"))?;
        Ok(Self { name, address })
    }
}
