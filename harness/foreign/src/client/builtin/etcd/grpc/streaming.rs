//! A call whose streams stay open in both directions, on a channel of its own.
//!
//! Its window is small, and is renewed only while the caller receives. So the server soon has to hold back what a slow caller has not read.

use super::{Channel, PREFIX_BYTES, Reply, Response, prefixed};
use crate::client::builtin::Servers;
use crate::client::builtin::attempt::Failure;
use crate::client::builtin::connection::Server;
use crate::client::builtin::etcd::frame::{self, ACK, DATA, SETTINGS, WINDOW_UPDATE};

const WINDOW_BYTES: u32 = 32 << 10;

#[derive(Debug)]
pub(in crate::client::builtin::etcd) struct StreamingCall {
    channel: Channel,
    response: Response,
    unacknowledged_bytes: usize,
    unacknowledged_settings: u32,
}

impl StreamingCall {
    pub(in crate::client::builtin::etcd) async fn open(
        server: Server,
        servers: &Servers,
        path: &str,
        token: Option<&str>,
    ) -> Result<Self, Failure> {
        let mut channel = Channel::open_with_window(server, servers, WINDOW_BYTES).await?;
        channel.begin(path, token);
        Ok(Self {
            channel,
            response: Response::default(),
            unacknowledged_bytes: 0,
            unacknowledged_settings: 1,
        })
    }

    pub(in crate::client::builtin::etcd) const fn server(&self) -> Server {
        self.channel.connection.server
    }

    /// Queues a short message, which is sent before the next frame is received.
    pub(in crate::client::builtin::etcd) fn send(&mut self, message: &[u8]) -> Result<(), Failure> {
        let Channel { connection_window, stream_window, unsent, stream, .. } = &mut self.channel;
        let data = prefixed(message);
        let length = data.len() as i64;
        if *connection_window < length || *stream_window < length {
            return Err(Failure::Unavailable("the server does not read the stream".to_owned()));
        }
        *connection_window -= length;
        *stream_window -= length;
        unsent.extend(frame::encode(DATA, 0, *stream, &data));
        Ok(())
    }

    /// Receives what the server has sent so far, and thereby tests the connection. It asks with empty settings, because gRPC limits pings.
    pub(in crate::client::builtin::etcd) async fn round_trip(&mut self) -> Result<(), Failure> {
        self.channel.unsent.extend(frame::encode(SETTINGS, 0, 0, &[]));
        self.unacknowledged_settings += 1;
        while 0 < self.unacknowledged_settings {
            self.receive_frame().await?;
        }
        Ok(())
    }

    /// Whether the next message, or the end of the call, has begun to arrive.
    pub(in crate::client::builtin::etcd) const fn has_reply(&self) -> bool {
        !self.response.data.is_empty() || self.response.is_complete
    }

    /// Waits for the next message, or for the end of the call.
    pub(in crate::client::builtin::etcd) async fn receive(&mut self) -> Result<Reply, Failure> {
        loop {
            if let Some(message) = self.take_message()? {
                return Ok(Reply::Message(message));
            }
            if self.response.is_complete {
                let error = self.response.error(self.server())?;
                return Ok(Reply::Error(error.unwrap_or_else(|| "the stream has ended".to_owned())));
            }
            self.receive_frame().await?;
        }
    }

    fn take_message(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        let data = &mut self.response.data;
        let Some((&[is_compressed, length @ ..], rest)) = data.split_first_chunk::<PREFIX_BYTES>() else {
            return Ok(None);
        };
        if is_compressed != 0 {
            return Err(Failure::Unavailable("unexpected reply: it is compressed".to_owned()));
        }
        let Some(message) = rest.get(..u32::from_be_bytes(length) as usize) else { return Ok(None) };
        let message = message.to_vec();
        data.drain(..PREFIX_BYTES + message.len());
        Ok(Some(message))
    }

    async fn receive_frame(&mut self) -> Result<(), Failure> {
        let channel = &mut self.channel;
        if WINDOW_BYTES as usize / 2 <= self.unacknowledged_bytes {
            let increment = std::mem::take(&mut self.unacknowledged_bytes) as u32;
            channel.unsent.extend(frame::encode(WINDOW_UPDATE, 0, channel.stream, &increment.to_be_bytes()));
        }
        channel.flush().await?;
        let frame = channel.connection.receive(frame::parse).await?;
        if frame.kind == DATA {
            self.unacknowledged_bytes += frame.length;
        } else if frame.kind == SETTINGS && frame.flags & ACK != 0 {
            self.unacknowledged_settings = self.unacknowledged_settings.saturating_sub(1);
        }
        channel.take(frame, &mut self.response)
    }
}
