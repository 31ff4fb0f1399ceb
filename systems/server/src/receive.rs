//! Splits received bytes into frames.

use std::io;

use bytes::{Bytes, BytesMut};
use replication::codec::{CodecError, FRAME_PAYLOAD_MAX, Parsed, Position, parse};
use tokio::io::{AsyncRead, AsyncReadExt};

/// Buffer for one read. It limits how many small frames one connection can deliver at a time.
const READ_BYTES: usize = 16 * 1024;

/// Buffer for one read while a longer frame is arriving.
const READ_LONG_BYTES: usize = 256 * 1024;

/// The bytes that have arrived on a connection and are not yet a complete frame.
#[derive(Debug, Default)]
pub(super) struct Receiver {
    buffer: BytesMut,
    missing: usize,
}

impl Receiver {
    /// Reads once. It is an error if the peer has ended the connection.
    ///
    /// Cancelling it loses nothing.
    pub(super) async fn read(&mut self, from: &mut (impl AsyncRead + Unpin)) -> io::Result<()> {
        let bytes = from.read_buf(self.room()).await?;
        if bytes == 0 { Err(io::Error::other("ended by the other side")) } else { Ok(()) }
    }

    /// The buffer of the next read.
    pub(super) fn room(&mut self) -> &mut BytesMut {
        self.buffer.reserve(self.missing.clamp(READ_BYTES, READ_LONG_BYTES));
        &mut self.buffer
    }

    /// The next complete payload.
    pub(super) fn payload(&mut self, payload_max: usize) -> Result<Option<Bytes>, CodecError> {
        match parse(&self.buffer, Position::WIRE, payload_max)? {
            Parsed::Partial(length) => {
                self.missing = length - self.buffer.len();
                Ok(None)
            }
            Parsed::Whole(payload) => {
                let frame = self.buffer.split_to(payload.end).freeze();
                Ok(Some(frame.slice(payload)))
            }
        }
    }

    /// All complete payloads.
    pub(super) fn payloads(&mut self) -> Result<Vec<Bytes>, CodecError> {
        let mut payloads = Vec::new();
        while let Some(payload) = self.payload(FRAME_PAYLOAD_MAX)? {
            payloads.push(payload);
        }
        Ok(payloads)
    }
}
