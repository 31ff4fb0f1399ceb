//! A TCP or UDP socket, as the simulation knows it.

use std::cell::{Ref, RefCell, RefMut};
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::errno::Errno;
use rustix::net::{RecvFlags, SendFlags, recv, send};

use super::packet::Datagram;
use super::stream::Stream;
use crate::descriptor::Inode;

/// What programs are told about the buffers of a socket, and about the size of a segment.
const BUFFER_BYTES: i32 = 212_992;
const SEGMENT_BYTES: i32 = 1_448;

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

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketOption {
    pub(crate) level: i32,
    pub(crate) name: i32,
}

#[derive(Debug)]
pub(super) struct Socket {
    pub(super) family: Family,
    pub(super) protocol: Protocol,
    /// The address that it is bound to.
    pub(super) local: Option<SocketAddr>,
    /// The address from which it reaches its peer.
    pub(super) source: Option<SocketAddr>,
    pub(super) peer: Option<SocketAddr>,
    pub(super) state: State,
    /// `None` until a program has accepted the connection, and after the socket was closed.
    pub(super) attachment: Option<Attachment>,
    /// It is reported once.
    pub(super) error: Option<Errno>,
    /// Options have no effect, except for those that decide which addresses can be bound, and `SO_LINGER`.
    options: BTreeMap<SocketOption, Vec<u8>>,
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
    pub(super) our_end: OwnedFd,
    /// Of the program's end.
    pub(super) inode: Inode,
    /// Counts the attachments of a host.
    pub(super) number: u64,
}

impl SocketRef {
    pub(crate) fn new(family: Family, protocol: Protocol) -> Self {
        let state = match protocol {
            Protocol::Tcp => State::Unconnected,
            Protocol::Udp => State::Datagrams(VecDeque::new()),
        };
        let options = BTreeMap::new();
        Self(Rc::new(RefCell::new(Socket {
            family,
            protocol,
            local: None,
            source: None,
            peer: None,
            state,
            attachment: None,
            error: None,
            options,
        })))
    }

    pub(super) fn get(&self) -> Ref<'_, Socket> {
        self.0.borrow()
    }

    pub(super) fn get_mut(&self) -> RefMut<'_, Socket> {
        self.0.borrow_mut()
    }

    pub(super) fn is(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn family(&self) -> Family {
        self.get().family
    }

    pub(crate) fn is_udp(&self) -> bool {
        self.get().protocol == Protocol::Udp
    }

    pub(crate) fn is_closed(&self) -> bool {
        matches!(self.get().state, State::Closed)
    }

    /// Whether bytes have arrived for which the program's end had no room.
    pub(crate) fn has_backlog(&self) -> bool {
        matches!(&self.get().state, State::Stream(stream) if stream.has_backlog())
    }

    pub(crate) fn is_connecting(&self) -> bool {
        matches!(&self.get().state, State::Stream(stream) if stream.is_connecting())
    }

    /// Whether the peer has aborted the connection, and no call has reported that yet.
    pub(crate) fn has_unreported_reset(&self) -> bool {
        self.get().error == Some(Errno::ECONNRESET)
    }

    /// The error of the call that reports the reset.
    pub(crate) fn report_reset(&self) -> Errno {
        self.get_mut().error = None;
        Errno::ECONNRESET
    }

    /// The size of the next datagram, or 0. `None` for a socket of TCP.
    pub(crate) fn next_datagram_bytes(&self) -> Option<usize> {
        match &self.get().state {
            State::Datagrams(datagrams) => Some(datagrams.front().map_or(0, |datagram| datagram.bytes.len())),
            State::Unconnected | State::Listening(_) | State::Stream(_) | State::Closed => None,
        }
    }

    /// What `getsockname` returns.
    pub(crate) fn name(&self) -> SocketAddr {
        self.get().source.unwrap_or_else(|| self.local())
    }

    pub(super) fn local(&self) -> SocketAddr {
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
            _ => Err(Errno::EINVAL),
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

    pub(crate) fn set_option(&self, option: SocketOption, value: Vec<u8>) {
        self.get_mut().options.insert(option, value);
    }

    /// `None` if its value is all zeros.
    pub(crate) fn option(&self, option: SocketOption) -> Option<Vec<u8>> {
        let mut socket = self.get_mut();
        let is_tcp = socket.protocol == Protocol::Tcp;
        let number = match (option.level, option.name) {
            (libc::SOL_SOCKET, libc::SO_ERROR) => socket.error.take().map_or(0, |errno| errno as i32),
            (libc::SOL_SOCKET, libc::SO_TYPE) => {
                if is_tcp {
                    libc::SOCK_STREAM
                } else {
                    libc::SOCK_DGRAM
                }
            }
            (libc::SOL_SOCKET, libc::SO_PROTOCOL) => {
                if is_tcp {
                    libc::IPPROTO_TCP
                } else {
                    libc::IPPROTO_UDP
                }
            }
            (libc::SOL_SOCKET, libc::SO_DOMAIN) => {
                if socket.family == Family::V4 {
                    libc::AF_INET
                } else {
                    libc::AF_INET6
                }
            }
            (libc::SOL_SOCKET, libc::SO_ACCEPTCONN) => matches!(socket.state, State::Listening(_)).into(),
            _ if socket.options.contains_key(&option) => return socket.options.get(&option).cloned(),
            (libc::SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF) => BUFFER_BYTES,
            (libc::IPPROTO_TCP, libc::TCP_MAXSEG) => SEGMENT_BYTES,
            // No options of IP are an empty list.
            (libc::IPPROTO_IP, libc::IP_OPTIONS) => return Some(Vec::new()),
            _ => return None,
        };
        Some(number.to_ne_bytes().to_vec())
    }
}

impl Socket {
    /// Whether it is bound to an address that includes `address`.
    pub(super) fn covers(&self, address: SocketAddr) -> bool {
        let Some(local) = self.local else { return false };
        let is_dual_stack = local.is_ipv6() && !self.has_option(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY);
        let has_family = local.is_ipv4() == address.is_ipv4() || is_dual_stack;
        local.port() == address.port()
            && (local.ip() == address.ip() || local.ip().is_unspecified() && has_family)
    }

    pub(super) fn has_option(&self, level: i32, name: i32) -> bool {
        self.options
            .get(&SocketOption { level, name })
            .is_some_and(|value| value.iter().any(|byte| *byte != 0))
    }

    /// Whether `SO_LINGER` is on with a time of zero, so that closing the socket aborts its connection.
    pub(super) fn has_zero_linger(&self) -> bool {
        let value = self.options.get(&SocketOption { level: libc::SOL_SOCKET, name: libc::SO_LINGER });
        value.is_some_and(
            |value| matches!(value.as_chunks::<4>().0, [is_on, [0, 0, 0, 0]] if *is_on != [0; 4]),
        )
    }

    /// Makes the program's end readable, with a byte that the program never gets.
    pub(super) fn signal_readiness(&self) {
        if let Some(attachment) = &self.attachment {
            // If that fails, the end is readable already, or closed.
            let _ = send(&attachment.our_end, &[0], SendFlags::NOSIGNAL);
        }
    }
}

impl Family {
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
