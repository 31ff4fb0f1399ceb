//! Clients for common protocols that are part of this program. They start no process, and read no file.
//!
//! The module of a protocol performs an [`Operation`], and tells its [`Attempt`] when it sends a request that may take effect. Only that
//! decides whether an error is `fail` or `info`, so a timeout can cancel the protocol's code anywhere. After an error all connections are
//! closed, so that no late reply is taken for the next one. No request that may have taken effect is sent again.
//!
//! Left out: TLS, and addresses outside the run, even if a server redirects to them.

mod attempt;
mod connection;
mod etcd;
mod http;
mod http_connection;
mod operation;
mod postgres;
mod redis;
#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use contract::client::{NODE_UNAVAILABLE, NOT_OFFERED, REFUSED, node_of};
use contract::{Client, Clients, ClientsConfig, Object, Pause};
use histories::history::PRECONDITION_FAILED;
use histories::{Function, Invocation, Outcome, Process, plain};
use nemesis_policy::Layout;
use replication::NodeId;
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::attempt::{Attempt, Failure, Scope};
use self::etcd::Etcd;
use self::http::Http;
use self::operation::Operation;
use self::postgres::Postgres;
use self::redis::Redis;
use super::node_addresses::NodeAddresses;
use super::warm_up::{self, CHECK_SETTINGS, RETRY_INTERVAL, Warming};
use super::{ALL_DOWN_PAUSE, EntryNodes, MISTAKE_TIME_MIN, answer, read_function, waits_in};
use crate::manifest::Builtin;
use crate::{Manifest, lock, reply};

/// How long servers may reject the settings before that counts as a mistake in the manifest. They may still be creating their users.
const REJECTION_TIME_MAX: Duration = Duration::from_secs(5);

/// Opens built-in clients.
#[derive(Debug, Clone)]
pub(crate) struct BuiltinClients {
    shared: Arc<Shared>,
}

/// The nodes that clients may talk to.
#[derive(Debug)]
pub(crate) struct Servers {
    /// Those to which clients connect first.
    pub(crate) nodes: EntryNodes,
    pub(crate) addresses: NodeAddresses,
    /// Has the names by which a server may redirect to a node.
    pub(crate) layout: Layout,
}

/// What all clients of a run have in common.
#[derive(Debug)]
struct Shared {
    settings: Builtin,
    servers: Servers,
    config: ClientsConfig,
    offers: Option<Vec<Function>>,
    has_replicas: bool,
    timeout: Duration,
    starts_within: Duration,
    progress: Mutex<Progress>,
    /// Whether a server has answered the Redis command `ROLE`. Then the servers are no proxies that lack the command.
    knows_role: AtomicBool,
}

#[derive(Debug, Default)]
struct Progress {
    /// Whether any operation has succeeded. Until then, errors point to the settings.
    has_succeeded: bool,
    first_rejection: Option<Instant>,
    /// Number of times that clients were paused or resumed.
    pauses: u64,
    operations: u64,
}

struct BuiltinClient {
    shared: Arc<Shared>,
    session: Session,
    scope: Scope,
    node: NodeId,
    /// Nodes that were unavailable since the last answer.
    moves: usize,
    answered_by: Option<NodeId>,
}

/// The connections and the state of one client.
enum Session {
    Etcd(Box<Etcd>),
    Redis(Redis),
    Postgres(Postgres),
    Http(Http),
}

impl BuiltinClients {
    pub(crate) fn new(
        manifest: &Manifest,
        settings: Builtin,
        servers: Servers,
        config: ClientsConfig,
    ) -> Self {
        let shared = Shared {
            settings,
            servers,
            config,
            offers: manifest.offered(),
            has_replicas: manifest.has_replicas(),
            timeout: manifest.timeout.0,
            starts_within: manifest.starts_within.0,
            progress: Mutex::default(),
            knows_role: AtomicBool::new(false),
        };
        Self { shared: Arc::new(shared) }
    }

    fn client(&self, node: NodeId, scope: Scope) -> BuiltinClient {
        let session = match &self.shared.settings {
            Builtin::Etcd(settings) => Session::Etcd(Box::new(Etcd::new(settings.clone()))),
            Builtin::Redis(settings) => Session::Redis(Redis::new(settings.clone())),
            Builtin::Postgres(settings) => Session::Postgres(Postgres::new(settings.clone())),
            Builtin::Http(settings) => Session::Http(Http::new(settings.clone())),
        };
        BuiltinClient { shared: Arc::clone(&self.shared), session, scope, node, moves: 0, answered_by: None }
    }

