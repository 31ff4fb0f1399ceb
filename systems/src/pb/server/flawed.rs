//! Flaws that the protocol code does not know: they change what a node finds on its disk, receives or sends.

use replication::replica::{Effect, Input, Outbox};
use replication::service::client_table::Known;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Machine, Service};

use crate::flawed::Flawed;
use crate::pb::event::Event;
use crate::pb::message::{Command, Message, Record, Request, Response, Timer};
use crate::pb::server::backup::Backup;
use crate::pb::server::primary::{Link, Primary};
use crate::pb::server::{Server, Status};
use crate::pb::view::{Member, View, ViewNumber};
use crate::pb::{Config, Flaw, Node, ViewService};
use crate::slot::Slot;

impl Flawed for Node {
    fn filter_records(config: &Config, records: Vec<Record>) -> Vec<Record> {
        if config.has(Flaw::Volatile) { Vec::new() } else { records }
    }

    fn filter_input(&mut self, input: Input<Self>, out: &mut Outbox<Self>) -> Option<Input<Self>> {
        match self {
            Self::ViewService(service) => Some(hear_ping(service, input, out)),
            Self::Server(server) => match server.gives_up(&input) {
                Some(why) => {
                    out.disarm(Timer::Ping);
                    out.disarm(Timer::Resend);
                    out.observe(Event::Halted { why });
                    *self = Self::Halted;
                    None
                }
                None => server.filter_input(input, out),
            },
            Self::Halted => None,
        }
    }

    fn filter_effect(&self, mut effect: Effect<Self>) -> Option<Effect<Self>> {
        if let Self::Server(server) = self
            && let Effect::Send { message: Message::Ping { acknowledged, .. }, .. } = &mut effect
        {
            *acknowledged = server.acknowledges_early().unwrap_or(*acknowledged);
        }
        Some(effect)
    }
}

/// Changes a ping before the view service handles it.
fn hear_ping(service: &mut ViewService, input: Input<Node>, out: &mut Outbox<Node>) -> Input<Node> {
    let Input::Message { from, message: Message::Ping { incarnation, mut acknowledged, echo } } = input
    else {
        return input;
    };
    let member = Member { node: from, incarnation };
    // A view service that has lost its view assumes that there never was one.
    if service.config().has(Flaw::Volatile) && service.view().is_none() {
        acknowledged = ViewNumber::NONE;
    }
    // Every ping without a number counts as a restart, no matter which incarnation sent it.
    if service.config().has(Flaw::FailedPingZeroesView)
        && acknowledged == ViewNumber::NONE
        && service.recent_echo(member, echo).is_some()
        && let Some(&View { number, primary, backup: Some(backup) }) = service.view()
        && primary == member
    {
        service.announce(View { number: number.next(), primary: backup, backup: None }, out);
    }
    Input::Message { from, message: Message::Ping { incarnation, acknowledged, echo } }
}

impl Server {
    /// Why it stops for good: a synchronisation did not succeed at the first attempt.
    fn gives_up(&self, input: &Input<Node>) -> Option<String> {
        let Status::Primary(Primary { view, link: Link::Synchronising { backup, .. }, .. }) = &self.status
        else {
            return None;
        };
        let failure = match input {
            Input::Timeout(Timer::Resend) => "did not confirm in time",
            Input::Message { message: Message::Refused { view: refused, .. }, .. }
                if *refused == view.number =>
            {
                "refused"
            }
            Input::Timeout(_) | Input::Message { .. } | Input::Start | Input::Request { .. } => return None,
        };
        let why = format!("its new backup {backup} {failure} the data that it had sent");
        self.config.has(Flaw::ExitOnSyncFailure).then_some(why)
    }

    /// Changes or drops an `input` before the protocol code handles it.
    fn filter_input(&mut self, input: Input<Node>, out: &mut Outbox<Node>) -> Option<Input<Node>> {
        match input {
            Input::Message { from, message } => {
                let message = self.hear_message(message, out)?;
                Some(Input::Message { from, message })
            }
            Input::Request { from, request: Request::Do { request, op } } => {
                let command = Command { client: from, number: request, op: op.clone().into() };
                if let Status::Primary(primary) = &mut self.status
                    && KeyValue::refuse(&command.op).is_none()
                {
                    let is_answered = answers_early(primary, &command, &self.config, out);
                    if is_answered {
                        return None;
                    }
                }
                Some(Input::Request { from, request: Request::Do { request, op } })
            }
            Input::Timeout(Timer::Ping)
                if self.config.has(Flaw::FailedPingZeroesView) && self.awaits_answer =>
            {
                self.view = None;
                self.acknowledged = ViewNumber::NONE;
                Some(input)
            }
            Input::Start | Input::Request { .. } | Input::Timeout(_) => Some(input),
        }
    }

