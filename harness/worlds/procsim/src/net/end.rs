//! The simulation's end of the pair of Unix sockets that stands for a TCP or UDP socket.
//!
//! It reads by peeking, and consumes what it has read only now and then, and never the last byte. That hides two differences from TCP:
//!
//! * Each message that is consumed wakes an edge-triggered writer, which TCP does only after a write has failed.
//! * The program's end reports `POLLERR` only if this end is closed with unread data, as it must after a reset.

use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use rustix::io::Errno;
use rustix::net::sockopt::socket_send_buffer_size;
use rustix::net::{RecvFlags, SendFlags, recv, send};

use crate::sys;

/// Below both limits, what has not been consumed fills less than a quarter of the program's buffer. So its end stays writable.
const UNCONSUMED_WRITES_MAX: usize = 16;
const UNCONSUMED_BYTES_MAX: usize = 8 << 10;

const CHUNK_BYTES: usize = 64 << 10;

#[derive(Debug)]
pub(super) struct End {
    socket: OwnedFd,
    unconsumed_bytes: usize,
    /// At least as many as have written those bytes.
    unconsumed_writes: usize,
    /// The last byte keeps its whole message in the buffer. This is at least the size of that message.
    kept_bytes: usize,
}

impl End {
    pub(super) fn new(ours: OwnedFd, theirs: &OwnedFd) -> io::Result<Self> {
        send(theirs, &[0], SendFlags::DONTWAIT | SendFlags::NOSIGNAL)?;
        sys::set_peek_offset(&ours, 1)?;
        Ok(Self { socket: ours, unconsumed_bytes: 1, unconsumed_writes: 0, kept_bytes: 0 })
    }

    /// The next bytes that the program has written.
    pub(super) fn read(&mut self, buffer: &mut [u8]) -> Result<usize, Errno> {
        let (length, _) = recv(&self.socket, buffer, RecvFlags::PEEK)?;
        self.unconsumed_bytes += length;
        Ok(length)
    }

    /// Consumes what has been read if that is needed after so many more `writes`.
    pub(super) fn make_room_after(&mut self, writes: usize) -> io::Result<()> {
        self.unconsumed_writes += writes;
        let is_needed = UNCONSUMED_WRITES_MAX <= self.unconsumed_writes
            || UNCONSUMED_BYTES_MAX <= self.unconsumed_bytes + self.kept_bytes;
        if is_needed { self.make_room() } else { Ok(()) }
    }

    pub(super) fn make_room(&mut self) -> io::Result<()> {
        if 1 < self.unconsumed_bytes {
            self.kept_bytes =
                if UNCONSUMED_BYTES_MAX <= self.unconsumed_bytes { self.unconsumed_bytes } else { 0 };
        }
        self.unconsumed_writes = 0;
        let mut chunk = [MaybeUninit::uninit(); CHUNK_BYTES];
        while 1 < self.unconsumed_bytes {
            let wanted = CHUNK_BYTES.min(self.unconsumed_bytes - 1);
            match recv(&self.socket, &mut chunk[..wanted], RecvFlags::empty())? {
                (_, 0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                (_, length) => self.unconsumed_bytes -= length,
            }
        }
        Ok(())
    }

    /// Discards the `length` bytes that [`fill`] has written.
    pub(super) fn discard(&mut self, length: usize) -> io::Result<()> {
        self.unconsumed_bytes += length;
        sys::set_peek_offset(&self.socket, self.unconsumed_bytes)?;
        self.make_room()
    }

    /// The program sees the end of its input, and no error. If this end is merely dropped, it sees an error too.
    pub(super) fn close_orderly(self) {
        let mut chunk = [MaybeUninit::uninit(); CHUNK_BYTES];
        while recv(&self.socket, &mut chunk, RecvFlags::empty()).is_ok_and(|(_, length)| 0 < length) {}
    }
}

impl AsFd for End {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

/// Keeps the program's end from being writable, and returns how many bytes that took.
pub(super) fn fill(theirs: &OwnedFd) -> Result<usize, Errno> {
    // A Unix socket is writable while at most a quarter of its buffer is used.
    let filler = vec![0; socket_send_buffer_size(theirs)? / 4];
    send(theirs, &filler, SendFlags::DONTWAIT | SendFlags::NOSIGNAL)
}
