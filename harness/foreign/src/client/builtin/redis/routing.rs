//! Sends commands to the server that is responsible: the master that a sentinel or a replica names, or the owner of a slot in a cluster.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use super::resp::{self, Reply};
use crate::client::builtin::attempt::{Access, Attempt, Failure, Scope, excerpt};
use crate::client::builtin::connection::{Connection, Server};
use crate::client::builtin::{Servers, Shared};
use crate::manifest::{RedisSettings, SentinelSettings};

/// How long a client uses a master before it asks again which server that is.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

const REDIRECTS_MAX: usize = 5;

/// The errors with which Redis refuses a command without executing it, because it cannot serve now.
const NOT_EXECUTED: [&str; 10] = [
    "BUSY",
    "CLUSTERDOWN",
    "CROSSSLOT",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "NOREPLICAS",
    "OOM",
    "READONLY",
    "TRYAGAIN",
];

/// Those with which it refuses the client.
const DENIED: [&str; 4] = ["DENIED", "NOAUTH", "NOPERM", "WRONGPASS"];

pub(super) struct Router {
    settings: RedisSettings,
    connections: BTreeMap<Server, Connection>,
    master: Option<Master>,
}

#[derive(Clone, Copy)]
struct Master {
    server: Server,
    found: Instant,
}

/// Where a cluster sends a client.
struct Redirect {
    server: Server,
    /// Whether the slot is still being migrated there.
    needs_asking: bool,
}

impl Router {
    pub(super) const fn new(settings: RedisSettings) -> Self {
        Self { settings, connections: BTreeMap::new(), master: None }
    }

    /// Executes one command. The reply is not an error.
    pub(super) async fn call<S: AsRef<str>>(
        &mut self,
        words: &[S],
        access: Access,
        attempt: &mut Attempt<'_>,
    ) -> Result<Reply, Failure> {
        self.route(&[resp::command(words)], access, attempt).await
    }

    /// Executes `commands` atomically, and returns their replies.
    pub(super) async fn transact(
        &mut self,
        commands: &[String],
        attempt: &mut Attempt<'_>,
    ) -> Result<Reply, Failure> {
        let all = [&[resp::command(&["MULTI"])], commands, &[resp::command(&["EXEC"])]].concat();
        self.route(&all, Access::Writes, attempt).await
    }

    pub(super) fn disconnect(&mut self) {
        self.connections.clear();
        self.master = None;
    }

    /// Sends a command or a transaction, and follows redirects.
    async fn route(
        &mut self,
        commands: &[String],
        access: Access,
        attempt: &mut Attempt<'_>,
    ) -> Result<Reply, Failure> {
        let servers = &attempt.shared.servers;
        let mut next = Redirect { server: self.master(attempt).await?, needs_asking: false };
        for _ in 0..=REDIRECTS_MAX {
            let server = next.server;
            let connection = self.connect(server, servers).await?;
            if next.needs_asking {
                ask(connection, &["ASKING"]).await?;
            }
            let (last, first) = commands.split_last().expect("there is a command");
            // The commands of a transaction are only queued until the last one, which is not sent after an error.
            let mut reply = Reply::Null;
            for command in first {
                reply = exchange(connection, command).await?;
                if matches!(reply, Reply::Error(_)) {
                    break;
                }
            }
            if !matches!(reply, Reply::Error(_)) {
                attempt.sends(server, access);
                reply = exchange(connection, last).await?;
            }
            let Reply::Error(error) = reply else { return Ok(reply) };
            if !first.is_empty() {
                self.connections.remove(&server);
            }
            let code = code(&error);
            if NOT_EXECUTED.contains(&code)
                || DENIED.contains(&code)
                || ["MOVED", "ASK", "EXECABORT"].contains(&code)
            {
                attempt.had_no_effect();
            }
            next = match code {
                "MOVED" | "ASK" if attempt.scope == Scope::Cluster => redirect(&error, server, servers)?,
                _ => return Err(failure(&error, server)),
            };
        }
        Err(Failure::Unavailable(format!("more than {REDIRECTS_MAX} redirects")))
    }

