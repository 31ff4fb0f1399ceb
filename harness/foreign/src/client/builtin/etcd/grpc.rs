//! gRPC over HTTP/2 without TLS.
//!
//! A channel has no task of its own. Its connection is polled only while a caller waits for a reply, so a client that is paused sends
//! nothing. `h2` never repeats a request.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker, ready};

use bytes::{Buf, Bytes, BytesMut};
use h2::client::{Builder, Connection, ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::{HeaderMap, Request, Response};
use percent_encoding::percent_decode;

use super::socket::Socket;
use crate::client::builtin::Servers;
use crate::client::builtin::attempt::{Failure, excerpt};
use crate::client::builtin::connection::{self, REPLY_BYTES_MAX, Server};

/// How much the server may send unacknowledged. It is more than any reply.
const WINDOW_BYTES: u32 = 4 * REPLY_BYTES_MAX as u32;

/// The same for a [`StreamingCall`].
const STREAMING_WINDOW_BYTES: u32 = 32 << 10;

/// Before each message: whether it is compressed, and its length.
const PREFIX_BYTES: usize = 5;

/// A server answers this method by itself, if only to say that it does not know it.
const HEALTH_CHECK: &str = "/grpc.health.v1.Health/Check";

#[derive(Debug)]
pub(super) struct Channel {
    server: Server,
    connection: Connection<Socket>,
    requests: SendRequest<Bytes>,
}

/// A call whose streams stay open in both directions, on a channel of its own.
///
/// Its window is small, and is renewed only while the caller receives. So the server soon has to hold back what a slow caller has not read.
#[derive(Debug)]
pub(super) struct StreamingCall {
    channel: Channel,
    call: Call,
}

#[derive(Debug)]
pub(super) enum Reply {
    Message(Bytes),
    /// The text of a status other than OK.
    Error(String),
}

/// The stream of a call, and what has arrived on it.
#[derive(Debug)]
struct Call {
    server: Server,
    sender: SendStream<Bytes>,
    head: ResponseFuture,
    response: Option<Response<RecvStream>>,
    data: BytesMut,
    /// They end the call.
    trailers: Option<HeaderMap>,
}

impl Channel {
    /// Returns once the server has answered.
    pub(super) async fn open(server: Server, servers: &Servers) -> Result<Self, Failure> {
        Self::open_with_window(server, servers, WINDOW_BYTES).await
    }

    /// The channel, if it leads to `server` and can make another call.
    pub(super) fn if_usable(mut self, server: Server) -> Option<Self> {
        let is_open = poll_once(&mut self.connection).is_pending();
        let is_ready = matches!(poll_once(takes_calls(&mut self.requests)), Poll::Ready(Ok(())));
        (self.server == server && is_open && is_ready).then_some(self)
    }

    /// Makes a call with one message in each direction.
    pub(super) async fn call(
        &mut self,
        path: &str,
        token: Option<&str>,
        message: &[u8],
    ) -> Result<Reply, Failure> {
        let mut call = self.complete_call(path, token, message).await?;
        if let Some(error) = call.error()? {
            return Ok(Reply::Error(error));
        }
        match call.take_message()? {
            Some(message) if call.data.is_empty() => Ok(Reply::Message(message)),
            _ => Err(Failure::Unavailable("unexpected reply: it is not one message".to_owned())),
        }
    }

    async fn open_with_window(
        server: Server,
        servers: &Servers,
        stream_window: u32,
    ) -> Result<Self, Failure> {
        let handshake = Builder::new()
            .enable_push(false)
            .initial_connection_window_size(WINDOW_BYTES)
            .initial_window_size(stream_window)
            .initial_max_send_streams(0)
            .handshake(Socket::new(connection::connect(server, servers).await?));
        let (mut requests, mut connection) = handshake.await.map_err(|error| failure(&error, server))?;
        drive(&mut connection, takes_calls(&mut requests)).await.map_err(|error| failure(&error, server))?;
        Ok(Self { server, connection, requests })
    }

    async fn complete_call(
        &mut self,
        path: &str,
        token: Option<&str>,
        message: &[u8],
    ) -> Result<Call, Failure> {
        let mut call = self.begin(path, token)?;
        call.sender.send_data(prefixed(message), true).map_err(|error| failure(&error, self.server))?;
        while call.trailers.is_none() {
            self.receive_part(&mut call).await?;
        }
        Ok(call)
    }

    fn begin(&mut self, path: &str, token: Option<&str>) -> Result<Call, Failure> {
        let server = self.server;
        let mut request = Request::post(format!("http://{server}{path}"))
            .header("content-type", "application/grpc")
            .header("te", "trailers");
        if let Some(token) = token {
            request = request.header("token", token);
        }
        let request = request.body(()).map_err(|error| Failure::unexpected(&error))?;
        let (head, sender) =
            self.requests.send_request(request, false).map_err(|error| failure(&error, server))?;
        Ok(Call { server, sender, head, response: None, data: BytesMut::new(), trailers: None })
    }

    async fn receive_part(&mut self, call: &mut Call) -> Result<(), Failure> {
        if REPLY_BYTES_MAX < call.data.len() {
            return Err(Failure::too_long());
        }
        drive(&mut self.connection, call.next_part()).await.map_err(|error| failure(&error, self.server))
    }
}

impl StreamingCall {
    pub(super) async fn open(
        server: Server,
        servers: &Servers,
        path: &str,
        token: Option<&str>,
    ) -> Result<Self, Failure> {
        let mut channel = Channel::open_with_window(server, servers, STREAMING_WINDOW_BYTES).await?;
        let call = channel.begin(path, token)?;
        Ok(Self { channel, call })
    }

    pub(super) const fn server(&self) -> Server {
        self.channel.server
    }

    /// Queues a message, which is sent when the caller next waits.
    pub(super) fn send(&mut self, message: &[u8]) -> Result<(), Failure> {
        self.call.sender.send_data(prefixed(message), false).map_err(|error| failure(&error, self.server()))
    }

    /// Receives what the server has sent so far, and thereby tests the connection. It makes a second call, because gRPC limits pings.
    pub(super) async fn round_trip(&mut self) -> Result<(), Failure> {
        self.channel.complete_call(HEALTH_CHECK, None, &[]).await.map(drop)
    }

    /// Whether the next message, or the end of the call, has begun to arrive.
    pub(super) fn has_reply(&mut self) -> Result<bool, Failure> {
        while self.call.data.is_empty() && self.call.trailers.is_none() {
            let Poll::Ready(received) = poll_once(self.call.next_part()) else { return Ok(false) };
            received.map_err(|error| failure(&error, self.server()))?;
        }
        Ok(true)
    }

    /// Waits for the next message, or for the end of the call.
    pub(super) async fn receive(&mut self) -> Result<Reply, Failure> {
        loop {
            if let Some(message) = self.call.take_message()? {
                return Ok(Reply::Message(message));
            }
            if self.call.trailers.is_some() {
                let error = self.call.error()?;
                return Ok(Reply::Error(error.unwrap_or_else(|| "the stream has ended".to_owned())));
            }
            self.channel.receive_part(&mut self.call).await?;
        }
    }
}

impl Call {
    /// Waits for the headers, some data or the trailers. It can be cancelled at any time.
    async fn next_part(&mut self) -> Result<(), h2::Error> {
        let Some(response) = &mut self.response else {
            self.response = Some((&mut self.head).await?);
            return Ok(());
        };
        let body = response.body_mut();
        if let Some(data) = body.data().await.transpose()? {
            self.data.extend_from_slice(&data);
            return body.flow_control().release_capacity(data.len());
        }
        // A call that fails at once has its status among the headers.
        let trailers = body.trailers().await?;
        self.trailers = Some(trailers.unwrap_or_else(|| response.headers().clone()));
        Ok(())
    }

    /// The next message, if all of it has arrived.
    fn take_message(&mut self) -> Result<Option<Bytes>, Failure> {
        let Some((&[is_compressed, length @ ..], rest)) = self.data.split_first_chunk::<PREFIX_BYTES>()
        else {
            return Ok(None);
        };
        if is_compressed != 0 {
            return Err(Failure::Unavailable("unexpected reply: it is compressed".to_owned()));
        }
        let length = u32::from_be_bytes(length) as usize;
        if rest.len() < length {
            return Ok(None);
        }
        self.data.advance(PREFIX_BYTES);
        Ok(Some(self.data.split_to(length).freeze()))
    }

    /// The text of the status with which the call has ended, unless that is OK.
    fn error(&self) -> Result<Option<String>, Failure> {
        match self.trailer("grpc-status").as_deref() {
            Some("0") => Ok(None),
            Some(status) => {
                Ok(Some(self.trailer("grpc-message").unwrap_or_else(|| format!("status {status}"))))
            }
            None => Err(Failure::Rejected(format!(
                "{} speaks HTTP/2, but does not answer as gRPC does",
                self.server
            ))),
        }
    }

    fn trailer(&self, name: &str) -> Option<String> {
        let value = self.trailers.as_ref()?.get(name)?;
        Some(excerpt(&percent_decode(value.as_bytes()).decode_utf8_lossy()))
    }
}

/// Sends and receives on `connection` until `work` is done.
async fn drive(
    connection: &mut Connection<Socket>,
    work: impl Future<Output = Result<(), h2::Error>>,
) -> Result<(), h2::Error> {
    let mut work = pin!(work);
    poll_fn(|context| {
        // A reply counts even if the connection has ended right after it.
        let end = Pin::new(&mut *connection).poll(context);
        if let Poll::Ready(result) = work.as_mut().poll(context) {
            return Poll::Ready(result);
        }
        ready!(end)?;
        Poll::Ready(Err(h2::Reason::NO_ERROR.into()))
    })
    .await
}

/// Waits until the server's settings allow a call. Only the connection that receives them wakes the task.
async fn takes_calls(requests: &mut SendRequest<Bytes>) -> Result<(), h2::Error> {
    poll_fn(|context| {
        ready!(requests.poll_ready(context))?;
        if 0 < requests.current_max_send_streams() { Poll::Ready(Ok(())) } else { Poll::Pending }
    })
    .await
}

fn poll_once<T>(future: impl Future<Output = T>) -> Poll<T> {
    pin!(future).poll(&mut Context::from_waker(Waker::noop()))
}

fn failure(error: &h2::Error, server: Server) -> Failure {
    match (error.get_io(), error.reason()) {
        // These are the kinds for an end between two frames, and within one.
        (Some(io), _) if matches!(io.kind(), ErrorKind::BrokenPipe | ErrorKind::Other) => {
            connection::closed()
        }
        (Some(io), _) => connection::broken(io),
        _ if error.is_library() => {
            Failure::Rejected(format!("{server}: the reply is not in HTTP/2, on which etcd's API is based"))
        }
        (None, Some(reason)) if error.is_reset() => {
            Failure::Unavailable(format!("the server has reset the stream with the code {reason:?}"))
        }
        (None, _) => connection::closed(),
    }
}

fn prefixed(message: &[u8]) -> Bytes {
    [&[0], &(message.len() as u32).to_be_bytes()[..], message].concat().into()
}
