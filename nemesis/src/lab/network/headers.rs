//! Reads the headers of a packet for the switch.
//!
//! One read of a TUN device gives one frame: a virtio-net header, then an IP packet. With segmentation offload the packet may be up to 64
//! KiB long and have no checksum yet. The receiving kernel accepts it unchanged, if the header is written along with it.

use std::net::Ipv4Addr;

/// The virtio-net header before each packet.
pub(crate) const VNET_HEADER_BYTES: usize = 10;

/// The longest frame of a TUN device.
pub(crate) const FRAME_BYTES_MAX: usize = VNET_HEADER_BYTES + 65_535;

/// In the first byte of the virtio-net header: the sender has offloaded the checksum.
const LACKS_CHECKSUM: u8 = 1;

const IPV4_HEADER_BYTES: usize = 20;
const IPV4_DESTINATION: std::ops::Range<usize> = 16..20;

const IPV4_PROTOCOL: usize = 9;
const IPV4_FRAGMENT_OFFSET: std::ops::Range<usize> = 6..8;

const TCP: u8 = 6;
const UDP: u8 = 17;

/// The byte of a TCP header whose upper half is the length of the header, in words of four bytes.
const TCP_DATA_OFFSET: usize = 12;

/// The source and the destination port, in network byte order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ports([u8; 4]);

/// The address a frame is sent to; `None` when it has no complete IPv4 header.
pub(crate) fn destination(frame: &[u8]) -> Option<Ipv4Addr> {
    let packet = frame.get(VNET_HEADER_BYTES..)?;
    if packet.len() < IPV4_HEADER_BYTES || packet[0] >> 4 != 4 {
        return None;
    }
    let octets: [u8; 4] = packet[IPV4_DESTINATION].try_into().ok()?;
    Some(Ipv4Addr::from(octets))
}

/// The ports of a TCP segment; `None` for any other frame.
pub(crate) fn tcp_ports(frame: &[u8]) -> Option<Ports> {
    match transport(frame)? {
        (TCP, segment) => segment.first_chunk().copied().map(Ports),
        _ => None,
    }
}

/// Whether a frame is a TCP segment with data. The kernel sends other segments by itself.
pub(crate) fn has_tcp_payload(frame: &[u8]) -> bool {
    let Some((TCP, segment)) = transport(frame) else { return false };
    segment.get(TCP_DATA_OFFSET).is_some_and(|byte| 4 * usize::from(byte >> 4) < segment.len())
}

/// The destination port of a UDP datagram; `None` for any other frame.
pub(crate) fn udp_port(frame: &[u8]) -> Option<u16> {
    match transport(frame)? {
        (UDP, &[_, _, high, low, ..]) => Some(u16::from_be_bytes([high, low])),
        _ => None,
    }
}

/// The number of the transport protocol, and the bytes from its header on. `None` for a fragment without that header.
fn transport(frame: &[u8]) -> Option<(u8, &[u8])> {
    destination(frame)?;
    let packet = &frame[VNET_HEADER_BYTES..];
    let offset = u16::from_be_bytes(packet[IPV4_FRAGMENT_OFFSET].try_into().ok()?) & 0x1fff;
    if offset != 0 {
        return None;
    }
    let rest = packet.get(4 * usize::from(packet[0] & 0x0f)..)?;
    Some((packet[IPV4_PROTOCOL], rest))
}

/// Flips one bit of the packet. `bit` is below [`bits`].
pub(crate) fn flip(frame: &mut [u8], bit: usize) {
    frame[VNET_HEADER_BYTES + bit / 8] ^= 1 << (bit % 8);
}

/// The number of bits in which the receiver would detect a flip: the whole packet, if its checksum has been computed.
pub(crate) fn bits(frame: &[u8]) -> usize {
    let flags = frame.first().copied().unwrap_or_default();
    if flags & LACKS_CHECKSUM == 0 { 8 * frame.len().saturating_sub(VNET_HEADER_BYTES) } else { 0 }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::net::Ipv4Addr;

    use super::{VNET_HEADER_BYTES, bits, destination, flip, has_tcp_payload, tcp_ports, udp_port};

    /// A frame of `protocol` with a transport header of 20 bytes.
    pub(in crate::lab) fn segment(protocol: u8, port: u8, fragment: u8, data: &[u8]) -> Vec<u8> {
        let mut frame = frame(4, 40);
        let packet = &mut frame[VNET_HEADER_BYTES..];
        (packet[7], packet[9], packet[21], packet[32]) = (fragment, protocol, port, 5 << 4);
        frame.extend(data);
        frame
    }

    #[test]
    fn segments_with_data_and_datagrams_are_recognised() {
        assert!(has_tcp_payload(&segment(6, 1, 0, b"x")) && !has_tcp_payload(&segment(6, 1, 0, b"")));
        assert_eq!([17, 6].map(|protocol| udp_port(&segment(protocol, 1, 0, b"x"))), [Some(0), None]);
        assert_eq!(tcp_ports(&segment(6, 1, 1, b"x")), None, "a later fragment has no ports");
        let whole = segment(6, 1, 0, b"");
        assert!((0..whole.len()).all(|length| !has_tcp_payload(&whole[..length])));
    }

    fn frame(version: u8, length: usize) -> Vec<u8> {
        let mut frame = vec![0; VNET_HEADER_BYTES + length];
        if let Some(first) = frame.get_mut(VNET_HEADER_BYTES) {
            *first = version << 4 | 5;
        }
        if length >= 20 {
            frame[VNET_HEADER_BYTES + 16..VNET_HEADER_BYTES + 20].copy_from_slice(&[10, 0, 0, 7]);
        }
        frame
    }

    #[test]
    fn the_destination_is_read_from_the_ipv4_header() {
        assert_eq!(destination(&frame(4, 20)), Some(Ipv4Addr::new(10, 0, 0, 7)));
        assert_eq!(destination(&frame(4, 1500)), Some(Ipv4Addr::new(10, 0, 0, 7)));
    }

    #[test]
    fn one_bit_of_a_packet_with_its_checksum_is_flipped() {
        let mut spoilt = frame(4, 20);
        assert_eq!(bits(&spoilt), 160);
        flip(&mut spoilt, 159);
        assert_eq!(spoilt[VNET_HEADER_BYTES + 19], 7 ^ 0x80);
        spoilt[0] = 1;
        assert_eq!(bits(&spoilt), 0);
    }

    #[test]
    fn other_packets_have_no_destination() {
        assert_eq!(destination(&frame(6, 40)), None);
        for length in 0..20 {
            assert_eq!(destination(&frame(4, length)), None, "{length} bytes");
        }
        assert_eq!(destination(&[0; 3]), None);
    }
}
