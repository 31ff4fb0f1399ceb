//! etcd's API v3, over gRPC.
//!
//! An object is one key with a JSON value. A change of a list, set, queue, counter or text replaces that value if no other client has
//! written it meanwhile. A lock is a key that exists, and its fencing token is the revision at which it was written.

mod api;
mod grpc;
pub(super) mod messages;
mod socket;
mod watch;
mod workloads;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use histories::{Function, Invocation, Process};
use replication::NodeId;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until, timeout};

use self::api::{Action, Change, Condition, Consistency, Entry, Request};
use self::grpc::{Channel, Reply};
use self::watch::Watch;
use super::Shared;
use super::attempt::{Access, Attempt, Failure, Scope};
use super::connection::Server;
use super::operation::Operation;
use crate::manifest::{EtcdSettings, Time};

/// How many times a lease is renewed within its duration.
const RENEWALS_PER_LEASE: u32 = 4;

/// The errors with which etcd refuses a request before it has any effect.
const STALE_TOKEN: [&str; 2] =
    ["etcdserver: invalid auth token", "etcdserver: revision of auth store is old"];
const DENIED: [&str; 3] = [
    "etcdserver: authentication failed, invalid user ID or password",
    "etcdserver: user name is empty",
    "etcdserver: permission denied",
];
const OVERLOADED: &str = "etcdserver: too many requests";
const NO_AUTHENTICATION: &str = "etcdserver: authentication is not enabled";

pub(super) struct Etcd {
    settings: EtcdSettings,
    /// It is taken for a call, so that it is closed if the call is cancelled.
    channel: Option<Channel>,
    login: Login,
    watch: Option<Watch>,
    /// The leases of the locks that this client holds, by key.
    leases: BTreeMap<String, i64>,
    renewed: Instant,
}

#[derive(Debug, PartialEq, Eq)]
enum Login {
    Due,
    NotNeeded,
    Token(String),
}

impl Etcd {
    pub(super) fn new(settings: EtcdSettings) -> Self {
        Self {
            settings,
            channel: None,
            login: Login::Due,
            watch: None,
            leases: BTreeMap::new(),
            renewed: Instant::now(),
        }
    }

    pub(super) async fn perform(
        &mut self,
        operation: Operation<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        match operation {
            Operation::Read => Ok(self.load(attempt.scope, attempt).await?.value),
            Operation::Write(value) => {
                self.call(&api::put(attempt.key(), value), Access::Writes, attempt).await.map(|_| Value::Null)
            }
            Operation::Cas { old, new } => {
                let condition = if old.is_null() { Condition::WrittenAt(0) } else { Condition::Holds(old) };
                match self.change(condition, Action::Put { value: new, lease: None }, attempt).await? {
                    Change::Made { .. } => Ok(Value::Null),
                    Change::Refused { found } => {
                        Err(Failure::Precondition { saw: Some(found.value).filter(|saw| !saw.is_null()) })
                    }
                }
            }
            Operation::Append(_)
            | Operation::Concatenate(_)
            | Operation::Add(_)
            | Operation::Inc(_)
            | Operation::Enqueue(_)
            | Operation::Dequeue => self.update(operation, attempt).await,
            Operation::Acquire { client, instead_of } => self.acquire(client, instead_of, attempt).await,
            Operation::Release { fence: Some(fence), .. } => self.release(fence, attempt).await,
            Operation::Connect => {
                self.call(&api::range("warm-up", Consistency::Linearizable), Access::Reads, attempt).await?;
                Ok(Value::Null)
            }
            Operation::Custom { name, value } => self.perform_custom(name, value, attempt).await,
            Operation::Release { fence: None, .. } | Operation::Txn(_) | Operation::Unknown => {
                Err(Failure::NotOffered)
            }
        }
    }

