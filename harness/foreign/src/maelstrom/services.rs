//! The services that Maelstrom offers to programs. The weakly consistent ones really return stale values.
//!
//! Which state a weak service shows follows from the request alone, so that the same requests see the same states.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

use serde::Serialize;
use serde_json::value::RawValue;

use super::message::Message;
use super::store::{Reply, Store, execute, key};

/// How many states of `seq-kv` can still be read.
const STATES_MAX: usize = 100;

/// Number of nodes of `lww-kv`.
const COPIES: usize = 5;

/// All services.
#[derive(Debug, Default)]
pub(super) struct Services {
    linearizable: Store,
    sequential: Sequential,
    last_write_wins: LastWriteWins,
    timestamp: u64,
}

/// The body of a reply.
#[derive(Serialize)]
struct Addressed<'a> {
    #[serde(flatten)]
    reply: Reply,
    in_reply_to: &'a RawValue,
}

impl Services {
    /// Executes a `request`, and returns the reply. `None` if it is not for a service, or has no `msg_id`.
    pub(super) fn answer(&mut self, request: &Message) -> Option<Message> {
        let fields = request.fields();
        let reply = match (request.dest.as_str(), key(&fields)) {
            ("lin-tso", _) => {
                self.timestamp += 1;
                Reply::TsOk { ts: self.timestamp }
            }
            ("lin-kv" | "seq-kv" | "lww-kv", Err(refused)) => refused,
            ("lin-kv", Ok(key)) => apply(&mut self.linearizable, key, request),
            ("seq-kv", Ok(key)) => self.sequential.answer(key, request),
            ("lww-kv", Ok(key)) => self.last_write_wins.answer(key, request),
            _ => return None,
        };
        let body = Addressed { reply, in_reply_to: fields.get("msg_id")? };
        Some(Message::new(&request.dest, &request.src, &body))
    }
}

fn apply(store: &mut Store, key: String, request: &Message) -> Reply {
    let (change, answer) = execute(&request.fields(), store.get(&key).map(Box::as_ref));
    if let Some(value) = change {
        store.insert(key, value);
    }
    answer
}

/// A pseudo-random number derived from `message`.
fn chance(message: &Message) -> usize {
    let mut hasher = DefaultHasher::new();
    (&message.src, message.body.get()).hash(&mut hasher);
    usize::try_from(hasher.finish() >> 33).expect("it has 31 bits")
}

/// Reads may be old, but no program goes back in time, not even behind its own writes.
#[derive(Debug, Default)]
struct Sequential {
    /// The values of each key, each with the number of the state that it came with.
    values: BTreeMap<String, VecDeque<(usize, Box<RawValue>)>>,
    /// Number of the newest state.
    newest: usize,
    /// The newest state that each program has seen.
    seen: BTreeMap<String, usize>,
}

impl Sequential {
    fn answer(&mut self, key: String, message: &Message) -> Reply {
        let oldest = self.newest.saturating_sub(STATES_MAX);
        let seen = self.seen.get(&message.src).copied().unwrap_or(0).max(oldest);
        let is_read = message.kind == "read";
        let state = if is_read { seen + chance(message) % (self.newest + 1 - seen) } else { self.newest };
        let (change, answer) = execute(&message.fields(), self.value(&key, state));
        let state = change.map_or(state, |value| self.add(key, value));
        self.seen.insert(message.src.clone(), state);
        answer
    }

    fn value(&self, key: &str, state: usize) -> Option<&RawValue> {
        let values = self.values.get(key)?;
        values.iter().rev().find(|(since, _)| *since <= state).map(|(_, value)| &**value)
    }

    fn add(&mut self, key: String, value: Box<RawValue>) -> usize {
        self.newest += 1;
        let values = self.values.entry(key).or_default();
        values.push_back((self.newest, value));
        while values.get(1).is_some_and(|(since, _)| since + STATES_MAX <= self.newest) {
            values.pop_front();
        }
        self.newest
    }
}

/// Several replicas that answer independently. They exchange the values of a key when it is used, and its latest write wins.
#[derive(Debug, Default)]
struct LastWriteWins {
    /// Values by key, each with the time of its write.
    copies: [BTreeMap<String, (u64, Box<RawValue>)>; COPIES],
    time: u64,
}