    fn hear_message(&mut self, message: Message, out: &mut Outbox<Node>) -> Option<Message> {
        match (self.config.flaw?, message) {
            // Any answer of the backup counts as a confirmation of all that waits.
            (Flaw::IgnoreBackupError, Message::Refused { view, .. }) => {
                Some(Message::Executed { view, through: Slot(u64::MAX) })
            }
            (Flaw::ExitOnSyncFailure, Message::Sync(piece)) if self.has_not_heard_of(&piece.view) => {
                self.refuse_peer(piece.view.primary.node, piece.view.number, out);
                None
            }
            // A restarted backup does not notice that it has no data, and is not synchronised.
            (Flaw::RestartedBackupNotResynced, message @ Message::Forward { .. }) => {
                if let Status::Joining(_) = self.status {
                    self.status = Status::Backup(Backup::new(Machine::new(self.config.clients_max)));
                }
                Some(message)
            }
            (Flaw::Volatile, Message::Newest { incarnation, view: Some(view), stamp }) => {
                self.view.take_if(|known| view.number < known.number);
                Some(Message::Newest { incarnation, view: Some(view), stamp })
            }
            (Flaw::HandlerLockDeadlock, message) => self.receive_behind_lock(message),
            (_, message) => Some(message),
        }
    }

    /// A primary that waits for its backup holds a lock, so it does not receive views that contain that backup.
    fn receive_behind_lock(&self, message: Message) -> Option<Message> {
        let Some(peer) = self.awaited_peer() else {
            return Some(message);
        };
        let is_in = |view: &View| view.members().any(|member| member.node == peer);
        match message {
            Message::Forward { .. } => None,
            Message::Sync(piece) if is_in(&piece.view) => None,
            Message::Newest { incarnation, view, stamp } => {
                let view = view.filter(|view| !is_in(view));
                Some(Message::Newest { incarnation, view, stamp })
            }
            message => Some(message),
        }
    }

    fn awaited_peer(&self) -> Option<replication::NodeId> {
        match &self.status {
            Status::Primary(Primary { link: Link::Synchronising { backup, .. }, .. }) => Some(*backup),
            Status::Primary(Primary { link: Link::Replicating { backup, .. }, queue, .. }) => {
                (!queue.is_empty()).then_some(*backup)
            }
            Status::Primary(_) | Status::Idle | Status::Joining(_) | Status::Backup(_) => None,
        }
    }

    /// The view that a primary acknowledges while its backup is still being synchronised.
    fn acknowledges_early(&self) -> Option<ViewNumber> {
        match &self.status {
            Status::Primary(primary) if self.config.has(Flaw::AckBeforeSync) => Some(primary.view.number),
            Status::Primary(_) | Status::Idle | Status::Joining(_) | Status::Backup(_) => None,
        }
    }
}

/// Handles `command` as soon as it arrives at a primary. Returns whether the command needs nothing else.
fn answers_early(
    primary: &mut Primary,
    command: &Command<Op>,
    config: &Config,
    out: &mut Outbox<Node>,
) -> bool {
    let Command { client, number: request, ref op } = *command;
    let reads = matches!(**op, Op::Get { .. });
    if reads && (config.has(Flaw::GetLocalRead) || config.has(Flaw::ExecuteBeforeBackup)) {
        let answer = primary.machine.service().clone().apply(op);
        out.reply(client, Response::Done { request, answer });
        return true;
    }
    if config.has(Flaw::ExecuteBeforeBackup) {
        primary.machine.apply(client, request, op);
    }
    if config.has(Flaw::SyncOutsideLock) && !primary.is_ready() {
        primary.execute(command, config, out);
        return true;
    }
    if config.has(Flaw::AppendDedupNotAtomic) && matches!(**op, Op::Append { .. }) {
        return record_in_advance(primary, command, out);
    }
    false
}

fn record_in_advance(primary: &mut Primary, command: &Command<Op>, out: &mut Outbox<Node>) -> bool {
    let Command { client, number: request, .. } = *command;
    match primary.machine.look_up(client, request) {
        Known::Answered(answer) => {
            out.reply(client, Response::Done { request, answer: answer.clone() });
            true
        }
        Known::New => {
            primary.machine.record(client, request, Answer::Done);
            false
        }
        Known::Stale | Known::Expired => false,
    }
}
