//! A gRPC channel over HTTP/2 without TLS, which makes one call at a time with one message in each direction.
//!
//! It has no task of its own, so a client that is paused sends nothing. Acknowledgements wait for the next write.

mod streaming;

use super::frame::{
    self, ACK, CONTINUATION, DATA, END_HEADERS, END_STREAM, Frame, GOAWAY, HEADERS, PAYLOAD_BYTES_MAX, PING,
    RST_STREAM, SETTINGS, WINDOW_UPDATE,
};
use crate::client::builtin::Servers;
use crate::client::builtin::attempt::{Failure, excerpt};
use crate::client::builtin::connection::{Connection, REPLY_BYTES_MAX, Server};
use crate::http::Stream;
use traffic::hpack::{self, Decoder, Header};

pub(super) use self::streaming::StreamingCall;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

// The ids of settings.
const HEADER_TABLE_SIZE: u16 = 1;
const ENABLE_PUSH: u16 = 2;
const INITIAL_WINDOW_SIZE: u16 = 4;

const WINDOW_BYTES_DEFAULT: i64 = 65_535;

/// How much the server may send unacknowledged. It is more than any reply, and is renewed when half of it is used.
const WINDOW_BYTES: u32 = 4 * REPLY_BYTES_MAX as u32;

/// Before each message: whether it is compressed, and its length.
const PREFIX_BYTES: usize = 5;

const STREAM_MAX: u32 = (1 << 31) - 1;

#[derive(Debug)]
pub(super) struct Channel {
    connection: Connection,
    decoder: Decoder,
    unsent: Vec<u8>,
    /// That of the current or the next call.
    stream: u32,
    /// How much may be sent on the connection, on the current stream, and on a new one.
    connection_window: i64,
    stream_window: i64,
    initial_window: i64,
    unacknowledged_bytes: usize,
    /// Whether the server takes no further calls.
    is_closing: bool,
}

#[derive(Debug)]
pub(super) enum Reply {
    Message(Vec<u8>),
    /// The text of a status other than OK.
    Error(String),
}

/// What has arrived on the stream of a call.
#[derive(Debug, Default)]
struct Response {
    data: Vec<u8>,
    /// The last block of headers, which in the end are the trailers.
    block: Vec<u8>,
    /// The same, once it is complete.
    headers: Vec<Header>,
    has_last_frame: bool,
    is_complete: bool,
}

impl Channel {
    /// Returns once the server has answered.
    pub(super) async fn open(server: Server, servers: &Servers) -> Result<Self, Failure> {
        Self::open_with_window(server, servers, WINDOW_BYTES).await
    }

    async fn open_with_window(
        server: Server,
        servers: &Servers,
        stream_window: u32,
    ) -> Result<Self, Failure> {
        let setting = |id: u16, value: u32| [id.to_be_bytes().as_slice(), &value.to_be_bytes()].concat();
        let settings = [
            setting(HEADER_TABLE_SIZE, 0),
            setting(ENABLE_PUSH, 0),
            setting(INITIAL_WINDOW_SIZE, stream_window),
        ];
        let window = frame::encode(WINDOW_UPDATE, 0, 0, &WINDOW_BYTES.to_be_bytes());
        let mut channel = Self {
            connection: Connection::open(server, servers).await?,
            unsent: [PREFACE, &frame::encode(SETTINGS, 0, 0, &settings.concat()), &window].concat(),
            decoder: Decoder::default(),
            stream: 1,
            connection_window: WINDOW_BYTES_DEFAULT,
            stream_window: 0,
            initial_window: WINDOW_BYTES_DEFAULT,
            unacknowledged_bytes: 0,
            is_closing: false,
        };
        channel.flush().await?;
        let first = channel.connection.receive(frame::parse).await?;
        if first.kind != SETTINGS {
            return Err(Failure::Rejected(format!("{server}: {}", frame::NotHttp2)));
        }
        channel.take(first, &mut Response::default())?;
        Ok(channel)
    }

    /// The channel, if it leads to `server` and can make another call.
    pub(super) fn if_usable(mut self, server: Server) -> Option<Self> {
        self.connection.receive_available().ok()?;
        while let Some(frame) = self.connection.take_message(frame::parse, Stream::Open).ok()? {
            self.take(frame, &mut Response::default()).ok()?;
        }
        (self.connection.server == server && !self.is_closing && self.stream < STREAM_MAX).then_some(self)
    }

    pub(super) async fn call(
        &mut self,
        path: &str,
        token: Option<&str>,
        message: &[u8],
    ) -> Result<Reply, Failure> {
        self.begin(path, token);
        let request = prefixed(message);
        let mut rest = request.as_slice();
        let mut response = Response::default();
        while !response.is_complete {
            let has_sent = self.queue_data(&mut rest);
            if has_sent || !rest.is_empty() || PAYLOAD_BYTES_MAX < self.unsent.len() {
                self.flush().await?;
            }
            let frame = self.connection.receive(frame::parse).await?;
            self.take(frame, &mut response)?;
        }
        // The server has answered early, and the stream would stay open.
        self.is_closing |= !rest.is_empty();
        self.stream += 2;
        response.reply(self.connection.server)
    }

