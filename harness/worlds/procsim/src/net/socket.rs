//! A TCP or UDP socket, as the simulation knows it.

use std::cell::{Cell, Ref, RefCell, RefMut};
use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::errno::Errno;
use rustix::event::{PollFd, PollFlags};
use rustix::net::sockopt::socket_error;
use rustix::net::{RecvFlags, SendFlags, recv, send};

use super::end::End;
use super::options::{Options, SocketOption};
use super::packet::{Datagram, Header};
use super::status::{MTU, SEGMENT_BYTES};
use super::stream::Stream;
use crate::descriptor::{Inode, poll_now};

/// Shared by the descriptors that refer to the socket, so that it can still be asked about after its connection has ended.
#[derive(Debug, Clone)]
pub(crate) struct SocketRef(Rc<RefCell<Socket>>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    V4,
    /// It reaches other hosts by their IPv4 addresses, mapped to IPv6.
    V6,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
}

/// How far a TCP socket has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Unconnected,
    Listening,
    Connecting,
    Connected,
    /// With the error that no call has reported yet.
    Closed(Option<Errno>),
}

#[derive(Debug)]
pub(super) struct Socket {
    pub(super) family: Family,
    pub(super) protocol: Protocol,
    /// The argument of `bind`. A socket returns to it when it is disconnected.
    pub(super) requested: Option<SocketAddr>,
    /// The same with the port and the source address that the stack has chosen.
    pub(super) local: Option<SocketAddr>,
    pub(super) attempt: Attempt,
    /// The argument of `listen`.
    pub(super) backlog: usize,
    pub(super) peer: Option<SocketAddr>,
    pub(super) state: State,
    /// `None` until a program has accepted the connection, and after the socket was closed.
    pub(super) attachment: Option<Attachment>,
    /// It is reported once.
    pub(super) error: Option<Errno>,
    /// Whether Linux would have something for `MSG_ERRQUEUE`.
    pub(super) has_queued_error: bool,
    pub(super) options: Options,
    /// Whether the last step has called `shutdown`.
    pub(super) is_shutting_down: bool,
    /// How often the stack may have made the program's end ready. Every mutable access counts.
    changes: Cell<u64>,
    /// Whether one of its descriptors may take short writes without a stop.
    has_short_writes: Cell<bool>,
}

/// What a program knows of its attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    /// It has made none, or `connect` has reported its failure.
    None,
    /// The next call of `connect` reports how it has ended.
    Begun,
    Succeeded,
}

#[derive(Debug)]
pub(super) enum State {
    Unconnected,
    /// With the connections that have not been accepted.
    Listening(VecDeque<SocketRef>),
    Stream(Stream),
    /// With the datagrams that have not been received.
    Datagrams(VecDeque<Datagram>),
    Closed,
}

/// The pair of Unix sockets that stands for a socket.
#[derive(Debug)]
pub(super) struct Attachment {
    pub(super) our_end: End,
    /// Of the program's end.
    pub(super) inode: Inode,
    /// Counts the attachments of a host.
    pub(super) number: u64,
    /// Whether the stack is told when the program has read from its end.
    pub(super) watches_room: bool,
}

impl SocketRef {
    pub(crate) fn new(family: Family, protocol: Protocol) -> Self {
        let state = match protocol {
            Protocol::Tcp => State::Unconnected,
            Protocol::Udp => State::Datagrams(VecDeque::new()),
        };
        let options = Options::default();
        Self(Rc::new(RefCell::new(Socket {
            family,
            protocol,
            local: None,
            requested: None,
            attempt: Attempt::None,
            backlog: 0,
            peer: None,
            state,
            attachment: None,
            error: None,
            has_queued_error: false,
            options,
            is_shutting_down: false,
            changes: Cell::new(0),
            has_short_writes: Cell::new(false),
        })))
    }

