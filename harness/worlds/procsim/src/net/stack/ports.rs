//! Which addresses a socket can be bound to.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

use nix::errno::Errno;

use super::Stack;
use crate::net::packet::Side;
use crate::net::socket::{Socket, SocketRef, State};
use crate::time::Time;

const EPHEMERAL_PORTS: Range<u16> = 32_768..61_000;

const TIME_WAIT: Duration = Duration::from_mins(1);

#[derive(Debug)]
pub(super) struct Ports {
    last_ephemeral: u16,
    /// The last connection that a server has closed on each of its addresses. Those of clients would keep only ephemeral ports in use.
    time_wait: BTreeMap<SocketAddr, TimeWait>,
}

#[derive(Debug, Clone, Copy)]
struct TimeWait {
    until: Time,
    reuses_address: bool,
    reuses_port: bool,
}

impl Ports {
    pub(super) const fn new() -> Self {
        Self { last_ephemeral: EPHEMERAL_PORTS.start, time_wait: BTreeMap::new() }
    }

    pub(super) fn note_close(&mut self, socket: &Socket, now: Time) {
        if let (State::Stream(stream), Some(local)) = (&socket.state, socket.local)
            && stream.endpoint.side == Side::Server
            && stream.has_closed_first()
        {
            self.time_wait.retain(|_, other| now < other.until);
            self.time_wait.insert(
                local,
                TimeWait {
                    until: now + TIME_WAIT,
                    reuses_address: reuses_address(socket),
                    reuses_port: reuses_port(socket),
                },
            );
        }
    }

    fn is_in_time_wait(&self, socket: &Socket, now: Time) -> bool {
        self.time_wait.iter().any(|(address, closed)| {
            let may_share =
                closed.reuses_address && reuses_address(socket) || closed.reuses_port && reuses_port(socket);
            now < closed.until && socket.covers(*address) && !may_share
        })
    }

    fn next_ephemeral(&mut self) -> u16 {
        let next = self.last_ephemeral + 1;
        self.last_ephemeral = if EPHEMERAL_PORTS.contains(&next) { next } else { EPHEMERAL_PORTS.start };
        self.last_ephemeral
    }
}

impl Stack {
    pub(crate) fn bind(&mut self, socket: &SocketRef, address: SocketAddr) -> Result<(), Errno> {
        if socket.local().port() != 0 {
            return Err(Errno::EINVAL);
        }
        self.assign(socket, address)?;
        socket.get_mut().requested = Some(address);
        Ok(())
    }

    fn assign(&mut self, socket: &SocketRef, address: SocketAddr) -> Result<(), Errno> {
        if self.host_of(address.ip()) != Some(self.host) {
            return Err(Errno::EADDRNOTAVAIL);
        }
        let is_free = if address.port() == 0 {
            EPHEMERAL_PORTS.into_iter().any(|_| {
                let port = self.ports.next_ephemeral();
                socket.get_mut().local = Some(SocketAddr::new(address.ip(), port));
                self.attached.values().all(|other| other.is(socket) || other.local().port() != port)
                    && !self.has_conflict(socket)
            })
        } else {
            socket.get_mut().local = Some(address);
            !self.has_conflict(socket)
        };
        if !is_free {
            socket.get_mut().local = None;
            return Err(Errno::EADDRINUSE);
        }
        if socket.is_udp() {
            self.receivers.retain(|other| !other.is(socket));
            self.receivers.push(socket.clone());
        }
        Ok(())
    }

    pub(super) fn bind_if_needed(&mut self, socket: &SocketRef) -> Result<(), Errno> {
        if socket.local().port() == 0 { self.assign(socket, socket.local()) } else { Ok(()) }
    }

    /// Whether another socket has the address that this one is bound to, and the two may not share it (socket(7)).
    pub(super) fn has_conflict(&self, reference: &SocketRef) -> bool {
        let socket = reference.get();
        let conflicts = |other: &Socket| {
            let is_listening = matches!(other.state, State::Listening(_));
            let may_share = reuses_port(&socket) && reuses_port(other)
                || reuses_address(&socket) && reuses_address(other) && !is_listening;
            let covers =
                |one: &Socket, other: &Socket| other.local.is_some_and(|address| one.covers(address));
            socket.protocol == other.protocol
                && (covers(&socket, other) || covers(other, &socket))
                && !may_share
        };
        self.attached.values().any(|other| !other.is(reference) && conflicts(&other.get()))
            || !reference.is_udp() && self.ports.is_in_time_wait(&socket, self.now)
    }
}

fn reuses_address(socket: &Socket) -> bool {
    socket.options.is_on(libc::SOL_SOCKET, libc::SO_REUSEADDR)
}

fn reuses_port(socket: &Socket) -> bool {
    socket.options.is_on(libc::SOL_SOCKET, libc::SO_REUSEPORT)
}
