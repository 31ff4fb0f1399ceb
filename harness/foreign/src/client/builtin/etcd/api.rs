//! The messages of etcd's API v3 that the client needs. The numbers are those of the fields in its `rpc.proto` and `kv.proto`.

use serde_json::Value;

use crate::client::builtin::operation::stored;
use traffic::protobuf::wire::{Fields, Message};

/// The values of `Compare.target`.
const MOD_REVISION: i64 = 2;
const VALUE: i64 = 3;

/// A value of `Event.type`.
const DELETE: i64 = 1;

const WATCH: &str = "/etcdserverpb.Watch/Watch";

/// A call of a method, and how to read its reply.
pub(super) struct Request<T> {
    pub(super) path: &'static str,
    pub(super) message: Message,
    pub(super) read: fn(&Fields<'_>) -> Option<T>,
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
    let message = with_key(key).integer(7, (consistency == Consistency::Serializable).into());
    Request { path: "/etcdserverpb.KV/Range", message, read: entry }
}

/// The reply is the revision of the change.
pub(super) fn put(key: &str, value: &Value) -> Request<i64> {
    put_text(key, &value.to_string())
}

pub(super) fn put_text(key: &str, text: &str) -> Request<i64> {
    Request { path: "/etcdserverpb.KV/Put", message: with_key(key).bytes(2, text), read: revision }
}

/// Writes a key that is deleted when the `lease` expires.
pub(super) fn attach(key: &str, lease: i64) -> Request<i64> {
    let request = put(key, &Value::Null);
    Request { message: request.message.integer(3, lease), ..request }
}

/// The reply is the revision of the change, if the key existed.
pub(super) fn delete(key: &str) -> Request<Option<i64>> {
    let read = |reply: &Fields<'_>| Some((reply.integer(2) != 0).then_some(revision(reply)?));
    Request { path: "/etcdserverpb.KV/DeleteRange", message: with_key(key), read }
}

/// Creates a watch of the keys with `prefix`, from the revision `from` on.
pub(super) fn watch(prefix: &str, from: i64) -> Request<WatchReply> {
    // No key in UTF-8 has this byte.
    let end = [prefix.as_bytes(), &[0xff]].concat();
    let message = Message::default().bytes(1, with_key(prefix).bytes(2, end).integer(3, from));
    Request { path: WATCH, message, read: watch_reply }
}

pub(super) fn watch_progress() -> Request<WatchReply> {
    Request { path: WATCH, message: Message::default().bytes(3, Message::default()), read: watch_reply }
}

/// Takes `action` if `condition` holds, and otherwise reads the key.
pub(super) fn change(key: &str, condition: Condition<'_>, action: Action<'_>) -> Request<Change> {
    let compare = Message::default().bytes(3, key);
    let compare = match condition {
        Condition::WrittenAt(revision) => compare.integer(2, MOD_REVISION).integer(6, revision),
        Condition::Holds(value) => compare.integer(2, VALUE).bytes(7, value.to_string()),
    };
    let success = match action {
        Action::Put { value, lease } => {
            Message::default().bytes(2, put(key, value).message.integer(3, lease.unwrap_or(0)))
        }
        Action::Delete => Message::default().bytes(3, with_key(key)),
    };
    let failure = Message::default().bytes(1, with_key(key));
    let message = Message::default().bytes(1, compare).bytes(2, success).bytes(3, failure);
    Request { path: "/etcdserverpb.KV/Txn", message, read: change_made }
}

/// The reply is the id of the lease.
pub(super) fn grant_lease(seconds: u64) -> Request<i64> {
    let message = Message::default().integer(1, seconds.cast_signed());
    let read = |reply: &Fields<'_>| Some(reply.integer(2)).filter(|id| *id != 0);
    Request { path: "/etcdserverpb.Lease/LeaseGrant", message, read }
}

/// The reply is whether the lease still exists.
pub(super) fn renew_lease(id: i64) -> Request<bool> {
    let message = Message::default().integer(1, id);
    Request { path: "/etcdserverpb.Lease/LeaseKeepAlive", message, read: |reply| Some(0 < reply.integer(3)) }
}

/// The reply is a token.
pub(super) fn authenticate(user: &str, password: &str) -> Request<String> {
    let message = Message::default().bytes(1, user).bytes(2, password);
    let read = |reply: &Fields<'_>| String::from_utf8(reply.bytes(2)?.to_vec()).ok();
    Request { path: "/etcdserverpb.Auth/Authenticate", message, read }
}

fn with_key(key: &str) -> Message {
    Message::default().bytes(1, key)
}

fn change_made(reply: &Fields<'_>) -> Option<Change> {
    if reply.integer(2) != 0 {
        return Some(Change::Made { revision: revision(reply)? });
    }
    // A field that is false is not sent, so only the result of the read proves that.
    Some(Change::Refused { found: entry(&reply.message(3)?.message(1)?)? })
}

fn entry(range: &Fields<'_>) -> Option<Entry> {
    revision(range)?;
    let Some(found) = range.bytes(2) else { return Some(Entry::default()) };
    let found = Fields::parse(found)?;
    Some(Entry { value: stored(found.bytes(5).unwrap_or_default()), revision: found.integer(3) })
}

fn watch_reply(reply: &Fields<'_>) -> Option<WatchReply> {
    let events: Vec<Event> = reply.repeated(11).map(event).collect::<Option<_>>()?;
    let is_created = reply.integer(3) != 0;
    let is_cancelled = reply.integer(4) != 0;
    let compacted = reply.integer(5);
    Some(if !events.is_empty() {
        WatchReply::Events(events)
    } else if compacted != 0 {
        WatchReply::Compacted(compacted)
    } else if is_cancelled {
        WatchReply::Cancelled(String::from_utf8_lossy(reply.bytes(6).unwrap_or_default()).into())
    } else if is_created {
        WatchReply::Created
    } else {
        WatchReply::Progress(revision(reply)?)
    })
}

fn event(bytes: &[u8]) -> Option<Event> {
    let event = Fields::parse(bytes)?;
    let entry = event.message(2)?;
    let key = String::from_utf8_lossy(entry.bytes(1)?).into();
    let value =
        if event.integer(1) == DELETE { Value::Null } else { stored(entry.bytes(5).unwrap_or_default()) };
    Some(Event { revision: entry.integer(3), key, value })
}

/// The revision in the header, which every reply has.
fn revision(reply: &Fields<'_>) -> Option<i64> {
    Some(reply.message(1)?.integer(3))
}
