//! A correct store in memory, for the operations of all workloads.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::Process;
use serde_json::{Value, json};

/// What each account of the bank has at first. It is so little that some transfers are refused.
const BALANCE: i64 = 10;

#[derive(Debug, Clone, Default)]
pub(super) struct Store {
    objects: BTreeMap<String, Value>,
    /// The last id or fencing token.
    last: u64,
}

#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) process: Process,
    pub(super) time: Duration,
    /// The kind of object, or the name of a workload file.
    pub(super) service: String,
    pub(super) operation: String,
    pub(super) key: String,
    pub(super) value: Value,
}

#[derive(Debug, Clone)]
pub(super) enum Response {
    Done(Value),
    /// The condition did not hold.
    Mismatch,
    Refused,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Precondition {
    Checked,
    Ignored,
}

/// What an operation does, and so which misbehaviors apply to it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Kind {
    pub(super) changes: bool,
    pub(super) has_result: bool,
    pub(super) is_conditional: bool,
}

impl Kind {
    pub(super) fn of(operation: &str) -> Self {
        let write = Self { changes: true, has_result: false, is_conditional: false };
        match operation {
            "read" | "get" | "echo" | "poll" | "list_committed_offsets" | "exists" => {
                Self { changes: false, has_result: true, ..write }
            }
            "write" | "put" | "append" | "add" | "enqueue" | "inc" | "broadcast" | "commit_offsets"
            | "assign" | "watch" => write,
            "cas" | "release" | "transfer" => Self { is_conditional: true, ..write },
            "dequeue" | "txn" | "generate" | "send" | "delete" | "grant" | "renew" => {
                Self { has_result: true, ..write }
            }
            "acquire" => Self { has_result: true, is_conditional: true, ..write },
            _ => panic!("the store of the mutation tests has to learn the operation `{operation}`"),
        }
    }
}

impl Store {
    pub(super) fn apply(&mut self, request: &Request, precondition: Precondition) -> Response {
        if precondition == Precondition::Checked && !self.allows(request) {
            return Response::Mismatch;
        }
        let Request { process, time, service, operation, key, value } = request;
        Response::Done(match service.as_str() {
            "database" => value.as_array().into_iter().flatten().map(|access| self.access(access)).collect(),
            "bank" => self.bank(operation, value),
            "log" | "kafka" => self.log(operation, value),
            "kafka-assign" | "kafka-txn" => self.consumer(*process, operation, value),
            "watch" | "watch-progress" => self.watcher(*process, operation, value),
            "lease" => self.lease(*time, operation, value),
            _ => self.object(service, operation, key, value),
        })
    }

    fn allows(&self, Request { operation, key, value, .. }: &Request) -> bool {
        match operation.as_str() {
            "cas" => self.get(key) == value[0],
            "acquire" => self.get(key).is_null(),
            "release" => self.get(key) == value["client"],
            "transfer" => integer(&value["amount"]) <= self.balance(&value["from"]),
            _ => true,
        }
    }

    fn object(&mut self, service: &str, operation: &str, key: &str, value: &Value) -> Value {
        let current = self.get(key);
        let (new, result) = match (service, operation) {
            (_, "echo") => return value.clone(),
            ("g-counter" | "pn-counter", "read") => return json!(integer(&current)),
            ("broadcast" | "g-set", "read") => return json!(items(&current)),
            (_, "read" | "get") => return current,
            (_, "generate") => return self.next(),
            (_, "write" | "put") => (value.clone(), Value::Null),
            (_, "cas") => (value[1].clone(), Value::Null),
            ("text", "append") => (json!([text(&current), text(value)].concat()), Value::Null),
            (_, "inc") => (json!(integer(&current) + integer(value)), Value::Null),
            ("g-counter" | "pn-counter", "add") => {
                (json!(integer(&current) + integer(&value["delta"])), Value::Null)
            }
            (_, "add" | "broadcast") if items(&current).contains(value) => return Value::Null,
            (_, "append" | "add" | "enqueue" | "broadcast") => (appended(&current, value), Value::Null),
            (_, "dequeue") => (json!(items(&current).get(1..).unwrap_or_default()), current[0].clone()),
            (_, "acquire") => (value.clone(), self.next()),
            (_, "release") => (Value::Null, Value::Null),
            _ => panic!("the store of the mutation tests has to learn `{operation}` of {service}"),
        };
        self.objects.insert(key.to_owned(), new);
        result
    }

    fn access(&mut self, access: &Value) -> Value {
        let key = access[1].to_string();
        match text(&access[0]) {
            "r" => return json!(["r", access[1], self.get(&key)]),
            "append" => self.objects.insert(key.clone(), appended(&self.get(&key), &access[2])),
            "w" => self.objects.insert(key, access[2].clone()),
            _ => None,
        };
        access.clone()
    }

