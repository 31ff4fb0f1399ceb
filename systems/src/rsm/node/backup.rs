//! A backup: executes requests in the order of their viewstamps as soon as they arrive, and confirms them to the primary.

use std::iter;

use replication::group::Command;
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;
use replication::time::Time;

use super::{Node, Status, ignore};
use crate::rsm::event::{Reason, Role};
use crate::rsm::failure_detector::FailureDetector;
use crate::rsm::message::{Beat, Message};
use crate::rsm::view::Viewstamp;
use crate::rsm::{Config, rules};
use crate::slot::Slot;
use crate::state_transfer::Fetching;

/// A backup in its view.
#[derive(Debug, Clone)]
pub(super) struct Backup {
    pub(super) failure_detector: FailureDetector,
    /// The last heartbeat of the primary.
    beat: Beat,
    /// The state transfer from the primary; `None` once it is in sync.
    pub(super) fetching: Option<Fetching>,
}

impl Backup {
    /// A backup of `primary` that is not in sync.
    pub(super) fn new(now: Time, primary: NodeId, config: &Config) -> Self {
        let fetching = Some(config.fetching());
        Self {
            failure_detector: FailureDetector::new(now, iter::once(primary)),
            beat: Beat::default(),
            fetching,
        }
    }
}

impl<S: Service> Node<S> {
    /// The primary is alive.
    pub(super) fn on_heartbeat(&mut self, now: Time, from: NodeId, beat: Beat, out: &mut Outbox<Self>) {
        let Status::Backup(backup) = &mut self.status else {
            return ignore(from, Reason::OtherRole, out);
        };
        backup.beat = backup.beat.max(beat);
        match backup.fetching {
            Some(_) => backup.failure_detector.hear(now, from),
            None => backup.failure_detector.progress(now, from),
        }
        self.report_executed(out);
    }

    /// Tells the primary which requests it has executed.
    pub(super) fn report_executed(&self, out: &mut Outbox<Self>) {
        if let Status::Backup(Backup { beat, fetching, .. }) = &self.status {
            let through = fetching.is_none().then_some(self.synced.number);
            out.send(self.view.primary, Message::Executed { view: self.view.number, beat: *beat, through });
        }
    }

    /// The primary forwards requests.
    pub(super) fn on_invoke(
        &mut self,
        now: Time,
        from: NodeId,
        first: Slot,
        mut commands: Vec<Command<S::Op>>,
        out: &mut Outbox<Self>,
    ) {
        let Status::Backup(Backup { fetching: None, failure_detector, .. }) = &mut self.status else {
            return ignore(from, Reason::OtherRole, out);
        };
        failure_detector.progress(now, from);
        let next = self.synced.number.next();
        if next < first {
            return ignore(from, Reason::Gap, out);
        }
        commands.drain(..next.since(first).min(commands.len()));
        if !commands.is_empty() {
            self.persist_commands(commands.clone(), out);
            rules::order(&mut commands, &self.config);
            for (number, command) in next.run(commands.len()).zip(&commands) {
                let stamp = Viewstamp { view: self.view.number, number };
                self.execute(command, Role::Backup, stamp, out);
            }
        }
        self.report_executed(out);
        self.compact_when_long(out);
    }
}
