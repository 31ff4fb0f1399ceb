//! The view service: receives pings and decides which server is primary and which is backup.
//!
//! It is the only node that makes views, so there is never any doubt which view is the newest. It is also a single point of failure:
//! without it, a cluster continues unchanged, and no dead server is replaced. It keeps its view on disk, because otherwise it would count
//! from 1 again after a restart.
//!
//! Invariants:
//! * A view or an acknowledgement has no outside effect until it is on disk.
//! * Silence is measured on its own clock, and only while it runs. After a restart it gives every server the full time again.
//! * A ping counts as proof of liveness of one incarnation of a server, and only if it echoes a recent answer to that incarnation. Answers are
//!   numbered, so of two incarnations, the one that echoes the later answer is the later one. Its first such ping declares the earlier one
//!   dead, and delayed pings of the earlier one have no effect any more.
//! * A view changes only in answer to a ping of its next primary. That server was alive a moment ago, and learns of the view first.
//! * The table of servers has one entry for each configured server.

use std::collections::{BTreeMap, BTreeSet};

use replication::node_id::NodeId;
use replication::replica::{Boot, ClientId, Incarnation, Input, Outbox};
use replication::time::Time;

use crate::pb::awake_clock::AwakeClock;
use crate::pb::event::{Acknowledgement, Event, Reason};
use crate::pb::message::{Message, Record, Refusal, Request, Response, Stamp, Timer};
use crate::pb::server::ignore;
use crate::pb::view::{Member, View, ViewNumber};
use crate::pb::{Config, Node, rules};

/// Number of records at which they are compacted.
const RECORDS_MAX: usize = 1024;

/// The view service.
#[derive(Debug, Clone)]
pub struct ViewService {
    config: Config,
    boot: Boot,
    /// `None` if no server has ever pinged.
    decided: Option<Decided>,
    heard: BTreeMap<NodeId, LastSeen>,
    clock: AwakeClock,
    /// The number of its last answer.
    answered_ns: u64,
    /// The number of records on disk.
    records: usize,
}

/// The newest view.
#[derive(Debug, Clone)]
struct Decided {
    view: View,
    acknowledgement: Acknowledgement,
}

/// When a server was last heard from.
#[derive(Debug, Clone, Copy)]
struct LastSeen {
    incarnation: Incarnation,
    /// Time on the clock that runs only while this node runs.
    at: Time,
    /// The number of the echoed answer; zero if this incarnation of the view service has not answered the server yet.
    echoed_ns: u64,
}

impl ViewService {
    pub(crate) fn recover(config: &Config, boot: Boot, records: Vec<Record>) -> Self {
        Self {
            config: config.clone(),
            boot,
            records: records.len(),
            decided: records.into_iter().fold(None, replay),
            heard: BTreeMap::new(),
            clock: AwakeClock::new(config.ping_interval),
            answered_ns: 0,
        }
    }

    pub(crate) fn step(&mut self, now: Time, input: Input<Node>, out: &mut Outbox<Node>) {
        if let Some(gap) = self.clock.advance(now) {
            out.observe(Event::StoodStill { ms: u64::try_from(gap.as_millis()).unwrap_or(u64::MAX) });
        }
        match input {
            Input::Start => self.on_start(out),
            Input::Message { from, message: Message::Ping { incarnation, acknowledged, echo } } => {
                self.on_ping(Member { node: from, incarnation }, acknowledged, echo, out);
            }
            Input::Message { from, .. } => ignore(from, Reason::Misdirected, out),
            Input::Request { from, request } => self.on_request(from, &request, out),
            // The timer only ensures that the clock is read. A view changes when a server pings.
            Input::Timeout(Timer::Check) => out.arm(Timer::Check, self.config.ping_interval),
            Input::Timeout(Timer::Ping | Timer::Resend) => (),
        }
    }

    fn on_start(&mut self, out: &mut Outbox<Node>) {
        out.observe(Event::Started { node: self.boot.node, incarnation: self.boot.incarnation });
        if let Some(Decided { view, acknowledgement }) = &self.decided {
            for Member { node, incarnation } in view.members() {
                self.heard.insert(node, LastSeen { incarnation, at: self.clock.time(), echoed_ns: 0 });
            }
            out.observe(Event::ViewRecovered { view: view.clone(), acknowledgement: *acknowledgement });
        }
        out.arm(Timer::Check, self.config.ping_interval);
    }

    fn on_ping(
        &mut self,
        member: Member,
        acknowledged: ViewNumber,
        echo: Option<Stamp>,
        out: &mut Outbox<Node>,
    ) {
        if !self.config.servers.contains(&member.node) {
            return ignore(member.node, Reason::Stranger, out);
        }
        if self.has_lost_its_view(acknowledged) {
            return ignore(member.node, Reason::OtherView, out);
        }

        // An acknowledgement counts even if it is late.
        self.acknowledge(member, acknowledged, out);
        if let Some(echoed_ns) = self.recent_echo(member, echo) {
            let incarnation = member.incarnation;
            let at = self.clock.time();
            self.heard.insert(member.node, LastSeen { incarnation, at, echoed_ns });
            self.start_first_view(member, out);
            self.change_view(member, out);
        }
        self.answer(member, out);
    }