    fn begin(&mut self, path: &str, token: Option<&str>) {
        let authority = self.connection.server.to_string();
        let headers = [
            (":method", "POST"),
            (":scheme", "http"),
            (":path", path),
            (":authority", &authority),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ];
        let mut block = Vec::new();
        for (name, value) in headers.into_iter().chain(token.map(|token| ("token", token))) {
            hpack::encode(name, value, &mut block);
        }
        self.unsent.extend(frame::encode(HEADERS, END_HEADERS, self.stream, &block));
        self.stream_window = self.initial_window;
    }

    /// Queues as much of `rest` as the windows allow. Returns whether that was anything.
    fn queue_data(&mut self, rest: &mut &[u8]) -> bool {
        let window = usize::try_from(self.connection_window.min(self.stream_window)).unwrap_or(0);
        let allowed = window.min(rest.len());
        for chunk in rest[..allowed].chunks(PAYLOAD_BYTES_MAX) {
            *rest = &rest[chunk.len()..];
            self.unsent.extend(frame::encode(
                DATA,
                if rest.is_empty() { END_STREAM } else { 0 },
                self.stream,
                chunk,
            ));
        }
        self.connection_window -= allowed as i64;
        self.stream_window -= allowed as i64;
        0 < allowed
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        self.connection.send(&std::mem::take(&mut self.unsent)).await
    }

    fn take(&mut self, frame: Frame, response: &mut Response) -> Result<(), Failure> {
        let is_ack = frame.flags & ACK != 0;
        let is_current = frame.stream == self.stream;
        let number = frame.payload.first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
        if frame.kind == DATA {
            self.acknowledge(frame.length);
        }
        match frame.kind {
            SETTINGS if !is_ack => self.apply(&frame.payload),
            PING if !is_ack => self.unsent.extend(frame::encode(PING, ACK, 0, &frame.payload)),
            GOAWAY => self.is_closing = true,
            WINDOW_UPDATE if frame.stream == 0 => {
                self.connection_window = self.connection_window.saturating_add(number.into());
            }
            WINDOW_UPDATE if is_current => {
                self.stream_window = self.stream_window.saturating_add(number.into())
            }
            RST_STREAM if is_current => {
                return Err(Failure::Unavailable(format!(
                    "the server has reset the stream with the code {number}"
                )));
            }
            DATA | HEADERS | CONTINUATION if is_current => response.add(frame, &mut self.decoder)?,
            _ => {}
        }
        Ok(())
    }

    fn acknowledge(&mut self, bytes: usize) {
        self.unacknowledged_bytes += bytes;
        if WINDOW_BYTES as usize / 2 <= self.unacknowledged_bytes {
            let increment = std::mem::take(&mut self.unacknowledged_bytes) as u32;
            self.unsent.extend(frame::encode(WINDOW_UPDATE, 0, 0, &increment.to_be_bytes()));
        }
    }

    fn apply(&mut self, settings: &[u8]) {
        for &[high, low, value @ ..] in settings.as_chunks::<6>().0 {
            if u16::from_be_bytes([high, low]) == INITIAL_WINDOW_SIZE {
                let window = i64::from(u32::from_be_bytes(value));
                self.stream_window = self.stream_window.saturating_add(window - self.initial_window);
                self.initial_window = window;
            }
        }
        self.unsent.extend(frame::encode(SETTINGS, ACK, 0, &[]));
    }
}

impl Response {
    fn add(
        &mut self,
        Frame { kind, flags, payload, .. }: Frame,
        decoder: &mut Decoder,
    ) -> Result<(), Failure> {
        match kind {
            DATA => self.data.extend(payload),
            HEADERS => self.block = payload,
            _ => self.block.extend(payload),
        }
        if REPLY_BYTES_MAX < self.data.len() + self.block.len() {
            return Err(Failure::too_long());
        }
        if kind != DATA && flags & END_HEADERS != 0 {
            self.headers = decoder.decode(&self.block).unwrap_or_default();
        }
        self.has_last_frame |= flags & END_STREAM != 0;
        self.is_complete = self.has_last_frame && (kind == DATA || flags & END_HEADERS != 0);
        Ok(())
    }

    /// The text of its status, unless that is OK.
    fn error(&self, server: Server) -> Result<Option<String>, Failure> {
        let header =
            |name| self.headers.iter().find(|header| header.name == name).map(|header| header.value.clone());
        let Some(status) = header(hpack::STATUS) else {
            return Err(Failure::Rejected(format!(
                "{server} speaks HTTP/2, but does not answer as gRPC does"
            )));
        };
        if status == "0" {
            return Ok(None);
        }
        let text = header(hpack::MESSAGE).unwrap_or_else(|| format!("status {status}"));
        Ok(Some(excerpt(&text.replace("%20", " "))))
    }

    fn reply(self, server: Server) -> Result<Reply, Failure> {
        if let Some(error) = self.error(server)? {
            return Ok(Reply::Error(error));
        }
        match self.data.split_first_chunk::<PREFIX_BYTES>() {
            Some(([0, length @ ..], message)) if u32::from_be_bytes(*length) as usize == message.len() => {
                Ok(Reply::Message(message.to_vec()))
            }
            _ => Err(Failure::Unavailable("unexpected reply: it is not one uncompressed message".to_owned())),
        }
    }
}

fn prefixed(message: &[u8]) -> Vec<u8> {
    [&[0], &(message.len() as u32).to_be_bytes()[..], message].concat()
}
