//! Probes: send a datagram over a link and see what happens to it. This also works when the link is idle, or the receiving node is paused
//! or dead, because the lab has its own socket on every host.

use std::io;
use std::net::UdpSocket;
use std::thread;
use std::time::{Duration, Instant};

use super::host::{Host, PROBE_PORT};
use super::links::LinkState;

/// How long a probe may take in addition to the link's delay: long enough even if the switch has to wait for a CPU.
pub(crate) const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long to wait before a probe is repeated on a link that may have lost it.
const REPEAT_INTERVAL: Duration = Duration::from_millis(50);

/// How often to check for the result.
const CHECK_INTERVAL: Duration = Duration::from_micros(20);

/// What happened to a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProbeResult {
    Arrived,
    /// The link is cut: the switch dropped packets and forwarded none.
    Dropped,
    /// None arrived within the limit, though the link is not cut.
    Lost,
}

/// Sends probes until one arrives or is dropped by a cut. `mark` must be different each time.
pub(crate) fn probe(from: &Host, to: &Host, link: &LinkState, mark: u64) -> io::Result<ProbeResult> {
    drain(&to.probe)?;
    let held = link.impairment().map_or(Duration::ZERO, |impairment| impairment.delay + impairment.jitter);
    let limit = Instant::now() + PROBE_TIMEOUT + held;
    while Instant::now() < limit {
        let before = link.counters();
        from.probe.send_to(&mark.to_le_bytes(), (to.address(), PROBE_PORT))?;
        let timeout = (Instant::now() + REPEAT_INTERVAL + held).min(limit);
        while Instant::now() < timeout {
            if has_arrived(&to.probe, mark)? {
                return Ok(ProbeResult::Arrived);
            }
            let now = link.counters();
            if link.is_cut() && now.forwarded > before.forwarded {
                // The packet passed before the cut was made. This can happen only once, so try again.
                break;
            }
            if link.is_cut() && now.dropped > before.dropped {
                return Ok(ProbeResult::Dropped);
            }
            thread::sleep(CHECK_INTERVAL);
        }
    }
    Ok(ProbeResult::Lost)
}

/// Removes the datagrams of earlier probes.
fn drain(socket: &UdpSocket) -> io::Result<()> {
    while receive(socket)?.is_some() {}
    Ok(())
}

fn has_arrived(socket: &UdpSocket, mark: u64) -> io::Result<bool> {
    while let Some(received) = receive(socket)? {
        if received == mark {
            return Ok(true);
        }
    }
    Ok(false)
}

fn receive(socket: &UdpSocket) -> io::Result<Option<u64>> {
    let mut bytes = [0; size_of::<u64>()];
    match socket.recv(&mut bytes) {
        // Any program may send anything to this socket; a datagram that is too short equals no mark.
        Ok(_) => Ok(Some(u64::from_le_bytes(bytes))),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
        // A late ICMP error for an earlier probe.
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Ok(None),
        Err(error) => Err(error),
    }
}