    fn on_request(&mut self, from: ClientId, request: &Request, out: &mut Outbox<Node>) {
        let response = match *request {
            Request::View => Response::View(self.view().cloned()),
            Request::Do { request, .. } => {
                Response::Refused { request, refusal: Refusal::Redirect { leader: None } }
            }
        };
        out.reply(from, response);
    }

    /// Only the primary itself can acknowledge a view, and only with the exact number.
    fn acknowledge(&mut self, member: Member, acknowledged: ViewNumber, out: &mut Outbox<Node>) {
        let Some(Decided { view, acknowledgement }) = &mut self.decided else {
            return;
        };
        if *acknowledgement == Acknowledgement::Given || member != view.primary || acknowledged != view.number
        {
            return;
        }

        *acknowledgement = Acknowledgement::Given;
        self.records += 1;
        out.persist(Record::Acknowledged(acknowledged));
        out.observe(Event::ViewAcknowledged { view: acknowledged });
    }

    /// Whether a server has acknowledged a view although this disk has none. Counting from 1 again would create a second primary.
    fn has_lost_its_view(&self, acknowledged: ViewNumber) -> bool {
        self.decided.is_none() && acknowledged != ViewNumber::NONE
    }

    /// Announces the next view if the rules demand one and its primary is `present`, the server that has just pinged.
    ///
    /// If the view has two members, the one that stays must certainly be alive: the other one only seems to be dead, may be the last server
    /// with the data, and will not be asked again. Adding a backup removes no server, so it is done at once.
    fn change_view(&mut self, present: Member, out: &mut Outbox<Node>) {
        let Some(Decided { view, acknowledgement }) = &self.decided else {
            return;
        };
        let Some(next) = rules::successor(view, *acknowledgement, &self.alive(), &self.config) else {
            return;
        };
        if next.primary == present || view.backup.is_none() {
            self.announce(next, out);
        }
    }

    pub(super) fn announce(&mut self, view: View, out: &mut Outbox<Node>) {
        assert!(self.view().is_none_or(|newest| newest.number < view.number), "views are counted upwards");
        out.observe(Event::ViewAnnounced { view: view.clone() });
        self.note_announced(view.clone(), out);
        self.decided = Some(Decided { view, acknowledgement: Acknowledgement::Pending });
    }

    /// Makes an announcement durable. Earlier records are no longer needed, and are dropped when there are many.
    fn note_announced(&mut self, view: View, out: &mut Outbox<Node>) {
        let record = Record::Announced(view);
        if self.records < RECORDS_MAX {
            self.records += 1;
            out.persist(record);
        } else {
            self.records = 1;
            out.compact(vec![record]);
        }
    }

    /// The servers with a recent sign of life.
    fn alive(&self) -> BTreeSet<Member> {
        let now = self.clock.time();
        let silence_max = self.config.dead_after();
        let live = self.heard.iter().filter(|(_, heard)| now.since(heard.at) <= silence_max);
        live.map(|(&node, heard)| Member { node, incarnation: heard.incarnation }).collect()
    }

    /// The number of the answer that `member` echoes, if that answer is recent and was sent to this incarnation of the server.
    pub(super) fn recent_echo(&self, member: Member, echo: Option<Stamp>) -> Option<u64> {
        let at_ns = echo.filter(|echo| echo.service == self.boot.incarnation)?.at_ns;
        let recent = self.clock.time().since(Time::from_nanos(at_ns)) <= self.config.echo_age_max();
        let later = match self.heard.get(&member.node) {
            Some(heard) if heard.incarnation != member.incarnation => heard.echoed_ns < at_ns,
            Some(_) | None => true,
        };
        (recent && later).then_some(at_ns)
    }

    /// The first server that pings becomes primary of the first view.
    fn start_first_view(&mut self, member: Member, out: &mut Outbox<Node>) {
        if self.decided.is_none() {
            self.announce(View { number: ViewNumber::FIRST, primary: member, backup: None }, out);
        }
    }

    fn answer(&mut self, member: Member, out: &mut Outbox<Node>) {
        self.answered_ns = self.clock.time().as_nanos().max(self.answered_ns + 1);
        let stamp = Stamp { service: self.boot.incarnation, at_ns: self.answered_ns };
        let Member { node, incarnation } = member;
        out.send(node, Message::Newest { incarnation, view: self.view().cloned(), stamp });
    }

    pub(super) const fn config(&self) -> &Config {
        &self.config
    }

    /// The newest view.
    pub fn view(&self) -> Option<&View> {
        self.decided.as_ref().map(|decided| &decided.view)
    }

    /// Whether the newest view was acknowledged.
    pub fn acknowledgement(&self) -> Option<Acknowledgement> {
        self.decided.as_ref().map(|decided| decided.acknowledgement)
    }
}

/// The decision after `record`.
fn replay(decided: Option<Decided>, record: Record) -> Option<Decided> {
    match (record, decided) {
        (Record::Announced(view), _) => Some(Decided { view, acknowledgement: Acknowledgement::Pending }),
        (Record::Acknowledged(number), Some(Decided { view, .. })) if number == view.number => {
            Some(Decided { view, acknowledgement: Acknowledgement::Given })
        }
        // Never written. On a damaged disk, ignore it.
        (Record::Acknowledged(_), decided) => decided,
    }
}
