//! The network of a lab: a switch between network namespaces or, as a fallback, a relay between loopback addresses.

pub(super) mod address;
pub(super) mod capture;
mod headers;
pub(super) mod host;
pub(super) mod links;
mod netdevice;
pub(super) mod nic;
pub(super) mod probe;
mod random;
pub(super) mod relay;
pub(super) mod switch;
mod time;
pub(super) mod tun;
mod veth;

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use nix::mount::{MsFlags, mount};
use replication::NodeId;

use self::address::{AddressTable, HostIndex};
use self::capture::Recorder;
use self::host::{Host, make_hosts};
use self::links::Links;
use self::nic::Nic;
use self::probe::ProbeResult;
use self::relay::Relay;
use self::switch::Switch;
use self::tun::Offload;
use super::LabConfig;
use super::doctor::feature::Feature;
use super::doctor::missing::MissingFeature;
use super::error::LabError;
use super::sandbox::isolation::Isolation;

/// Makes the names in `file`, which has the form of `/etc/hosts`, known to all programs of the lab. The machine's own file stays as it is.
pub fn name_hosts(file: &Path) -> io::Result<()> {
    if let Some(Isolation::Shared(_)) = Isolation::of_engine() {
        return relay::name_hosts(file.to_owned());
    }
    // The engine has its own mount namespace.
    mount(Some(file), "/etc/hosts", None::<&str>, MsFlags::MS_BIND, None::<&str>)
        .map_err(|error| io::Error::other(format!("failed to mount over /etc/hosts: {error}")))
}

/// What carries the packets or connections between the hosts of a lab.
#[derive(Debug)]
pub(super) enum Network {
    /// Between hosts with their own interfaces. The switch is dropped before the interfaces.
    Switched(Switch, Vec<Host>),
    /// Between addresses of the machine, because this is missing.
    Relayed(Relay, MissingFeature),
}

impl Network {
    /// Connects the hosts of a lab. The packet capture begins at `started`.
    pub(super) fn open(config: &LabConfig, links: &Arc<Links>, started: Instant) -> Result<Self, LabError> {
        let LabConfig { nodes, clients, seed, tcp_rto_max, layout } = config;
        let names: Vec<NodeId> = nodes.iter().copied().chain([*clients]).collect();
        match Isolation::of_engine() {
            None => Err(LabError::Outside),
            Some(Isolation::Separate) => {
                let addresses = Arc::new(AddressTable::new(layout.addresses(&names)));
                let hosts = make_hosts(&addresses, *tcp_rto_max)?;
                let nics = hosts.iter().map(|host| Arc::clone(&host.nic)).collect();
                let switch = Switch::start(nics, addresses, Arc::clone(links), *seed, started);
                Ok(Self::Switched(switch.map_err(LabError::os("start the switch"))?, hosts))
            }
            Some(Isolation::Shared(missing)) => {
                let has_own_hosts =
                    layout.hosts.values().any(|host| host.address.is_some() || host.hostname.is_some());
                if tcp_rto_max.is_some() || has_own_hosts {
                    return Err(missing.clone().into());
                }
                let relay = Relay::open(names, Arc::clone(links), *seed);
                let relay = relay.map_err(|error| MissingFeature::of(Feature::Calls, &error))?;
                Ok(Self::Relayed(relay, missing.clone()))
            }
        }
    }

    /// Stops forwarding, and returns the packet capture.
    pub(super) fn stop(&mut self) -> Recorder {
        match self {
            Self::Switched(switch, _) => switch.stop(),
            Self::Relayed(..) => Recorder::default(),
        }
    }

    pub(super) fn address(&self, host: HostIndex) -> Ipv4Addr {
        match self {
            Self::Switched(_, hosts) => hosts[host.0].address(),
            Self::Relayed(relay, _) => relay.address(host),
        }
    }

    pub(super) fn set_address(&self, host: HostIndex, address: Ipv4Addr) -> Result<(), LabError> {
        match self {
            Self::Switched(_, hosts) => {
                hosts[host.0].set_address(address).map_err(LabError::os("change an address"))
            }
            Self::Relayed(_, missing) => Err(missing.clone().into()),
        }
    }

    pub(super) fn namespace(&self, host: HostIndex) -> Option<Arc<File>> {
        match self {
            Self::Switched(_, hosts) => Some(Arc::clone(&hosts[host.0].network)),
            Self::Relayed(..) => None,
        }
    }

    /// The missing feature for which a fallback is used.
    pub(super) fn replaced(&self) -> Option<&MissingFeature> {
        match self {
            Self::Switched(_, hosts) => hosts.iter().find_map(|host| match &*host.nic {
                Nic::Tun(_) => None,
                Nic::Pair { missing, .. } => Some(missing),
            }),
            Self::Relayed(_, missing) => Some(missing),
        }
    }

    /// Says that a link was cut or healed.
    pub(super) fn note_change(&self) {
        if let Self::Relayed(relay, _) = self {
            relay.note_change();
        }
    }

    pub(super) fn set_offload(&self, host: HostIndex, offload: Offload) -> io::Result<()> {
        match self {
            Self::Switched(_, hosts) => hosts[host.0].nic.set_offload(offload),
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
