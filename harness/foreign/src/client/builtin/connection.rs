//! A TCP connection to a node, from which replies of bounded size are parsed.

use std::fmt::{self, Display};
use std::io::{self, ErrorKind};

use replication::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::Servers;
use super::attempt::Failure;
use crate::http::{Parsed, Stream};

/// The longest reply, in bytes.
pub(super) const REPLY_BYTES_MAX: usize = 16 << 20;

/// The least room for one read.
const READ_BYTES: usize = 16 << 10;

/// A port of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Server {
    pub(super) node: NodeId,
    pub(super) port: u16,
}

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) server: Server,
    socket: TcpStream,
    received: Vec<u8>,
    /// How many of those bytes belong to messages that have been returned.
    taken: usize,
}

impl Connection {
    pub(super) async fn open(server: Server, servers: &Servers) -> Result<Self, Failure> {
        Ok(Self { server, socket: connect(server, servers).await?, received: Vec::new(), taken: 0 })
    }

    /// Whether the server has neither closed the connection nor sent anything unasked. Otherwise a request would have an unknown outcome
    /// for no reason.
    pub(super) fn is_idle(&self) -> bool {
        self.received.len() == self.taken
            && self.socket.try_read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }

    pub(super) async fn send(&mut self, request: &[u8]) -> Result<(), Failure> {
        self.socket.write_all(request).await.map_err(|error| broken(&error))
    }

    /// Reads until `parse` finds a complete message.
    pub(super) async fn receive<T, E: Display>(
        &mut self,
        parse: impl Fn(&[u8], Stream) -> Result<Option<Parsed<T>>, E>,
    ) -> Result<T, Failure> {
        let mut stream = Stream::Open;
        loop {
            if let Some(message) = self.take_message(&parse, stream)? {
                return Ok(message);
            }
            if stream == Stream::Closed {
                return Err(closed());
            }
            if REPLY_BYTES_MAX < self.received.len() {
                return Err(Failure::too_long());
            }
            self.received.reserve(READ_BYTES);
            let count = self.socket.read_buf(&mut self.received).await.map_err(|error| broken(&error))?;
            if count == 0 {
                stream = Stream::Closed;
            }
        }
    }

    /// The next message, if all of it has been read.
    fn take_message<T, E: Display>(
        &mut self,
        parse: impl Fn(&[u8], Stream) -> Result<Option<Parsed<T>>, E>,
        stream: Stream,
    ) -> Result<Option<T>, Failure> {
        let parsed = parse(&self.received[self.taken..], stream);
        let parsed = parsed.map_err(|error| Failure::Rejected(format!("{}: {error}", self.server)))?;
        let Some(Parsed { message, bytes }) = parsed else {
            self.received.drain(..std::mem::take(&mut self.taken));
            return Ok(None);
        };
        self.taken += bytes;
        Ok(Some(message))
    }
}

pub(super) async fn connect(server: Server, servers: &Servers) -> Result<TcpStream, Failure> {
    let socket = match TcpStream::connect(servers.address(server.node, server.port)).await {
        Ok(socket) => socket,
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => return Err(Failure::Refused(server)),
        Err(error) => return Err(broken(&error)),
    };
    socket.set_nodelay(true).map_err(|error| broken(&error))?;
    Ok(socket)
}

pub(super) fn closed() -> Failure {
    Failure::Unavailable("the server closed the connection".to_owned())
}

pub(super) fn broken(error: &io::Error) -> Failure {
    Failure::Unavailable(error.kind().to_string())
}

impl Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.node, self.port)
    }
}
