//! The watch of a client, for the workload `watch`. It is read only in a poll, and never resumed by the client itself.

use serde_json::{Value, json};

use super::api::{self, WatchReply};
use super::grpc::StreamingCall;
use super::result;
use crate::client::builtin::Servers;
use crate::client::builtin::attempt::{Failure, excerpt};
use crate::client::builtin::connection::Server;

/// A poll reads no further reply once it has this many events.
const POLL_EVENTS_MAX: usize = 1_000;

#[derive(Debug)]
pub(super) struct Watch {
    call: StreamingCall,
    /// Until then, a reply without events means nothing.
    has_asked_for_progress: bool,
}

impl Watch {
    /// Watches the keys with `prefix`, from the revision `from` on. Returns once the server has created the watch.
    pub(super) async fn open(
        prefix: &str,
        from: i64,
        token: Option<&str>,
        server: Server,
        servers: &Servers,
    ) -> Result<Self, Failure> {
        let request = api::watch(prefix, from);
        let mut call = StreamingCall::open(server, servers, request.path, token).await?;
        call.send(&request.message)?;
        match result(&request, call.receive().await?, server)? {
            WatchReply::Created => Ok(Self { call, has_asked_for_progress: false }),
            WatchReply::Cancelled(reason) => {
                Err(Failure::Unavailable(format!("etcd refuses the watch: {}", excerpt(&reason))))
            }
            other => Err(Failure::unexpected(&other)),
        }
    }

    pub(super) const fn server(&self) -> Server {
        self.call.server()
    }

    /// The answer is part of this or a later poll.
    pub(super) fn ask_for_progress(&mut self) -> Result<(), Failure> {
        self.has_asked_for_progress = true;
        self.call.send(&api::watch_progress().message)
    }

    /// The events that have arrived, up to the first notice.
    pub(super) async fn poll(&mut self) -> Result<Value, Failure> {
        self.call.round_trip().await?;
        let request = api::watch_progress();
        let mut events = Vec::new();
        while events.len() < POLL_EVENTS_MAX && self.call.has_reply()? {
            match result(&request, self.call.receive().await?, self.server())? {
                WatchReply::Events(more) => {
                    events.extend(more.into_iter().map(|it| json!([it.revision, it.key, it.value])));
                }
                WatchReply::Progress(revision) if self.has_asked_for_progress => {
                    return Ok(json!({"events": events, "progress": revision}));
                }
                WatchReply::Compacted(revision) => {
                    return Ok(json!({"events": events, "compacted": revision}));
                }
                WatchReply::Cancelled(reason) => {
                    return Ok(json!({"events": events, "cancelled": excerpt(&reason)}));
                }
                other @ (WatchReply::Created | WatchReply::Progress(_)) => {
                    return Err(Failure::unexpected(&other));
                }
            }
        }
        Ok(json!({"events": events}))
    }
}
