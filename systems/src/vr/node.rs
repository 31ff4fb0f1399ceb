//! A replica: passes every input to its parts, and changes its status. `node/` has one file for each section of the paper.
//!
//! Durable state is in its store. Data that belongs to a status is in that status and ends with it. A replica has one timer, its
//! heartbeat, and measures the silence of others in its own heartbeats. So after a pause, it does not suspect the others.

use replication::group::{self, Epoch, Member, Refusal, Response};
use replication::node_id::NodeId;
use replication::replica::{Boot, ClientId, Incarnation, Input, Outbox, Replica};
use replication::service::{Machine, Service};
use replication::time::Time;

use crate::flawed::Flawed;
use crate::slot::Slot;
use crate::vr::backup::Backup;
use crate::vr::catch_up::CatchUp;
use crate::vr::election::Election;
use crate::vr::event::{Event, Reason};
use crate::vr::handover::Handover;
use crate::vr::lease::Lease;
use crate::vr::message::{Beat, Message, Record, Role};
use crate::vr::primary::{Confirmation, Primary};
use crate::vr::recovering::{Answer, Recovering};
use crate::vr::store::Store;
use crate::vr::suspicion::Suspicion;
use crate::vr::{Beginning, Config, Log, Operation, Request, View, rules};

mod epoch;
mod flawed;
mod normal;
mod recovery;
mod transfer;
mod view_change;

/// A replica of a group that replicates the service `S`.
#[derive(Debug, Clone)]
pub struct Node<S: Service> {
    config: Config,
    me: NodeId,
    incarnation: Incarnation,
    /// Whether it found records on its disk.
    is_restarted: bool,
    store: Store<S>,
    status: Status<S>,
    suspicion: Suspicion,
    catch_up: CatchUp<S>,
    promise: Lease,
    /// Set at a former member until enough new members have entered the epoch.
    handover: Option<Handover>,
    /// The number of its last heartbeat.
    beat: Beat,
    /// Its own clock in this step.
    now: Time,
}

/// The status, with the data that belongs to it.
#[derive(Debug, Clone)]
enum Status<S: Service> {
    /// Normal, and primary of its view.
    Primary(Primary<S>),
    /// Normal, and not primary.
    Backup(Backup),
    /// It has left a view, and the next one has not started yet, as far as it knows.
    ViewChange(Election),
    /// Its view has started, and it fetches the entries that it lacks.
    Transferring,
    /// It was restarted, and asks which view the others are in.
    Recovering(Recovering),
    /// A new epoch has started, and it fetches everything that was committed before.
    Joining {
        beginning: Beginning,
        /// Number of heartbeats since the last answer.
        silent: u32,
    },
    /// It is not a member of its epoch: not yet, or no longer. It answers requests for its log and for the members.
    Outside,
    /// Its records contradict each other.
    Halted,
}

/// The timers of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The next heartbeat is due.
    Beat,
}

impl<S: Service> Node<S> {
    fn on_input(&mut self, input: Input<Self>, out: &mut Outbox<Self>) {
        match input {
            Input::Start => self.on_start(out),
            Input::Message { from, message } => self.on_message(from, message, out),
            Input::Request { from, request } => self.on_request(from, request, out),
            Input::Timeout(Timer::Beat) => self.on_beat(out),
        }
    }

    fn on_start(&mut self, out: &mut Outbox<Self>) {
        self.observe_start(out);
        out.arm(Timer::Beat, self.config.beat_interval);
        match self.status {
            Status::Halted => {
                out.observe(Event::Halted { why: "its records contradict each other".to_owned() });
            }
            _ if !self.is_restarted => {
                out.persist(Record::View(self.store.view()));
                self.resume(out);
            }
            _ => {
                self.promise.renew(self.now, &self.config);
                if Epoch::FIRST < self.store.beginning().epoch {
                    self.announce_epoch(out);
                }
                // Everything before its epoch is committed.
                self.commit_through(self.store.beginning().op, out);
                if self.is_member() {
                    self.begin_recovery(out);
                } else {
                    self.resume(out);
                }
            }
        }
    }

    fn observe_start(&self, out: &mut Outbox<Self>) {
        let op = self.store.log().op();
        out.observe(Event::Started {
            node: self.me,
            incarnation: self.incarnation,
            view: self.store.view(),
            log_view: self.store.log_view(),
            op,
            prefix: self.store.log().prefix(op).expect("a log knows the digest of its last place"),
            snapshot: self.store.checkpoint().base.op,
            digest: self.store.machine().digest(),
        });
    }

