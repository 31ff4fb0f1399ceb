//! Sends the request of a built-in probe over a new, non-blocking connection, and receives the reply.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use nemesis_policy::safe_open;
use rustix::buffer::spare_capacity;
use rustix::event::{PollFd, PollFlags};
use rustix::io::{Errno, read};
use rustix::net::sockopt::socket_error;
use rustix::net::{AddressFamily, SendFlags, SocketFlags, SocketType, connect, send, socket_with};

use super::{Method, OUTPUT_BYTES_MAX, matches};
use crate::http::{self, Parsed, Stream};
use crate::manifest::{Pattern, Prepared};
use crate::node::wakeup::Woken;

/// The room for one read.
const READ_BYTES: usize = 64 << 10;

#[derive(Debug)]
pub(in crate::node) struct Requester {
    request: Prepared,
    reply: Reply,
    connection: Option<Connection>,
    /// The reply of the last run, if it succeeded.
    output: Vec<u8>,
    log: File,
    /// What the log contains, so that the same reply is not written again.
    logged: Vec<u8>,
}

/// The reply that a request waits for.
#[derive(Debug)]
pub(in crate::node) enum Reply {
    /// It is enough that the server accepts the connection.
    None,
    /// Bytes that match the pattern, or all until the server closes the connection.
    Until(Pattern),
    /// The same, but only complete lines count before that: `term 1` may be the beginning of `term 12`.
    LinesUntil(Pattern),
    /// An HTTP response with a status of 2xx.
    Http,
}

#[derive(Debug)]
struct Connection {
    socket: OwnedFd,
    stage: Stage,
    received: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Connecting,
    Sending { sent: usize },
    Receiving,
    Closed,
}

impl Requester {
    /// Keeps the last reply in the file `log`.
    pub(in crate::node) fn new(request: Prepared, reply: Reply, log: &Path) -> io::Result<Self> {
        let log = safe_open::open_with(log, OpenOptions::new().create(true).write(true).truncate(true))?;
        Ok(Self { request, reply, connection: None, output: Vec::new(), log, logged: Vec::new() })
    }

    /// Closes the connection, and logs what it has received. Returns whether the run has succeeded.
    fn finish(&mut self, result: io::Result<Vec<u8>>) -> io::Result<bool> {
        let mut text = self.connection.take().map(|connection| connection.received).unwrap_or_default();
        if let Err(error) = &result {
            if text.last().is_some_and(|byte| *byte != b'\n') {
                text.push(b'\n');
            }
            text.extend(format!("tribunal: {}: {error}\n", self.request.address).bytes());
        }
        if text != self.logged {
            self.log.write_all_at(&text, 0)?;
            if text.len() < self.logged.len() {
                self.log.set_len(text.len() as u64)?;
            }
            self.logged = text;
        }
        let has_succeeded = result.is_ok();
        self.output = result.unwrap_or_default();
        Ok(has_succeeded)
    }
}

impl Method for Requester {
    fn begin(&mut self) -> io::Result<Option<bool>> {
        match Connection::open(&self.request) {
            Ok(connection) => {
                self.connection = Some(connection);
                Ok(None)
            }
            Err(error) => self.finish(Err(error)).map(Some),
        }
    }

    fn advance(&mut self, woken: &Woken) -> io::Result<Option<bool>> {
        let Some(connection) = &mut self.connection else { return Ok(Some(false)) };
        if !woken.is_ready(&connection.socket) {
            return Ok(None);
        }
        let result =
            connection.advance(self.request.text.as_bytes()).and_then(|()| self.reply.of(connection));
        result.transpose().map(|result| self.finish(result)).transpose()
    }

    fn abort(&mut self, limit: Duration) -> io::Result<()> {
        self.finish(Err(io::Error::other(format!("the expected reply did not come within {limit:?}"))))
            .map(drop)
    }

    fn socket(&self) -> Option<PollFd<'_>> {
        let Connection { socket, stage, .. } = self.connection.as_ref()?;
        Some(PollFd::new(socket, if *stage == Stage::Receiving { PollFlags::IN } else { PollFlags::OUT }))
    }

    fn output(&self) -> io::Result<Vec<u8>> {
        Ok(self.output.clone())
    }
}

impl Reply {
    /// The output of the run, once `connection` has received all of it.
    fn of(&self, Connection { stage, received, .. }: &Connection) -> io::Result<Option<Vec<u8>>> {
        let is_closed = match stage {
            Stage::Connecting | Stage::Sending { .. } => return Ok(None),
            Stage::Receiving => false,
            Stage::Closed => true,
        };
        let if_matching =
            |bytes: &[u8], pattern| (!bytes.is_empty() && matches(bytes, pattern)).then(|| bytes.to_vec());
        Ok(match self {
            Self::None => Some(Vec::new()),
            Self::Until(_) | Self::LinesUntil(_) if is_closed => Some(received.clone()),
            Self::Until(pattern) => if_matching(received, pattern),
            Self::LinesUntil(pattern) => {
                let end = received.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
                if_matching(&received[..end], pattern)
            }
            Self::Http => successful_body(received, if is_closed { Stream::Closed } else { Stream::Open })?,
        })
    }
}

/// The body of an HTTP response, once that is complete. That of an error belongs in the log, so it is awaited too.
fn successful_body(received: &[u8], stream: Stream) -> io::Result<Option<Vec<u8>>> {
    match http::parse(received, stream).map_err(io::Error::other)? {
        Some(Parsed { message, .. }) if message.is_success() => Ok(Some(message.body)),
        Some(Parsed { message, .. }) => {
            Err(io::Error::other(format!("the response has the status {}", message.status)))
        }
        None if stream == Stream::Open => Ok(None),
        None => Err(io::Error::other("the connection was closed before the end of the response")),
    }
}

impl Connection {
    fn open(Prepared { address, .. }: &Prepared) -> io::Result<Self> {
        let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
        let socket =
            socket_with(family, SocketType::STREAM, SocketFlags::NONBLOCK | SocketFlags::CLOEXEC, None)?;
        match connect(&socket, address) {
            Ok(()) | Err(Errno::INPROGRESS) => {
                Ok(Self { socket, stage: Stage::Connecting, received: Vec::new() })
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Makes the next step, for which the socket is ready.
    fn advance(&mut self, request: &[u8]) -> io::Result<()> {
        let result = match self.stage {
            Stage::Connecting => {
                socket_error(&self.socket)??;
                self.stage = Stage::Sending { sent: 0 };
                self.send(request, 0)
            }
            Stage::Sending { sent } => self.send(request, sent),
            Stage::Receiving | Stage::Closed => self.receive(),
        };
        if OUTPUT_BYTES_MAX < self.received.len() {
            return Err(io::Error::other(format!("the reply is longer than {} MiB", OUTPUT_BYTES_MAX >> 20)));
        }
        match result {
            Ok(()) | Err(Errno::AGAIN | Errno::INTR) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn send(&mut self, request: &[u8], mut sent: usize) -> Result<(), Errno> {
        if sent < request.len() {
            sent += send(&self.socket, &request[sent..], SendFlags::NOSIGNAL)?;
        }
        self.stage = if sent < request.len() { Stage::Sending { sent } } else { Stage::Receiving };
        Ok(())
    }

    fn receive(&mut self) -> Result<(), Errno> {
        self.received.reserve(READ_BYTES);
        if read(&self.socket, spare_capacity(&mut self.received))? == 0 {
            self.stage = Stage::Closed;
        }
        Ok(())
    }
}
