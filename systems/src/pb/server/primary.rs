//! A server as primary: orders operations, lets the backup execute them, executes them itself, and answers.
//!
//! Operations wait in one queue. Their positions are counted from the last executed one, so a queue that outlives its view gets new
//! positions in the next one. The [`Link`] decides how far the queue may be executed: without a backup completely, with a backup as far as
//! it has confirmed, and not at all while the backup is being synchronised.

use std::collections::VecDeque;

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::kv::{KeyValue, Op};
use replication::service::{Applied, Machine};

use crate::pb::event::Event;
use crate::pb::message::{Command, Message, Refusal, Response, SyncPiece, Timer};
use crate::pb::resend_timer::ResendTimer;
use crate::pb::server::execution::{Position, execute};
use crate::pb::view::{Role, View};
use crate::pb::{Config, FORWARD_BYTES_MAX, FORWARD_OPS_MAX, Node, rules};
use crate::slot::Slot;
use crate::state_transfer::{Received, Whole, fitting};

#[derive(Debug, Clone)]
pub(super) struct Primary {
    pub(super) view: View,
    pub(super) machine: Machine<KeyValue>,
    /// Accepted but not executed yet, in order.
    pub(super) queue: VecDeque<Command<Op>>,
    /// The last position of the view that was executed.
    pub(super) executed: Slot,
    pub(super) link: Link,
}

/// The state of the backup.
#[derive(Debug, Clone)]
pub(super) enum Link {
    /// There is no backup.
    Alone,
    /// The backup does not have the complete state yet.
    Synchronising { backup: NodeId, state: Whole, resend_timer: ResendTimer },
    /// The backup has the complete state. The first `sent` operations of the queue were sent to it.
    Replicating { backup: NodeId, sent: usize, resend_timer: ResendTimer },
}

impl Primary {
    /// Begins `view` with the state and queue from the `former` one. Without a backup it executes operations at once. A backup is
    /// synchronised first.
    pub(super) fn begin(
        view: View,
        former: Option<&View>,
        machine: Machine<KeyValue>,
        queue: VecDeque<Command<Op>>,
        config: &Config,
        out: &mut Outbox<Node>,
    ) -> Self {
        let link = match view.backup.map(|backup| backup.node) {
            None => Link::Alone,
            Some(backup) if rules::synchronises(former, &view, config) => {
                let state = Whole::new(rules::snapshot(&machine, config));
                Link::Synchronising { backup, state, resend_timer: ResendTimer::new(config) }
            }
            Some(backup) => Link::Replicating { backup, sent: 0, resend_timer: ResendTimer::new(config) },
        };
        let mut primary = Self { view, machine, queue, executed: Slot::ZERO, link };
        if primary.is_ready() {
            primary.begin_service(config, out);
        } else {
            primary.send_piece(Received::default(), config, out);
        }
        primary
    }

    /// Whether it may execute operations and acknowledge its view: not before its backup has the complete state.
    pub(super) const fn is_ready(&self) -> bool {
        !matches!(self.link, Link::Synchronising { .. })
    }

    pub(super) fn on_command(&mut self, command: Command<Op>, config: &Config, out: &mut Outbox<Node>) {
        if config.queue_ops_max <= self.queue.len() {
            return refuse(&command, Refusal::Busy, out);
        }
        self.queue.push_back(command);
        match &self.link {
            Link::Alone => self.execute_next(config, out),
            Link::Synchronising { .. } => (),
            Link::Replicating { .. } => self.forward_next(out),
        }
    }

    /// The backup has received a part of the state, and asks for the next piece.
    pub(super) fn on_progress(&mut self, received: Received, config: &Config, out: &mut Outbox<Node>) {
        if let Link::Synchronising { resend_timer, .. } = &mut self.link {
            resend_timer.progressed();
            self.send_piece(received, config, out);
        }
    }

    /// The backup has the complete state.
    pub(super) fn on_synchronised(&mut self, config: &Config, out: &mut Outbox<Node>) {
        let Link::Synchronising { backup, .. } = self.link else {
            return;
        };
        self.link = Link::Replicating { backup, sent: 0, resend_timer: ResendTimer::new(config) };
        self.begin_service(config, out);
    }

    /// The backup has executed everything through `through`, so the primary may execute it, too.
    pub(super) fn on_executed(&mut self, through: Slot, config: &Config, out: &mut Outbox<Node>) {
        let Link::Replicating { sent, resend_timer, .. } = &mut self.link else {
            return;
        };
        let confirmed = through.since(self.executed).min(self.queue.len());
        if confirmed == 0 {
            if resend_timer.stalled() {
                *sent = 0;
                self.forward_next(out);
            }
            return;
        }

        *sent = sent.saturating_sub(confirmed);
        resend_timer.progressed();
        for _ in 0..confirmed {
            self.execute_next(config, out);
        }
        self.forward_rest(out);
    }

