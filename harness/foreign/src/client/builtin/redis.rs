//! The protocol of Redis. Each operation is one command on the data type that fits its object.

pub(super) mod resp;
mod routing;
mod streams;

use contract::Object;
use serde_json::Value;

use self::resp::Reply;
use self::routing::Router;
use self::streams::Consumer;
use super::attempt::{Access, Attempt, Failure};
use super::operation::{Operation, text};
use crate::manifest::RedisSettings;

/// Returns 1 if it has replaced the value, and otherwise the value that it found.
const CAS: &str = "local found = redis.call('GET', KEYS[1]) \
    if found == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) return 1 end return found";

/// Returns 1 if it has deleted the lock, and otherwise its holder.
const RELEASE: &str = "local found = redis.call('GET', KEYS[1]) \
    if found == ARGV[1] then return redis.call('DEL', KEYS[1]) end return found";

pub(super) struct Redis {
    router: Router,
    consumer: Consumer,
}

impl Redis {
    pub(super) fn new(settings: RedisSettings) -> Self {
        Self { router: Router::new(settings), consumer: Consumer::default() }
    }

    pub(super) async fn perform(
        &mut self,
        operation: Operation<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        if let Operation::Custom { name, value } = operation {
            return self.consumer.perform(name, value, &mut self.router, attempt).await;
        }
        let words = command(operation, attempt.key(), attempt.object()).ok_or(Failure::NotOffered)?;
        let is_read = matches!(operation, Operation::Read | Operation::Connect);
        let reply =
            self.router.call(&words, if is_read { Access::Reads } else { Access::Writes }, attempt).await?;
        let is_ok = reply.text() == Some("OK");
        match (words[0].as_str(), &reply) {
            ("GET" | "LRANGE" | "SMEMBERS" | "LPOP", _) => {
                reply.value().ok_or_else(|| Failure::unexpected(&reply))
            }
            ("SET", _) if is_ok => Ok(Value::Null),
            ("SET", Reply::Null) if words.last().is_some_and(|word| word == "NX") => {
                Err(Failure::Precondition { saw: None })
            }
            ("EVAL", Reply::Text(found)) if matches!(operation, Operation::Cas { .. }) => {
                Err(Failure::Precondition { saw: Some(found.as_str().into()) })
            }
            ("EVAL", Reply::Text(_) | Reply::Null) => Err(Failure::Precondition { saw: None }),
            ("EVAL", Reply::Integer(1))
            | ("RPUSH" | "APPEND" | "SADD" | "INCRBY", Reply::Integer(_))
            | ("PING", Reply::Text(_)) => Ok(Value::Null),
            _ => Err(Failure::unexpected(&reply)),
        }
    }

    pub(super) fn disconnect(&mut self) {
        self.router.disconnect();
    }
}

fn command(operation: Operation<'_>, key: &str, object: Object) -> Option<Vec<String>> {
    let owned = |words: &[&str]| Some(words.iter().map(|word| (*word).to_owned()).collect());
    match operation {
        Operation::Connect => owned(&["PING"]),
        Operation::Read if matches!(object, Object::List | Object::Queue) => {
            owned(&["LRANGE", key, "0", "-1"])
        }
        Operation::Read if object == Object::Set => owned(&["SMEMBERS", key]),
        Operation::Read => owned(&["GET", key]),
        Operation::Write(value) => owned(&["SET", key, &text(value)]),
        Operation::Cas { old: Value::Null, new: value } | Operation::Acquire { client: value, .. } => {
            owned(&["SET", key, &text(value), "NX"])
        }
        Operation::Cas { old, new } => owned(&["EVAL", CAS, "1", key, &text(old), &text(new)]),
        Operation::Append(item) | Operation::Enqueue(item) => owned(&["RPUSH", key, &text(item)]),
        Operation::Concatenate(end) => owned(&["APPEND", key, end]),
        Operation::Add(item) => owned(&["SADD", key, &text(item)]),
        Operation::Inc(delta) => owned(&["INCRBY", key, &delta.to_string()]),
        Operation::Dequeue => owned(&["LPOP", key]),
        Operation::Release { client, .. } => owned(&["EVAL", RELEASE, "1", key, &text(client)]),
        Operation::Txn(_) | Operation::Custom { .. } | Operation::Unknown => None,
    }
}