    fn client_of(&self, process: Process) -> BuiltinClient {
        let Shared { servers, config, .. } = &*self.shared;
        self.client(node_of(&servers.nodes.current(), config.concurrency, process), Scope::Cluster)
    }
}

impl Servers {
    fn address(&self, node: NodeId, port: u16) -> SocketAddr {
        SocketAddr::new(self.addresses.of(node), port)
    }

    /// The node with this name or address, which a server has named.
    fn called(&self, host: &str) -> Result<NodeId, Failure> {
        let ip: Option<IpAddr> = host.parse().ok();
        let has_name =
            |node: NodeId| self.layout.names(node).iter().any(|name| name.eq_ignore_ascii_case(host));
        let found = self
            .addresses
            .all()
            .0
            .into_iter()
            .find(|(node, address)| Some(address.ip()) == ip || has_name(*node));
        let host_of = |node: NodeId| if ip.is_some() { node } else { self.nodes.host_of(node) };
        found.map(|(node, _)| host_of(node)).ok_or_else(|| {
            Failure::Unavailable(format!(
                "the server redirects to {:?}, which is not a node",
                attempt::excerpt(host)
            ))
        })
    }
}

impl Clients for BuiltinClients {
    fn open(&self, process: Process) -> Box<dyn Client> {
        Box::new(self.client_of(process))
    }

    fn reads_with(&self) -> Function {
        read_function(self.shared.config.object)
    }

    fn open_alone(&self, node: NodeId) -> Option<Box<dyn Client>> {
        self.shared.has_replicas.then(|| Box::new(self.client(node, Scope::Node)) as Box<dyn Client>)
    }

    fn pause(&self, _: Pause) {
        lock(&self.shared.progress).pauses += 1;
    }

    fn set_address(&self, node: NodeId, address: IpAddr) {
        self.shared.servers.addresses.set(node, address);
    }

    fn set_members(&self, members: &[NodeId]) {
        self.shared.servers.nodes.set_members(members);
    }

    fn warm_up<'a>(&'a self) -> Pin<Box<dyn Future<Output = Result<(), String>> + 'a>> {
        let Shared { config, offers, starts_within, .. } = &*self.shared;
        if config.object == Object::Own {
            return Box::pin(async move {
                let open_client = || self.client_of(Process(0));
                open_client().await_connection().await?;
                warm_up::warm_up_mix(open_client, config.mixed_objects, offers.as_deref(), *starts_within)
                    .await
            });
        }
        let clients = (0..config.concurrency).map(|number| self.client_of(Process(number))).collect();
        Box::pin(warm_up::warm_up(clients, config.object, offers.as_deref(), *starts_within))
    }
}

impl Client for BuiltinClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>> {
        Box::pin(async move {
            let object = self.shared.config.object_of(invocation);
            match self.perform(Operation::of(invocation, object), invocation).await {
                Ok(value) => answer::success(value, invocation, object),
                Err(outcome) => outcome,
            }
        })
    }

    fn idle<'a>(&'a mut self) -> Pin<Box<dyn Future<Output = Infallible> + 'a>> {
        match &mut self.session {
            Session::Etcd(etcd) => Box::pin(etcd.keep_leases_alive(&self.shared, self.node)),
            Session::Redis(_) | Session::Postgres(_) | Session::Http(_) => Box::pin(std::future::pending()),
        }
    }

    fn answered_by(&self) -> Option<NodeId> {
        self.answered_by
    }
}

impl Warming for BuiltinClient {
    fn node(&self) -> NodeId {
        self.node
    }

    fn leave_node(&mut self) {
        self.session.disconnect();
        self.node = self.shared.servers.nodes.after(self.node);
    }
}