    fn on_beat(&mut self, out: &mut Outbox<Self>) {
        out.arm(Timer::Beat, self.config.beat_interval);
        self.beat = self.beat.next();
        self.suspicion.tick(self.config.suspect_after_beats);
        self.catch_up.tick(self.now);
        self.hand_over(out);
        match &self.status {
            Status::Primary(_) => self.on_primary_beat(out),
            Status::Backup(_) | Status::Transferring => {
                self.fetch_again(out);
                self.vote_after(self.config.suspect_after_beats, out);
            }
            Status::ViewChange(_) => self.on_view_change_beat(out),
            Status::Recovering(_) => self.on_recovery_beat(out),
            Status::Joining { .. } => self.on_joining_beat(out),
            Status::Outside | Status::Halted => (),
        }
    }

    /// Whether `message` belongs to this replica's epoch and goes from a member to a member. Some kinds are checked where they are handled.
    fn admit(&self, from: NodeId, message: &Message<S::Op>, out: &mut Outbox<Self>) -> bool {
        let view = message.view();
        let mine = self.store.beginning().epoch;
        match message {
            Message::StartEpoch { .. }
            | Message::EpochStarted { .. }
            | Message::NewState(_)
            | Message::NewSnapshot { .. } => return true,
            // A replica that is about to join the epoch may ask.
            Message::GetState { .. } if view.epoch == mine => return true,
            _ => (),
        }
        if view.epoch != mine {
            self.note_other_epoch(from, view, out);
            return false;
        }
        let among_members = self.store.members().contains(from) && self.is_member() && from != self.me;
        if !among_members {
            ignore(from, Reason::Stranger, out);
        }
        among_members
    }

    fn on_message(&mut self, from: NodeId, message: Message<S::Op>, out: &mut Outbox<Self>) {
        let is_admitted = self.admit(from, &message, out);
        if !is_admitted {
            return;
        }
        if let Message::Prepare { view, .. } | Message::Commit { view, .. } | Message::Compacted { view } =
            &message
        {
            let is_following = self.try_follow(from, *view, out);
            if !is_following {
                return;
            }
        }
        match message {
            Message::Prepare { view, after, entries, commit } => {
                self.on_prepare(from, view, after, entries, commit, out)
            }
            Message::PrepareOk { view, through, beat, at } => {
                self.on_prepare_ok(from, view, Confirmation { through, beat, at }, out)
            }
            Message::Commit { commit, beat, echo, .. } => self.on_commit(from, commit, beat, echo, out),
            Message::Compacted { view } => self.begin_transfer(view, from, out),
            Message::StartViewChange { view, stance } => self.on_start_view_change(from, view, stance, out),
            Message::DoViewChange { view, report } => self.on_do_view_change(from, view, report, out),
            Message::StartView(excerpt) => self.on_start_view(from, excerpt, out),
            Message::Recovery { nonce, .. } => self.on_recovery(from, nonce, out),
            Message::RecoveryResponse { nonce, view, role } => {
                self.on_recovery_response(from, nonce, Answer { view, role }, out);
            }
            Message::GetState { view, after, wanted } => self.on_get_state(from, view, after, wanted, out),
            Message::NewState(excerpt) => self.on_new_state(from, excerpt, out),
            Message::NewSnapshot { view, base, piece } => self.on_new_snapshot(from, view, base, &piece, out),
            Message::StartEpoch { view, beginning } => self.on_start_epoch(from, view, beginning, out),
            Message::EpochStarted { view } => self.on_epoch_started(from, view, out),
            // Only replicas in a later epoch answer this.
            Message::CheckEpoch { .. } => (),
        }
    }

    fn on_request(&mut self, from: ClientId, request: Request<S::Op>, out: &mut Outbox<Self>) {
        let Request { epoch, request } = request;
        let number = request.number;
        if let Operation::Service(op) = &request.op
            && let Some(answer) = S::refuse(op)
        {
            return out.reply(from, Response::Answered { number, answer });
        }
        let refusal = match &mut self.status {
            Status::Halted => return,
            _ if epoch < self.store.beginning().epoch => {
                Refusal::NewEpoch(self.store.beginning().configuration())
            }
            Status::Primary(primary) if epoch == self.store.beginning().epoch => {
                primary.on_command(self.now, request.of(from), &mut self.store, &self.config, out);
                return self.append_waiting(out);
            }
            Status::Outside => Refusal::NewEpoch(self.store.beginning().configuration()),
            _ => Refusal::Redirect { leader: self.leader() },
        };
        out.reply(from, Response::Refused { number, refusal });
    }

    /// The primary, for a client that asked another replica.
    fn leader(&self) -> Option<NodeId> {
        match self.status {
            Status::Primary(_) | Status::Backup(_) | Status::Transferring => {
                self.store.other_primary(self.view())
            }
            Status::ViewChange(_)
            | Status::Recovering(_)
            | Status::Joining { .. }
            | Status::Outside
            | Status::Halted => None,
        }
    }

