//! The loopback addresses of a lab. Several labs can be open at a time, so each locks a block of them.

use std::io;
use std::net::Ipv4Addr;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};

use crate::lab::network::address::HostIndex;

/// The second octets of the addresses. Some distributions use 127.0 and 127.1 for the machine itself.
const NUMBERS: std::ops::RangeInclusive<u8> = 2..=254;

/// A block of loopback addresses: 127.n.0.h are those of hosts, and 127.n.g.h those of links.
#[derive(Debug)]
pub(super) struct AddressBlock {
    number: u8,
    /// Frees the block when it is closed.
    _lock: UnixListener,
}

/// What an address means to a lab.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AddressKind {
    /// This host.
    Host(HostIndex),
    /// A link from the first to the second host.
    Link(HostIndex, HostIndex),
    /// The host that asks, whichever it is.
    Oneself,
    /// No host of the lab.
    Elsewhere,
}

impl AddressBlock {
    /// The first block that no other lab has locked.
    pub(super) fn find() -> io::Result<Self> {
        let lock = |number: u8| {
            let name = SocketAddr::from_abstract_name(format!("tribunal-lab-{number}")).ok()?;
            Some(Self { number, _lock: UnixListener::bind_addr(&name).ok()? })
        };
        NUMBERS.into_iter().find_map(lock).ok_or_else(|| io::Error::other("too many labs are open"))
    }

    pub(super) fn host(&self, host: HostIndex) -> Ipv4Addr {
        Ipv4Addr::new(127, self.number, 0, one_based(host))
    }

    pub(super) fn link(&self, from: HostIndex, to: HostIndex) -> Ipv4Addr {
        Ipv4Addr::new(127, self.number, one_based(from), one_based(to))
    }

    pub(super) fn meaning(&self, address: Ipv4Addr) -> AddressKind {
        let host = |number: u8| HostIndex(usize::from(number) - 1);
        match address.octets() {
            [127, number, from, to] if number == self.number && to != 0 => match from {
                0 => AddressKind::Host(host(to)),
                from => AddressKind::Link(host(from), host(to)),
            },
            [127, ..] | [0, 0, 0, 0] => AddressKind::Oneself,
            _ => AddressKind::Elsewhere,
        }
    }
}

fn one_based(host: HostIndex) -> u8 {
    u8::try_from(host.0 + 1).expect("a lab has at most HOSTS_MAX hosts")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_labs_have_different_addresses_which_are_found_again() {
        let one = AddressBlock::find().unwrap();
        let other = AddressBlock::find().unwrap();
        let first = HostIndex(0);
        let last = HostIndex(127);
        assert_ne!(one.host(first), other.host(first));
        assert_eq!(one.meaning(one.host(last)), AddressKind::Host(last));
        assert_eq!(one.meaning(one.link(first, last)), AddressKind::Link(first, last));
        assert_eq!(one.meaning(Ipv4Addr::LOCALHOST), AddressKind::Oneself);
        assert_eq!(one.meaning(Ipv4Addr::new(192, 0, 2, 1)), AddressKind::Elsewhere);
    }
}
