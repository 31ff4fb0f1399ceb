//! Datagrams, and the peers of UDP sockets.

use std::net::SocketAddr;

use nix::errno::Errno;

use super::{QUEUE_LENGTH_MAX, Stack};
use crate::HostId;
use crate::net::packet::{Body, Datagram, Header, Packet};
use crate::net::socket::{Protocol, SocketRef, State};

impl Stack {
    pub(crate) fn send_datagram(
        &mut self,
        socket: &SocketRef,
        destination: Option<SocketAddr>,
        header: Header,
        bytes: Vec<u8>,
    ) -> Result<(), Errno> {
        if destination.is_some_and(|address| address.port() == 0) {
            return Err(Errno::EINVAL);
        }
        let (remote, destination) = self.route(destination.or(socket.peer()).ok_or(Errno::EDESTADDRREQ)?)?;
        let datagram = Datagram { source: self.source(socket, destination)?, destination, header, bytes };
        self.outbox.push(Packet { to: remote, body: Body::Datagram(datagram) });
        Ok(())
    }

    /// A socket that gives up its peer keeps only those parts of its address that the program has chosen.
    pub(super) fn set_peer(&mut self, socket: &SocketRef, peer: Option<SocketAddr>) -> Result<(), Errno> {
        let Some(peer) = peer else {
            let socket = &mut *socket.get_mut();
            socket.peer = None;
            socket.local = socket.requested;
            return Ok(());
        };
        let (_, peer) = self.route(peer)?;
        let source = self.source(socket, peer)?;
        socket.get_mut().local = Some(source);
        socket.get_mut().peer = Some(peer);
        Ok(())
    }

    pub(super) fn queue_datagram(&mut self, from: HostId, datagram: Datagram) {
        let Datagram { source, destination, .. } = datagram;
        let Some(socket) = self.receiver(Protocol::Udp, source, destination) else {
            return self.outbox.push(Packet { to: from, body: Body::Unreachable { source, destination } });
        };
        let socket = &mut *socket.get_mut();
        if let State::Datagrams(datagrams) = &mut socket.state
            && datagrams.len() < QUEUE_LENGTH_MAX
        {
            datagrams.push_back(datagram);
            socket.signal_readiness();
        }
    }

    /// Nobody has received a datagram. Its sender learns that only if it is connected, or has asked for all errors (ip(7)).
    pub(super) fn report_unreachable(&self, source: SocketAddr, destination: SocketAddr) {
        let Some(socket) = self.receiver(Protocol::Udp, destination, source) else { return };
        let queues_errors = match destination {
            SocketAddr::V4(_) => socket.has_option(libc::IPPROTO_IP, libc::IP_RECVERR),
            SocketAddr::V6(_) => socket.has_option(libc::IPPROTO_IPV6, libc::IPV6_RECVERR),
        };
        let socket = &mut *socket.get_mut();
        if queues_errors || socket.peer.is_some() {
            socket.has_queued_error |= queues_errors;
            socket.error = Some(Errno::ECONNREFUSED);
            socket.signal_readiness();
        }
    }
}
