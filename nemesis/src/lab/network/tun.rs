//! A TUN device: the network interface of one host. The switch reads and writes its packets.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;

use super::headers::VNET_HEADER_BYTES;
use super::netdevice::{check, request_for};
use crate::lab::doctor::feature::Feature;
use crate::lab::doctor::missing::MissingFeature;
use crate::lab::error::LabError;

pub(crate) const TUN_DEVICE: &str = "/dev/net/tun";

/// The interface's name in each host.
pub(crate) const INTERFACE: &str = "eth0";

/// The work that a host's kernel may leave to its network interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Offload {
    /// Checksums, and splitting up to 64 KiB into segments. Fast, but the packets differ from those on a real wire.
    Segmentation,
    /// Each packet is as it would be on a real wire.
    Nothing,
}

/// The switch's end of an interface. The interface itself lives as long as its network namespace.
#[derive(Debug)]
pub(crate) struct Tun(File);

impl Tun {
    /// Makes an interface in the network namespace of the calling thread, or opens the one that an earlier lab has left there.
    pub(crate) fn create() -> Result<Self, LabError> {
        let open = OpenOptions::new().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(TUN_DEVICE);
        let tun = Self(open.map_err(|error| MissingFeature::of(Feature::Tun, &error))?);
        tun.attach().map_err(|error| MissingFeature::of(Feature::Tun, &error))?;
        tun.set_offload(Offload::Segmentation).map_err(LabError::os("set the offload of a TUN device"))?;
        Ok(tun)
    }

    fn attach(&self) -> io::Result<()> {
        let mut request = request_for(INTERFACE);
        let flags = libc::IFF_TUN | libc::IFF_NO_PI | libc::IFF_VNET_HDR;
        request.ifr_ifru.ifru_flags = flags.try_into().expect("the flags of a TUN fit in 16 bits");
        let header_bytes = libc::c_int::try_from(VNET_HEADER_BYTES).expect("ten is a small number");
        // SAFETY: the descriptor is open, and the kernel reads and writes no more than the `ifreq` it is given.
        check(unsafe { libc::ioctl(self.0.as_raw_fd(), libc::TUNSETIFF, &raw mut request) })?;
        // SAFETY: the descriptor is open, and the kernel reads one int.
        check(unsafe { libc::ioctl(self.0.as_raw_fd(), libc::TUNSETVNETHDRSZ, &raw const header_bytes) })?;
        self.persist()
    }

    /// Keeps the interface until its network namespace ends, even if the switch's end is closed earlier: removing single cards takes tens
    /// of milliseconds each, while the kernel removes whole namespaces in the background.
    fn persist(&self) -> io::Result<()> {
        const PERSISTENT: libc::c_ulong = 1;
        // SAFETY: the descriptor is open, and the argument of this request is a number, not a pointer.
        check(unsafe { libc::ioctl(self.0.as_raw_fd(), libc::TUNSETPERSIST, PERSISTENT) })
    }

    /// Applies to the packets the host sends from now on.
    pub(crate) fn set_offload(&self, offload: Offload) -> io::Result<()> {
        let segmentation = libc::TUN_F_CSUM | libc::TUN_F_TSO4 | libc::TUN_F_TSO6;
        match offload {
            Offload::Nothing => self.offload(0),
            // UDP segmentation came with Linux 6.2; older kernels refuse the whole set.
            Offload::Segmentation => self
                .offload(segmentation | libc::TUN_F_USO4 | libc::TUN_F_USO6)
                .or_else(|_| self.offload(segmentation)),
        }
    }

    fn offload(&self, features: libc::c_uint) -> io::Result<()> {
        // SAFETY: the descriptor is open, and the argument of this request is a number, not a pointer.
        check(unsafe { libc::ioctl(self.0.as_raw_fd(), libc::TUNSETOFFLOAD, libc::c_ulong::from(features)) })
    }

    /// Reads the next frame the host has sent; `WouldBlock` when there is none.
    pub(crate) fn receive(&self, frame: &mut [u8]) -> io::Result<usize> {
        (&self.0).read(frame)
    }

    /// Hands a frame to the host's kernel, which processes it before this returns.
    pub(crate) fn send(&self, frame: &[u8]) -> io::Result<usize> {
        (&self.0).write(frame)
    }
}

impl AsFd for Tun {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
