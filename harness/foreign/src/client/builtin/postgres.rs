//! The protocol of PostgreSQL. Each object is a row of the table `tribunal`, with a JSON value.

mod backend;
pub(super) mod message;
mod primary;

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use self::backend::{Backend, Completed};
use super::attempt::{Access, Attempt, Failure, Scope, excerpt};
use super::operation::{Operation, stored, text};
use crate::manifest::PostgresSettings;

const READ: &str = "select value from tribunal where key = $1";
const WRITE: &str =
    "insert into tribunal values ($1, $2::jsonb) on conflict (key) do update set value = excluded.value";
const CREATE: &str = "insert into tribunal values ($1, $2::jsonb) on conflict (key) do nothing";
const CAS: &str = "update tribunal set value = $3::jsonb where key = $1 and value = $2::jsonb";
const APPEND: &str = "insert into tribunal values ($1, jsonb_build_array($2::jsonb)) \
    on conflict (key) do update set value = tribunal.value || excluded.value";
const CONCATENATE: &str = "insert into tribunal values ($1, $2::jsonb) \
    on conflict (key) do update set value = to_jsonb((tribunal.value #>> '{}') || (excluded.value #>> '{}'))";
const INC: &str = "insert into tribunal values ($1, $2::jsonb) \
    on conflict (key) do update set value = to_jsonb(tribunal.value::text::bigint + excluded.value::text::bigint)";

/// The SQLSTATEs of a serialization failure and a deadlock. The rest of their class includes an unknown outcome.
const CONFLICTS: [&str; 2] = ["40001", "40P01"];

/// Those of a write on a standby, and of missing privileges.
const NOT_EXECUTED: [&str; 2] = ["25006", "42501"];

pub(super) struct Postgres {
    settings: PostgresSettings,
    /// The connection that gets the operations.
    serving: Option<Backend>,
    /// The connection to the manifest's `standby`, as long as it is one.
    standby: Option<Backend>,
}

/// A statement with its parameters.
struct Statement {
    sql: &'static str,
    parameters: Vec<String>,
}

impl Postgres {
    pub(super) const fn new(settings: PostgresSettings) -> Self {
        Self { settings, serving: None, standby: None }
    }

    pub(super) async fn perform(
        &mut self,
        operation: Operation<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        if let Operation::Txn(steps) = operation {
            return transact(self.connect(attempt).await?, steps, attempt).await;
        }
        let statement = statement(operation, attempt.key()).ok_or(Failure::NotOffered)?;
        let access = if operation == Operation::Read { Access::Reads } else { Access::Writes };
        let Completed { value, tag } =
            execute(self.connect(attempt).await?, &statement, access, attempt).await?;
        match (operation, tag.as_str()) {
            (Operation::Read, _) => Ok(value.as_deref().map_or(Value::Null, stored)),
            (_, "INSERT 0 1" | "UPDATE 1") => Ok(Value::Null),
            (Operation::Cas { .. }, "INSERT 0 0" | "UPDATE 0") => Err(Failure::Precondition { saw: None }),
            _ => Err(Failure::unexpected(&tag)),
        }
    }

    pub(super) fn disconnect(&mut self) {
        self.serving = None;
        self.standby = None;
    }

    /// An idle connection to the server that is to get the next operation.
    async fn connect(&mut self, attempt: &Attempt<'_>) -> Result<&mut Backend, Failure> {
        self.serving.take_if(|backend| !backend.connection.is_idle());
        let backend = if attempt.scope == Scope::Node {
            match self.serving.take() {
                Some(backend) => backend,
                None => Backend::open(attempt.node, &self.settings, attempt.shared).await?,
            }
        } else {
            match (self.promoted_standby(attempt).await?, self.serving.take()) {
                (None, Some(backend)) => backend,
                (promoted, _) => {
                    let mut backend = match promoted {
                        Some(backend) => backend,
                        None => primary::find(&self.settings, attempt).await?,
                    };
                    primary::prepare(&mut backend).await?;
                    backend
                }
            }
        };
        Ok(self.serving.insert(backend))
    }

    /// A connection to the manifest's `standby`, if that has been promoted and does not get the operations yet.
    async fn promoted_standby(&mut self, attempt: &Attempt<'_>) -> Result<Option<Backend>, Failure> {
        let Some(node) = self.settings.standby else { return Ok(None) };
        if !attempt.shared.servers.addresses.all().0.contains_key(&node) {
            return Err(Failure::Rejected(format!("the `standby` {node} is not a node of this run")));
        }
        if self.serving.as_ref().is_some_and(|backend| backend.connection.server.node == node) {
            return Ok(None);
        }
        let mut backend = match self.standby.take().filter(|backend| backend.connection.is_idle()) {
            Some(backend) => backend,
            None => Backend::open(node, &self.settings, attempt.shared).await?,
        };
        if primary::is_primary(&mut backend).await? {
            return Ok(Some(backend));
        }
        self.standby = Some(backend);
        Ok(None)
    }
}

