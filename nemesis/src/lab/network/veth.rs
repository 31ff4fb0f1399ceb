//! A veth pair: one end belongs to the host, and the switch reads and writes packets on the other. It is the fallback for machines without
//! TUN devices, and needs no device file.
//!
//! All hosts' interfaces have the same MAC address, so the switch need not know any.

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::size_of_val;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};

use nix::net::if_::if_nametoindex;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, setsockopt, socket, sockopt};
use nix::sys::uio::{readv, writev};

use super::headers::VNET_HEADER_BYTES;
use super::netdevice::{Interface, check, make_pair, request_for};
use super::tun::{INTERFACE, Offload};

/// The switch's interface. It has no address, so the host does not use it.
const WIRE: &str = "wire0";

/// The MAC address of every host's interface.
const CARD: [u8; 6] = [2, 0, 0, 0, 0, 1];

/// The Ethernet header of every packet that a host receives.
const HEADER: [u8; HEADER_BYTES as usize] = [2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0];

const HEADER_BYTES: u16 = 14;

/// Packets that wait for the switch. The kernel may allow less.
const BUFFER_BYTES: usize = 64 << 20;

/// Fields of the virtio-net header that count from the beginning of the packet: the length of the headers, and where the checksum begins.
const HEADERS_LENGTH: usize = 2;
const CHECKSUM_START: usize = 6;

/// The switch's end of a pair.
#[derive(Debug)]
pub(crate) struct Veth(OwnedFd);

impl Veth {
    /// Makes a pair in the network namespace of the calling thread, or opens the one that an earlier lab has left there.
    pub(crate) fn create() -> io::Result<Self> {
        match make_pair(INTERFACE, CARD, WIRE) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            Ok(()) | Err(_) => {}
        }
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let pair = Self(socket(AddressFamily::Packet, SockType::Raw, flags, None)?);
        Interface::named(WIRE, &pair.0).bring_up()?;
        pair.take_headers()?;
        setsockopt(&pair.0, sockopt::RcvBufForce, &BUFFER_BYTES)
            .or_else(|_| setsockopt(&pair.0, sockopt::RcvBuf, &BUFFER_BYTES))?;
        pair.bind()?;
        pair.set_offload(Offload::Segmentation)?;
        Ok(pair)
    }

    /// Asks for the virtio-net header that TUN devices have, too.
    fn take_headers(&self) -> io::Result<()> {
        let on: libc::c_int = 1;
        let length = libc::socklen_t::try_from(size_of_val(&on)).expect("an int is short");
        let value = std::ptr::from_ref(&on).cast();
        // SAFETY: the socket is open, and the kernel reads one int.
        check(unsafe {
            libc::setsockopt(self.number(), libc::SOL_PACKET, libc::PACKET_VNET_HDR, value, length)
        })
    }

    /// Receives the IPv4 packets that the host sends, and not those that the switch writes.
    fn bind(&self) -> io::Result<()> {
        // SAFETY: `sockaddr_ll` is plain old data, for which all zeroes is a value.
        let mut address: libc::sockaddr_ll = unsafe { std::mem::zeroed() };
        address.sll_family = libc::sa_family_t::try_from(libc::AF_PACKET).expect("AF_PACKET is 17");
        address.sll_protocol = u16::try_from(libc::ETH_P_IP).expect("it is 0x0800").to_be();
        address.sll_ifindex = if_nametoindex(WIRE)?.cast_signed();
        let length = libc::socklen_t::try_from(size_of_val(&address)).expect("an address is short");
        // SAFETY: the socket is open, and the address as long as it says.
        check(unsafe { libc::bind(self.number(), std::ptr::from_ref(&address).cast(), length) })
    }

    /// Applies to the packets the host sends from now on.
    pub(crate) fn set_offload(&self, offload: Offload) -> io::Result<()> {
        const SET_CHECKSUMS: u32 = 0x17;
        const SET_SEGMENTATION: u32 = 0x1f;
        let (steps, on) = match offload {
            Offload::Segmentation => ([SET_CHECKSUMS, SET_SEGMENTATION], 1),
            Offload::Nothing => ([SET_SEGMENTATION, SET_CHECKSUMS], 0),
        };
        steps.into_iter().try_for_each(|step| self.set_feature([step, on]))
    }

    /// Executes a command of `ethtool` with its value.
    fn set_feature(&self, mut command: [u32; 2]) -> io::Result<()> {
        const SIOCETHTOOL: libc::c_ulong = 0x8946;
        let mut request = request_for(INTERFACE);
        request.ifr_ifru.ifru_data = command.as_mut_ptr().cast();
        // SAFETY: the socket is open, and the request points to a command and its value.
        check(unsafe { libc::ioctl(self.number(), SIOCETHTOOL, &raw mut request) })
    }

    /// Reads the next frame the host has sent, without its Ethernet header; `WouldBlock` when there is none.
    pub(crate) fn receive(&self, frame: &mut [u8]) -> io::Result<usize> {
        let (header, packet) = frame.split_at_mut(VNET_HEADER_BYTES);
        let mut ethernet = [0; HEADER_BYTES as usize];
        let mut parts = [&mut *header, &mut ethernet[..], packet].map(IoSliceMut::new);
        let length = readv(&self.0, &mut parts)?;
        shift(header, |offset| offset.saturating_sub(HEADER_BYTES));
        Ok(length.saturating_sub(usize::from(HEADER_BYTES)).max(VNET_HEADER_BYTES))
    }

    /// Hands a frame to the host's kernel, which processes it soon.
    pub(crate) fn send(&self, frame: &[u8]) -> io::Result<usize> {
        let (header, packet) = frame.split_at(VNET_HEADER_BYTES);
        let mut header: [u8; VNET_HEADER_BYTES] = header.try_into().expect("it was split there");
        shift(&mut header, |offset| offset + HEADER_BYTES);
        Ok(writev(&self.0, &[&header[..], &HEADER, packet].map(IoSlice::new))?)
    }

    fn number(&self) -> RawFd {
        self.0.as_raw_fd()
    }
}

/// Adapts a virtio-net header to a packet that has become longer or shorter at its beginning. A field is 0 if it has no meaning.
fn shift(header: &mut [u8], moved: impl Fn(u16) -> u16) {
    for field in [HEADERS_LENGTH, CHECKSUM_START] {
        let offset = u16::from_ne_bytes([header[field], header[field + 1]]);
        if offset != 0 {
            header[field..field + 2].copy_from_slice(&moved(offset).to_ne_bytes());
        }
    }
}

impl AsFd for Veth {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
