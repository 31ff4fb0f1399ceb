//! The address of each host.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU32, Ordering};

/// The most hosts of one lab, the clients' included. The table of links grows with its square.
pub const HOSTS_MAX: usize = 128;

/// The longest prefix of the one network that all hosts are in.
const PREFIX_BITS_MAX: u32 = 16;

/// The index of a host in its lab, counted from 0; the clients' host is the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct HostIndex(pub(crate) usize);

/// The addresses of all hosts, by index. One may change while the switch reads them.
#[derive(Debug)]
pub(crate) struct AddressTable(Vec<AtomicU32>);

impl AddressTable {
    pub(crate) fn new(addresses: Vec<Ipv4Addr>) -> Self {
        Self(addresses.into_iter().map(|address| address.to_bits().into()).collect())
    }

    pub(crate) const fn hosts(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn address(&self, host: HostIndex) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.0[host.0].load(Ordering::Acquire))
    }

    pub(crate) fn set(&self, host: HostIndex, address: Ipv4Addr) {
        self.0[host.0].store(address.to_bits(), Ordering::Release);
    }

    /// The host at `address`, if there is one: a packet may carry any destination.
    pub(crate) fn host_at(&self, address: Ipv4Addr) -> Option<HostIndex> {
        (0..self.hosts()).map(HostIndex).find(|host| self.address(*host) == address)
    }

    /// The mask of a network that holds all hosts.
    pub(crate) fn netmask(&self) -> Ipv4Addr {
        let common_bits = |pair: &[Ipv4Addr]| (pair[0].to_bits() ^ pair[1].to_bits()).leading_zeros();
        let addresses = Vec::from_iter((0..self.hosts()).map(|index| self.address(HostIndex(index))));
        let bits = addresses.windows(2).map(common_bits).fold(PREFIX_BITS_MAX, u32::min);
        Ipv4Addr::from_bits(!(u32::MAX >> bits))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(addresses: &[&str]) -> AddressTable {
        AddressTable::new(addresses.iter().map(|address| address.parse().unwrap()).collect())
    }

    #[test]
    fn only_the_addresses_of_hosts_are_found() {
        let table = table(&["10.0.0.1", "10.0.0.2"]);
        assert_eq!(table.host_at(table.address(HostIndex(1))), Some(HostIndex(1)));
        assert_eq!(table.host_at(Ipv4Addr::new(10, 0, 0, 3)), None);
    }

    #[test]
    fn the_network_holds_all_hosts() {
        assert_eq!(table(&["10.0.0.1", "10.0.0.2"]).netmask(), Ipv4Addr::new(255, 255, 0, 0));
        assert_eq!(table(&["172.20.0.2", "172.21.0.2"]).netmask(), Ipv4Addr::new(255, 254, 0, 0));
    }
}
