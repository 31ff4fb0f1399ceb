//! Settings of network interfaces, mostly by `ioctl`, which needs no library and takes microseconds.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};

use nix::sys::socket;

/// An interface of the network namespace to which a socket belongs.
pub(crate) struct Interface<'a> {
    socket: BorrowedFd<'a>,
    name: &'a str,
}

impl<'a> Interface<'a> {
    /// The interface `name` in the namespace of `socket`.
    pub(crate) fn named(name: &'a str, socket: &'a impl AsFd) -> Self {
        Self { socket: socket.as_fd(), name }
    }

    pub(crate) fn set_address(&self, address: Ipv4Addr, netmask: Ipv4Addr) -> io::Result<()> {
        let mut request = request_for(self.name);
        request.ifr_ifru.ifru_addr = sockaddr_of(address);
        self.apply(libc::SIOCSIFADDR, &request)?;
        request.ifr_ifru.ifru_netmask = sockaddr_of(netmask);
        self.apply(libc::SIOCSIFNETMASK, &request)
    }

    pub(crate) fn set_mtu(&self, bytes: i32) -> io::Result<()> {
        let mut request = request_for(self.name);
        request.ifr_ifru.ifru_mtu = bytes;
        self.apply(libc::SIOCSIFMTU, &request)
    }

    pub(crate) fn bring_up(&self) -> io::Result<()> {
        let mut request = request_for(self.name);
        // All hosts' interfaces have the same MAC address, if any, so ARP is not needed.
        let flags = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_NOARP;
        request.ifr_ifru.ifru_flags = flags.try_into().expect("these flags fit in 16 bits");
        self.apply(libc::SIOCSIFFLAGS, &request)
    }

    fn apply(&self, what: libc::c_ulong, request: &libc::ifreq) -> io::Result<()> {
        // SAFETY: the socket is open and the kernel reads one `ifreq` for each of these requests.
        check(unsafe { libc::ioctl(self.socket.as_raw_fd(), what, std::ptr::from_ref(request)) })
    }
}

/// Sets how many packets an interface of the calling thread's network namespace may queue.
///
/// Uses netlink, because the `ioctl` for it needs privileges over the whole machine.
pub(crate) fn set_queue_length(interface: &str, packets: u32) -> io::Result<()> {
    ask_kernel(&queue_length_request(interface, packets))
}

/// Creates a veth pair in the calling thread's network namespace.
pub(crate) fn make_pair(nic: &str, address: [u8; 6], peer: &str) -> io::Result<()> {
    ask_kernel(&pair_request(nic, address, peer))
}

/// Sends a request about interfaces, and waits for its result.
fn ask_kernel(request: &[u8]) -> io::Result<()> {
    let family = socket::AddressFamily::Netlink;
    let kind = socket::SockType::Raw;
    let route = socket::SockProtocol::NetlinkRoute;
    let netlink = socket::socket(family, kind, socket::SockFlag::SOCK_CLOEXEC, route)?;
    socket::send(netlink.as_raw_fd(), request, socket::MsgFlags::empty())?;
    let mut answer = [0; NETLINK_ANSWER_BYTES];
    let received = socket::recv(netlink.as_raw_fd(), &mut answer, socket::MsgFlags::empty())?;
    // A header, then the negated errno, 0 for none.
    let error = answer[..received].get(NETLINK_HEADER_BYTES..NETLINK_HEADER_BYTES + 4);
    match error.and_then(|bytes| bytes.try_into().ok()).map(i32::from_ne_bytes) {
        Some(0) => Ok(()),
        Some(negated) => Err(io::Error::from_raw_os_error(-negated)),
        None => Err(io::ErrorKind::InvalidData.into()),
    }
}

const NETLINK_HEADER_BYTES: usize = 16;
const NETLINK_ANSWER_BYTES: usize = 256;