    pub(super) fn get(&self) -> Ref<'_, Socket> {
        self.0.borrow()
    }

    pub(super) fn get_mut(&self) -> RefMut<'_, Socket> {
        let socket = self.0.borrow_mut();
        socket.changes.update(|changes| changes + 1);
        socket
    }

    pub(crate) fn changes(&self) -> u64 {
        self.get().changes.get()
    }

    pub(super) fn is(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn family(&self) -> Family {
        self.get().family
    }

    pub(crate) fn protocol(&self) -> Protocol {
        self.get().protocol
    }

    pub(crate) fn is_udp(&self) -> bool {
        self.get().protocol == Protocol::Udp
    }

    pub(crate) fn is_closed(&self) -> bool {
        matches!(self.get().state, State::Closed)
    }

    /// Whether it has failed to connect or has stopped listening, after which Linux lets a program try again.
    pub(crate) fn is_reusable(&self) -> bool {
        self.is_closed() && !self.is_udp() && self.get().attempt == Attempt::None
    }

    /// Makes a closed socket unbound and unconnected. Returns the address to which the program had bound it.
    pub(crate) fn reopen(&self) -> Option<SocketAddr> {
        let mut socket = self.get_mut();
        socket.state = State::Unconnected;
        socket.local = None;
        socket.requested
    }

    pub(crate) fn is_shut_down_for_writing(&self) -> io::Result<bool> {
        let socket = self.get();
        let Some(attachment) = &socket.attachment else { return Ok(true) };
        Ok(0 < poll_now(&mut [PollFd::new(&attachment.our_end, PollFlags::RDHUP)])?)
    }

    pub(crate) fn has_error(&self) -> bool {
        self.get().error.is_some()
    }

    pub(crate) fn has_queued_error(&self) -> bool {
        self.get().has_queued_error
    }

    pub(crate) fn unacknowledged_bytes(&self) -> usize {
        match &self.get().state {
            State::Stream(stream) => stream.unacknowledged_bytes,
            State::Unconnected | State::Listening(_) | State::Datagrams(_) | State::Closed => 0,
        }
    }

    /// Whether it is a connection that will send whatever a program can write in several steps.
    pub(crate) fn has_wide_window(&self) -> bool {
        matches!(&self.get().state, State::Stream(stream) if stream.has_wide_window())
    }

    pub(crate) fn note_short_writes(&self) {
        self.get().has_short_writes.set(true);
    }

    /// Whether [`Self::note_short_writes`] was called since this was.
    pub(crate) fn take_short_writes(&self) -> bool {
        self.get().has_short_writes.take()
    }

    /// A UDP socket is never connected in this sense.
    pub(crate) fn phase(&self) -> Phase {
        let socket = self.get();
        match &socket.state {
            State::Unconnected | State::Datagrams(_) => Phase::Unconnected,
            State::Listening(_) => Phase::Listening,
            State::Stream(stream) if stream.is_connecting() => Phase::Connecting,
            State::Stream(_) => Phase::Connected,
            State::Closed => Phase::Closed(socket.error),
        }
    }

    /// The error that no call has reported yet. `their_end` is the program's, which then stops showing `POLLERR`.
    pub(crate) fn take_error(&self, their_end: &OwnedFd) -> Option<Errno> {
        let error = self.get_mut().error.take()?;
        let _ = socket_error(their_end);
        if matches!(&self.get().state, State::Datagrams(queue) if queue.is_empty()) {
            clear_readiness(their_end);
        }
        Some(error)
    }

    /// The size of the next datagram, or 0. `None` for a socket of TCP.
    pub(crate) fn next_datagram_bytes(&self) -> Option<usize> {
        match &self.get().state {
            State::Datagrams(datagrams) => Some(datagrams.front().map_or(0, |datagram| datagram.bytes.len())),
            State::Unconnected | State::Listening(_) | State::Stream(_) | State::Closed => None,
        }
    }

    /// What `getsockname` returns.
    pub(crate) fn local(&self) -> SocketAddr {
        let socket = self.get();
        socket.local.unwrap_or_else(|| SocketAddr::new(socket.family.unspecified(), 0))
    }

    pub(crate) fn peer(&self) -> Option<SocketAddr> {
        self.get().peer
    }

    /// The connection that `accept` returns next.
    pub(crate) fn next_connection(&self) -> Result<Option<Self>, Errno> {
        match &self.get().state {
            State::Listening(connections) => Ok(connections.front().cloned()),
            State::Datagrams(_) => Err(Errno::EOPNOTSUPP),
            State::Unconnected | State::Stream(_) | State::Closed => Err(Errno::EINVAL),
        }
    }

    /// `their_end` is the program's.
    pub(crate) fn next_datagram(&self, their_end: &OwnedFd) -> Result<Option<Datagram>, Errno> {
        let mut socket = self.get_mut();
        let error = socket.error.take();
        let next = match &socket.state {
            State::Datagrams(datagrams) => datagrams.front().cloned(),
            _ => None,
        };
        if next.is_none() {
            clear_readiness(their_end);
        }
        error.map_or(Ok(next), Err)
    }

    /// Removes the next connection or datagram.
    pub(crate) fn remove_next(&self, their_end: &OwnedFd) {
        let is_empty = match &mut self.get_mut().state {
            State::Listening(connections) => {
                connections.pop_front();
                connections.is_empty()
            }
            State::Datagrams(datagrams) => {
                datagrams.pop_front();
                datagrams.is_empty()
            }
            State::Unconnected | State::Stream(_) | State::Closed => false,
        };
        if is_empty {
            clear_readiness(their_end);
        }
    }

    pub(crate) fn note_shutdown(&self) {
        self.get_mut().is_shutting_down = true;
    }

    pub(crate) fn has_option(&self, level: i32, name: i32) -> bool {
        self.get().options.is_on(level, name)
    }

    /// That of the datagrams that it sends.
    pub(crate) fn header(&self) -> Header {
        self.get().options.header(self.family())
    }

    pub(crate) fn set_option(&self, option: SocketOption, value: Vec<u8>) {
        self.get_mut().options.set(option, value);
    }

    /// `None` if it is that of a new socket, which the kernel knows.
    pub(crate) fn option(&self, option: SocketOption) -> Option<Vec<u8>> {
        let socket = self.get();
        let number = match (option.level, option.name) {
            (libc::SOL_SOCKET, libc::SO_TYPE) => socket.protocol.socket_type(),
            (libc::SOL_SOCKET, libc::SO_ACCEPTCONN) => matches!(socket.state, State::Listening(_)).into(),
            (libc::IPPROTO_TCP, libc::TCP_INFO) => return Some(self.tcp_info()),
            (libc::IPPROTO_TCP, libc::TCP_MAXSEG) if socket.peer.is_some() => SEGMENT_BYTES.into(),
            (libc::IPPROTO_IP, libc::IP_MTU) | (libc::IPPROTO_IPV6, libc::IPV6_MTU)
                if socket.peer.is_some() =>
            {
                MTU.into()
            }
            _ => return socket.options.get(option),
        };
        Some(number.to_ne_bytes().to_vec())
    }
}

