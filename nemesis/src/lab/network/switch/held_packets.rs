//! Packets that wait in the switch until their link carries packets again.
//!
//! A link that holds packets parks all of them. A cut link parks only the last segment of each TCP connection, for `retransmissions`.

use std::collections::BTreeMap;

use nemesis_policy::Release;

use crate::lab::network::address::HostIndex;
use crate::lab::network::capture::Entry;
use crate::lab::network::headers::{Ports, tcp_ports};

/// The most bytes parked at once over all links; beyond it packets are dropped.
const PARKED_BYTES_MAX: usize = 64 << 20;

/// A parked frame.
#[derive(Debug)]
pub(crate) struct HeldPacket {
    pub(crate) to: HostIndex,
    /// Its position in the capture. `None` if it was recorded as dropped.
    pub(crate) entry: Option<Entry>,
    pub(crate) frame: Vec<u8>,
}

/// The parked frames of all links.
#[derive(Debug, Default)]
pub(crate) struct HeldPackets {
    /// By the number of the link.
    links: BTreeMap<usize, Waiting>,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Waiting {
    held: Vec<HeldPacket>,
    release: Option<Release>,
    last_segments: BTreeMap<Ports, HeldPacket>,
}

impl HeldPackets {
    pub(crate) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// The numbers of the links with parked frames.
    pub(crate) fn links(&self) -> Vec<usize> {
        self.links.keys().copied().collect()
    }

    /// Parks a frame of a link that holds packets. Returns whether there was room.
    pub(crate) fn hold(&mut self, link: usize, release: Release, parked: HeldPacket) -> bool {
        if PARKED_BYTES_MAX < self.bytes + parked.frame.len() {
            return false;
        }
        self.bytes += parked.frame.len();
        let waiting = self.links.entry(link).or_default();
        waiting.release = Some(release);
        waiting.held.push(parked);
        true
    }

    /// Parks a frame that a cut link has dropped, if it is a TCP segment. It replaces the last one of its connection.
    pub(crate) fn keep_last_segment(&mut self, link: usize, to: HostIndex, frame: &[u8]) {
        if PARKED_BYTES_MAX < self.bytes + frame.len() {
            return;
        }
        let Some(ports) = tcp_ports(frame) else { return };
        self.bytes += frame.len();
        let parked = HeldPacket { to, entry: None, frame: frame.to_vec() };
        if let Some(replaced) = self.links.entry(link).or_default().last_segments.insert(ports, parked) {
            self.bytes -= replaced.frame.len();
        }
    }

    /// Takes the frames of a link, in the order in which they leave.
    pub(crate) fn take(&mut self, link: usize) -> Vec<HeldPacket> {
        let Waiting { held: mut frames, release, last_segments } =
            self.links.remove(&link).unwrap_or_default();
        if release == Some(Release::Reversed) {
            frames.reverse();
        }
        frames.extend(last_segments.into_values());
        self.bytes -= frames.iter().map(|parked| parked.frame.len()).sum::<usize>();
        frames
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::network::headers::tests::segment;

    fn marks(held_packets: &mut HeldPackets) -> Vec<u8> {
        held_packets.take(0).iter().filter_map(|parked| parked.frame.last().copied()).collect()
    }

    #[test]
    fn held_frames_leave_in_the_order_of_their_fault() {
        for (release, order) in [(Release::InOrder, [1, 2]), (Release::Reversed, [2, 1])] {
            let mut held_packets = HeldPackets::default();
            for mark in [1, 2] {
                assert!(held_packets.hold(
                    0,
                    release,
                    HeldPacket { to: HostIndex(1), entry: None, frame: vec![mark] }
                ));
            }
            assert_eq!(marks(&mut held_packets), order);
            assert!(held_packets.is_empty() && held_packets.bytes == 0);
        }
    }

    #[test]
    fn a_cut_link_keeps_the_last_segment_of_each_connection_and_no_datagram() {
        let mut held_packets = HeldPackets::default();
        for (port, mark) in [(7, 1), (8, 2), (7, 3)] {
            held_packets.keep_last_segment(0, HostIndex(1), &segment(6, port, 0, &[mark]));
        }
        held_packets.keep_last_segment(0, HostIndex(1), &segment(17, 9, 0, &[4]));
        assert_eq!(marks(&mut held_packets), [3, 2]);
        assert_eq!(held_packets.bytes, 0);
    }
}
