//! One end of a TCP connection: it moves bytes between the program's Unix socket and segments, in order and within a window.

use std::collections::{BTreeMap, VecDeque};
use std::io;

use rustix::io::Errno;
use rustix::net::{SendFlags, Shutdown, send, shutdown};

use super::end::End;
use super::liveness::{Action, Activity, Liveness, Path, Timeouts};
use super::packet::{Body, Endpoint, Packet, Segment};
use super::status::TcpState;
use crate::HostId;
use crate::time::Time;

/// So many bytes may be on their way or unread. Then the sender's socket fills up.
const WINDOW_BYTES: usize = 4 << 20;

/// A receiver reports free room in steps of this size.
const WINDOW_STEP_BYTES: usize = WINDOW_BYTES / 8;

/// The default of `tcp_rmem`. With more than this unread, the receiver's window is closed, and the rest of [`WINDOW_BYTES`] stands for the
/// sender's buffer.
const RECEIVE_BUFFER_BYTES: usize = 128 << 10;

pub(super) const SEGMENT_BYTES_MAX: usize = 64 << 10;

#[derive(Debug)]
pub(super) struct Stream {
    pub(super) endpoint: Endpoint,
    pub(super) remote: HostId,
    liveness: Liveness,
    /// While it connects: the number of bytes that keep the program's end from being writable.
    filler_bytes: Option<usize>,
    sent: u64,
    /// How many of these segments only report a window. Nothing acknowledges or retransmits those.
    window_updates: u64,
    /// What it has sent since the last check at which the peer could be reached.
    pub(super) unacknowledged_bytes: usize,
    has_sent_fin: bool,
    has_closed_first: bool,
    /// How many more bytes it may send.
    window: usize,
    /// Whether the peer has last reported that its buffer is full.
    is_peer_full: bool,
    /// Whether this end has.
    is_full: bool,
    received: u64,
    /// Segments that have overtaken others.
    early: BTreeMap<u64, Segment>,
    /// Bytes that the program's end has not taken yet.
    backlog: VecDeque<u8>,
    has_received_fin: bool,
    /// Whether the program's end has been shut down because of that FIN.
    has_delivered_fin: bool,
    /// Bytes that the program's end has taken since the last report of free room.
    unreported: usize,
}

/// How much of what a program has written is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    Window,
    /// The program will write no more.
    Everything,
    /// The same, but a reset follows in place of the FIN.
    BeforeReset,
}

impl Stream {
    pub(super) fn connecting(endpoint: Endpoint, remote: HostId, filler_bytes: usize) -> Self {
        Self::new(endpoint, remote, Some(filler_bytes))
    }

    pub(super) fn accepted(endpoint: Endpoint, remote: HostId, outbox: &mut Vec<Packet>) -> Self {
        let mut stream = Self::new(endpoint, remote, None);
        stream.send(Segment::SynAck, outbox);
        stream
    }

    fn new(endpoint: Endpoint, remote: HostId, filler_bytes: Option<usize>) -> Self {
        Self {
            endpoint,
            remote,
            liveness: Liveness::default(),
            filler_bytes,
            sent: 0,
            window_updates: 0,
            unacknowledged_bytes: 0,
            has_sent_fin: false,
            has_closed_first: false,
            window: WINDOW_BYTES,
            is_peer_full: false,
            is_full: false,
            received: 0,
            early: BTreeMap::new(),
            backlog: VecDeque::new(),
            has_received_fin: false,
            has_delivered_fin: false,
            unreported: 0,
        }
    }

    pub(super) const fn is_connecting(&self) -> bool {
        self.filler_bytes.is_some()
    }

    pub(super) const fn state(&self) -> TcpState {
        match (self.has_sent_fin, self.has_received_fin) {
            _ if self.is_connecting() => TcpState::SynSent,
            (false, false) => TcpState::Established,
            (true, false) => TcpState::FinWait2,
            (false, true) => TcpState::CloseWait,
            (true, true) => TcpState::Close,
        }
    }

    /// Whether this end has sent the first FIN, and so has to wait in `TIME_WAIT` after it is closed.
    pub(super) const fn has_closed_first(&self) -> bool {
        self.has_closed_first
    }

    pub(super) fn check_liveness(&mut self, now: Time, path: Path, timeouts: Timeouts) -> Action {
        if path == Path::Open {
            self.unacknowledged_bytes = 0;
        }
        let activity = Activity {
            is_connecting: self.is_connecting(),
            is_window_closed: self.window == 0 || self.is_peer_full,
            segments_sent: self.sent - self.window_updates,
            segments_received: self.received,
        };
        self.liveness.check(now, path, activity, timeouts)
    }

    /// Tells the peer if the program has left more unread than a receive buffer holds.
    pub(super) fn report_full_buffer(&mut self, outbox: &mut Vec<Packet>) {
        if !self.is_full && RECEIVE_BUFFER_BYTES < self.backlog.len() {
            self.is_full = true;
            self.send(Segment::Window(0), outbox);
        }
    }