impl Socket {
    /// Whether it is bound to an address that includes `address`.
    pub(super) fn covers(&self, address: SocketAddr) -> bool {
        let Some(local) = self.local else { return false };
        let is_dual_stack = local.is_ipv6() && !self.options.is_on(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY);
        let has_family = local.is_ipv4() == address.is_ipv4() || is_dual_stack;
        local.port() == address.port()
            && (local.ip() == address.ip() || local.ip().is_unspecified() && has_family)
    }

    /// Makes the program's end readable, with a byte that the program never gets.
    pub(super) fn signal_readiness(&self) {
        self.changes.update(|changes| changes + 1);
        if let Some(attachment) = &self.attachment {
            // If that fails, the end is readable already, or closed.
            let _ = send(&attachment.our_end, &[0], SendFlags::NOSIGNAL);
        }
    }
}

impl Protocol {
    pub(crate) const fn socket_type(self) -> i32 {
        match self {
            Self::Tcp => libc::SOCK_STREAM,
            Self::Udp => libc::SOCK_DGRAM,
        }
    }
}

impl Family {
    pub(crate) const fn number(self) -> i32 {
        match self {
            Self::V4 => libc::AF_INET,
            Self::V6 => libc::AF_INET6,
        }
    }

    pub(super) const fn unspecified(self) -> IpAddr {
        match self {
            Self::V4 => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            Self::V6 => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
        }
    }
}

fn clear_readiness(their_end: &OwnedFd) {
    // The buffer of a Unix socket holds fewer single bytes than this. If there are none, it fails.
    let _ = recv(their_end, &mut [0; 4096], RecvFlags::DONTWAIT);
}
