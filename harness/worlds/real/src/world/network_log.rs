//! What went over the network of a real cluster, from the packet capture of its switch.

use std::io::{self, Write};
use std::time::{Duration, Instant, SystemTime};

use crate::world::machine_time;
use nemesis::lab::{self, PROBE_PORT};
use record::Moment;
use traffic::{Capture, Packet};

/// The number of times that two clocks are compared.
const CLOCK_COMPARISONS: usize = 3;

/// The traffic of a cluster that has ended.
#[derive(Debug)]
pub struct NetworkLog {
    capture: lab::Capture,
    /// When the load began.
    began: Instant,
}

impl NetworkLog {
    /// The load `began` at that time of the machine's clock.
    pub(super) fn new(capture: lab::Capture, began: Duration) -> Self {
        Self { capture, began: instant_at(began) }
    }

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

/// The instant at which the machine's clock showed a past `time`. A preemption between the readings of the
/// two clocks makes an estimate late, so the earliest one counts.
fn instant_at(time: Duration) -> Instant {
    let estimates = (0..CLOCK_COMPARISONS).map(|_| {
        let elapsed = machine_time().saturating_sub(time);
        Instant::now() - elapsed
    });
    estimates.min().expect("the clocks are compared at least once")
}
