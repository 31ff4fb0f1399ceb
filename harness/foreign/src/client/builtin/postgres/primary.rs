//! Finds the server that accepts writes, and prepares a connection to it.

use std::sync::Arc;

use replication::NodeId;
use tokio::task::JoinSet;

use super::backend::Backend;
use crate::client::builtin::Shared;
use crate::client::builtin::attempt::{Attempt, Failure};
use crate::manifest::PostgresSettings;

const UNDEFINED_TABLE: &str = "42P01";

/// A connection to the client's node if that is a primary, and otherwise to the first other node that says that it is one.
pub(super) async fn find(settings: &PostgresSettings, attempt: &Attempt<'_>) -> Result<Backend, Failure> {
    if let Some(backend) = if_primary(attempt.node, settings, attempt.shared).await? {
        return Ok(backend);
    }
    // They are asked at the same time, because one that is down may never answer.
    let mut others = JoinSet::new();
    for node in attempt.shared.servers.nodes.current().into_iter().filter(|node| *node != attempt.node) {
        let settings = settings.clone();
        let shared = Arc::clone(attempt.shared);
        others.spawn_local(async move { if_primary(node, &settings, &shared).await });
    }
    let mut failure = Failure::Unavailable("no node is a primary".to_owned());
    while let Some(result) = others.join_next().await {
        match result.expect("the task is not aborted, and does not panic") {
            Ok(Some(backend)) => return Ok(backend),
            Err(rejection @ Failure::Rejected(_)) => failure = rejection,
            Ok(None) | Err(_) => {}
        }
    }
    Err(failure)
}

pub(super) async fn is_primary(backend: &mut Backend) -> Result<bool, Failure> {
    Ok(backend.execute("select pg_is_in_recovery()").await?.value.as_deref() == Some(b"f"))
}

/// Creates the table if it is missing.
pub(super) async fn prepare(backend: &mut Backend) -> Result<(), Failure> {
    // By default a deadlock lasts for a second, and two in a row would look like a downtime. Only a superuser may change that.
    let _denied = backend.try_execute("set deadlock_timeout = '50ms'", &[]).await?;
    match backend.try_execute("select 1 from tribunal limit 0", &[]).await? {
        Ok(_) => Ok(()),
        Err(error) if error.code == UNDEFINED_TABLE => backend
            .execute("create table if not exists tribunal (key text primary key, value jsonb)")
            .await
            .map(drop),
        Err(error) => Err(backend.failure(&error)),
    }
}

async fn if_primary(
    node: NodeId,
    settings: &PostgresSettings,
    shared: &Shared,
) -> Result<Option<Backend>, Failure> {
    let mut backend = Backend::open(node, settings, shared).await?;
    Ok(is_primary(&mut backend).await?.then_some(backend))
}
