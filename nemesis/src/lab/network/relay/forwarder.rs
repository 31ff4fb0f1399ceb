//! Forwards the bytes of a connection in one direction, by the rules of its link.
//!
//! Programs do not see packets, only what TCP makes of them. So a lost packet appears as the delay of its retransmission, and duplication
//! and reordering have no effect.

use std::rc::Rc;
use std::time::Duration;

use nemesis_policy::ConnectionFault;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::{Instant, sleep_until};

use super::proxy::Proxies;
use crate::lab::network::links::{Impairment, LinkState};
use crate::lab::network::random::{PacketRng, Purpose};

/// The most bytes that are read at once.
const PIECE_BYTES_MAX: usize = 16 << 10;

/// The most chunks in flight. Beyond that the sender blocks, as with a full TCP window.
const PIECES_MAX: usize = 64;

/// TCP's minimum retransmission timeout. It doubles with each further loss.
const RETRANSMISSION_DELAY: Duration = Duration::from_millis(200);

/// The most times that a chunk is lost.
const LOSSES_MAX: u32 = 6;

/// Bytes that were read, and when they are due at the other end.
type Chunk = (Instant, Vec<u8>);

/// A fault of the link with this number has broken the connection.
pub(super) struct Broken {
    pub(super) link: usize,
    pub(super) how: ConnectionFault,
}

/// Forwards bytes over the link of this number until one end is closed.
pub(super) async fn carry(
    proxies: Rc<Proxies>,
    number: usize,
    from: impl AsyncRead + Unpin,
    to: impl AsyncWrite + Unpin,
) -> Result<(), Broken> {
    let link = proxies.plan.links.link(number);
    let pace =
        Pace { chance: PacketRng::of_link(proxies.plan.seed, number), pieces: 0, free_at: Instant::now() };
    let (hold, held) = channel(PIECES_MAX);
    let reading = async {
        read(from, link, pace, hold).await;
        Ok(())
    };
    tokio::try_join!(reading, write(held, to, link, &proxies))
        .map(drop)
        .map_err(|how| Broken { link: number, how })
}

async fn read(mut from: impl AsyncRead + Unpin, link: &LinkState, mut pace: Pace, hold: Sender<Chunk>) {
    loop {
        let mut bytes = Vec::with_capacity(PIECE_BYTES_MAX);
        // A connection that was reset is closed for the other end.
        if from.read_buf(&mut bytes).await.unwrap_or(0) == 0 {
            return;
        }
        link.count_segment();
        let due = pace.due(link.impairment().as_ref(), bytes.len(), Instant::now());
        let sent = hold.send((due, bytes)).await;
        if sent.is_err() {
            return;
        }
    }
}

async fn write(
    mut held: Receiver<Chunk>,
    mut to: impl AsyncWrite + Unpin,
    link: &LinkState,
    proxies: &Proxies,
) -> Result<(), ConnectionFault> {
    while let Some((due, bytes)) = held.recv().await {
        if Instant::now() < due {
            sleep_until(due).await;
        }
        pass(link, proxies).await;
        match link.count_message() {
            None => {}
            Some(ConnectionFault::Hold) => proxies.until(|| link.breakage().is_none()).await,
            Some(how) => {
                // The connection ends either way.
                let _ = to.write_all(&bytes[..how.bytes_delivered(bytes.len())]).await;
                return Err(how);
            }
        }
        if to.write_all(&bytes).await.is_err() {
            return Ok(());
        }
        link.count_forwarded();
    }
    pass(link, proxies).await;
    // If this fails, the other end is closed already.
    let _ = to.shutdown().await;
    Ok(())
}

/// Waits until packets pass.
async fn pass(link: &LinkState, proxies: &Proxies) {
    if !proxies.passes(link) {
        link.count_dropped();
        proxies.until(|| proxies.passes(link)).await;
    }
}

/// Decides when the chunks of a connection arrive.
#[derive(Debug)]
struct Pace {
    chance: PacketRng,
    pieces: u64,
    /// When all bytes so far have been sent at the bandwidth of the link.
    free_at: Instant,
}

impl Pace {
    fn due(&mut self, impairment: Option<&Impairment>, bytes: usize, now: Instant) -> Instant {
        self.pieces += 1;
        let Some(impairment) = impairment else { return now };
        self.free_at = self.free_at.max(now);
        if let Some(ns) = (bytes as u64 * 1_000_000_000).checked_div(impairment.bytes_per_second) {
            self.free_at += Duration::from_nanos(ns);
        }
        let jitter = self.up_to(impairment.jitter, Purpose::Jitter);
        let is_overtaken = self.happens(impairment.reorder_ppm, self.pieces, Purpose::Reorder);
        let spread = if is_overtaken { impairment.spread } else { Duration::ZERO };
        let spread = self.up_to(spread, Purpose::Spread);
        self.free_at + impairment.delay + jitter + spread + self.sent_again(impairment)
    }

    /// The delay of a chunk from retransmissions after loss or corruption.
    fn sent_again(&self, impairment: &Impairment) -> Duration {
        let ppm = impairment.loss_ppm + impairment.corrupt_ppm;
        // Each retransmission is a new packet.
        let is_lost = |time: &u32| self.happens(ppm, self.pieces + (u64::from(*time) << 40), Purpose::Loss);
        let losses = (0..LOSSES_MAX).take_while(is_lost).count();
        RETRANSMISSION_DELAY * ((1 << losses) - 1)
    }

    fn happens(&self, ppm: u32, piece: u64, question: Purpose) -> bool {
        self.chance.below(1_000_000, piece, question) < u64::from(ppm)
    }

    fn up_to(&self, longest: Duration, question: Purpose) -> Duration {
        let ns = u64::try_from(longest.as_nanos()).unwrap_or(u64::MAX);
        Duration::from_nanos(self.chance.below(ns.saturating_add(1), self.pieces, question))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn extra_delays(impairment: &Impairment) -> Vec<Duration> {
        let now = Instant::now();
        let mut pace = Pace { chance: PacketRng::of_link(7, 1), pieces: 0, free_at: now };
        (0..1_000).map(|_| pace.due(Some(impairment), 1_000, now) - now).collect()
    }

    #[test]
    fn a_lost_piece_comes_when_it_was_sent_again() {
        let extra_delays = extra_delays(&Impairment { loss_ppm: 100_000, ..Impairment::NONE });
        let count =
            |times: u32| extra_delays.iter().filter(|late| **late == RETRANSMISSION_DELAY * times).count();
        assert!((850..950).contains(&count(0)) && (50..130).contains(&count(1)), "{extra_delays:?}");
        assert_eq!(count(0) + count(1) + count(3) + count(7) + count(15), 1_000);
    }

    #[test]
    fn a_delay_and_a_bandwidth_add_up() {
        let delay = Duration::from_millis(3);
        let extra_delays =
            extra_delays(&Impairment { delay, bytes_per_second: 1_000_000, ..Impairment::NONE });
        assert_eq!((extra_delays[0], extra_delays[9]), (Duration::from_millis(4), Duration::from_millis(13)));
    }
}
