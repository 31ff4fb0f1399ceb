//! A node: handles every input. It is primary or backup of the current view, or wants to join.

use std::cmp::Ordering;

use fastrand::Rng;
use replication::group::{Command, Epoch, Member, Refusal, Request, Response};
use replication::node_id::NodeId;
use replication::replica::{Boot, ClientId, Incarnation, Input, Outbox, Replica};
use replication::service::{Applied, Service};
use replication::time::Time;

use crate::rsm::agreement::Agreement;
use crate::rsm::event::{Event, Reason, Role};
use crate::rsm::message::{Message, Record, Timer};
use crate::rsm::state::{State, StateId};
use crate::rsm::view::{View, Viewstamp};
use crate::rsm::{Config, KEPT_WHILE_SENDING, rules};
use crate::state_transfer::Fetching;

mod backup;
mod disk;
mod membership;
mod primary;
mod transfer;

use backup::Backup;
use primary::Primary;

/// A node that replicates the service `S`.
#[derive(Debug, Clone)]
pub struct Node<S: Service> {
    config: Config,
    me: NodeId,
    incarnation: Incarnation,
    rng: Rng,
    /// The last view it knows. Durable.
    view: View,
    /// The last view in which it was in sync, and the number of requests it has executed in it. Durable.
    synced: Viewstamp,
    agreement: Agreement,
    state: State<S>,
    status: Status<S>,
    /// The state that the primary named in its last answer in this view.
    goal: Option<StateId>,
    last_tick: Time,
    /// It proposes no view before this time.
    proposes_after: Time,
    /// When it learned of the proposal for the next view that is still undecided.
    undecided_since: Option<Time>,
    /// Size of the records since the last snapshot, and of that snapshot, in bytes.
    written_bytes: usize,
    snapshot_bytes: usize,
}

/// The role of a node in the current view.
#[derive(Debug, Clone)]
enum Status<S: Service> {
    Primary(Primary<S::Op>),
    Backup(Backup),
    /// It is not a member. It fetches the state from the primary, and so asks to join.
    Joiner(Fetching),
    /// It was the primary when it died, and does not know which requests it had forwarded. It wants a new view of the same members.
    Restarted,
    /// It has stopped for good.
    Halted,
}

impl<S: Service> Node<S> {
    fn on_start(&mut self, now: Time, out: &mut Outbox<Self>) {
        self.last_tick = now;
        self.proposes_after = now;
        out.observe(Event::Started {
            node: self.me,
            incarnation: self.incarnation,
            view: self.view.clone(),
            synced: self.synced.view,
            state: self.state.id(),
        });
        if let Status::Halted = self.status {
            return self.halt("the snapshot on its disk is damaged".to_owned(), out);
        }
        out.arm(Timer::Tick, self.config.beat_interval);
        self.reset_after_pause(now);
        self.serve_when_in_sync(out);
        self.fetch(now, out);
    }

    fn on_message(&mut self, now: Time, from: NodeId, message: Message<S::Op>, out: &mut Outbox<Self>) {
        if from == self.me || !self.config.nodes.contains(&from) {
            return ignore(from, Reason::Stranger, out);
        }
        if let Err(why) = rules::survive(from, &message, self.view.number, &self.config) {
            return self.halt(why, out);
        }
        match (message.view().cmp(&self.view.number), message) {
            (Ordering::Equal, message) => self.on_present(now, from, message, out),
            (Ordering::Greater, Message::NewView(view)) => self.install(now, view, out),
            (Ordering::Greater, _) => out.send(from, Message::GetView { view: self.view.number }),
            (Ordering::Less, message) => match rules::counts_as_current(message, &self.view, &self.config) {
                Some(message) => self.on_present(now, from, message, out),
                None => out.send(from, Message::NewView(self.view.clone())),
            },
        }
    }

    /// A message from a node that is in the same view.
    fn on_present(&mut self, now: Time, from: NodeId, message: Message<S::Op>, out: &mut Outbox<Self>) {
        match message {
            Message::GetView { .. } | Message::NewView(_) => (),
            Message::Fetch { state, wanted, goal, .. } => {
                self.on_fetch(now, from, state, (wanted, goal), out);
            }
            Message::Commands { after, commands, goal, .. } => {
                self.on_commands(now, from, after, commands, goal, out);
            }
            Message::Snapshot { state, piece, .. } => self.on_snapshot(now, from, state, &piece, out),
            _ if !self.view.has(from) || !self.view.has(self.me) => ignore(from, Reason::Stranger, out),
            Message::Prepare { ballot, .. } => self.on_prepare(from, ballot, out),
            Message::Promise { ballot, accepted, synced, .. } => {
                self.on_promise(now, from, ballot, accepted, synced, out);
            }
            Message::Accept { ballot, next, .. } => self.on_accept(from, ballot, next, out),
            Message::Accepted { ballot, .. } => self.on_accepted(now, from, ballot, out),
            Message::Nack { promised, .. } => self.on_nack(now, promised),
            Message::Heartbeat { .. } | Message::Invoke { .. } if from != self.view.primary => {
                ignore(from, Reason::Stranger, out);
            }
            Message::Heartbeat { beat, .. } => self.on_heartbeat(now, from, beat, out),
            Message::Invoke { first, commands, .. } => self.on_invoke(now, from, first, commands, out),
            Message::Executed { beat, through, .. } => self.on_executed(now, from, beat, through, out),
        }
    }

