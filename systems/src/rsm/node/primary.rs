//! The primary: gives every request a number in the view, forwards it to all backups, executes it when all of them have, and only then
//! answers the client.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use replication::codec;
use replication::group::{Command, Refusal, Response};
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::{Applied, RequestNumber, Service};
use replication::time::Time;
use serde::Serialize;

use super::{Node, Status, ignore};
use crate::rsm::event::{Event, Reason, Role};
use crate::rsm::failure_detector::FailureDetector;
use crate::rsm::message::{Beat, Message, Timer};
use crate::rsm::state::StateId;
use crate::rsm::view::{ViewNumber, Viewstamp};
use crate::rsm::{BATCH_BYTES_MAX, BATCH_OPS_MAX, Config, QUEUE_OPS_MAX, WINDOW_OPS, rules};
use crate::slot::Slot;
use crate::state_transfer::Outgoing;

/// A primary in its view.
#[derive(Debug, Clone)]
pub(super) struct Primary<O> {
    pub(super) failure_detector: FailureDetector,
    backups: BTreeMap<NodeId, Progress>,
    beat: Beat,
    /// Whether all members are in sync, so that it serves clients.
    serving: bool,
    /// Requests that wait to be forwarded.
    waiting: VecDeque<Command<O>>,
    /// Requests that were forwarded and are not executed here, in order.
    pub(super) forwarded: VecDeque<Command<O>>,
    /// The number of the last request that was executed here.
    executed: Slot,
    /// A node that wants to join and lacks only a few commands.
    joiner: Option<NodeId>,
    /// The snapshots that are being sent.
    pub(super) sending: Outgoing<StateId>,
    calls: rules::Calls,
}

/// The progress of a backup.
#[derive(Debug, Clone, Copy, Default)]
struct Progress {
    /// The number of the last request that it executed; none while it is not in sync.
    through: Option<Slot>,
    /// The last heartbeat before requests were last sent to it.
    sent_after: Beat,
}

impl<O: Clone + Serialize> Primary<O> {
    /// The primary of a new view with these `backups`. It had accepted the requests in `waiting` before.
    pub(super) fn new(now: Time, backups: impl Iterator<Item = NodeId>, waiting: Vec<Command<O>>) -> Self {
        let backups: BTreeMap<NodeId, Progress> = backups.map(|node| (node, Progress::default())).collect();
        Self {
            failure_detector: FailureDetector::new(now, backups.keys().copied()),
            backups,
            beat: Beat::default(),
            serving: false,
            waiting: waiting.into(),
            forwarded: VecDeque::new(),
            executed: Slot::ZERO,
            joiner: None,
            sending: Outgoing::default(),
            calls: rules::Calls::default(),
        }
    }

    pub(super) const fn is_serving(&self) -> bool {
        self.serving
    }

    /// Whether a node fetches a snapshot.
    pub(super) fn is_sending(&self) -> bool {
        self.sending.positions().next().is_some()
    }

    /// The node that can become a member now.
    pub(super) fn joiner(&self) -> Option<NodeId> {
        if self.serving { self.joiner } else { None }
    }

    /// `node` lacks so little that it can become a member.
    pub(super) fn admit(&mut self, node: NodeId) {
        self.joiner = Some(self.joiner.map_or(node, |joiner| joiner.min(node)));
    }

    /// The number of the last request that was forwarded.
    fn last(&self) -> Slot {
        self.executed.plus(self.forwarded.len())
    }

    /// Ends its role. Returns the requests that were forwarded and not executed here, and those that wait.
    pub(super) fn end(self) -> (VecDeque<Command<O>>, VecDeque<Command<O>>) {
        (self.forwarded, self.waiting)
    }

    pub(super) fn beat<S: Service<Op = O>>(&mut self, view: ViewNumber, out: &mut Outbox<Node<S>>) {
        self.beat = self.beat.next();
        for &backup in self.backups.keys() {
            out.send(backup, Message::Heartbeat { view, beat: self.beat });
        }
    }

    /// The next requests to forward, of bounded size.
    fn next_batch(&mut self) -> Vec<Command<O>> {
        let room = WINDOW_OPS.saturating_sub(self.forwarded.len()).min(BATCH_OPS_MAX);
        let count = fitting(self.waiting.iter().take(room));
        self.waiting.drain(..count).collect()
    }

    /// The number of the last request that all members have executed.
    fn executed_by_all(&self, config: &Config) -> Slot {
        if !rules::waits_for_backups(config) {
            return self.last();
        }
        self.backups.values().filter_map(|backup| backup.through).min().unwrap_or(self.last())
    }

    /// The requests after `through`, as many as fit into one message.
    fn after(&self, through: Slot) -> Vec<Command<O>> {
        let missing = self.forwarded.iter().skip(through.since(self.executed));
        missing.clone().take(fitting(missing.take(BATCH_OPS_MAX))).cloned().collect()
    }
}