    /// Renews the leases of this client's locks, as etcd's libraries do. It can be cancelled at any time.
    pub(super) async fn keep_leases_alive(&mut self, shared: &Arc<Shared>, mut node: NodeId) -> Infallible {
        let Some(Time(lease)) = self.settings.lease else { return std::future::pending().await };
        let interval = lease / RENEWALS_PER_LEASE;
        let nothing =
            Invocation { process: Process(0), f: Function::Read, key: "".into(), value: Value::Null };
        while !self.leases.is_empty() {
            sleep_until(self.renewed + interval).await;
            self.renewed = Instant::now();
            for id in self.leases.clone().into_values() {
                let mut attempt = Attempt::new(shared, &nothing, 0, node, Scope::Cluster);
                let renewal =
                    timeout(interval, self.call(&api::renew_lease(id), Access::Reads, &mut attempt)).await;
                if !matches!(renewal, Ok(Ok(_))) {
                    node = shared.servers.nodes.after(node);
                }
            }
        }
        std::future::pending().await
    }

    pub(super) fn disconnect(&mut self) {
        self.channel = None;
        self.watch = None;
    }

    /// Replaces the value, and starts again if another client was faster. The timeout of the operation ends that.
    ///
    /// An append begins with the node's own copy of the value, so that it also gets into the log of a leader that is cut off. If that copy
    /// is stale, the comparison of the revisions fails.
    async fn update(
        &mut self,
        operation: Operation<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        let scope = if matches!(operation, Operation::Append(_)) { Scope::Node } else { attempt.scope };
        let mut entry = self.load(scope, attempt).await?;
        loop {
            let result = if operation == Operation::Dequeue { entry.value[0].clone() } else { Value::Null };
            let Some(value) = updated(entry.value, operation)? else { return Ok(result) };
            let action = Action::Put { value: &value, lease: None };
            match self.change(Condition::WrittenAt(entry.revision), action, attempt).await? {
                Change::Made { .. } => return Ok(result),
                Change::Refused { found } => entry = found,
            }
        }
    }

    async fn acquire(
        &mut self,
        client: &Value,
        instead_of: Option<i64>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        let lease = self.grant_lease(attempt).await?;
        let action = Action::Put { value: client, lease };
        let mut change = self.change(Condition::WrittenAt(instead_of.unwrap_or(0)), action, attempt).await?;
        if instead_of.is_some() && matches!(change, Change::Refused { found: Entry { revision: 0, .. } }) {
            // The holder that was to be replaced has released the lock.
            change = self.change(Condition::WrittenAt(0), action, attempt).await?;
        }
        match change {
            Change::Made { revision } => {
                self.leases.extend(lease.map(|id| (attempt.key().to_owned(), id)));
                Ok(revision.into())
            }
            Change::Refused { found } => Err(Failure::Precondition { saw: Some(found.revision.into()) }),
        }
    }

    async fn release(&mut self, fence: i64, attempt: &mut Attempt<'_>) -> Result<Value, Failure> {
        let change = self.change(Condition::WrittenAt(fence), Action::Delete, attempt).await?;
        self.leases.remove(attempt.key());
        match change {
            Change::Made { .. } => Ok(Value::Null),
            Change::Refused { .. } => Err(Failure::Precondition { saw: None }),
        }
    }

    /// The id of a new lease, if locks have leases.
    async fn grant_lease(&mut self, attempt: &mut Attempt<'_>) -> Result<Option<i64>, Failure> {
        let Some(Time(lease)) = self.settings.lease else { return Ok(None) };
        if self.leases.is_empty() {
            self.renewed = Instant::now();
        }
        self.call(&api::grant_lease(lease.as_secs()), Access::Reads, attempt).await.map(Some)
    }

    async fn load(&mut self, scope: Scope, attempt: &mut Attempt<'_>) -> Result<Entry, Failure> {
        let consistency = match scope {
            Scope::Cluster => Consistency::Linearizable,
            Scope::Node => Consistency::Serializable,
        };
        self.call(&api::range(attempt.key(), consistency), Access::Reads, attempt).await
    }

