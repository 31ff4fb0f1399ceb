//! A host: a network namespace with a network interface, the switch's end of that card, and a socket for probes.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, UdpSocket};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use nix::sched::{CloneFlags, unshare};

use super::address::{AddressTable, HostIndex};
use super::netdevice::{Interface, set_queue_length};
use super::nic::Nic;
use super::tun::INTERFACE;
use crate::lab::doctor::feature::Feature;
use crate::lab::doctor::missing::MissingFeature;
use crate::lab::error::LabError;

/// The usual MTU of Ethernet. Segmentation offload makes up for its cost.
const MTU_BYTES: i32 = 1500;

/// With a shorter queue, a burst without offload overflows the device, and packets are lost without a fault.
const QUEUE_PACKETS: u32 = 10_000;

/// Probes go to the port of the discard service, where no server is expected.
pub const PROBE_PORT: u16 = 9;

/// Tried in this order, so that hosts do not depend on the machine's own default.
const CONGESTION_CONTROLS: [&str; 2] = ["cubic", "reno"];

/// One host of the lab.
#[derive(Debug)]
pub(crate) struct Host {
    index: HostIndex,
    addresses: Arc<AddressTable>,
    /// Its network namespace, to be entered by `setns`.
    pub(crate) network: Arc<File>,
    pub(crate) nic: Arc<Nic>,
    /// Bound to the discard port.
    pub(crate) probe: UdpSocket,
}

impl Host {
    pub(crate) fn address(&self) -> Ipv4Addr {
        self.addresses.address(self.index)
    }

    pub(crate) fn set_address(&self, address: Ipv4Addr) -> io::Result<()> {
        self.addresses.set(self.index, address);
        Interface::named(INTERFACE, &self.probe).set_address(address, self.addresses.netmask())
    }
}

/// Creates a host for each node, each in a network namespace of its own, and one for the clients in the network namespace of the
/// calling thread. The clients' is the last.
pub(crate) fn make_hosts(
    addresses: &Arc<AddressTable>,
    tcp_rto_max: Option<Duration>,
) -> Result<Vec<Host>, LabError> {
    let nodes = addresses.hosts() - 1;
    let settings = Settings { addresses, tcp_rto_max };
    thread::scope(|scope| {
        let in_own_networks = || (0..nodes).map(|index| settings.own_network(HostIndex(index))).collect();
        // Moving to another namespace changes the calling thread only, so a thread of its own does it.
        let nodes_hosts = scope.spawn(in_own_networks);
        let clients_host = settings.set_up(HostIndex(nodes));
        let hosts: Result<Vec<Host>, LabError> = nodes_hosts.join().expect("making hosts does not panic");
        let mut hosts = hosts?;
        hosts.push(clients_host?);
        Ok(hosts)
    })
}

/// The settings that all hosts share.
struct Settings<'a> {
    addresses: &'a Arc<AddressTable>,
    tcp_rto_max: Option<Duration>,
}

impl Settings<'_> {
    /// Makes a host in a new network namespace, which the calling thread moves to.
    fn own_network(&self, index: HostIndex) -> Result<Host, LabError> {
        unshare(CloneFlags::CLONE_NEWNET)
            .map_err(|error| MissingFeature::of(Feature::Namespaces, &error.into()))?;
        self.set_up(index)
    }

    /// Makes the network namespace of the calling thread a host.
    fn set_up(&self, index: HostIndex) -> Result<Host, LabError> {
        let network =
            File::open("/proc/thread-self/ns/net").map_err(LabError::os("open a network namespace"))?;
        self.write_sysctls()?;
        let nic = Nic::create()?;
        let address = self.addresses.address(index);
        let probe =
            connect(address, self.addresses.netmask()).map_err(LabError::os("set up a network interface"))?;
        Ok(Host {
            index,
            addresses: Arc::clone(self.addresses),
            network: Arc::new(network),
            nic: Arc::new(nic),
            probe,
        })
    }

    /// Makes hosts behave alike on all machines, as far as their kernels have these settings.
    fn write_sysctls(&self) -> Result<(), LabError> {
        // No router solicitations and the like on a network that carries IPv4 only.
        let _ = write_sysctl("ipv6/conf/default/disable_ipv6", "1");
        // Servers run without privileges and may still use their usual ports.
        let _ = write_sysctl("ipv4/ip_unprivileged_port_start", "0");
        let _ =
            CONGESTION_CONTROLS.iter().find(|name| write_sysctl("ipv4/tcp_congestion_control", name).is_ok());
        self.tcp_rto_max.map_or(Ok(()), limit_tcp_waits)
    }
}

/// Limits TCP's retransmission timeout in the network namespace of the calling thread.
pub(crate) fn limit_tcp_waits(longest: Duration) -> Result<(), LabError> {
    let written = write_sysctl("ipv4/tcp_rto_max_ms", &longest.as_millis().to_string());
    written.map_err(|error| MissingFeature::of(Feature::TcpWaits, &error).into())
}

fn write_sysctl(name: &str, value: &str) -> io::Result<()> {
    fs::write(format!("/proc/sys/net/{name}"), value)
}

/// Brings up the loopback interface of the calling thread's network namespace.
pub fn bring_up_loopback() -> io::Result<()> {
    Interface::named("lo", &UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?).bring_up()
}

/// Brings up the interfaces of the calling thread's network namespace and binds the socket to probe with.
fn connect(address: Ipv4Addr, netmask: Ipv4Addr) -> io::Result<UdpSocket> {
    bring_up_loopback()?;
    let any = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    let nic = Interface::named(INTERFACE, &any);
    nic.set_mtu(MTU_BYTES)?;
    set_queue_length(INTERFACE, QUEUE_PACKETS)?;
    nic.set_address(address, netmask)?;
    nic.bring_up()?;
    let probe = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PROBE_PORT))?;
    probe.set_nonblocking(true)?;
    Ok(probe)
}
