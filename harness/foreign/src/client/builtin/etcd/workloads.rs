//! The operations of the workloads `watch` and `lease`.

use serde_json::Value;

use super::api::{self, Consistency};
use super::watch::Watch;
use super::{Etcd, Login};
use crate::client::builtin::attempt::{Access, Attempt, Failure};
use crate::client::builtin::operation::text;

/// Values are padded to this size, so that a watcher that is slow for some hundred changes fills the buffers of the server.
const VALUE_BYTES: usize = 1_000;

impl Etcd {
    pub(super) async fn perform_custom(
        &mut self,
        name: &str,
        value: &Value,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        match (name, value["key"].as_str()) {
            ("put", Some(key)) => {
                let padded = format!("{:VALUE_BYTES$}", value["value"].to_string());
                self.call(&api::put_text(key, &padded), Access::Writes, attempt).await.map(Value::from)
            }
            ("delete", Some(key)) => {
                let revision = self.call(&api::delete(key), Access::Writes, attempt).await?;
                revision.map(Value::from).ok_or(Failure::Precondition { saw: None })
            }
            ("watch", None) => {
                let start = value["prefix"].as_str().zip(value["from"].as_i64());
                let (prefix, from) = start.ok_or(Failure::NotOffered)?;
                self.open_watch(prefix, from, attempt).await.map(|()| Value::Null)
            }
            ("poll", None) if value.is_null() || value["progress"] == true => {
                let watch =
                    self.watch.as_mut().ok_or_else(|| Failure::Aborted("no watch is open".to_owned()))?;
                attempt.sends(watch.server(), Access::Reads);
                if !value.is_null() {
                    watch.ask_for_progress()?;
                }
                watch.poll().await
            }
            ("grant", Some(key)) => {
                let ttl = value["ttl"].as_u64().ok_or(Failure::NotOffered)?;
                let id = self.call(&api::grant_lease(ttl), Access::Reads, attempt).await?;
                self.call(&api::attach(key, id), Access::Writes, attempt).await?;
                // Not every reader of JSON keeps 64 bits of a number.
                Ok(id.to_string().into())
            }
            ("renew", Some(_)) => {
                let id = text(&value["lease"]).parse().map_err(|_| Failure::NotOffered)?;
                self.call(&api::renew_lease(id), Access::Writes, attempt).await.map(Value::from)
            }
            ("exists", Some(key)) => {
                let request = api::range(key, Consistency::Linearizable);
                self.call(&request, Access::Reads, attempt).await.map(|entry| (entry.revision != 0).into())
            }
            _ => Err(Failure::NotOffered),
        }
    }

    async fn open_watch(
        &mut self,
        prefix: &str,
        from: i64,
        attempt: &mut Attempt<'_>,
    ) -> Result<(), Failure> {
        self.watch = None;
        // etcd would refuse the watch if the token had expired.
        self.login = Login::Due;
        self.log_in(attempt).await?;
        let server = self.server(attempt);
        attempt.sends(server, Access::Reads);
        self.watch =
            Some(Watch::open(prefix, from, self.login.token(), server, &attempt.shared.servers).await?);
        Ok(())
    }
}
