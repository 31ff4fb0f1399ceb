//! What went over the network of a real cluster, from the packet capture of its switch.

use std::io::{self, Write};
use std::time::{Duration, Instant, SystemTime};

use nemesis::lab::{self, PROBE_PORT};
use record::Moment;
use traffic::{Capture, Packet};

/// The traffic of a cluster that has ended.
#[derive(Debug)]
pub struct NetworkLog {
    pub(super) capture: lab::Capture,
    /// When the load began.
    pub(super) began: Instant,
}

impl NetworkLog {
    /// Without the lab's own tests of its links.
    pub fn capture(&self) -> Capture<'_> {
        let mut capture = self.all_packets();
        capture.packets.retain(|packet| !packet.is_datagram_to(PROBE_PORT));
        capture
    }

    /// Writes all packets to `out`, in the format pcapng.
    pub fn write_pcap(&self, out: impl Write) -> io::Result<()> {
        let began = SystemTime::now() - self.began.elapsed();
        self.all_packets().write_pcap(began.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default(), out)
    }

    fn all_packets(&self) -> Capture<'_> {
        let packets =
            self.capture.packets().map(|lab::Packet { link, sent, arrived, length, bytes }| Packet {
                from: link.from,
                to: link.to,
                sent: self.moment(sent),
                arrived: arrived.map(|at| self.moment(at)),
                length,
                bytes: bytes.into(),
            });
        Capture { hosts: self.capture.hosts().to_vec(), packets: packets.collect() }
    }

    fn moment(&self, at: Instant) -> Moment {
        let nanoseconds = |span: Duration| i64::try_from(span.as_nanos()).unwrap_or(i64::MAX);
        Moment(
            at.checked_duration_since(self.began).map_or_else(|| -nanoseconds(self.began - at), nanoseconds),
        )
    }
}