    /// The server that gets a command first.
    async fn master(&mut self, attempt: &Attempt<'_>) -> Result<Server, Failure> {
        let own = Server { node: attempt.node, port: self.settings.port.get() };
        if attempt.scope == Scope::Node {
            return Ok(own);
        }
        if let Some(master) = self.master.filter(|master| master.found.elapsed() < LOOKUP_INTERVAL)
            && self.connections.get(&master.server).is_some_and(Connection::is_idle)
        {
            return Ok(master.server);
        }
        let mut server = match self.settings.sentinel.clone() {
            Some(sentinel) => self.ask_sentinel(&sentinel, attempt).await?,
            None => own,
        };
        // A replica would serve stale reads.
        for _ in 0..=REDIRECTS_MAX {
            let Some(master) = self.master_of(server, attempt.shared).await? else {
                self.master = Some(Master { server, found: Instant::now() });
                return Ok(server);
            };
            if self.settings.sentinel.is_some() {
                return Err(Failure::Unavailable("the sentinel names a replica as the master".to_owned()));
            }
            server = master;
        }
        Err(Failure::Unavailable("no server is a master".to_owned()))
    }

    /// The server of which `server` is a replica, if it is one.
    async fn master_of(&mut self, server: Server, shared: &Shared) -> Result<Option<Server>, Failure> {
        let Some(reply) = self.ask_role(server, shared).await? else { return Ok(None) };
        match &reply {
            Reply::Array(role) => match role.as_slice() {
                [Reply::Text(role), host, port, ..] if role == "slave" => {
                    named(host, port, &shared.servers).map(Some)
                }
                [Reply::Text(role), ..] if role == "sentinel" => Err(Failure::Rejected(format!(
                    "{server} is a sentinel, which needs sentinel = {{ port = {} }}",
                    server.port
                ))),
                _ => Ok(None),
            },
            // A proxy may not know the command, and a user may not be allowed to use it. A proxy's errors have no fixed prefix.
            Reply::Error(error)
                if !DENIED.contains(&code(error)) && !NOT_EXECUTED.contains(&code(error))
                    || code(error) == "NOPERM" =>
            {
                Ok(None)
            }
            Reply::Error(error) => Err(failure(error, server)),
            Reply::Null | Reply::Integer(_) | Reply::Text(_) => Err(Failure::unexpected(&reply)),
        }
    }

    /// `None` for a proxy that closes the connection on a command that it does not know. A fault closes connections
    /// too, but by then a server has answered the command in the warm-up.
    async fn ask_role(&mut self, server: Server, shared: &Shared) -> Result<Option<Reply>, Failure> {
        for _ in 0..2 {
            match exchange(self.connect(server, &shared.servers).await?, &resp::command(&["ROLE"])).await {
                Ok(reply) => {
                    shared.knows_role.store(true, Ordering::Relaxed);
                    return Ok(Some(reply));
                }
                Err(Failure::Unavailable(_)) => drop(self.connections.remove(&server)),
                Err(failure) => return Err(failure),
            }
        }
        if shared.knows_role.load(Ordering::Relaxed) {
            return Err(Failure::Unavailable(format!("{server} did not say whether it is a master")));
        }
        Ok(None)
    }

    async fn ask_sentinel(
        &mut self,
        sentinel: &SentinelSettings,
        attempt: &Attempt<'_>,
    ) -> Result<Server, Failure> {
        let servers = &attempt.shared.servers;
        let server = Server { node: attempt.node, port: sentinel.port.get() };
        let connection =
            self.log_in(server, [sentinel.user.clone(), sentinel.password.clone()], servers).await?;
        let name = match &sentinel.master {
            Some(name) => name.clone(),
            None => only_master(&ask(connection, &["SENTINEL", "MASTERS"]).await?, server)?,
        };
        let reply = ask(connection, &["SENTINEL", "GET-MASTER-ADDR-BY-NAME", &name]).await?;
        match reply.items() {
            Some([host, port]) => named(host, port, servers),
            _ => Err(Failure::Rejected(format!(
                "the sentinel {server} monitors no `master` called {:?}",
                excerpt(&name)
            ))),
        }
    }

