//! A server: it is primary, backup or idle in the newest view that it knows.
//!
//! It keeps nothing on disk. A restarted server is another member without data, and cannot serve until a primary has synchronised it. The
//! data is part of the status. A server without a role in the view has no data, because it may be out of date.

use std::collections::{BTreeSet, VecDeque};

use replication::node_id::NodeId;
use replication::replica::{Boot, ClientId, Incarnation, Input, Outbox};
use replication::service::kv::{KeyValue, Op};
use replication::service::{Machine, Service};

use crate::pb::event::{Event, Reason};
use crate::pb::message::{Command, Message, Refusal, Request, Response, Stamp, Timer};
use crate::pb::view::{Member, Role, View, ViewNumber};
use crate::pb::{Config, Node, rules};
use crate::state_transfer::Incoming;

mod backup;
mod execution;
mod flawed;
mod peer;
mod primary;

use backup::Backup;
use primary::{Primary, refuse};

/// A server.
#[derive(Debug, Clone)]
pub struct Server {
    config: Config,
    me: Member,
    /// The newest view that it knows.
    view: Option<View>,
    /// The last view that it has acknowledged. Its pings name it.
    acknowledged: ViewNumber,
    status: Status,
    /// The last answer of the view service to this incarnation.
    echo: Option<Stamp>,
    /// The incarnations of the view service that have answered.
    services: BTreeSet<Incarnation>,
    /// Whether the view service has not answered the last ping yet. Used only by a flaw.
    awaits_answer: bool,
}

/// Its role in its view, with its data.
#[derive(Debug, Clone)]
enum Status {
    /// No role, and no data.
    Idle,
    /// Backup that is still receiving the state.
    Joining(Incoming),
    /// Backup with the complete state.
    Backup(Backup),
    /// Primary with the complete state.
    Primary(Primary),
}

impl Server {
    pub(crate) fn new(config: &Config, boot: Boot) -> Self {
        Self {
            config: config.clone(),
            me: Member { node: boot.node, incarnation: boot.incarnation },
            view: None,
            acknowledged: ViewNumber::NONE,
            status: Status::Idle,
            echo: None,
            services: BTreeSet::new(),
            awaits_answer: false,
        }
    }

