//! A capture as a file for Wireshark. Packets that were dropped or held have a comment that says so.

use std::borrow::Cow;
use std::io::{self, Write};
use std::time::Duration;

use pcap_file::DataLink;
use pcap_file::pcapng::blocks::enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption};
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
};
use pcap_file::pcapng::blocks::opt_common::CommonOption;
use pcap_file::pcapng::{PcapNgWriteError, PcapNgWriter};

use crate::{Capture, Packet};

const BEGIN: &str = "the load begins: set the time reference here (Ctrl+T) to see the times of the report";

/// No packet takes longer on a healthy link.
const USUAL_DELAY_NS_MAX: i64 = 1_000_000;

impl Capture<'_> {
    /// Writes all packets to `out`, in the format pcapng. The load `began` so long after 1970.
    pub fn write_pcap(&self, began: Duration, out: impl Write) -> io::Result<()> {
        let mut file = PcapNgWriter::new(out).map_err(io_error)?;
        for host in &self.hosts {
            let name = InterfaceDescriptionOption::IfName(host.as_str().into());
            let resolution = InterfaceDescriptionOption::IfTsResol(InterfaceTsResolution::NANO);
            let interface = InterfaceDescriptionBlock {
                linktype: DataLink::RAW,
                snaplen: 0,
                options: vec![name, resolution],
            };
            file.write_pcapng_block(interface).map_err(io_error)?;
        }
        let mut begin = Some(BEGIN);
        for packet in &self.packets {
            let note = if 0 <= packet.sent.0 { begin.take() } else { None };
            file.write_pcapng_block(self.block(packet, began, note)).map_err(io_error)?;
        }
        Ok(())
    }

    fn block<'a>(
        &self,
        packet: &'a Packet<'_>,
        began: Duration,
        note: Option<&str>,
    ) -> EnhancedPacketBlock<'a> {
        let span = Duration::from_nanos(packet.sent.0.unsigned_abs());
        let from = self.hosts.iter().position(|host| *host == packet.from);
        let comments = fate(packet).into_iter().chain(note.map(str::to_owned));
        let comment = |text| EnhancedPacketOption::Common(CommonOption::Comment(Cow::Owned(text)));
        EnhancedPacketBlock {
            interface_id: from.and_then(|index| u32::try_from(index).ok()).unwrap_or(0),
            timestamp: if packet.sent.0 < 0 { began.saturating_sub(span) } else { began + span },
            original_len: u32::try_from(packet.length).unwrap_or(u32::MAX),
            data: Cow::Borrowed(&packet.bytes),
            options: comments.map(comment).collect(),
        }
    }
}

fn fate(packet: &Packet<'_>) -> Option<String> {
    let Some(arrived) = packet.arrived else { return Some("dropped".to_owned()) };
    let delay_ns = arrived.0 - packet.sent.0;
    (USUAL_DELAY_NS_MAX < delay_ns).then(|| format!("held for {:.1} ms", delay_ns as f64 / 1e6))
}

fn io_error(error: PcapNgWriteError) -> io::Error {
    match error {
        PcapNgWriteError::Io(error) => error,
        other => io::Error::other(other),
    }
}
