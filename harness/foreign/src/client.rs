//! Clients that are programs: each reads requests from its standard input, one JSON line each, and answers with one JSON line on its
//! standard output.
//!
//! A request has `id`, `process`, `node`, `ip`, `object`, `f`, `key`, `value`, and `"alone": true` when the node must answer from its own
//! copy. An answer is `{"ok": value}`, `{"fail": "why"}` if the operation surely did not happen, or `{"info": "why"}` if that is unknown. A
//! program that dies, exceeds the timeout or answers anything else counts as `info`, so a client needs no error handling to be correct. A
//! program that has printed anything else is killed, because its next answer could belong to another request.
//!
//! Programs are reused, because starting one may take a second: `pool` holds them, `program` talks to one.
//!
//! Common protocols need no program: `builtin` has clients for them.
#![expect(clippy::disallowed_methods, reason = "clients are real processes, with time-outs")]

pub mod answer;
mod builtin;
mod entry_nodes;
mod hangs;
mod node_addresses;
mod pauses;
mod pool;
mod program;
mod sandbox;
mod slow_answers;
mod warm_up;

use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use contract::client::{is_node_failure, node_of};
use contract::{Client, Clients, ClientsConfig, Object, Pause};
use histories::history::PRECONDITION_FAILED;
use histories::{Function, Invocation, Outcome, Process};
use replication::NodeId;
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::answer::Reply;
use self::program::Program;
use self::warm_up::Warming;

pub(crate) use self::builtin::{BuiltinClients, Servers};
pub(crate) use self::entry_nodes::EntryNodes;
pub(crate) use self::pool::Pool;
pub use self::warm_up::{is_client_bug, reason};

/// Longest time until a program has read a request, its start included.
const READ_TIMEOUT: Duration = Duration::from_secs(31);

/// How long a client waits after all nodes have refused a connection.
const ALL_DOWN_PAUSE: Duration = Duration::from_millis(50);

/// Shortest time until a client reports that its program has a bug.
const MISTAKE_TIME_MIN: Duration = Duration::from_millis(100);

/// Opens clients that are programs.
#[derive(Debug, Clone)]
pub(crate) struct ExternalClients {
    pub(crate) config: ClientsConfig,
    pub(crate) nodes: EntryNodes,
    pub(crate) pool: Arc<Pool>,
}

struct ExternalClient {
    all: ExternalClients,
    purpose: Purpose,
    node: NodeId,
    program: Option<Program>,
    asked: u64,
    /// Nodes that refused a connection since the last answer.
    refusals: usize,
    /// The node that answered the last request.
    answered_by: Option<NodeId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// It belongs to this process of the history.
    Load(Process),
    WarmUp,
    /// Its node must answer from its own copy.
    Alone,
}

impl ExternalClients {
    fn client(&self, purpose: Purpose, node: NodeId) -> ExternalClient {
        ExternalClient {
            all: self.clone(),
            purpose,
            node,
            program: None,
            asked: 0,
            refusals: 0,
            answered_by: None,
        }
    }

    fn node_of(&self, process: Process) -> NodeId {
        node_of(&self.nodes.current(), self.config.concurrency, process)
    }

    /// The node with this name or address.
    fn node_called(&self, name: &str) -> Option<NodeId> {
        let mut nodes = self.pool.addresses.all().0.into_iter();
        let called = nodes.find(|(node, address)| node.as_str() == name || address.ip().to_string() == name);
        called.map(|(node, _)| node)
    }
}

/// The operation that reads this kind of object.
fn read_function(object: Object) -> Function {
    if object == Object::Text { Function::Get } else { Function::Read }
}

/// How long a transaction is to stay open by itself.
fn waits_in(invocation: &Invocation, object: Object) -> Duration {
    if object != Object::Database {
        return Duration::ZERO;
    }
    let waits = invocation.value.as_array().into_iter().flatten().filter(|access| access[0] == "wait");
    Duration::from_millis(waits.filter_map(|wait| wait[1].as_u64()).sum())
}

