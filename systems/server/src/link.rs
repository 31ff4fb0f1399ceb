//! A client's connection to one node.

use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, io};

use crate::receive::Receiver;
use crate::{clock, socket};
use bytes::{Buf, Bytes, BytesMut};
use replication::codec::{Hello, Initiator};
use replication::replica::ClientId;
use replication::time::Time;
use tokio::net::TcpStream;
use tracing::debug;

/// After this time without an answer, the next request uses a new connection: after a partition, TCP would deliver it on the old one only
/// after everything that was lost.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// Maximum size of the requests that wait for the connection; further ones are dropped.
const UNSENT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// A connection to one node, opened when needed. Data written on it may still arrive after it was dropped, because the operating system
/// continues to send for a while.
pub(super) struct Link {
    state: State,
    unsent: BytesMut,
    receiver: Receiver,
    /// The time since which it has waited for an answer without receiving anything.
    silent_since: Option<Time>,
}

enum State {
    Connecting(Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>),
    Connected(TcpStream),
}

impl Link {
    /// A connection to `address`, opened at `not_before` at the earliest. An unknown address cannot be reached.
    pub(super) fn open(client: ClientId, address: Option<SocketAddr>, not_before: Option<Time>) -> Self {
        let connecting = async move {
            if not_before.is_some() {
                clock::until(not_before).await;
            }
            socket::connect(address.ok_or(io::ErrorKind::NotFound)?).await
        };
        let hello = Hello { from: Initiator::Client(client) }.encode();
        Self {
            state: State::Connecting(Box::pin(connecting)),
            unsent: BytesMut::from(&hello[..]),
            receiver: Receiver::default(),
            silent_since: None,
        }
    }

    /// Whether it has received nothing for too long to be used again.
    pub(super) fn is_stale(&self, now: Time) -> bool {
        self.silent_since.is_some_and(|since| SILENCE_MAX <= now.since(since))
    }

    pub(super) fn send(&mut self, frame: &[u8], now: Time) {
        if UNSENT_BYTES_MAX < self.unsent.len() + frame.len() {
            debug!("dropped a request: too many wait for the connection");
            return;
        }
        self.unsent.extend_from_slice(frame);
        self.silent_since.get_or_insert(now);
    }

    /// Writes and reads as much as possible now. Returns the received payloads, or why the connection ended.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Vec<Bytes>>> {
        if let State::Connecting(connecting) = &mut self.state {
            let stream = ready!(connecting.as_mut().poll(cx))?;
            self.state = State::Connected(stream);
        }
        if let Poll::Ready(Err(error)) = self.poll_write(cx) {
            return Poll::Ready(Err(error));
        }
        self.poll_read(cx)
    }

    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let State::Connected(stream) = &self.state else {
            return Poll::Pending;
        };
        while !self.unsent.is_empty() {
            match stream.try_write(&self.unsent) {
                Ok(written) => self.unsent.advance(written),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    ready!(stream.poll_write_ready(cx))?
                }
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
        Poll::Ready(Ok(()))
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Vec<Bytes>>> {
        let State::Connected(stream) = &self.state else {
            return Poll::Pending;
        };
        loop {
            ready!(stream.poll_read_ready(cx))?;
            match stream.try_read_buf(self.receiver.room()) {
                Ok(0) => return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
                Ok(_) => {
                    self.silent_since = None;
                    let payloads = self.receiver.payloads().map_err(io::Error::other)?;
                    if !payloads.is_empty() {
                        return Poll::Ready(Ok(payloads));
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = match &self.state {
            State::Connecting(_) => "connecting",
            State::Connected(_) => "connected",
        };
        write!(f, "Link({state}, {} bytes unsent, silent since {:?})", self.unsent.len(), self.silent_since)
    }
}
