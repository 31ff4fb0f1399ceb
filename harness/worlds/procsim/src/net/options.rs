//! The options of a TCP or UDP socket. All are kept. Those that nothing here reads only tune Linux's speed.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;

use super::liveness::{KeepAlive, Timeouts};
use super::{Family, Header};
use crate::error::StepError;

/// What programs are told about the buffers of a socket.
const BUFFER_BYTES: i32 = 212_992;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketOption {
    pub(crate) level: i32,
    pub(crate) name: i32,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Options {
    values: BTreeMap<SocketOption, Vec<u8>>,
    /// They follow from the values, and every check of the connection needs them.
    timeouts: Timeouts,
}

impl SocketOption {
    /// What Linux makes of `value`. `None` for the rare options, about which the kernel has to be asked.
    pub(crate) fn normalize(self, value: &[u8]) -> Result<Option<i32>, StepError> {
        let number = value.first_chunk().map(|bytes| i32::from_ne_bytes(*bytes));
        let within = |range: RangeInclusive<i32>| number.filter(|number| range.contains(number));
        let stored = match (self.level, self.name) {
            (SOL_SOCKET, libc::SO_ATTACH_FILTER | libc::SO_ATTACH_REUSEPORT_CBPF) => {
                return Err(StepError::unsupported("setsockopt with a BPF program"));
            }
            (SOL_SOCKET, libc::SO_RCVLOWAT) if number.is_some_and(|bytes| 1 < bytes) => {
                return Err(StepError::unsupported("setsockopt with SO_RCVLOWAT"));
            }
            // As on a kernel without them. Programs then do without, instead of waiting for what would never come.
            (
                SOL_SOCKET,
                libc::SO_ZEROCOPY
                | libc::SO_PEEK_OFF
                | libc::SO_TIMESTAMP
                | libc::SO_TIMESTAMPNS
                | libc::SO_TIMESTAMPING,
            )
            | (libc::IPPROTO_UDP, _)
            | (IPPROTO_TCP, libc::TCP_ULP | libc::TCP_INQ | libc::TCP_MD5SIG | libc::TCP_FASTOPEN_CONNECT) => {
                return Err(Errno::ENOPROTOOPT.into());
            }
            // As on a machine without a route for multicast.
            (IPPROTO_IP, libc::IP_ADD_MEMBERSHIP) | (IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP) => {
                return Err(Errno::ENODEV.into());
            }
            (
                SOL_SOCKET,
                libc::SO_KEEPALIVE | libc::SO_REUSEADDR | libc::SO_REUSEPORT | libc::SO_BROADCAST,
            )
            | (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK | libc::TCP_QUICKACK)
            | (IPPROTO_IPV6, libc::IPV6_V6ONLY) => number.map(|number| (number != 0).into()),
            (SOL_SOCKET, libc::SO_RCVBUF) => {
                number.map(|bytes| (2 * bytes.clamp(0, BUFFER_BYTES)).max(2_304))
            }
            (SOL_SOCKET, libc::SO_SNDBUF) => {
                number.map(|bytes| (2 * bytes.clamp(0, BUFFER_BYTES)).max(4_608))
            }
            (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) => within(1..=32_767),
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => within(1..=127),
            (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => within(0..=i32::MAX),
            _ => return Ok(None),
        };
        Ok(Some(stored.ok_or(Errno::EINVAL)?))
    }
}

impl Options {
    pub(super) fn set(&mut self, option: SocketOption, value: Vec<u8>) {
        self.values.insert(option, value);
        self.timeouts = self.compute_timeouts();
    }

    /// `None` for a rare option that has not been set.
    pub(super) fn get(&self, option: SocketOption) -> Option<Vec<u8>> {
        let default = || default(option.level, option.name).map(|number| number.to_ne_bytes().to_vec());
        self.values.get(&option).cloned().or_else(default)
    }

    pub(super) fn is_on(&self, level: i32, name: i32) -> bool {
        self.number(level, name) != 0
    }

    /// Whether `SO_LINGER` is on with a time of zero, so that closing the socket aborts its connection.
    pub(super) fn has_zero_linger(&self) -> bool {
        let value = self.values.get(&SocketOption { level: SOL_SOCKET, name: libc::SO_LINGER });
        value.is_some_and(
            |value| matches!(value.as_chunks::<4>().0, [is_on, [0, 0, 0, 0]] if *is_on != [0; 4]),
        )
    }

    /// That of the datagrams that it sends.
    pub(super) fn header(&self, family: Family) -> Header {
        let (level, hop_limit, traffic_class) = match family {
            Family::V4 => (IPPROTO_IP, libc::IP_TTL, libc::IP_TOS),
            Family::V6 => (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS, libc::IPV6_TCLASS),
        };
        Header {
            hop_limit: self.number(level, hop_limit) as u8,
            traffic_class: self.number(level, traffic_class) as u8,
        }
    }

    pub(super) const fn timeouts(&self) -> Timeouts {
        self.timeouts
    }

    fn compute_timeouts(&self) -> Timeouts {
        let of_tcp = |name| self.number(IPPROTO_TCP, name).unsigned_abs();
        let keep_alive = self.is_on(SOL_SOCKET, libc::SO_KEEPALIVE).then(|| KeepAlive {
            idle: Duration::from_secs(of_tcp(libc::TCP_KEEPIDLE).into()),
            interval: Duration::from_secs(of_tcp(libc::TCP_KEEPINTVL).into()),
            probes: of_tcp(libc::TCP_KEEPCNT),
        });
        let user = Duration::from_millis(of_tcp(libc::TCP_USER_TIMEOUT).into());
        let syn_retries = Some(of_tcp(libc::TCP_SYNCNT)).filter(|retries| *retries != 0);
        Timeouts { keep_alive, user: (!user.is_zero()).then_some(user), syn_retries }
    }

    fn number(&self, level: i32, name: i32) -> i32 {
        let value = self.values.get(&SocketOption { level, name }).and_then(|value| value.first_chunk());
        value.map(|bytes| i32::from_ne_bytes(*bytes)).or_else(|| default(level, name)).unwrap_or(0)
    }
}

const fn default(level: i32, name: i32) -> Option<i32> {
    Some(match (level, name) {
        (SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF) => BUFFER_BYTES,
        (SOL_SOCKET, libc::SO_RCVLOWAT | libc::SO_SNDLOWAT) => 1,
        (SOL_SOCKET, libc::SO_KEEPALIVE | libc::SO_REUSEADDR | libc::SO_PRIORITY)
        | (IPPROTO_TCP, libc::TCP_NODELAY)
        | (IPPROTO_IP, libc::IP_TOS) => 0,
        (IPPROTO_TCP, libc::TCP_KEEPIDLE) => 7_200,
        (IPPROTO_TCP, libc::TCP_KEEPINTVL) => 75,
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => 9,
        (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => 64,
        _ => return None,
    })
}