    async fn change(
        &mut self,
        condition: Condition<'_>,
        action: Action<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Change, Failure> {
        let change =
            self.call(&api::change(attempt.key(), condition, action), Access::Writes, attempt).await?;
        if matches!(change, Change::Refused { .. }) {
            attempt.had_no_effect();
        }
        Ok(change)
    }

    /// Makes a call, and repeats it with a new token if the old one has expired.
    async fn call<T>(
        &mut self,
        request: &Request<T>,
        access: Access,
        attempt: &mut Attempt<'_>,
    ) -> Result<T, Failure> {
        self.log_in(attempt).await?;
        let mut reply = self.exchange(request, access, attempt).await?;
        if self.login == Login::Due && self.settings.user.is_some() {
            self.log_in(attempt).await?;
            reply = self.exchange(request, access, attempt).await?;
        }
        result(request, reply, self.server(attempt))
    }

    async fn log_in(&mut self, attempt: &mut Attempt<'_>) -> Result<(), Failure> {
        let (Login::Due, Some(user), Some(password)) =
            (&self.login, &self.settings.user, &self.settings.password)
        else {
            return Ok(());
        };
        let request = api::authenticate(user, password);
        self.login = match self.exchange(&request, Access::Reads, attempt).await? {
            Reply::Error(error) if error == NO_AUTHENTICATION => Login::NotNeeded,
            reply => Login::Token(result(&request, reply, self.server(attempt))?),
        };
        Ok(())
    }

    async fn exchange<T>(
        &mut self,
        request: &Request<T>,
        access: Access,
        attempt: &mut Attempt<'_>,
    ) -> Result<Reply, Failure> {
        let server = self.server(attempt);
        let mut channel = match self.channel.take().and_then(|channel| channel.if_usable(server)) {
            Some(channel) => channel,
            None => Channel::open(server, &attempt.shared.servers).await?,
        };
        attempt.sends(server, access);
        let reply = channel.call(request.path, self.login.token(), &request.message).await?;
        self.channel = Some(channel);
        match &reply {
            Reply::Error(error)
                if STALE_TOKEN.contains(&error.as_str()) || DENIED.contains(&error.as_str()) =>
            {
                attempt.had_no_effect();
                self.login = Login::Due;
            }
            Reply::Error(error) if error == OVERLOADED => attempt.had_no_effect(),
            Reply::Error(_) | Reply::Message(_) => {}
        }
        Ok(reply)
    }

    const fn server(&self, attempt: &Attempt<'_>) -> Server {
        Server { node: attempt.node, port: self.settings.port.get() }
    }
}

impl Login {
    fn token(&self) -> Option<&str> {
        match self {
            Self::Token(token) => Some(token),
            Self::Due | Self::NotNeeded => None,
        }
    }
}

fn result<T>(request: &Request<T>, reply: Reply, server: Server) -> Result<T, Failure> {
    match reply {
        Reply::Message(bytes) => (request.read)(&bytes)
            .ok_or_else(|| Failure::Unavailable(format!("unexpected reply to {}", request.path))),
        Reply::Error(error) if DENIED.contains(&error.as_str()) => {
            Err(Failure::Rejected(format!("{server} rejects the `user` or the `password`: {error}")))
        }
        Reply::Error(error) if error.starts_with("unknown service") => {
            Err(Failure::Rejected(format!("{server} says: {error}")))
        }
        Reply::Error(error) => {
            Err(Failure::Unavailable(format!("etcd says: {}", error.trim_start_matches("etcdserver: "))))
        }
    }
}

/// The value after `operation`, unless it stays as it is.
fn updated(value: Value, operation: Operation<'_>) -> Result<Option<Value>, Failure> {
    Ok(Some(match (value, operation) {
        (Value::Null, Operation::Dequeue) => return Ok(None),
        (Value::Array(items), Operation::Dequeue) => return Ok(items.get(1..).map(Value::from)),
        (Value::Null, Operation::Append(item) | Operation::Add(item) | Operation::Enqueue(item)) => {
            json!([item])
        }
        (Value::Array(items), Operation::Append(item) | Operation::Add(item) | Operation::Enqueue(item)) => {
            items.into_iter().chain([item.clone()]).collect()
        }
        (Value::Null, Operation::Concatenate(end)) => end.into(),
        (Value::String(text), Operation::Concatenate(end)) => (text + end).into(),
        (Value::Null, Operation::Inc(delta)) => delta.into(),
        (value, Operation::Inc(delta)) => {
            value.as_i64().and_then(|sum| sum.checked_add(delta)).ok_or_else(|| unexpected(&value))?.into()
        }
        (value, _) => return Err(unexpected(&value)),
    }))
}

fn unexpected(value: &Value) -> Failure {
    Failure::unexpected(&format_args!("{value}"))
}
