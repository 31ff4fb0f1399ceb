//! The network interface of a host, as the switch sees it: a TUN device or, as a fallback, a veth pair.

use std::io;
use std::os::fd::{AsFd, BorrowedFd};

use super::tun::{Offload, Tun};
use super::veth::Veth;
use crate::lab::doctor::missing::MissingFeature;
use crate::lab::error::LabError;

/// The switch's end of an interface. The interface itself lives as long as its network namespace.
#[derive(Debug)]
pub(crate) enum Nic {
    Tun(Tun),
    Pair {
        pair: Veth,
        /// Why it is not a TUN device.
        missing: MissingFeature,
    },
}

impl Nic {
    /// Makes an interface in the network namespace of the calling thread, or opens the one that an earlier lab has left there.
    pub(crate) fn create() -> Result<Self, LabError> {
        match Tun::create() {
            Ok(tun) => Ok(Self::Tun(tun)),
            Err(LabError::Missing(missing)) => match Veth::create() {
                Ok(pair) => Ok(Self::Pair { pair, missing }),
                // The remedy for TUN devices is the shorter one.
                Err(_) => Err(missing.into()),
            },
            Err(error) => Err(error),
        }
    }

    /// Applies to the packets the host sends from now on.
    pub(crate) fn set_offload(&self, offload: Offload) -> io::Result<()> {
        match self {
            Self::Tun(tun) => tun.set_offload(offload),
            Self::Pair { pair, .. } => pair.set_offload(offload),
        }
    }

    /// Reads the next frame the host has sent; `WouldBlock` when there is none.
    pub(crate) fn receive(&self, frame: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Tun(tun) => tun.receive(frame),
            Self::Pair { pair, .. } => pair.receive(frame),
        }
    }

    /// Hands a frame to the host's kernel.
    pub(crate) fn send(&self, frame: &[u8]) -> io::Result<usize> {
        match self {
            Self::Tun(tun) => tun.send(frame),
            Self::Pair { pair, .. } => pair.send(frame),
        }
    }
}

impl AsFd for Nic {
    fn as_fd(&self) -> BorrowedFd<'_> {
        match self {
            Self::Tun(tun) => tun.as_fd(),
            Self::Pair { pair, .. } => pair.as_fd(),
        }
    }
}