    async fn connect(&mut self, server: Server, servers: &Servers) -> Result<&mut Connection, Failure> {
        self.log_in(server, [self.settings.user.clone(), self.settings.password.clone()], servers).await
    }

    /// An idle connection to `server`. `credentials` are the arguments of `AUTH`.
    async fn log_in(
        &mut self,
        server: Server,
        credentials: [Option<String>; 2],
        servers: &Servers,
    ) -> Result<&mut Connection, Failure> {
        if !self.connections.get(&server).is_some_and(Connection::is_idle) {
            let mut connection = Connection::open(server, servers).await?;
            let words: Vec<String> =
                ["AUTH".to_owned()].into_iter().chain(credentials.into_iter().flatten()).collect();
            if 1 < words.len()
                && let Reply::Error(error) = exchange(&mut connection, &resp::command(&words)).await?
            {
                return Err(denial(&error, server));
            }
            self.connections.insert(server, connection);
        }
        Ok(self.connections.get_mut(&server).expect("it was there, or has been inserted"))
    }
}

async fn exchange(connection: &mut Connection, command: &str) -> Result<Reply, Failure> {
    connection.send(command.as_bytes()).await?;
    connection.receive(resp::parse).await
}

/// Executes a command that changes no data. The reply is not an error.
async fn ask(connection: &mut Connection, words: &[&str]) -> Result<Reply, Failure> {
    match exchange(connection, &resp::command(words)).await? {
        Reply::Error(error) => Err(failure(&error, connection.server)),
        reply => Ok(reply),
    }
}

/// The name of the master in a reply to `SENTINEL MASTERS`.
fn only_master(reply: &Reply, sentinel: Server) -> Result<String, Failure> {
    let Some([master]) = reply.items() else {
        return Err(Failure::Rejected(format!(
            "the sentinel {sentinel} does not monitor exactly one `master`"
        )));
    };
    let mut fields = master.items().unwrap_or_default().chunks_exact(2);
    let name = fields.find(|field| field[0].text() == Some("name")).and_then(|field| field[1].text());
    name.map(str::to_owned).ok_or_else(|| Failure::unexpected(reply))
}

fn named(host: &Reply, port: &Reply, servers: &Servers) -> Result<Server, Failure> {
    let number = match port {
        Reply::Integer(number) => u16::try_from(*number).ok(),
        other => other.text().and_then(|text| text.parse().ok()),
    };
    let (host, port) = host.text().zip(number).ok_or_else(|| Failure::unexpected(&[host, port]))?;
    Ok(Server { node: servers.called(host)?, port })
}

/// Parses `MOVED SLOT HOST:PORT` or `ASK SLOT HOST:PORT`. Without a host, it means another port of `from`.
fn redirect(error: &str, from: Server, servers: &Servers) -> Result<Redirect, Failure> {
    let address = error.split(' ').nth(2).and_then(|address| address.rsplit_once(':'));
    let address = address.and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = address.ok_or_else(|| Failure::unexpected(&error))?;
    let node = if host.is_empty() { from.node } else { servers.called(host)? };
    Ok(Redirect { server: Server { node, port }, needs_asking: code(error) == "ASK" })
}

fn code(error: &str) -> &str {
    error.split(' ').next().unwrap_or_default()
}

fn failure(error: &str, server: Server) -> Failure {
    if DENIED.contains(&code(error)) {
        denial(error, server)
    } else if error.trim_start_matches("ERR ").to_lowercase().starts_with("unknown command") {
        Failure::Rejected(format!("{server} says: {}", excerpt(error)))
    } else {
        Failure::Unavailable(format!("Redis says: {}", excerpt(error)))
    }
}

fn denial(error: &str, server: Server) -> Failure {
    Failure::Rejected(format!("{server} rejects the `user` or the `password`: {}", excerpt(error)))
}
