//! The packets of a real cluster as a file for Wireshark. Packets that a fault dropped or held have a comment that says so.

use std::borrow::Cow;
use std::io::{self, Write};
use std::time::{Duration, SystemTime};

use nemesis::lab::Packet;
use pcap_file::DataLink;
use pcap_file::pcapng::blocks::enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption};
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
};
use pcap_file::pcapng::blocks::opt_common::CommonOption;
use pcap_file::pcapng::{PcapNgWriteError, PcapNgWriter};

use super::network_log::NetworkLog;

impl NetworkLog {
    /// Writes all packets to `out`, in the format pcapng.
    pub fn write_pcap(&self, out: impl Write) -> io::Result<()> {
        let mut file = PcapNgWriter::new(out).map_err(failed)?;
        for host in self.capture.hosts() {
            let name = InterfaceDescriptionOption::IfName(host.as_str().into());
            let resolution = InterfaceDescriptionOption::IfTsResol(InterfaceTsResolution::NANO);
            let interface = InterfaceDescriptionBlock {
                linktype: DataLink::RAW,
                snaplen: 0,
                options: vec![name, resolution],
            };
            file.write_pcapng_block(interface).map_err(failed)?;
        }
        let began = SystemTime::now() - self.began.elapsed();
        let began = began.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let mut begin = Some(BEGIN);
        for packet in self.capture.packets() {
            let has_begun = 0 <= self.since_begin(packet.sent);
            let note = if has_begun { begin.take() } else { None };
            file.write_pcapng_block(self.block(&packet, began, note)).map_err(failed)?;
        }
        Ok(())
    }

    /// `began` is the wall-clock time at which the load began.
    fn block<'a>(&self, packet: &Packet<'a>, began: Duration, note: Option<&str>) -> EnhancedPacketBlock<'a> {
        let since_begin = self.since_begin(packet.sent);
        let span = Duration::from_nanos(since_begin.unsigned_abs());
        let from = self.capture.hosts().iter().position(|host| *host == packet.link.from);
        let comments = fate(packet).into_iter().chain(note.map(str::to_owned));
        let comment = |text| EnhancedPacketOption::Common(CommonOption::Comment(Cow::Owned(text)));
        EnhancedPacketBlock {
            interface_id: from.and_then(|index| u32::try_from(index).ok()).unwrap_or(0),
            timestamp: if since_begin < 0 { began.saturating_sub(span) } else { began + span },
            original_len: u32::try_from(packet.length).unwrap_or(u32::MAX),
            data: packet.bytes.into(),
            options: comments.map(comment).collect(),
        }
    }
}

const BEGIN: &str = "the load begins: set the time reference here (Ctrl+T) to see the times of the report";

/// What a fault did to the packet.
fn fate(packet: &Packet<'_>) -> Option<String> {
    match packet.arrived {
        None => Some("dropped".to_owned()),
        Some(at) if at == packet.sent => None,
        Some(at) => Some(format!("held for {:.1} ms", (at - packet.sent).as_secs_f64() * 1_000.0)),
    }
}

fn failed(error: PcapNgWriteError) -> io::Error {
    match error {
        PcapNgWriteError::Io(error) => error,
        other => io::Error::other(other),
    }
}