impl Clients for ExternalClients {
    fn open(&self, process: Process) -> Box<dyn Client> {
        Box::new(self.client(Purpose::Load(process), self.node_of(process)))
    }

    fn reads_with(&self) -> Function {
        read_function(self.config.object)
    }

    fn open_alone(&self, node: NodeId) -> Option<Box<dyn Client>> {
        self.pool
            .manifest
            .has_replicas()
            .then(|| Box::new(self.client(Purpose::Alone, node)) as Box<dyn Client>)
    }

    fn shares_programs(&self) -> bool {
        self.pool.manifest.has_replicas()
    }

    fn pause(&self, pause: Pause) {
        self.pool.pauses().set(pause);
    }

    fn set_address(&self, node: NodeId, address: IpAddr) {
        self.pool.set_address(node, address);
    }

    fn set_members(&self, members: &[NodeId]) {
        self.nodes.set_members(members);
    }

    fn verify_pause(&self) -> Result<(), String> {
        self.pool.pauses().verify()
    }

    fn warm_up<'a>(&'a self) -> Pin<Box<dyn Future<Output = Result<(), String>> + 'a>> {
        let processes = (0..self.config.concurrency).map(Process);
        let clients = processes.map(|process| self.client(Purpose::WarmUp, self.node_of(process)));
        let clients = clients.collect();
        let within = self.pool.manifest.starts_within.0;
        let offers = self.pool.manifest.offers.as_deref();
        if self.config.object == Object::Own {
            return Box::pin(async move {
                warm_up::await_starts(clients, within).await?;
                let open_client = || self.client(Purpose::WarmUp, self.node_of(Process(0)));
                warm_up::warm_up_mix(open_client, self.config.mixed_objects, offers, within).await
            });
        }
        Box::pin(warm_up::warm_up(clients, self.config.object, offers, within))
    }
}

impl Client for ExternalClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>> {
        Box::pin(self.ask(invocation))
    }

    fn answered_by(&self) -> Option<NodeId> {
        self.answered_by
    }
}

impl Warming for ExternalClient {
    fn node(&self) -> NodeId {
        self.node
    }

    fn leave_node(&mut self) {
        self.program.take().into_iter().for_each(|program| self.all.pool.put(program));
        self.node = self.all.nodes.after(self.node);
    }
}

impl ExternalClient {
    async fn ask(&mut self, invocation: &Invocation) -> Outcome {
        let begin = Instant::now();
        self.asked += 1;
        let node =
            if self.purpose == Purpose::Alone { self.node } else { self.all.nodes.unless_gone(self.node) };
        if node != self.node {
            self.node = node;
            self.program.take().into_iter().for_each(|program| self.all.pool.put(program));
        }
        self.program.take_if(|program| !self.all.pool.is_current(program));
        self.answered_by = None;
        let report = if matches!(self.purpose, Purpose::Load(_)) {
            self.all.pool.hangs().take_unreported()
        } else {
            None
        };
        if let Some(error) = report {
            return Outcome::Fail { error, saw: None };
        }
        match self.attempt(invocation).await {
            Ok(outcome) => outcome,
            Err(error) => {
                // A program that fails at once would be asked thousands of times.
                sleep_until(begin + MISTAKE_TIME_MIN).await;
                Outcome::Info { error }
            }
        }
    }

