//! The network of a lab: between hosts with cards of their own, or between addresses of the machine.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use nix::mount::{MsFlags, mount};
use replication::NodeId;

use super::LabConfig;
use super::address::HostIndex;
use super::capture::Recorder;
use super::card::Card;
use super::error::LabError;
use super::host::{Host, make_hosts};
use super::level::Level;
use super::links::Links;
use super::missing::Missing;
use super::part::Part;
use super::probe::{self, ProbeResult};
use super::relay::{self, Relay};
use super::switch::Switch;
use super::tun::Offload;

/// Makes the names in `file`, which has the form of `/etc/hosts`, known to all programs of the lab. The machine's own file stays as it is.
///
/// # Errors
/// When the file cannot take its place.
pub fn name_hosts(file: &Path) -> io::Result<()> {
    if let Some(Level::Shared(_)) = Level::of_engine() {
        return relay::name_hosts(file.to_owned());
    }
    // The engine has its own mount namespace.
    mount(Some(file), "/etc/hosts", None::<&str>, MsFlags::MS_BIND, None::<&str>)
        .map_err(|error| io::Error::other(format!("failed to cover /etc/hosts: {error}")))
}

/// What carries the packets or connections between the hosts of a lab.
#[derive(Debug)]
pub(super) enum Network {
    /// Between hosts with network cards. First the switch is dropped, then the cards.
    Switched(Switch, Vec<Host>),
    /// Between addresses of the machine, because this is missing.
    Relayed(Relay, Missing),
}

impl Network {
    /// Connects the hosts of a lab. Its record begins at `started`.
    pub(super) fn open(config: &LabConfig, links: &Arc<Links>, started: Instant) -> Result<Self, LabError> {
        let LabConfig { nodes, clients, seed, tcp_rto_max } = config;
        match Level::of_engine() {
            None => Err(LabError::Outside),
            Some(Level::Separate) => {
                let hosts = make_hosts(nodes.len(), *tcp_rto_max)?;
                let cards = hosts.iter().map(|host| Arc::clone(&host.card)).collect();
                let switch = Switch::start(cards, Arc::clone(links), *seed, started);
                Ok(Self::Switched(switch.map_err(LabError::os("start the switch"))?, hosts))
            }
            Some(Level::Shared(missing)) => {
                if tcp_rto_max.is_some() {
                    return Err(missing.clone().into());
                }
                let names: Vec<NodeId> = nodes.iter().copied().chain([*clients]).collect();
                let relay = Relay::open(names, Arc::clone(links), *seed);
                let relay = relay.map_err(|error| Missing::of(Part::Calls, &error))?;
                Ok(Self::Relayed(relay, missing.clone()))
            }
        }
    }

    /// Stops the packets, and returns what was recorded of them.
    pub(super) fn stop(&mut self) -> Recorder {
        match self {
            Self::Switched(switch, _) => switch.stop(),
            Self::Relayed(..) => Recorder::default(),
        }
    }

    pub(super) fn address(&self, host: HostIndex) -> Ipv4Addr {
        match self {
            Self::Switched(_, hosts) => hosts[host.0].address,
            Self::Relayed(relay, _) => relay.address(host),
        }
    }

    /// The network namespace of a host that has one.
    pub(super) fn namespace(&self, host: HostIndex) -> Option<Arc<File>> {
        match self {
            Self::Switched(_, hosts) => Some(Arc::clone(&hosts[host.0].network)),
            Self::Relayed(..) => None,
        }
    }

    /// What the machine lacks; something else has taken its place.
    pub(super) fn replaced(&self) -> Option<&Missing> {
        match self {
            Self::Switched(_, hosts) => hosts.iter().find_map(|host| match &*host.card {
                Card::Tun(_) => None,
                Card::Pair { missing, .. } => Some(missing),
            }),
            Self::Relayed(_, missing) => Some(missing),
        }
    }

    /// Says that a link was cut or mended.
    pub(super) fn note_change(&self) {
        if let Self::Relayed(relay, _) = self {
            relay.note_change();
        }
    }

    pub(super) fn set_offload(&self, host: HostIndex, offload: Offload) -> io::Result<()> {
        match self {
            Self::Switched(_, hosts) => hosts[host.0].card.set_offload(offload),
            Self::Relayed(..) => Ok(()),
        }
    }

    /// Sends something over a link, and returns what happened to it. `mark` must be different each time.
    pub(super) fn probe(
        &self,
        from: HostIndex,
        to: HostIndex,
        links: &Links,
        mark: u64,
    ) -> io::Result<ProbeResult> {
        match self {
            Self::Switched(_, hosts) => {
                let link = links.link(links.number(from, to));
                probe::probe(&hosts[from.0], &hosts[to.0], link, mark)
            }
            Self::Relayed(relay, _) => Ok(relay.probe(from, to)),
        }
    }
}
