//! The control messages of UDP (cmsg(3)), by which programs set and read fields of the IP header.

use std::net::IpAddr;
use std::num::NonZeroU16;

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_UDP, SOL_SOCKET};
use nix::errno::Errno;

use crate::error::StepError;
use crate::net::{Family, Header, SocketRef};

/// A length of eight bytes, a level and a type.
const HEADER_BYTES: usize = size_of::<libc::cmsghdr>();
const ALIGNMENT: usize = size_of::<usize>();

/// Every address of a host is on its loopback interface.
const INTERFACE: i32 = 1;

/// The control messages of a datagram that was received.
#[derive(Debug, Default)]
pub(super) struct Received {
    pub(super) bytes: Vec<u8>,
    pub(super) is_truncated: bool,
}

/// How a program wants the bytes of one call to be sent.
#[derive(Debug)]
pub(super) struct Sending {
    pub(super) header: Header,
    /// `UDP_SEGMENT`: the bytes are cut into datagrams of this length.
    pub(super) segment_bytes: Option<NonZeroU16>,
}

/// Applies the control messages that a program sends.
pub(super) fn apply(mut messages: &[u8], sending: &mut Sending) -> Result<(), StepError> {
    while let Some(head) = messages.first_chunk::<HEADER_BYTES>() {
        let length = usize::from_ne_bytes(*head.first_chunk().expect("a header begins with it"));
        let int = |offset: usize| {
            i32::from_ne_bytes(*head[offset..].first_chunk().expect("it is within the header"))
        };
        let level = int(8);
        let kind = int(12);
        let data = messages.get(HEADER_BYTES..length).ok_or(Errno::EINVAL)?;
        match (level, kind) {
            (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_HOPLIMIT) => {
                set(&mut sending.header.hop_limit, level, data)?;
            }
            (IPPROTO_IP, libc::IP_TOS) | (IPPROTO_IPV6, libc::IPV6_TCLASS) => {
                set(&mut sending.header.traffic_class, level, data)?;
            }
            (IPPROTO_UDP, libc::UDP_SEGMENT) => {
                let bytes = data.try_into().map_err(|_| Errno::EINVAL)?;
                sending.segment_bytes = NonZeroU16::new(u16::from_ne_bytes(bytes));
            }
            // A host has one interface and one route, and nothing is fragmented. Linux ignores the last two on a UDP socket.
            (IPPROTO_IP, libc::IP_PKTINFO)
            | (IPPROTO_IPV6, libc::IPV6_PKTINFO | libc::IPV6_DONTFRAG)
            | (SOL_SOCKET, libc::SO_MARK | libc::SO_PRIORITY | libc::SCM_RIGHTS | libc::SCM_CREDENTIALS) => {}
            (IPPROTO_IP | IPPROTO_IPV6 | IPPROTO_UDP | SOL_SOCKET, _) => {
                return Err(StepError::unsupported(format!(
                    "a control message of level {level} and type {kind}"
                )));
            }
            // Linux ignores other levels.
            _ => {}
        }
        messages = messages.get(length.next_multiple_of(ALIGNMENT)..).unwrap_or_default();
    }
    Ok(())
}

/// Sets a field of the IP header.
fn set(field: &mut u8, level: i32, data: &[u8]) -> Result<(), Errno> {
    match *data {
        [value] if level == IPPROTO_IP => *field = value,
        // -1 stands for the default.
        [0xff, 0xff, 0xff, 0xff] => {}
        [value, 0, 0, 0] => *field = value,
        _ => return Err(Errno::EINVAL),
    }
    Ok(())
}

impl Received {
    /// Those that `socket` has asked for, as far as they fit in `room` bytes.
    pub(super) fn of(socket: &SocketRef, header: Header, destination: IpAddr, room: usize) -> Self {
        let mut received = Self::default();
        let mut add = |level, option, kind, data: &[u8]| {
            if socket.has_option(level, option) {
                received.push(level, kind, data, room);
            }
        };
        let int = |value: u8| i32::from(value).to_ne_bytes();
        let interface = INTERFACE.to_ne_bytes();
        if socket.family() == Family::V6 {
            let address = match destination {
                IpAddr::V4(address) => address.to_ipv6_mapped(),
                IpAddr::V6(address) => address,
            };
            add(
                IPPROTO_IPV6,
                libc::IPV6_RECVPKTINFO,
                libc::IPV6_PKTINFO,
                &[&address.octets()[..], &interface].concat(),
            );
        }
        if let IpAddr::V4(address) = destination {
            add(
                IPPROTO_IP,
                libc::IP_PKTINFO,
                libc::IP_PKTINFO,
                &[interface, address.octets(), address.octets()].concat(),
            );
            add(IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, &int(header.hop_limit));
            add(IPPROTO_IP, libc::IP_RECVTOS, libc::IP_TOS, &[header.traffic_class]);
        } else {
            add(IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, &int(header.hop_limit));
            add(IPPROTO_IPV6, libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, &int(header.traffic_class));
        }
        received
    }

    fn push(&mut self, level: i32, kind: i32, data: &[u8], room: usize) {
        let start = self.bytes.len();
        let whole = HEADER_BYTES + data.len();
        let length = whole.min(room - start);
        self.is_truncated |= length < whole;
        if HEADER_BYTES <= length {
            self.bytes.extend(
                [&length.to_ne_bytes()[..], &level.to_ne_bytes(), &kind.to_ne_bytes(), data].concat(),
            );
            self.bytes.resize(room.min(start + whole.next_multiple_of(ALIGNMENT)), 0);
        }
    }
}