/// How many of `commands` fit into one message; at least one.
fn fitting<'a, O: Serialize + 'a>(commands: impl Iterator<Item = &'a Command<O>>) -> usize {
    let mut bytes = 0;
    let fits = |command: &&Command<O>| {
        let fits = bytes < BATCH_BYTES_MAX;
        bytes += codec::payload(command).len();
        fits
    };
    commands.take_while(fits).count()
}

impl<S: Service> Node<S> {
    pub(super) fn take(&mut self, command: Command<S::Op>, out: &mut Outbox<Self>) {
        let Status::Primary(primary) = &mut self.status else {
            return;
        };
        if !primary.serving || QUEUE_OPS_MAX <= primary.waiting.len() {
            return command.refuse(Refusal::Busy, out);
        }
        primary.calls.hear(command.client, &self.config);
        primary.waiting.push_back(command);
        // Requests that arrive at the same time go together.
        out.arm(Timer::Flush, Duration::ZERO);
    }

    /// Ends the view change when all members have the state of this primary.
    pub(super) fn serve_when_in_sync(&mut self, out: &mut Outbox<Self>) {
        let Status::Primary(primary) = &mut self.status else {
            return;
        };
        let all_in_sync = primary.backups.values().all(|backup| backup.through.is_some());
        if primary.serving || (!all_in_sync && rules::waits_for_sync(&self.config)) {
            return;
        }
        primary.serving = true;
        self.note_synced(out);
        out.observe(Event::Serving { view: self.view.number, state: self.state.id() });
        self.forward(out);
    }

    /// Numbers the requests that wait, and forwards them to all backups.
    pub(super) fn forward(&mut self, out: &mut Outbox<Self>) {
        while let Status::Primary(primary) = &mut self.status
            && primary.serving
            && !primary.calls.waits()
        {
            let first = primary.last().next();
            let commands = primary.next_batch();
            if commands.is_empty() {
                return;
            }
            for (&backup, progress) in &mut primary.backups {
                progress.sent_after = primary.beat;
                let view = self.view.number;
                let commands = commands.clone();
                out.send(backup, Message::Invoke { view, first, commands });
            }
            primary.forwarded.extend(commands.iter().cloned());
            self.persist_commands(commands, out);
            self.execute_forwarded(out);
        }
    }

    /// Executes what all backups have executed, and answers the clients.
    fn execute_forwarded(&mut self, out: &mut Outbox<Self>) {
        while let Status::Primary(primary) = &mut self.status
            && primary.executed < primary.executed_by_all(&self.config)
        {
            let command = primary.forwarded.pop_front().expect("backups execute only what was forwarded");
            primary.executed = primary.executed.next();
            let stamp = Viewstamp { view: self.view.number, number: primary.executed };
            let applied = self.execute(&command, Role::Primary, stamp, out);
            if let Applied::Now(_) = applied {
                self.send_notices(out);
            }
            command.answer(applied, out);
        }
        self.compact_when_long(out);
    }

    /// Sends the notices of the service to other clients, and waits for no answer.
    fn send_notices(&mut self, out: &mut Outbox<Self>) {
        for (client, notice) in self.state.machine().service().notices() {
            if let Status::Primary(primary) = &mut self.status
                && let Err(why) = primary.calls.call(*client, &self.config)
            {
                return self.halt(why, out);
            }
            let number = RequestNumber::NOTICE;
            let answer = notice.clone();
            out.reply(*client, Response::Answered { number, answer });
        }
    }

    /// A backup answers: it has executed all requests through `through`.
    pub(super) fn on_executed(
        &mut self,
        now: Time,
        from: NodeId,
        beat: Beat,
        through: Option<Slot>,
        out: &mut Outbox<Self>,
    ) {
        let Status::Primary(primary) = &mut self.status else {
            return ignore(from, Reason::OtherRole, out);
        };
        let last = primary.last();
        if Some(last) < through {
            return ignore(from, Reason::Stranger, out);
        }
        let Some(progress) = primary.backups.get_mut(&from) else {
            return ignore(from, Reason::Stranger, out);
        };
        let repeats = rules::repeats(&self.config);
        primary.failure_detector.hear(now, from);
        if progress.through < through || through == Some(last) || !repeats {
            primary.failure_detector.progress(now, from);
        }
        progress.through = progress.through.max(through);
        // The heartbeat was sent after the requests. Those that the backup has not executed by now were lost.
        if let Some(through) = progress.through
            && (primary.executed <= through && through < last)
            && progress.sent_after < beat
            && repeats
        {
            progress.sent_after = primary.beat;
            let view = self.view.number;
            let first = through.next();
            let commands = primary.after(through);
            out.send(from, Message::Invoke { view, first, commands });
        }
        self.serve_when_in_sync(out);
        self.execute_forwarded(out);
        self.forward(out);
    }
}
