//! The calls of etcd's API v3 that the client makes, and what their replies mean.

use prost::Message;
use serde_json::Value;

use super::messages::{
    self, AuthenticateRequest, AuthenticateResponse, Compare, DELETE, DeleteRangeRequest,
    DeleteRangeResponse, LeaseGrantRequest, LeaseKeepAliveRequest, LeaseResponse, MOD_REVISION, PutRequest,
    PutResponse, RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse, VALUE, WatchCreateRequest,
    WatchRequest, WatchResponse,
};
use crate::client::builtin::operation::stored;

const WATCH: &str = "/etcdserverpb.Watch/Watch";

/// A call of a method, and how to read its reply.
pub(super) struct Request<T> {
    pub(super) path: &'static str,
    pub(super) message: Vec<u8>,
    pub(super) read: fn(&[u8]) -> Option<T>,
}

/// A key's value, and the revision of its last write. A key that does not exist has null and 0.
#[derive(Debug, Default)]
pub(super) struct Entry {
    pub(super) value: Value,
    pub(super) revision: i64,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Condition<'a> {
    /// The revision 0 means that the key does not exist.
    WrittenAt(i64),
    Holds(&'a Value),
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Action<'a> {
    Put { value: &'a Value, lease: Option<i64> },
    Delete,
}

/// The result of a conditional action.
pub(super) enum Change {
    Made { revision: i64 },
    Refused { found: Entry },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Consistency {
    Linearizable,
    Serializable,
}

/// A message on the stream of a watch.
#[derive(Debug)]
pub(super) enum WatchReply {
    Created,
    Events(Vec<Event>),
    /// The events up to this revision have been sent.
    Progress(i64),
    /// The watch has ended, because the revisions before this one are gone.
    Compacted(i64),
    Cancelled(String),
}

#[derive(Debug)]
pub(super) struct Event {
    pub(super) revision: i64,
    pub(super) key: String,
    /// Null if the key was deleted.
    pub(super) value: Value,
}

pub(super) fn range(key: &str, consistency: Consistency) -> Request<Entry> {
    let request =
        RangeRequest { key: key.to_owned(), serializable: consistency == Consistency::Serializable };
    Request::new("/etcdserverpb.KV/Range", &request, |reply| entry(RangeResponse::decode(reply).ok()?))
}

/// The reply is the revision of the change.
pub(super) fn put(key: &str, value: &Value) -> Request<i64> {
    put_text(key, &value.to_string())
}

pub(super) fn put_text(key: &str, text: &str) -> Request<i64> {
    put_with(&PutRequest { key: key.to_owned(), value: text.to_owned(), lease: 0 })
}

/// Writes a key that is deleted when the `lease` expires.
pub(super) fn attach(key: &str, lease: i64) -> Request<i64> {
    put_with(&PutRequest { key: key.to_owned(), value: Value::Null.to_string(), lease })
}

/// The reply is the revision of the change, if the key existed.
pub(super) fn delete(key: &str) -> Request<Option<i64>> {
    Request::new("/etcdserverpb.KV/DeleteRange", &DeleteRangeRequest { key: key.to_owned() }, |reply| {
        let reply = DeleteRangeResponse::decode(reply).ok()?;
        Some((reply.deleted != 0).then_some(reply.header?.revision))
    })
}

/// Creates a watch of the keys with `prefix`, from the revision `from` on.
pub(super) fn watch(prefix: &str, from: i64) -> Request<WatchReply> {
    // No key in UTF-8 has this byte.
    let range_end = [prefix.as_bytes(), &[0xff]].concat();
    let create = WatchCreateRequest { key: prefix.to_owned(), range_end, start_revision: from };
    Request::new(WATCH, &WatchRequest { create: Some(create), progress: None }, watch_reply)
}

pub(super) fn watch_progress() -> Request<WatchReply> {
    Request::new(WATCH, &WatchRequest { create: None, progress: Some(()) }, watch_reply)
}

/// Takes `action` if `condition` holds, and otherwise reads the key.
pub(super) fn change(key: &str, condition: Condition<'_>, action: Action<'_>) -> Request<Change> {
    let key = key.to_owned();
    let of_key = Compare { key: key.clone(), ..Compare::default() };
    let compare = match condition {
        Condition::WrittenAt(revision) => {
            Compare { target: MOD_REVISION, mod_revision: Some(revision), ..of_key }
        }
        Condition::Holds(value) => Compare { target: VALUE, value: Some(value.to_string()), ..of_key },
    };
    let range = RangeRequest { key: key.clone(), serializable: false };
    let failure = RequestOp { range: Some(range), ..RequestOp::default() };
    let success = match action {
        Action::Put { value, lease } => {
            let put = PutRequest { key, value: value.to_string(), lease: lease.unwrap_or(0) };
            RequestOp { put: Some(put), ..RequestOp::default() }
        }
        Action::Delete => {
            RequestOp { delete_range: Some(DeleteRangeRequest { key }), ..RequestOp::default() }
        }
    };
    let request = TxnRequest { compare: vec![compare], success: vec![success], failure: vec![failure] };
    Request::new("/etcdserverpb.KV/Txn", &request, change_made)
}

/// The reply is the id of the lease.
pub(super) fn grant_lease(seconds: u64) -> Request<i64> {
    let request = LeaseGrantRequest { ttl: seconds.cast_signed() };
    Request::new("/etcdserverpb.Lease/LeaseGrant", &request, |reply| {
        Some(LeaseResponse::decode(reply).ok()?.id).filter(|id| *id != 0)
    })
}

/// The reply is whether the lease still exists.
pub(super) fn renew_lease(id: i64) -> Request<bool> {
    Request::new("/etcdserverpb.Lease/LeaseKeepAlive", &LeaseKeepAliveRequest { id }, |reply| {
        Some(0 < LeaseResponse::decode(reply).ok()?.ttl)
    })
}

/// The reply is a token.
pub(super) fn authenticate(user: &str, password: &str) -> Request<String> {
    let request = AuthenticateRequest { name: user.to_owned(), password: password.to_owned() };
    Request::new("/etcdserverpb.Auth/Authenticate", &request, |reply| {
        Some(AuthenticateResponse::decode(reply).ok()?.token).filter(|token| !token.is_empty())
    })
}

impl<T> Request<T> {
    fn new(path: &'static str, message: &impl Message, read: fn(&[u8]) -> Option<T>) -> Self {
        Self { path, message: message.encode_to_vec(), read }
    }
}

fn put_with(request: &PutRequest) -> Request<i64> {
    Request::new("/etcdserverpb.KV/Put", request, |reply| {
        Some(PutResponse::decode(reply).ok()?.header?.revision)
    })
}

fn change_made(reply: &[u8]) -> Option<Change> {
    let reply = TxnResponse::decode(reply).ok()?;
    if reply.succeeded {
        return Some(Change::Made { revision: reply.header?.revision });
    }
    // A field that is false is not sent, so only the result of the read proves that.
    Some(Change::Refused { found: entry(reply.responses.into_iter().next()?.range?)? })
}

fn entry(range: RangeResponse) -> Option<Entry> {
    // Every reply has a header. Without this check, an empty message would mean that the key does not exist.
    range.header?;
    let Some(found) = range.kvs.first() else { return Some(Entry::default()) };
    Some(Entry { value: stored(&found.value), revision: found.mod_revision })
}

fn watch_reply(reply: &[u8]) -> Option<WatchReply> {
    let reply = WatchResponse::decode(reply).ok()?;
    Some(if !reply.events.is_empty() {
        WatchReply::Events(reply.events.into_iter().map(event).collect::<Option<_>>()?)
    } else if reply.compact_revision != 0 {
        WatchReply::Compacted(reply.compact_revision)
    } else if reply.canceled {
        WatchReply::Cancelled(reply.cancel_reason)
    } else if reply.created {
        WatchReply::Created
    } else {
        WatchReply::Progress(reply.header?.revision)
    })
}

fn event(event: messages::Event) -> Option<Event> {
    let entry = event.kv?;
    let value = if event.kind == DELETE { Value::Null } else { stored(&entry.value) };
    Some(Event { revision: entry.mod_revision, key: String::from_utf8_lossy(&entry.key).into(), value })
}
