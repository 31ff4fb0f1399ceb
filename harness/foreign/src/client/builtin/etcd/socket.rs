//! A socket on which the acknowledgement of a ping waits for the next write.
//!
//! gRPC pings after each request, to measure the bandwidth. A packet for each answer would add 6 % to the system calls of a simulated etcd.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

#[derive(Debug)]
pub(super) struct Socket {
    stream: TcpStream,
    unsent: Vec<u8>,
}

impl Socket {
    pub(super) const fn new(stream: TcpStream) -> Self {
        Self { stream, unsent: Vec::new() }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.unsent.extend(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { stream, unsent } = self.get_mut();
        while !unsent.is_empty() && !is_ping_acknowledgement(unsent) {
            let written = ready!(Pin::new(&mut *stream).poll_write(context, unsent))?;
            unsent.drain(..written);
        }
        Poll::Ready(Ok(()))
    }

    /// The stream is closed when it is dropped.
    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(context)
    }
}

/// Whether `frames` is one frame of 8 bytes, with the type PING and the flag ACK, on stream 0.
fn is_ping_acknowledgement(frames: &[u8]) -> bool {
    frames.strip_prefix(&[0, 0, 8, 6, 1, 0, 0, 0, 0]).is_some_and(|payload| payload.len() == 8)
}