    pub(super) fn is_retransmitting(&self, now: Time) -> bool {
        self.liveness.is_retransmitting(now)
    }

    pub(super) const fn has_wide_window(&self) -> bool {
        !self.is_connecting() && WINDOW_BYTES / 2 <= self.window
    }

    pub(super) fn has_backlog(&self) -> bool {
        !self.backlog.is_empty()
    }

    /// The error of a socket whose connection is reset now.
    pub(super) const fn error_of_reset(&self) -> nix::errno::Errno {
        if self.is_connecting() {
            nix::errno::Errno::ECONNREFUSED
        } else if self.has_delivered_fin {
            nix::errno::Errno::EPIPE
        } else {
            nix::errno::Errno::ECONNRESET
        }
    }

    pub(super) fn reset(&self) -> Packet {
        Packet { to: self.remote, body: Body::Abort { to: self.endpoint.other() } }
    }

    /// Takes a segment. `our_end` is `None` while no program has accepted the connection.
    pub(super) fn receive(
        &mut self,
        (number, segment): (u64, Segment),
        mut our_end: Option<&mut End>,
        buffer: &mut [u8],
        outbox: &mut Vec<Packet>,
    ) -> io::Result<()> {
        self.early.insert(number, segment);
        let mut may_send_more = false;
        while let Some(segment) = self.early.remove(&self.received) {
            self.received += 1;
            match segment {
                Segment::SynAck => {
                    if let (Some(filler_bytes), Some(our_end)) = (self.filler_bytes.take(), &mut our_end) {
                        our_end.discard(filler_bytes)?;
                    }
                    may_send_more = true;
                }
                Segment::Data(bytes) => self.backlog.extend(bytes),
                Segment::Window(0) => self.is_peer_full = true,
                Segment::Window(bytes) => {
                    self.is_peer_full = false;
                    self.liveness.note_open_window();
                    self.window += bytes;
                    may_send_more = true;
                }
                Segment::Fin => self.has_received_fin = true,
            }
        }
        let Some(our_end) = our_end else { return Ok(()) };
        if may_send_more {
            self.send_written(our_end, Extent::Window, buffer, outbox)?;
            our_end.make_room()?;
        }
        self.deliver(our_end, outbox)
    }

    /// Sends what the program has written.
    pub(super) fn send_written(
        &mut self,
        our_end: &mut End,
        extent: Extent,
        buffer: &mut [u8],
        outbox: &mut Vec<Packet>,
    ) -> io::Result<()> {
        while !self.is_connecting() && !self.has_sent_fin && (0 < self.window || extent != Extent::Window) {
            match our_end.read(buffer) {
                Ok(0) | Err(Errno::CONNRESET) if extent == Extent::BeforeReset => break,
                // The second means that the program has closed its end without reading everything.
                Ok(0) | Err(Errno::CONNRESET) => {
                    self.has_sent_fin = true;
                    self.has_closed_first = !self.has_received_fin;
                    self.send(Segment::Fin, outbox);
                }
                Ok(length) => {
                    self.window = self.window.saturating_sub(length);
                    self.unacknowledged_bytes += length;
                    self.send(Segment::Data(buffer[..length].to_vec()), outbox);
                    if length < buffer.len() && extent == Extent::Window {
                        break;
                    }
                }
                Err(Errno::AGAIN) => break,
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(())
    }

    /// Gives the program's end as much as it takes of what has arrived.
    pub(super) fn deliver(&mut self, our_end: &End, outbox: &mut Vec<Packet>) -> io::Result<()> {
        let unreported_before = self.unreported;
        while self.has_backlog() {
            let taken = match send(our_end, self.backlog.as_slices().0, SendFlags::NOSIGNAL) {
                Ok(length) => length,
                Err(Errno::AGAIN) => break,
                // The program reads no more.
                Err(Errno::PIPE | Errno::CONNRESET) => self.backlog.len(),
                Err(errno) => return Err(errno.into()),
            };
            self.backlog.drain(..taken);
            self.unreported += taken;
        }
        if WINDOW_STEP_BYTES <= self.unreported || self.is_full && unreported_before < self.unreported {
            self.is_full = false;
            let free = std::mem::take(&mut self.unreported);
            self.send(Segment::Window(free), outbox);
        }
        if !self.has_backlog() && self.has_received_fin && !self.has_delivered_fin {
            self.has_delivered_fin = true;
            shutdown(our_end, Shutdown::Write)?;
        }
        Ok(())
    }

    fn send(&mut self, segment: Segment, outbox: &mut Vec<Packet>) {
        self.window_updates += u64::from(matches!(segment, Segment::Window(_)));
        outbox.push(Packet {
            to: self.remote,
            body: Body::Segment { to: self.endpoint.other(), number: self.sent, segment },
        });
        self.sent += 1;
    }
}