    /// The backup has not answered in time: asks how far it is.
    pub(super) fn on_silence(&mut self, out: &mut Outbox<Node>) {
        let view = self.view.number;
        let first = self.executed.plus(1);
        let wait = match &mut self.link {
            Link::Alone => return,
            Link::Replicating { .. } if self.queue.is_empty() => return,
            Link::Synchronising { backup, state, resend_timer } => {
                resend_timer.ask();
                let piece = state.piece(0, 0);
                out.send(*backup, Message::Sync(SyncPiece { view: self.view.clone(), piece }));
                resend_timer.wait()
            }
            Link::Replicating { backup, resend_timer, .. } => {
                resend_timer.ask();
                out.send(*backup, Message::Forward { view, first, commands: Vec::new() });
                resend_timer.wait()
            }
        };
        out.arm(Timer::Resend, wait);
    }

    fn begin_service(&mut self, config: &Config, out: &mut Outbox<Node>) {
        out.disarm(Timer::Resend);
        out.observe(Event::Ready { view: self.view.number, digest: self.machine.digest() });
        match self.link {
            Link::Alone => {
                while !self.queue.is_empty() {
                    self.execute_next(config, out);
                }
            }
            Link::Replicating { .. } => self.forward_rest(out),
            Link::Synchronising { .. } => {
                unreachable!("a primary takes office when its backup is synchronised")
            }
        }
    }

    /// Sends the piece that follows what the backup has `received`.
    fn send_piece(&self, received: Received, config: &Config, out: &mut Outbox<Node>) {
        let Link::Synchronising { backup, state, resend_timer } = &self.link else {
            return;
        };
        let piece = state.next_piece(received, config.sync_piece_bytes_max.max(1));
        out.send(*backup, Message::Sync(SyncPiece { view: self.view.clone(), piece }));
        out.arm(Timer::Resend, resend_timer.wait());
    }

    /// Sends all operations that have not been sent yet, in bounded messages.
    fn forward_rest(&mut self, out: &mut Outbox<Node>) {
        if self.queue.is_empty() {
            return out.disarm(Timer::Resend);
        }
        while let Link::Replicating { sent, .. } = self.link
            && sent < self.queue.len()
        {
            self.forward_next(out);
        }
        self.await_confirmation(out);
    }

    /// Sends the next operations that fit into one message.
    fn forward_next(&mut self, out: &mut Outbox<Node>) {
        let Link::Replicating { backup, sent, .. } = &mut self.link else {
            return;
        };
        let waiting = self.queue.iter().skip(*sent).take(FORWARD_OPS_MAX);
        let sizes = waiting.map(|command| (command, command.op.bytes()));
        let commands: Vec<Command<Op>> = fitting(sizes, FORWARD_BYTES_MAX).cloned().collect();
        let first = self.executed.plus(*sent + 1);
        *sent += commands.len();
        out.send(*backup, Message::Forward { view: self.view.number, first, commands });
        if first == self.executed.plus(1) {
            self.await_confirmation(out);
        }
    }

    fn await_confirmation(&self, out: &mut Outbox<Node>) {
        if let Link::Replicating { resend_timer, .. } = &self.link {
            out.arm(Timer::Resend, resend_timer.wait());
        }
    }

    /// Executes the first operation of the queue, and answers.
    fn execute_next(&mut self, config: &Config, out: &mut Outbox<Node>) {
        let Some(command) = self.queue.pop_front() else {
            return;
        };
        self.executed = self.executed.plus(1);
        self.execute(&command, config, out);
    }

    pub(super) fn execute(&mut self, command: &Command<Op>, config: &Config, out: &mut Outbox<Node>) {
        let position = Position { view: self.view.number, sequence: self.executed, role: Role::Primary };
        match execute(&mut self.machine, command, position, config, out) {
            Applied::Now(answer) | Applied::Before(answer) => {
                out.reply(command.client, Response::Done { request: command.number, answer });
            }
            Applied::Stale => refuse(command, Refusal::Stale, out),
            Applied::Expired => refuse(command, Refusal::Expired, out),
        }
    }
}

/// Refuses this copy of `command`.
pub(super) fn refuse(command: &Command<Op>, refusal: Refusal, out: &mut Outbox<Node>) {
    out.reply(command.client, Response::Refused { request: command.number, refusal });
}
