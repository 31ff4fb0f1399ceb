//! Reads and writes a program's `sockaddr_in` and `sockaddr_in6`.

use std::mem::offset_of;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;

use crate::host::Step;
use crate::net::{Family, SocketRef};

/// What an address is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    Local,
    Peer,
}

impl Step<'_> {
    /// `None` for `AF_UNSPEC`. An IPv4 address that is mapped to IPv6 is returned as IPv4.
    pub(super) fn read_address(
        &self,
        socket: &SocketRef,
        purpose: Use,
        address: u64,
        length: u64,
    ) -> Result<Option<SocketAddr>, Errno> {
        let length = length as u32 as usize;
        if size_of::<libc::sockaddr_storage>() < length {
            return Err(Errno::EINVAL);
        }
        let bytes = self.thread.tracee.read(address, length)?;
        let family = i32::from(u16::from_ne_bytes(field(&bytes, 0)?));
        let v4 = || {
            if length < size_of::<libc::sockaddr_in>() {
                return Err(Errno::EINVAL);
            }
            field::<4>(&bytes, offset_of!(libc::sockaddr_in, sin_addr)).map(IpAddr::from)
        };
        let v6 = || field::<16>(&bytes, offset_of!(libc::sockaddr_in6, sin6_addr)).map(IpAddr::from);
        let ip = match (socket.family(), family, purpose) {
            (_, libc::AF_UNSPEC, Use::Peer) => return Ok(None),
            (Family::V4, libc::AF_INET, _) => v4()?,
            // Linux accepts a structure of zeros.
            (Family::V4, libc::AF_UNSPEC, Use::Local) if v4()?.is_unspecified() => v4()?,
            (Family::V6, libc::AF_INET6, _) => v6()?.to_canonical(),
            (Family::V6, libc::AF_INET, Use::Peer) if socket.is_udp() => v4()?,
            (Family::V4, ..) => return v4().and(Err(Errno::EAFNOSUPPORT)),
            (Family::V6, ..) => return v6().and(Err(Errno::EAFNOSUPPORT)),
        };
        if ip.is_ipv4() && socket.has_option(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY) {
            return Err(if purpose == Use::Local { Errno::EINVAL } else { Errno::ENETUNREACH });
        }
        let port = field(&bytes, offset_of!(libc::sockaddr_in, sin_port))?;
        Ok(Some(SocketAddr::new(ip, u16::from_be_bytes(port))))
    }

    /// Writes `value` to `address`, unless that is null. The size of the buffer is at `length_address`, which gets the size of the value.
    pub(super) fn write_address(
        &self,
        address: u64,
        length_address: u64,
        family: Family,
        value: SocketAddr,
    ) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        let bytes = encode_address(family, value);
        let room = self.thread.tracee.read_u32(length_address)? as usize;
        self.thread.tracee.write(address, &bytes[..room.min(bytes.len())])?;
        self.thread.tracee.write(length_address, &(bytes.len() as u32).to_ne_bytes())
    }
}

/// The `sockaddr` that a socket of this `family` reports for `value`.
pub(super) fn encode_address(family: Family, value: SocketAddr) -> Vec<u8> {
    let header = |family: i32| [(family as u16).to_ne_bytes(), value.port().to_be_bytes()].concat();
    let v6 = |ip: Ipv6Addr| [&header(libc::AF_INET6)[..], &[0; 4], &ip.octets(), &[0; 4]].concat();
    let v4 = |ip: Ipv4Addr| [&header(libc::AF_INET)[..], &ip.octets(), &[0; 8]].concat();
    match (family, value.ip()) {
        (Family::V4, IpAddr::V4(ip)) => v4(ip),
        (Family::V6, IpAddr::V4(ip)) => v6(ip.to_ipv6_mapped()),
        (_, IpAddr::V6(ip)) => v6(ip),
    }
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N], Errno> {
    bytes.get(offset..).and_then(<[u8]>::first_chunk).copied().ok_or(Errno::EINVAL)
}