/// Executes all `steps` in one transaction. Nothing takes effect before the commit.
async fn transact(
    backend: &mut Backend,
    steps: &[Value],
    attempt: &mut Attempt<'_>,
) -> Result<Value, Failure> {
    backend.execute(begin(attempt.shared.config.isolation)).await?;
    let results = match execute_steps(backend, steps, attempt).await {
        Err(failure @ (Failure::Aborted(_) | Failure::NotOffered)) => {
            backend.execute("rollback").await?;
            return Err(failure);
        }
        results => results?,
    };
    let commit = Statement { sql: "commit", parameters: Vec::new() };
    match execute(backend, &commit, Access::Writes, attempt).await?.tag.as_str() {
        "COMMIT" => Ok(results),
        "ROLLBACK" => Err(Failure::Aborted("the transaction was rolled back".to_owned())),
        other => Err(Failure::unexpected(&other)),
    }
}

async fn execute_steps(
    backend: &mut Backend,
    steps: &[Value],
    attempt: &mut Attempt<'_>,
) -> Result<Value, Failure> {
    let mut results = Vec::new();
    for step in steps {
        let operation = match step[0].as_str() {
            Some("r") => Operation::Read,
            Some("w") => Operation::Write(&step[2]),
            Some("append") => Operation::Append(&step[2]),
            Some("wait") => {
                sleep(Duration::from_millis(step[1].as_u64().unwrap_or(0))).await;
                continue;
            }
            _ => Operation::Unknown,
        };
        let statement = statement(operation, &text(&step[1])).ok_or(Failure::NotOffered)?;
        let Completed { value, .. } = execute(backend, &statement, Access::Reads, attempt).await?;
        let read = || json!(["r", step[1], value.as_deref().map(stored)]);
        results.push(if operation == Operation::Read { read() } else { step.clone() });
    }
    Ok(results.into())
}

async fn execute(
    backend: &mut Backend,
    Statement { sql, parameters }: &Statement,
    access: Access,
    attempt: &mut Attempt<'_>,
) -> Result<Completed, Failure> {
    let parameters: Vec<&str> = parameters.iter().map(String::as_str).collect();
    attempt.sends(backend.connection.server, access);
    backend.try_execute(sql, &parameters).await?.map_err(|error| {
        if CONFLICTS.contains(&error.code.as_str()) {
            return Failure::Aborted(excerpt(&error.message));
        }
        if NOT_EXECUTED.contains(&error.code.as_str()) {
            attempt.had_no_effect();
        }
        backend.failure(&error)
    })
}

fn statement(operation: Operation<'_>, key: &str) -> Option<Statement> {
    let with = |sql, values: &[&Value]| {
        let parameters = [key.to_owned()].into_iter().chain(values.iter().map(ToString::to_string));
        Some(Statement { sql, parameters: parameters.collect() })
    };
    match operation {
        Operation::Read => with(READ, &[]),
        Operation::Write(value) => with(WRITE, &[value]),
        Operation::Cas { old: Value::Null, new } => with(CREATE, &[new]),
        Operation::Cas { old, new } => with(CAS, &[old, new]),
        Operation::Append(item) | Operation::Add(item) => with(APPEND, &[item]),
        Operation::Concatenate(end) => with(CONCATENATE, &[&end.into()]),
        Operation::Inc(delta) => with(INC, &[&delta.into()]),
        Operation::Connect
        | Operation::Enqueue(_)
        | Operation::Dequeue
        | Operation::Acquire { .. }
        | Operation::Release { .. }
        | Operation::Txn(_)
        | Operation::Custom { .. }
        | Operation::Unknown => None,
    }
}

/// The statement that begins a transaction. PostgreSQL's repeatable read is snapshot isolation, which is weaker than Adya's.
fn begin(isolation: Option<&str>) -> &'static str {
    match isolation {
        Some("read-uncommitted" | "read-committed") => "begin isolation level read committed",
        Some("read-atomic" | "snapshot-isolation" | "repeatable-read") => {
            "begin isolation level repeatable read"
        }
        _ => "begin isolation level serializable",
    }
}
