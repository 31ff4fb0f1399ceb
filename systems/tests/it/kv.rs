//! Operations on the key-value store that several systems replicate, and a check of their answers.

use replication::ClientId;
use replication::service::kv::{Answer, Op};
use replication::service::lock::{self, Token};

mod linearizable;
pub(crate) mod script;

pub(crate) use linearizable::not_linearizable;

pub(crate) fn put(key: &str, value: &str) -> Op {
    Op::Put { key: key.into(), value: value.into() }
}

pub(crate) fn get(key: &str) -> Op {
    Op::Get { key: key.into() }
}

pub(crate) fn append(key: &str, value: &str) -> Op {
    Op::Append { key: key.into(), value: value.into() }
}

pub(crate) fn cas(key: &str, from: &str, to: &str) -> Op {
    Op::Cas { key: key.into(), from: Some(from.into()), to: to.into() }
}

pub(crate) fn acquire(lock: &str, owner: ClientId) -> Op {
    Op::Lock(lock::Op::Acquire { lock: lock.into(), owner, instead_of: None })
}

pub(crate) fn release(lock: &str, owner: ClientId, token: Token) -> Op {
    Op::Lock(lock::Op::Release { lock: lock.into(), owner, token })
}

pub(crate) fn value(text: &str) -> Answer {
    Answer::Value(Some(text.into()))
}

/// Appends the token with this number to `x`.
pub(crate) fn token(number: usize) -> Op {
    append("x", &format!("t{number} "))
}

/// The value of `x` after the first `count` tokens.
pub(crate) fn tokens(count: usize) -> String {
    (0..count).map(|number| format!("t{number} ")).collect()
}