    fn bank(&mut self, operation: &str, value: &Value) -> Value {
        if operation == "read" {
            let accounts = ["ann", "bob", "cay", "dan"].into_iter();
            return accounts.map(|account| (account, self.balance(&json!(account)))).collect();
        }
        for (account, sign) in [(&value["from"], -1), (&value["to"], 1)] {
            let balance = self.balance(account) + sign * integer(&value["amount"]);
            self.objects.insert(text(account).to_owned(), json!(balance));
        }
        Value::Null
    }

    fn balance(&self, account: &Value) -> i64 {
        self.get(text(account)).as_i64().unwrap_or(BALANCE)
    }

    fn log(&mut self, operation: &str, value: &Value) -> Value {
        let offsets = || value["offsets"].as_object().into_iter().flatten();
        let committed = |log: &str| format!("committed {log}");
        match (operation, value["log"].as_str()) {
            ("send", Some(log)) => self.send(log, &value["message"]),
            ("send", None) => self.send(text(&value["key"]), &value["msg"]),
            ("poll", Some(log)) => self.poll(log, &value["from"]),
            ("poll", None) => offsets().map(|(log, from)| (log.clone(), self.poll(log, from))).collect(),
            ("commit_offsets", _) => {
                self.objects.extend(offsets().map(|(log, offset)| (committed(log), offset.clone())));
                Value::Null
            }
            _ => {
                let logs = items(&value["keys"]).iter().map(text);
                logs.filter_map(|log| Some((log, self.objects.get(&committed(log))?.clone()))).collect()
            }
        }
    }

    /// A poll returns one message of each log at most, so the final polls have to continue.
    fn consumer(&mut self, process: Process, operation: &str, value: &Value) -> Value {
        let name = format!("positions of {process}");
        let mut positions = self.get(&name);
        let mut results = Vec::new();
        if operation == "assign" {
            let kept = if value["seek-to-beginning"] == true { Value::Null } else { positions };
            positions =
                items(&value["keys"]).iter().map(|log| (text(log), integer(&kept[text(log)]))).collect();
        }
        // A transaction polls only what was committed before it.
        let committed = self.clone();
        for access in items(value) {
            if access[0] == "send" {
                results.push(json!([
                    "send",
                    access[1],
                    [self.send(text(&access[1]), &access[2]), access[2]]
                ]));
                continue;
            }
            let mut polled = json!({});
            for (log, position) in positions.as_object_mut().into_iter().flatten() {
                if let Some(message) =
                    committed.objects.get(log).and_then(|it| it.get(integer(position) as usize))
                {
                    polled[log] = json!([[position, message]]);
                    *position = json!(integer(position) + 1);
                }
            }
            results.push(json!(["poll", polled]));
        }
        self.objects.insert(name, positions);
        Value::Array(results)
    }

    /// The revision of a change is its position among all changes, from 1 on.
    fn watcher(&mut self, process: Process, operation: &str, value: &Value) -> Value {
        let name = format!("watch of {process}");
        let changes = self.get("changes");
        let last = items(&changes).len();
        match operation {
            "watch" => {
                self.objects.insert(name, value["from"].clone());
                Value::Null
            }
            "poll" => {
                let Some(next) = self.objects.get_mut(&name) else { return json!({"events": []}) };
                let events = (1..).zip(items(&changes)).filter(|(revision, _)| integer(next) <= *revision);
                let events =
                    Vec::from_iter(events.map(|(revision, it)| json!([revision, it["key"], it["value"]])));
                *next = json!(integer(next).max(last as i64 + 1));
                if value["progress"] == true {
                    json!({"events": events, "progress": last})
                } else {
                    json!({"events": events})
                }
            }
            _ => {
                self.objects.insert("changes".to_owned(), appended(&changes, value));
                json!(last + 1)
            }
        }
    }

    /// A key holds the time at which its lease expires, in milliseconds.
    fn lease(&mut self, time: Duration, operation: &str, value: &Value) -> Value {
        let key = text(&value["key"]);
        let now = time.as_millis() as i64;
        let exists = now < integer(&self.get(key));
        if operation == "grant" || operation == "renew" && exists {
            self.objects.insert(key.to_owned(), json!(now + 1_000 * integer(&value["ttl"])));
        }
        if operation == "grant" { self.next() } else { json!(exists) }
    }

    fn send(&mut self, log: &str, message: &Value) -> Value {
        let messages = self.get(log);
        self.objects.insert(log.to_owned(), appended(&messages, message));
        json!(items(&messages).len())
    }

    fn poll(&self, log: &str, from: &Value) -> Value {
        let messages = self.get(log);
        let entries = items(&messages).iter().enumerate().skip(integer(from) as usize);
        entries.map(|(offset, message)| json!([offset, message])).collect()
    }

    fn get(&self, key: &str) -> Value {
        self.objects.get(key).cloned().unwrap_or_default()
    }

    fn next(&mut self) -> Value {
        self.last += 1;
        json!(self.last)
    }
}

fn integer(value: &Value) -> i64 {
    value.as_i64().unwrap_or(0)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn appended(list: &Value, item: &Value) -> Value {
    items(list).iter().chain([item]).cloned().collect()
}