impl BuiltinClient {
    /// The warm-up of a custom workload, whose operations only the workload knows.
    async fn await_connection(mut self) -> Result<(), String> {
        let give_up = Instant::now() + self.shared.starts_within;
        let nothing =
            Invocation { process: Process(0), f: Function::Read, key: "".into(), value: Value::Null };
        while let Err(Outcome::Fail { error, .. } | Outcome::Info { error }) =
            self.perform(Operation::Connect, &nothing).await
        {
            let is_mix = self.shared.config.mixed_objects.iter().next().is_some();
            if error == NOT_OFFERED && is_mix {
                // The client of PostgreSQL has no custom operations, but those of a mix are built in, and are tried next.
                return Ok(());
            }
            if error == NOT_OFFERED {
                let protocol = self.shared.settings.protocol();
                return Err(format!(
                    "the built-in client for {protocol} does not know this workload's operations"
                ));
            }
            if give_up < Instant::now() || warm_up::is_client_bug(&error) {
                return Err(format!("warm-up: {}", plain(warm_up::reason(&error))));
            }
            sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    }

    /// The result of `operation`, or its outcome if it did not succeed.
    async fn perform(&mut self, operation: Operation<'_>, invocation: &Invocation) -> Result<Value, Outcome> {
        let begin = Instant::now();
        let shared = Arc::clone(&self.shared);
        let number = {
            let mut progress = lock(&shared.progress);
            progress.operations += 1;
            progress.operations
        };
        let node = if self.scope == Scope::Cluster {
            shared.servers.nodes.unless_gone(self.node)
        } else {
            self.node
        };
        if node != self.node {
            self.node = node;
            self.session.disconnect();
        }
        let mut attempt = Attempt::new(&shared, invocation, number, self.node, self.scope);
        let limit = shared.timeout + waits_in(invocation, attempt.object());
        let result = shared.within(limit, self.session.perform(operation, &mut attempt)).await;
        self.answered_by = attempt.answered_by;
        let fail = |error: &str, saw| Err(Outcome::Fail { error: error.to_owned(), saw });
        let error = match result {
            Ok(value) => {
                lock(&shared.progress).has_succeeded = true;
                self.moves = 0;
                return Ok(value);
            }
            Err(Failure::NotOffered) => return fail(NOT_OFFERED, None),
            Err(Failure::Precondition { saw }) => return fail(PRECONDITION_FAILED, saw.map(reply::integer)),
            Err(Failure::Aborted(reason)) => return fail(&format!("aborted: {reason}"), None),
            Err(Failure::Refused(_)) if lock(&shared.progress).has_succeeded => REFUSED.to_owned(),
            Err(Failure::Refused(server)) => shared.with_hint(format!("{server} refuses connections")),
            Err(Failure::Unavailable(reason)) => shared.with_hint(reason),
            Err(Failure::Rejected(reason)) => shared.rejection(reason),
        };
        self.session.disconnect();
        self.answered_by = None;
        if attempt.may_have_effect() {
            // A server that fails at once would be asked thousands of times a second.
            sleep_until(begin + MISTAKE_TIME_MIN).await;
            return Err(Outcome::Info { error });
        }
        self.move_on().await;
        if error == REFUSED { fail(REFUSED, None) } else { fail(&format!("{NODE_UNAVAILABLE}{error}"), None) }
    }

    /// Turns to the next node.
    async fn move_on(&mut self) {
        let nodes = &self.shared.servers.nodes;
        if self.scope == Scope::Cluster {
            self.node = nodes.after(self.node);
            self.moves += 1;
            if self.moves.is_multiple_of(nodes.current().len()) {
                sleep(ALL_DOWN_PAUSE).await;
            }
        }
    }
}

impl Shared {
    /// The result of `work`, or a timeout after `limit`. The limit begins again if clients were paused meanwhile.
    async fn within<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let mut work = pin!(work);
        loop {
            let pauses = lock(&self.progress).pauses;
            match timeout(limit, &mut work).await {
                Ok(result) => return result,
                Err(_) if pauses != lock(&self.progress).pauses => {}
                Err(_) => return Err(Failure::Unavailable("timeout".to_owned())),
            }
        }
    }

    /// `reason`, and where to look if no server has ever answered.
    fn with_hint(&self, reason: String) -> String {
        if lock(&self.progress).has_succeeded {
            return reason;
        }
        let protocol = self.settings.protocol();
        let port = self.settings.port();
        format!("{reason}; the client expects the protocol {protocol} on port {port}, at the node's address")
    }

    /// The error for a server's rejection of the settings. It ends the warm-up if rejections have lasted for a while.
    fn rejection(&self, reason: String) -> String {
        let first = *lock(&self.progress).first_rejection.get_or_insert_with(Instant::now);
        if first.elapsed() < REJECTION_TIME_MAX { reason } else { reason + CHECK_SETTINGS }
    }
}

impl Session {
    async fn perform(
        &mut self,
        operation: Operation<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        match self {
            Self::Etcd(etcd) => etcd.perform(operation, attempt).await,
            Self::Redis(redis) => redis.perform(operation, attempt).await,
            Self::Postgres(postgres) => postgres.perform(operation, attempt).await,
            Self::Http(http) => http.perform(operation, attempt).await,
        }
    }

    fn disconnect(&mut self) {
        match self {
            Self::Etcd(etcd) => etcd.disconnect(),
            Self::Redis(redis) => redis.disconnect(),
            Self::Postgres(postgres) => postgres.disconnect(),
            Self::Http(http) => http.disconnect(),
        }
    }
}
