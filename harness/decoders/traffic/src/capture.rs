//! The packets of a run.

use std::borrow::Cow;

use etherparse::{LaxSlicedPacket, TransportSlice};
use record::Moment;
use replication::NodeId;

/// What went over the network of a cluster.
#[derive(Debug, Clone)]
pub struct Capture<'a> {
    /// All hosts, that of the clients last.
    pub hosts: Vec<NodeId>,
    /// Those of one link are in the order in which they were sent.
    pub packets: Vec<Packet<'a>>,
}

/// An IP packet.
#[derive(Debug, Clone)]
pub struct Packet<'a> {
    pub from: NodeId,
    pub to: NodeId,
    pub sent: Moment,
    /// `None` if it was dropped.
    pub arrived: Option<Moment>,
    pub length: usize,
    /// Its first bytes, which begin with the IP header.
    pub bytes: Cow<'a, [u8]>,
}

impl Packet<'_> {
    pub fn is_datagram_to(&self, port: u16) -> bool {
        matches!(self.transport(), Some(TransportSlice::Udp(udp)) if udp.destination_port() == port)
    }

    pub(crate) fn transport(&self) -> Option<TransportSlice<'_>> {
        LaxSlicedPacket::from_ip(&self.bytes).ok()?.transport
    }
}
