//! The packet capture of the switch: when each packet was sent, its first bytes, and whether it arrived.
//!
//! A packet costs one clock read and a copy of its first bytes. Memory is bounded: the oldest packets are dropped first.

use std::collections::VecDeque;
use std::time;

use nemesis_policy::link::Link;
use replication::NodeId;

use super::headers::VNET_HEADER_BYTES;
use super::time::SwitchTime;

/// The most bytes that are kept of one packet.
const KEPT_BYTES_MAX: usize = 16 << 10;

/// Packets are kept in blocks of this size, and forgotten a block at a time.
const BLOCK_BYTES: usize = 1 << 20;

/// The most blocks. With its list of packets a block takes up to twice its size.
const BLOCKS_MAX: usize = 128;

/// All packets that a lab's switch has handled, the latest if there were too many.
#[derive(Debug)]
pub struct Capture {
    pub(crate) recorder: Recorder,
    pub(crate) started: time::Instant,
    /// In the order of their numbers.
    pub(crate) hosts: Vec<NodeId>,
}

/// A packet that went over a link.
#[derive(Debug, Clone, Copy)]
pub struct Packet<'a> {
    pub link: Link,
    /// When the switch received it.
    pub sent: time::Instant,
    /// When its receiver got it; `None` if it was dropped.
    pub arrived: Option<time::Instant>,
    /// Its length in bytes. With segmentation offload one packet may have 64 KiB.
    pub length: usize,
    /// Its first bytes, which begin with the IP header.
    pub bytes: &'a [u8],
}

/// Writes the capture, in the thread of the switch.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    blocks: VecDeque<Block>,
    /// Number of blocks that were forgotten.
    forgotten: usize,
}

/// The position of a packet in the capture.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    block: usize,
    index: usize,
}

impl Entry {
    /// Stands for no packet: nothing is recorded of its arrival.
    pub(crate) const LOST: Self = Self { block: usize::MAX, index: 0 };
}

#[derive(Debug, Default)]
struct Block {
    packets: Vec<Recorded>,
    bytes: Vec<u8>,
}

#[derive(Debug)]
struct Recorded {
    link: u32,
    length: u32,
    /// Where its bytes end in the block.
    end: usize,
    sent: SwitchTime,
    arrived: Option<SwitchTime>,
}

impl Recorder {
    /// Records a frame that came by the link of this number.
    pub(crate) fn note(&mut self, at: SwitchTime, link: usize, frame: &[u8]) -> Entry {
        let packet = &frame[VNET_HEADER_BYTES..];
        let kept = &packet[..packet.len().min(KEPT_BYTES_MAX)];
        self.make_room(kept.len());
        let number = self.forgotten + self.blocks.len() - 1;
        let block = self.blocks.back_mut().expect("there is a block with room");
        block.bytes.extend_from_slice(kept);
        block.packets.push(Recorded {
            link: u32::try_from(link).expect("a lab has few links"),
            length: u32::try_from(packet.len()).expect("a packet is short"),
            end: block.bytes.len(),
            sent: at,
            arrived: None,
        });
        Entry { block: number, index: block.packets.len() - 1 }
    }

    /// Records that the packet has arrived.
    pub(crate) fn note_arrival(&mut self, entry: Entry, at: SwitchTime) {
        // A packet that was held for long may be forgotten.
        let block = entry.block.checked_sub(self.forgotten).and_then(|index| self.blocks.get_mut(index));
        if let Some(block) = block {
            block.packets[entry.index].arrived = Some(at);
        }
    }

    fn make_room(&mut self, bytes: usize) {
        let has_room = |block: &Block| block.bytes.len() + bytes <= BLOCK_BYTES;
        if self.blocks.back().is_some_and(has_room) {
            return;
        }
        let mut fresh = Block::default();
        if BLOCKS_MAX <= self.blocks.len() {
            fresh = self.blocks.pop_front().unwrap_or_default();
            self.forgotten += 1;
            fresh.packets.clear();
            fresh.bytes.clear();
        }
        fresh.bytes.reserve(BLOCK_BYTES);
        self.blocks.push_back(fresh);
    }
}

impl Capture {
    /// All hosts, that of the clients last.
    pub fn hosts(&self) -> &[NodeId] {
        &self.hosts
    }

    /// The packets, in the order in which they were sent.
    pub fn packets(&self) -> impl Iterator<Item = Packet<'_>> {
        self.recorder.blocks.iter().flat_map(move |block| {
            let mut begin = 0;
            block.packets.iter().map(move |packet| {
                let bytes = &block.bytes[begin..packet.end];
                begin = packet.end;
                self.packet(packet, bytes)
            })
        })
    }

    fn packet<'a>(&self, packet: &Recorded, bytes: &'a [u8]) -> Packet<'a> {
        let link = packet.link as usize;
        let hosts = self.hosts.len();
        let time = |at: SwitchTime| self.started + time::Duration::from_nanos(at.0);
        Packet {
            link: Link { from: self.hosts[link / hosts], to: self.hosts[link % hosts] },
            sent: time(packet.sent),
            arrived: packet.arrived.map(time),
            length: packet.length as usize,
            bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(content: &[u8]) -> Vec<u8> {
        [&[0; VNET_HEADER_BYTES], content].concat()
    }

    fn capture(recorder: Recorder) -> Capture {
        let hosts = (1..=2).map(NodeId::replica).collect();
        Capture { recorder, started: time::Instant::now(), hosts }
    }

    #[test]
    fn each_packet_is_told_with_its_fate() {
        let mut recorder = Recorder::default();
        let held = recorder.note(SwitchTime(5), 1, &frame(b"late"));
        recorder.note(SwitchTime(6), 2, &frame(b"lost"));
        recorder.note_arrival(held, SwitchTime(9));
        let capture = capture(recorder);
        let text = capture.packets().map(|packet| {
            let took = packet.arrived.map(|at| (at - packet.sent).as_nanos());
            (packet.link.to_string(), packet.bytes, took)
        });
        let expected =
            [("n1 -> n2".to_owned(), &b"late"[..], Some(4)), ("n2 -> n1".to_owned(), &b"lost"[..], None)];
        assert_eq!(text.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn only_the_beginning_of_a_long_packet_is_kept() {
        let mut recorder = Recorder::default();
        recorder.note(SwitchTime(0), 1, &frame(&[7; 60_000]));
        let capture = capture(recorder);
        let packet = capture.packets().next().unwrap();
        assert_eq!((packet.length, packet.bytes.len()), (60_000, KEPT_BYTES_MAX));
    }

    #[test]
    #[ignore = "long"]
    fn the_oldest_packets_are_forgotten_first() {
        let mut recorder = Recorder::default();
        let first = recorder.note(SwitchTime(0), 1, &frame(&[1; KEPT_BYTES_MAX]));
        let enough = (BLOCKS_MAX * BLOCK_BYTES / KEPT_BYTES_MAX) as u64;
        for at in 1..=enough {
            recorder.note(SwitchTime(at), 1, &frame(&[2; KEPT_BYTES_MAX]));
        }
        recorder.note_arrival(first, SwitchTime(9));
        assert_eq!(recorder.blocks.len(), BLOCKS_MAX);
        let capture = capture(recorder);
        let packets: Vec<_> = capture.packets().collect();
        assert!(packets.iter().all(|packet| packet.bytes[0] == 2 && packet.arrived.is_none()));
        assert!(packets.len() as u64 <= enough);
    }
}