    /// Whether others may count its messages. A recovering replica does not know yet what it has promised.
    fn takes_part(&self) -> bool {
        match self.status {
            Status::Recovering(_) => !rules::waits_for_recovery(&self.config),
            Status::Joining { .. } | Status::Outside | Status::Halted => false,
            Status::Primary(_) | Status::Backup(_) | Status::ViewChange(_) | Status::Transferring => true,
        }
    }

    /// Continues with the state on its disk.
    fn resume(&mut self, out: &mut Outbox<Self>) {
        if self.is_member() && self.view() != self.log_view() {
            return self.begin_view_change(out);
        }
        self.become_normal(out);
        self.advance_commit(out);
    }

    /// Starts its role in its view, or none if it is not a member.
    fn become_normal(&mut self, out: &mut Outbox<Self>) {
        let view = self.store.view();
        let role = self.store.role();
        if !self.is_member() {
            self.change_status(Status::Outside);
            return out.observe(Event::Outside { view });
        }
        out.observe(Event::Normal { view, role });
        self.suspicion.settle(self.me);
        self.change_status(match role {
            Role::Backup => Status::Backup(Backup::default()),
            Role::Primary => Status::Primary(Primary::new(self.me, &self.store, self.beat)),
        });
    }

    /// A primary redirects the waiting clients to the next one, which may already have executed their commands.
    fn redirect(&self, leader: Option<NodeId>, out: &mut Outbox<Self>) {
        if let Status::Primary(primary) = &self.status {
            primary.resign(&Refusal::Redirect { leader }, out);
        }
    }

    /// The only place where the status changes. Only a bug of ours can break these assertions, not a message. A replica with such a bug
    /// stops before any effect of this step happens.
    fn change_status(&mut self, status: Status<S>) {
        self.status = status;
        if !self.config.is_correct() {
            return;
        }
        self.store.assert_invariants();
        match self.status {
            Status::Primary(_) | Status::Backup(_) => {
                assert!(self.store.log_view() == self.store.view(), "a normal replica has its view's log")
            }
            Status::ViewChange(_) => {
                assert!(self.store.log_view() < self.store.view(), "a view is left for a later one")
            }
            Status::Transferring
            | Status::Recovering(_)
            | Status::Joining { .. }
            | Status::Outside
            | Status::Halted => (),
        }
    }

    /// v: the view it is in, or is changing to.
    pub const fn view(&self) -> View {
        self.store.view()
    }

    /// v': the last view in which it was normal.
    pub const fn log_view(&self) -> View {
        self.store.log_view()
    }

    pub const fn log(&self) -> &Log<S::Op> {
        self.store.log()
    }

    /// k: everything through this slot is committed and executed.
    pub const fn commit(&self) -> Slot {
        self.store.commit()
    }

    /// The state after executing everything up to `commit`.
    pub const fn machine(&self) -> &Machine<S> {
        self.store.machine()
    }

    /// Its role in its view, if its status is normal.
    pub const fn normal(&self) -> Option<Role> {
        match self.status {
            Status::Primary(_) => Some(Role::Primary),
            Status::Backup(_) => Some(Role::Backup),
            Status::ViewChange(_)
            | Status::Transferring
            | Status::Recovering(_)
            | Status::Joining { .. }
            | Status::Outside
            | Status::Halted => None,
        }
    }

    /// Whether it is a member in its epoch.
    pub fn is_member(&self) -> bool {
        self.store.is_member()
    }

    /// The beginning of its epoch, with the members.
    pub const fn beginning(&self) -> &Beginning {
        self.store.beginning()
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
        let is_restarted = !records.is_empty();
        let mut store = Store::new(boot.node, config);
        let recovered = store.recover(Self::filter_records(config, records));
        Self {
            config: config.clone(),
            me: boot.node,
            incarnation: boot.incarnation,
            is_restarted,
            store,
            status: recovered.map_or(Status::Halted, |()| Status::Backup(Backup::default())),
            suspicion: Suspicion::default(),
            catch_up: CatchUp::default(),
            promise: Lease::default(),
            handover: None,
            beat: Beat::first_of(boot.incarnation),
            now: Time::ZERO,
        }
    }

    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        self.now = now;
        match self.config.flaw {
            None => self.on_input(input, out),
            Some(_) => crate::flawed::step(self, input, out, Self::on_input),
        }
    }
}

impl<S: Service> Member for Node<S> {
    type Service = S;

    fn in_epoch(epoch: Epoch, request: group::Request<S::Op>) -> Request<S::Op> {
        let group::Request { number, op } = request;
        let op = Operation::Service(op);
        Request { epoch, request: group::Request { number, op } }
    }
}

fn ignore<S: Service>(from: NodeId, reason: Reason, out: &mut Outbox<Node<S>>) {
    out.observe(Event::Ignored { from, reason });
}