/// `RTM_SETLINK` with two attributes: the interface's name and its new queue length.
fn queue_length_request(interface: &str, packets: u32) -> Vec<u8> {
    let mut attributes = Vec::new();
    append_name(&mut attributes, interface);
    append_attribute(&mut attributes, libc::IFLA_TXQLEN, &packets.to_ne_bytes());
    request(libc::RTM_SETLINK, 0, &attributes)
}

/// `RTM_NEWLINK` with the name and the address of an interface, and the name of its peer.
fn pair_request(nic: &str, address: [u8; 6], peer: &str) -> Vec<u8> {
    const PEER: u16 = 1;
    let mut of_peer = INTERFACE_INFO.to_vec();
    let mut data = Vec::new();
    let mut info = Vec::new();
    let mut attributes = Vec::new();
    append_name(&mut of_peer, peer);
    append_attribute(&mut data, PEER, &of_peer);
    append_attribute(&mut info, libc::IFLA_INFO_KIND, b"veth");
    append_attribute(&mut info, libc::IFLA_INFO_DATA, &data);
    append_name(&mut attributes, nic);
    append_attribute(&mut attributes, libc::IFLA_ADDRESS, &address);
    append_attribute(&mut attributes, libc::IFLA_LINKINFO, &info);
    request(libc::RTM_NEWLINK, libc::NLM_F_CREATE | libc::NLM_F_EXCL, &attributes)
}

/// An `ifinfomsg` without an index, so that the kernel finds the interface by name.
const INTERFACE_INFO: [u8; 16] = [0; 16];

fn request(kind: u16, flags: libc::c_int, attributes: &[u8]) -> Vec<u8> {
    let flags = libc::NLM_F_REQUEST | libc::NLM_F_ACK | flags;
    let length = NETLINK_HEADER_BYTES + INTERFACE_INFO.len() + attributes.len();
    let mut request = u32::try_from(length).expect("a request is short").to_ne_bytes().to_vec();
    request.extend(kind.to_ne_bytes());
    request.extend(u16::try_from(flags).expect("these flags fit in 16 bits").to_ne_bytes());
    // Sequence number and port.
    request.extend([0; 8]);
    request.extend(INTERFACE_INFO);
    request.extend(attributes);
    request
}

fn append_name(request: &mut Vec<u8>, interface: &str) {
    append_attribute(request, libc::IFLA_IFNAME, &[interface.as_bytes(), &[0]].concat());
}

fn append_attribute(request: &mut Vec<u8>, kind: u16, value: &[u8]) {
    const HEADER_BYTES: usize = 4;
    let length = u16::try_from(HEADER_BYTES + value.len()).expect("an attribute is short");
    request.extend(length.to_ne_bytes());
    request.extend(kind.to_ne_bytes());
    request.extend(value);
    request.resize(request.len().next_multiple_of(4), 0);
}

/// A request about the interface called `name`, all else zero.
pub(crate) fn request_for(name: &str) -> libc::ifreq {
    // SAFETY: `ifreq` is plain old data, for which all zeroes is a value.
    let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
    assert!(name.len() < request.ifr_name.len(), "{name:?} is too long for an interface");
    for (slot, byte) in request.ifr_name.iter_mut().zip(name.bytes()) {
        *slot = libc::c_char::from_ne_bytes([byte]);
    }
    request
}

fn sockaddr_of(address: Ipv4Addr) -> libc::sockaddr {
    let internet = libc::sockaddr_in {
        sin_family: libc::sa_family_t::try_from(libc::AF_INET).expect("AF_INET is 2"),
        sin_port: 0,
        sin_addr: libc::in_addr { s_addr: u32::from_ne_bytes(address.octets()) },
        sin_zero: [0; 8],
    };
    // SAFETY: both are plain old data of 16 bytes; the family in front says which of the two is meant.
    unsafe { std::mem::transmute::<libc::sockaddr_in, libc::sockaddr>(internet) }
}

/// Converts a C function's result to a `Result`.
pub(crate) fn check(result: libc::c_int) -> io::Result<()> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}