impl LastWriteWins {
    fn answer(&mut self, key: String, message: &Message) -> Reply {
        let chance = chance(message);
        let copy = chance % COPIES;
        let other = chance / COPIES % COPIES;
        self.time += 1;
        let (change, answer) =
            execute(&message.fields(), self.copies[copy].get(&key).map(|(_, value)| &**value));
        if let Some(value) = change {
            self.copies[copy].insert(key.clone(), (self.time, value));
        }
        let held = |copy: usize| self.copies[copy].get(&key).cloned();
        let latest = held(copy).into_iter().chain(held(other)).max_by_key(|(time, _)| *time);
        if let Some(latest) = latest {
            self.copies[copy].insert(key.clone(), latest.clone());
            self.copies[other].insert(key, latest);
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn ask(services: &mut Services, service: &str, program: &str, request: Value) -> Value {
        let reply = services.answer(&Message::new(program, service, &request));
        reply.map_or(Value::Null, |reply| serde_json::from_str(reply.body.get()).unwrap())
    }

    fn write(services: &mut Services, service: &str, value: i64) {
        ask(services, service, "n1", json!({"type": "write", "key": "x", "value": value, "msg_id": value}));
    }

    /// What `program` reads with its request `number`, or -1.
    fn read(services: &mut Services, service: &str, program: &str, number: i64) -> i64 {
        let answer = ask(services, service, program, json!({"type": "read", "key": "x", "msg_id": number}));
        answer["value"].as_i64().unwrap_or(-1)
    }

    #[test]
    fn a_linearizable_store_shows_each_write_at_once() {
        let services = &mut Services::default();
        for value in 0..10 {
            write(services, "lin-kv", value);
            assert_eq!(read(services, "lin-kv", "n2", value), value);
        }
        assert_eq!(ask(services, "lin-tso", "n1", json!({"type": "ts", "msg_id": 1}))["ts"], 1);
        assert_eq!(ask(services, "n2", "n1", json!({"type": "read", "key": "x"})), Value::Null);
        assert_eq!(ask(services, "lin-kv", "n1", json!({"type": "read", "msg_id": 1}))["code"], 12);
    }

    #[test]
    fn every_store_returns_a_value_and_a_msg_id_byte_for_byte() {
        let value = r#"{"z": 1180591620717411303425, "a": 1.10}"#;
        for service in ["lin-kv", "seq-kv", "lww-kv"] {
            let mut services = Services::default();
            let mut ask = |body: String| {
                let line = format!(r#"{{"src": "n1", "dest": "{service}", "body": {body}}}"#);
                services.answer(&Message::parse(line.as_bytes()).unwrap()).unwrap().body.to_string()
            };
            let written = ask(format!(r#"{{"type": "write", "key": 1, "value": {value}, "msg_id": 1e30}}"#));
            assert_eq!(written, r#"{"type":"write_ok","in_reply_to":1e30}"#);
            let mut reads =
                (0..100).map(|id| ask(format!(r#"{{"type": "read", "key": 1, "msg_id": {id}}}"#)));
            assert!(reads.any(|reply| reply.contains(value)), "{service}");
        }
    }

    #[test]
    fn a_sequential_store_shows_old_states_but_never_goes_back() {
        let services = &mut Services::default();
        let mut reads = Vec::new();
        for value in 0..300 {
            write(services, "seq-kv", value);
            assert_eq!(read(services, "seq-kv", "n1", value), value, "it reads its own write");
            reads.push(read(services, "seq-kv", "n2", value));
        }
        assert!(reads.is_sorted());
        assert!(reads.iter().zip(0..).any(|(read, written)| *read < written));
    }

    #[test]
    fn copies_agree_on_the_last_write_in_the_end() {
        let services = &mut Services::default();
        (0..20).for_each(|value| write(services, "lww-kv", value));
        let reads: Vec<i64> = (0..200).map(|number| read(services, "lww-kv", "n2", number)).collect();
        assert!(reads.iter().any(|value| *value != 19));
        assert!(reads[150..].iter().all(|value| *value == 19));
    }
}
