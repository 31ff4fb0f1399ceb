//! Which host and which socket a packet goes to.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;

use super::Stack;
use crate::HostId;
use crate::net::socket::{Family, Protocol, SocketRef, State};

impl Stack {
    /// `host` has another `address` now. The connections to it still use the former one.
    pub(crate) fn note_move(&mut self, host: HostId, address: Ipv4Addr) {
        let former = std::mem::replace(&mut self.addresses[usize::from(host.0)], address);
        self.former_addresses.insert(former);
        for socket in self.streams.values() {
            if let State::Stream(stream) = &mut socket.get_mut().state
                && stream.remote == host
            {
                stream.remote = HostId::NOWHERE;
            }
        }
    }

    /// The most specific socket that takes a packet. Sockets with `SO_REUSEPORT` share the senders among them; of others, the latest wins.
    pub(super) fn receiver(
        &self,
        protocol: Protocol,
        source: SocketAddr,
        destination: SocketAddr,
    ) -> Option<SocketRef> {
        let candidates = self.receivers.iter().filter(|socket| {
            socket.protocol() == protocol
                && socket.get().covers(destination)
                && socket.peer().is_none_or(|peer| peer == source)
        });
        let specificity = |socket: &&SocketRef| {
            (!socket.local().ip().is_unspecified(), socket.peer().is_some(), socket.family() == Family::V4)
        };
        let latest = candidates.clone().max_by_key(specificity)?;
        if !latest.has_option(libc::SOL_SOCKET, libc::SO_REUSEPORT) {
            return Some(latest.clone());
        }
        let group: Vec<&SocketRef> =
            candidates.filter(|socket| specificity(socket) == specificity(&latest)).collect();
        let host = self.host_of(source.ip()).map_or(0, |host| host.0);
        Some(group[(usize::from(host) + usize::from(source.port())) % group.len()].clone())
    }

    /// The address from which `socket` reaches `destination`.
    pub(super) fn source(
        &mut self,
        socket: &SocketRef,
        destination: SocketAddr,
    ) -> Result<SocketAddr, Errno> {
        self.bind_if_needed(socket)?;
        let local = socket.local();
        let ip = match destination.ip() {
            _ if !local.ip().is_unspecified() => local.ip(),
            IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
            ip if ip.is_loopback() => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V4(_) => self.addresses[usize::from(self.host.0)].into(),
        };
        Ok(SocketAddr::new(ip, local.port()))
    }

    /// The host of `destination`, and the address in which an unspecified one is replaced by that of the loopback interface.
    pub(super) fn route(&self, mut destination: SocketAddr) -> Result<(HostId, SocketAddr), Errno> {
        match destination.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => destination.set_ip(Ipv4Addr::LOCALHOST.into()),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => destination.set_ip(Ipv6Addr::LOCALHOST.into()),
            _ => {}
        }
        match (self.host_of(destination.ip()), destination.ip()) {
            (Some(host), _) => Ok((host, destination)),
            (None, IpAddr::V4(ip)) if self.former_addresses.contains(&ip) => {
                Ok((HostId::NOWHERE, destination))
            }
            (None, _) => Err(Errno::ENETUNREACH),
        }
    }

    pub(super) fn host_of(&self, ip: IpAddr) -> Option<HostId> {
        if ip.is_loopback() || ip.is_unspecified() {
            return Some(self.host);
        }
        (0..).map(HostId).zip(&self.addresses).find(|(_, address)| **address == ip).map(|(host, _)| host)
    }
}
