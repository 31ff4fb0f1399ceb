//! Waits after the load for programs that may have backed off during a fault.

use std::io;

use contract::client::{hung_process, recovered_ago};

use super::Interpreter;
use crate::backoff;
use crate::judge::hung_clients::may_blame;

/// What the clients have reported about a program that has exceeded its timeout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HungClient {
    None,
    Waiting,
    Recovered,
}

impl HungClient {
    /// The report is the `error` of another operation.
    pub(super) fn note_report(&mut self, error: &str) {
        if hung_process(error).is_some() {
            *self = Self::Waiting;
        } else if recovered_ago(error).is_some() {
            *self = Self::Recovered;
        }
    }
}

impl Interpreter<'_> {
    /// After an outage, every correct program must have tried to reconnect. A hung client gets all the time that the judge allows it.
    pub(super) fn await_backoff(&mut self) -> io::Result<()> {
        let backoff_end = backoff::end_after(self.faults.so_far());
        let awaits_client =
            self.hung_client == HungClient::Waiting && may_blame(self.faults.so_far(), self.test.world);
        let until = if awaits_client {
            backoff_end + self.test.recovery
        } else if self.test.has_outage() {
            backoff_end
        } else {
            return Ok(());
        };
        self.sleep(until.saturating_sub(self.now()));
        self.poll_commands()
    }
}
