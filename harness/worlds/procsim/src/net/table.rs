//! The sockets of a host in the format of `/proc/net/tcp`, from which `ss`, `netstat` and `lsof` learn of them.

use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

use super::status::TcpState;
use super::{Family, Protocol, Stack};
use crate::descriptor::Inode;

const HEADER: &str =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";

impl Stack {
    /// `number_of` gives the number that programs see for an inode.
    pub(crate) fn table(
        &self,
        protocol: Protocol,
        family: Family,
        mut number_of: impl FnMut(Inode) -> u64,
    ) -> String {
        let mut table = HEADER.to_owned();
        let listed = self
            .sockets()
            .filter(|(socket, _)| socket.get().protocol == protocol && socket.family() == family);
        for (index, (socket, inode)) in listed.enumerate() {
            let is_bound_udp = socket.is_udp() && socket.local().port() != 0;
            if socket.tcp_state() == TcpState::Close && !is_bound_udp {
                continue;
            }
            let state = socket.tcp_state() as u8;
            let local = hex(socket.local(), family);
            let peer = hex(socket.peer().unwrap_or(SocketAddr::new(family.unspecified(), 0)), family);
            let number = number_of(inode);
            writeln!(
                table,
                "{index:4}: {local} {peer} {state:02X} 00000000:00000000 00:00000000 00000000 65534        0 {number} 1 0000000000000000"
            )
            .expect("writing to a string cannot fail");
        }
        table
    }
}

/// Each word of the address is shown as a little-endian number.
fn hex(address: SocketAddr, family: Family) -> String {
    let octets = match (address.ip(), family) {
        (IpAddr::V4(ip), Family::V4) => ip.octets().to_vec(),
        (IpAddr::V4(ip), Family::V6) => ip.to_ipv6_mapped().octets().to_vec(),
        (IpAddr::V6(ip), _) => ip.octets().to_vec(),
    };
    let words: Vec<String> =
        octets.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_le_bytes(*word))).collect();
    format!("{}:{:04X}", words.concat(), address.port())
}