    pub(crate) fn step(&mut self, input: Input<Node>, out: &mut Outbox<Node>) {
        match input {
            Input::Start => self.on_start(out),
            Input::Message { from, message } => self.on_message(from, message, out),
            Input::Request { from, request } => self.on_request(from, request, out),
            Input::Timeout(Timer::Ping) => self.on_ping_due(out),
            Input::Timeout(Timer::Resend) => self.on_silence(out),
            Input::Timeout(Timer::Check) => (),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, out: &mut Outbox<Node>) {
        match message {
            Message::Newest { incarnation, view, stamp } => {
                self.on_newest(from, incarnation, view, stamp, out)
            }
            Message::Sync(piece) => self.on_sync(from, &piece, out),
            Message::Forward { view, first, commands } => self.on_forward(from, view, first, &commands, out),
            Message::SyncProgress { view, .. }
            | Message::Synchronised { view }
            | Message::Executed { view, .. } => self.on_answer(from, view, &message, out),
            Message::Refused { view, newest } => self.on_refused(from, view, newest, out),
            Message::Ping { .. } => ignore(from, Reason::Misdirected, out),
        }
    }

    fn on_start(&mut self, out: &mut Outbox<Node>) {
        let Member { node, incarnation } = self.me;
        out.observe(Event::Started { node, incarnation });
        self.on_ping_due(out);
    }

    fn on_ping_due(&mut self, out: &mut Outbox<Node>) {
        self.ping(out);
        out.arm(Timer::Ping, self.config.ping_interval);
    }

    fn ping(&mut self, out: &mut Outbox<Node>) {
        let incarnation = self.me.incarnation;
        let acknowledged = self.acknowledged;
        let echo = self.echo;
        out.send(self.config.service, Message::Ping { incarnation, acknowledged, echo });
        self.awaits_answer = true;
    }

    /// Handles an answer of the view service to a ping.
    fn on_newest(
        &mut self,
        from: NodeId,
        asked_by: Incarnation,
        view: Option<View>,
        stamp: Stamp,
        out: &mut Outbox<Node>,
    ) {
        if from != self.config.service {
            return ignore(from, Reason::Stranger, out);
        }
        if asked_by != self.me.incarnation {
            return ignore(from, Reason::OtherLife, out);
        }

        self.awaits_answer = false;
        if let Some(view) = view {
            self.enter(view, out);
        }
        self.echo = match self.echo {
            // Answers may arrive out of order.
            Some(echo) if echo.service == stamp.service => Some(echo.max(stamp)),
            Some(_) | None => Some(stamp),
        };
        // A new incarnation of the view service learns of this server from a ping that echoes its answer. One is enough: late answers of
        // two incarnations can alternate, and a ping for each would cause ever more of them.
        let is_new = self.services.insert(stamp.service);
        if is_new {
            self.ping(out);
        }
    }

    fn on_request(&mut self, from: ClientId, request: Request, out: &mut Outbox<Node>) {
        let Request::Do { request, op } = request else {
            return out.reply(from, Response::View(self.view.clone()));
        };
        let command = Command { client: from, number: request, op: op.into() };
        if let Some(answer) = KeyValue::refuse(&command.op) {
            return out.reply(from, Response::Done { request, answer });
        }

        match &mut self.status {
            Status::Primary(primary) => primary.on_command(command, &self.config, out),
            Status::Idle | Status::Joining(_) | Status::Backup(_) => {
                refuse(&command, Refusal::Redirect { leader: None }, out);
            }
        }
    }

    /// The backup has not answered in time.
    fn on_silence(&mut self, out: &mut Outbox<Node>) {
        match &mut self.status {
            Status::Primary(primary) => primary.on_silence(out),
            Status::Idle | Status::Joining(_) | Status::Backup(_) => (),
        }
    }

    /// Enters `view`, unless this server already knows that one or a later one.
    fn enter(&mut self, view: View, out: &mut Outbox<Node>) {
        if !self.has_not_heard_of(&view) {
            return;
        }
        let role = view.role_of(self.me);
        out.observe(Event::ViewInstalled { view: view.clone(), role });
        out.disarm(Timer::Resend);
        let former = self.view.replace(view.clone());
        let (machine, queue) = std::mem::replace(&mut self.status, Status::Idle).into_data();
        match role {
            Role::Primary => self.become_primary(view, former.as_ref(), machine, queue, out),
            Role::Backup => {
                resign(&queue, out);
                self.status = Status::Joining(Incoming::default());
            }
            Role::Idle => {
                resign(&queue, out);
                self.acknowledged = view.number;
            }
        }
    }

    /// Becomes primary if it has the complete state: it was primary or backup in its last view, or this is the first view, which begins
    /// with an empty store. Otherwise it does nothing.
    fn become_primary(
        &mut self,
        view: View,
        former: Option<&View>,
        machine: Option<Machine<KeyValue>>,
        queue: VecDeque<Command<Op>>,
        out: &mut Outbox<Node>,
    ) {
        let begins_empty = rules::begins_empty(&view, &self.config);
        let fresh = || begins_empty.then(|| Machine::new(self.config.clients_max));
        let Some(machine) = machine.or_else(fresh) else {
            return out.observe(Event::Unfit { view: view.number });
        };

        let primary = Primary::begin(view, former, machine, queue, &self.config, out);
        let is_ready = primary.is_ready();
        self.status = Status::Primary(primary);
        if is_ready {
            self.acknowledge(out);
        }
    }

    /// Acknowledges its view to the view service at once, without waiting for the next ping.
    fn acknowledge(&mut self, out: &mut Outbox<Node>) {
        let Some(view) = &self.view else { return };
        self.acknowledged = view.number;
        self.ping(out);
    }

    fn has_not_heard_of(&self, view: &View) -> bool {
        self.view.as_ref().is_none_or(|known| known.number < view.number)
    }

    pub(super) const fn config(&self) -> &Config {
        &self.config
    }

    /// The newest view that it knows.
    pub fn view(&self) -> Option<&View> {
        self.view.as_ref()
    }

    /// Its state, if it is complete.
    pub fn machine(&self) -> Option<&Machine<KeyValue>> {
        match &self.status {
            Status::Primary(primary) => Some(&primary.machine),
            Status::Backup(backup) => Some(&backup.machine),
            Status::Idle | Status::Joining(_) => None,
        }
    }
}

impl Status {
    /// The primary of `view`, if this server is that primary and `peer` is its backup.
    fn primary_with_backup(&mut self, peer: NodeId, view: ViewNumber) -> Option<&mut Primary> {
        match self {
            Self::Primary(primary)
                if primary.view.number == view
                    && primary.view.backup.is_some_and(|backup| backup.node == peer) =>
            {
                Some(primary)
            }
            Self::Primary(_) | Self::Idle | Self::Joining(_) | Self::Backup(_) => None,
        }
    }

    /// The data that a server keeps when it enters another view.
    fn into_data(self) -> (Option<Machine<KeyValue>>, VecDeque<Command<Op>>) {
        match self {
            Self::Primary(primary) => (Some(primary.machine), primary.queue),
            Self::Backup(backup) => (Some(backup.machine), VecDeque::new()),
            Self::Idle | Self::Joining(_) => (None, VecDeque::new()),
        }
    }
}

/// Refuses all waiting operations: a former primary does not know whether those that it had forwarded take effect. The clients must ask the
/// next primary.
fn resign(queue: &VecDeque<Command<Op>>, out: &mut Outbox<Node>) {
    for command in queue {
        refuse(command, Refusal::Redirect { leader: None }, out);
    }
}

pub(super) fn ignore(from: NodeId, reason: Reason, out: &mut Outbox<Node>) {
    out.observe(Event::Ignored { from, reason });
}