    /// Sends a request to a program. It is killed if it prints anything but an answer.
    async fn attempt(&mut self, invocation: &Invocation) -> Result<Outcome, String> {
        let mut program = self.ready_program()?;
        let is_new = !program.has_read;
        let asked = Instant::now();
        let is_read = timeout(READ_TIMEOUT, program.ask(self.question(invocation).as_bytes())).await;
        is_read.unwrap_or_else(|_| Err("the client does not read its standard input".to_owned()))?;
        let object = self.all.config.object_of(invocation);
        let Some(line) = self.await_answer(&mut program, waits_in(invocation, object)).await else {
            // An older program may hang for the same reason as the watched one.
            if is_new {
                self.all.pool.hangs().note_failure(self.node);
            }
            let may_be_watched =
                self.all.config.hung_after.is_some() && matches!(self.purpose, Purpose::Load(_));
            self.all.pool.await_late_answer(program, asked, may_be_watched.then_some(invocation));
            return Err("timeout".to_owned());
        };
        let Reply { outcome, node } =
            answer::read(&line?, self.asked, invocation, object).map_err(|error| error.to_string())?;
        self.note_outcome(invocation, &outcome);
        if matches!(outcome, Outcome::Ok(_)) && asked.elapsed() <= self.all.pool.manifest.timeout.0 {
            self.all.pool.slow_answers().note_timely_success(self.node);
        }
        self.answered_by = node.map_or(Some(self.node), |name| self.all.node_called(&name));
        if matches!(&outcome, Outcome::Fail { error, .. } if is_node_failure(error))
            && self.purpose != Purpose::Alone
        {
            self.all.pool.put(program);
            self.node = self.all.nodes.after(self.node);
            self.refusals += 1;
            if self.refusals.is_multiple_of(self.all.nodes.current().len()) {
                // Every node is down. A real client would not try thousands of times a second, either.
                sleep(ALL_DOWN_PAUSE).await;
            }
        } else {
            self.program = Some(program);
            self.refusals = 0;
        }
        Ok(outcome)
    }

    fn note_outcome(&self, invocation: &Invocation, outcome: &Outcome) {
        let Some(recovery) = self.all.config.hung_after else { return };
        let object = self.all.config.object_of(invocation);
        match outcome {
            Outcome::Ok(_) => self.all.pool.hangs().note_success(self.node, invocation, object, recovery),
            Outcome::Fail { error, .. } if error == PRECONDITION_FAILED => {}
            Outcome::Fail { .. } | Outcome::Info { .. } => self.all.pool.hangs().note_failure(self.node),
        }
    }

    /// One line of a program's standard input.
    fn question(&self, invocation @ Invocation { process, f, key, value }: &Invocation) -> String {
        let object = self.all.config.object_of(invocation);
        // An operation of a custom workload is called what the workload calls it.
        let (f, key) = if object == Object::Own { (&*key.0, "") } else { (f.name(), &*key.0) };
        let ip = self.all.pool.addresses.of(self.node);
        let mut request = json!({
            "id": self.asked, "process": process.0, "node": self.node, "ip": ip,
            "object": object.name(), "f": f, "key": key, "value": value,
        });
        if self.purpose == Purpose::Alone {
            request["alone"] = json!(true);
        }
        if let Some(isolation) = self.all.config.isolation {
            request["isolation"] = json!(isolation);
        }
        format!("{request}\n")
    }

    /// The program of this client, or another one if it has none, or has printed more than its answers.
    fn ready_program(&mut self) -> Result<Program, String> {
        let own = self.program.take().filter(|program| !program.has_extra_output());
        let program = own.map_or_else(|| self.all.pool.take(self.node), Ok);
        let program = program.map_err(|error| format!("the client cannot be started: {error}"))?;
        if let Purpose::Load(process) = self.purpose {
            self.all.pool.pauses().serving.insert(process, program.group);
        }
        Ok(program)
    }

    /// The next line of `program`, or none after the timeout. Time in which the program was stopped does not count.
    async fn await_answer(&self, program: &mut Program, waits: Duration) -> Option<Result<Vec<u8>, String>> {
        let pool = &self.all.pool;
        loop {
            let pauses = pool.pauses().ended;
            let limit = pool.slow_answers().timeout(self.node).unwrap_or(pool.manifest.timeout.0);
            match timeout(limit + waits, program.answer()).await {
                Ok(line) => return Some(line),
                Err(_) if pauses != pool.pauses().ended => {}
                Err(_) => return None,
            }
        }
    }
}

impl Drop for ExternalClient {
    fn drop(&mut self) {
        if let Purpose::Load(process) = self.purpose {
            self.all.pool.pauses().serving.remove(&process);
        }
        if let Some(program) = self.program.take() {
            self.all.pool.put(program);
        }
    }
}
