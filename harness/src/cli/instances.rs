//! `tribunal node instances`: a node of a Paxos log without clients. Leaders take turns and propose values of their own, and each node
//! writes what it learnt to `instancelog<RANK>.log`, the format of a university lab on Paxos.

use std::collections::BTreeMap;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use replica_server::{BootArgs, EventFormat, Listen, ServeOptions, serve_with_options};
use replication::NodeId;
use systems::paxos::instances::{INSTANCE_BYTES, InstanceConfig, InstanceEvent, InstanceLine, InstanceNode};
use systems::paxos::{Config, Turn};

use crate::cli::CliError;

/// A follower replaces a leader that is silent for this fraction of its turn.
const TIMEOUTS_PER_TURN: u32 = 4;

/// Number of heartbeats that a leader sends in that time.
const HEARTBEATS_PER_TIMEOUT: u32 = 5;

/// A node runs on for this time after the last proposal, so that all nodes catch up.
const SETTLE: Duration = Duration::from_secs(2);

/// Difference between the ports of two consecutive ranks.
const PORT_STEP: u16 = 10;

/// Options of such a node.
#[derive(Debug, Args)]
pub(super) struct InstanceArgs {
    /// Rank of this node, from 0
    #[arg(short = 'i', long)]
    rank: u16,
    /// Defaults of the other options: low is -o 1 -l 100 -t 5, high is -o 1 -l 10000 -t 5
    #[arg(long, value_enum)]
    pressure: Option<Pressure>,
    /// Length of a leader's turn in seconds [default: 10]
    #[arg(short = 'o', long)]
    timeout: Option<u64>,
    /// Maximum number of instances that a leader proposes in its turn [default: 100]
    #[arg(short = 'l', long)]
    interval: Option<u64>,
    /// How long instances are proposed, in seconds [default: 50]
    #[arg(short = 't', long)]
    background: Option<u64>,
    /// Number of nodes, all on this machine
    #[arg(long, default_value_t = 5)]
    ranks: u16,
    /// Port of rank 0; each next rank adds 10
    #[arg(long, default_value_t = 10_000)]
    base_port: u16,
    /// Size of an instance in bytes
    #[arg(long, default_value_t = INSTANCE_BYTES)]
    bytes: usize,
    /// Directory of the logs and of the nodes' data
    #[arg(long = "directory", value_name = "DIRECTORY", default_value = ".")]
    directory: PathBuf,
}

/// The two standard loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Pressure {
    Low,
    High,
}

impl InstanceArgs {
    /// Runs the node until its time is over.
    pub(super) fn run(&self) -> Result<u8, CliError> {
        real_world::node_args::log_to_stderr();
        let rank = self.rank;
        let peers = self.peers()?;
        let log = self.directory.join(format!("instancelog{rank}.log"));
        // A restarted node writes its whole log again.
        record::store::files::optional(fs::remove_file(&log))?;
        let node = name(rank);
        let boot = BootArgs { node, seed: u64::from(rank) };
        let listen = Listen { address: peers[&node], peers };
        let config = self.config();
        let options =
            ServeOptions { event_format: EventFormat::Own(line), lasts: Some(config.proposes_for + SETTLE) };
        let data = self.directory.join(format!("rank{rank}"));
        serve_with_options::<InstanceNode>(&config, boot, listen, &data, &log, options)
            .map_err(CliError::harness)?;
        Ok(0)
    }

    fn config(&self) -> InstanceConfig {
        let (timeout_s, interval, background_s) = match self.pressure {
            None => (10, 100, 50),
            Some(Pressure::Low) => (1, 100, 5),
            Some(Pressure::High) => (1, 10_000, 5),
        };
        let lasts = Duration::from_secs(self.timeout.unwrap_or(timeout_s).max(1));
        let timeout = lasts / TIMEOUTS_PER_TURN;
        let turn = Turn { lasts, commands_max: self.interval.unwrap_or(interval) };
        InstanceConfig {
            log: Config {
                election_timeout: timeout,
                election_timeout_max: lasts,
                beat_interval: timeout / HEARTBEATS_PER_TIMEOUT,
                turn: Some(turn),
                ..Config::new((0..self.ranks).map(name).collect())
            },
            bytes: self.bytes,
            proposes_for: Duration::from_secs(self.background.unwrap_or(background_s)),
        }
    }

    fn peers(&self) -> Result<BTreeMap<NodeId, SocketAddr>, CliError> {
        if self.ranks <= self.rank {
            let last = self.ranks.saturating_sub(1);
            return Err(CliError::arguments(format!("--rank {}: ranks go from 0 to {last}", self.rank)));
        }
        let address = |rank: u16| {
            let port = rank.checked_mul(PORT_STEP).and_then(|above| self.base_port.checked_add(above));
            let error =
                format!("--base-port {}: the port of rank {rank} would be above 65535", self.base_port);
            let port = port.ok_or(CliError::arguments(error))?;
            Ok((name(rank), SocketAddr::from((Ipv4Addr::LOCALHOST, port))))
        };
        (0..self.ranks).map(address).collect()
    }
}

/// Ranks count from 0, names from 1.
fn name(rank: u16) -> NodeId {
    NodeId::replica(usize::from(rank) + 1)
}

fn line(event: &InstanceEvent, wall_ns: u64) -> String {
    let at_ms = wall_ns / 1_000_000;
    InstanceLine { event, at_ms }.to_string()
}