    fn on_request(&mut self, from: ClientId, request: Request<S::Op>, out: &mut Outbox<Self>) {
        let command = request.of(from);
        if let Some(answer) = S::refuse(&command.op) {
            return out.reply(from, Response::Answered { number: command.number, answer });
        }
        match &self.status {
            Status::Primary(_) => self.take(command, out),
            Status::Backup(_) | Status::Joiner(_) => {
                let leader = Some(self.view.primary);
                command.refuse(Refusal::Redirect { leader }, out);
            }
            Status::Restarted => command.refuse(Refusal::Busy, out),
            Status::Halted => (),
        }
    }

    /// Enters `view`, which was decided and is later than the current one. The view change lasts until all members are in sync.
    fn install(&mut self, now: Time, view: View, out: &mut Outbox<Self>) {
        assert!(self.view.number < view.number, "views only go forward");
        let former = self.leave_status(out);
        out.persist(Record::Installed(view.clone()));
        out.observe(Event::Installed { view: view.clone() });
        self.agreement.install(&view);
        self.view = view;
        self.goal = None;

        if self.view.primary == self.me {
            let primary = Primary::new(now, self.view.others(self.me), former);
            self.status = Status::Primary(primary);
            return self.serve_when_in_sync(out);
        }
        let leader = Some(self.view.primary);
        former.iter().for_each(|command| command.refuse(Refusal::Redirect { leader }, out));
        if self.view.has(self.me) {
            self.status = Status::Backup(Backup::new(now, self.view.primary, &self.config));
            if !rules::waits_for_sync(&self.config) {
                self.note_synced(out);
            }
        } else {
            self.status = Status::Joiner(self.config.fetching());
        }
        self.fetch(now, out);
    }

    /// Ends its role in the view. A primary executes what it has forwarded, because backups may have done so. No client sees the results
    /// before all members of a view have executed the same. Returns the commands of clients that wait.
    fn leave_status(&mut self, out: &mut Outbox<Self>) -> Vec<Command<S::Op>> {
        let Status::Primary(primary) = std::mem::replace(&mut self.status, Status::Restarted) else {
            return Vec::new();
        };
        let (forwarded, waiting) = primary.end();
        if !rules::finishes_forwarded(&self.config) {
            forwarded.iter().for_each(|command| command.refuse(Refusal::Busy, out));
            return waiting.into();
        }
        for command in &forwarded {
            self.execute(command, Role::Backup, self.view.beginning(), out);
        }
        // In the next view they are forwarded once more, recognised, and answered.
        forwarded.into_iter().chain(waiting).collect()
    }

    fn execute(
        &mut self,
        command: &Command<S::Op>,
        role: Role,
        stamp: Viewstamp,
        out: &mut Outbox<Self>,
    ) -> Applied<S::Answer> {
        let kept_bytes_max = match &self.status {
            Status::Primary(primary) if primary.is_sending() => {
                KEPT_WHILE_SENDING * self.config.kept_bytes_max
            }
            _ => self.config.kept_bytes_max,
        };
        let (value, applied) = self.state.execute(command, kept_bytes_max, &self.config);
        out.observe(Event::Executed {
            stamp,
            role,
            command: command.id(),
            value,
            outcome: applied.outcome(),
            state: self.state.id(),
        });
        applied
    }

    fn halt(&mut self, why: String, out: &mut Outbox<Self>) {
        self.status = Status::Halted;
        out.observe(Event::Halted { why });
    }

    // For observers.

    /// Whether it is a primary that serves clients.
    pub const fn is_serving(&self) -> bool {
        matches!(&self.status, Status::Primary(primary) if primary.is_serving())
    }

    pub fn state(&self) -> StateId {
        self.state.id()
    }
}

impl<S: Service> Replica for Node<S> {
    type Config = Config;
    type Message = Message<S::Op>;
    type Request = Request<S::Op>;
    type Response = Response<S::Answer>;
    type Timer = Timer;
    type Record = Record<S::Op>;
    type Event = Event;

    fn recover(config: &Config, boot: Boot, records: Vec<Record<S::Op>>) -> Self {
        Self::restored(config, boot, records)
    }

    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        match input {
            Input::Start => self.on_start(now, out),
            _ if matches!(self.status, Status::Halted) => (),
            Input::Message { from, message } => self.on_message(now, from, message, out),
            Input::Request { from, request } => self.on_request(from, request, out),
            Input::Timeout(Timer::Tick) => self.on_tick(now, out),
            Input::Timeout(Timer::Flush) => self.forward(out),
        }
    }
}

impl<S: Service> Member for Node<S> {
    type Service = S;

    fn in_epoch(_: Epoch, request: Request<S::Op>) -> Request<S::Op> {
        request
    }
}

fn ignore<S: Service>(from: NodeId, reason: Reason, out: &mut Outbox<Node<S>>) {
    out.observe(Event::Ignored { from, reason });
}
