//! How clients find the primary: they ask the view service.
//!
//! A client remembers the last known primary. It asks the view service only after that server has refused, cannot be reached or does not
//! answer, at most once per interval.

use std::time::Duration;

use replication::node_id::NodeId;
use replication::service::Service;
use replication::service::client_table::RequestNumber;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::session::{Call, Conclusion, Finder};
use replication::time::Time;

use crate::pb::message::{Refusal, Request, Response};
use crate::pb::{Node, PING_INTERVAL};

/// The shortest time between two requests of one client to the view service.
const ASK_INTERVAL: Duration = Duration::from_millis(PING_INTERVAL.as_millis() as u64 / 2);

/// Finds the primary.
#[derive(Debug, Clone)]
pub struct PrimaryFinder {
    service: NodeId,
    /// The last known primary.
    primary: Option<NodeId>,
    /// When it last asked the view service.
    asked_at: Option<Time>,
    /// The server whose answer it waits for; `None` while it does not know a primary.
    waiting_for: Option<NodeId>,
}

impl PrimaryFinder {
    /// A finder that asks the view service `service`.
    pub const fn new(service: NodeId) -> Self {
        Self { service, primary: None, asked_at: None, waiting_for: None }
    }

    fn send_to(&mut self, server: NodeId, call: &mut Call<'_, Self>) {
        self.waiting_for = Some(server);
        call.send(self, server);
    }

    /// Asks the view service for the primary, now or when the interval has passed.
    fn ask(&mut self, now: Time, call: &mut Call<'_, Self>) {
        let wait =
            self.asked_at.map_or(Duration::ZERO, |asked| ASK_INTERVAL.saturating_sub(now.since(asked)));
        if wait.is_zero() {
            self.asked_at = Some(now);
            call.ask(self.service, Request::View);
        }
        // The request or its answer may be lost.
        call.pause(if wait.is_zero() { ASK_INTERVAL } else { wait });
    }

    /// The view service names the primary.
    fn on_primary(&mut self, primary: NodeId, call: &mut Call<'_, Self>) {
        self.primary = Some(primary);
        if self.waiting_for != Some(primary) {
            call.restart_timeout();
            self.send_to(primary, call);
        }
    }

    /// `server` is not the primary, or cannot be reached.
    fn drop_primary(&mut self, now: Time, server: NodeId, call: &mut Call<'_, Self>) {
        if self.waiting_for == Some(server) {
            self.waiting_for = None;
            self.ask(now, call);
        }
    }
}

impl Finder for PrimaryFinder {
    type Replica = Node;
    type Op = Op;
    type Answer = Answer;

    fn refuse(op: &Op) -> Option<Answer> {
        KeyValue::refuse(op)
    }

    fn request(&self, request: RequestNumber, op: &Op) -> Request {
        Request::Do { request, op: op.clone() }
    }

    fn number(response: &Response) -> Option<RequestNumber> {
        match response {
            Response::View(_) => None,
            Response::Done { request, .. } | Response::Refused { request, .. } => Some(*request),
        }
    }

    fn begin(&mut self, now: Time, call: &mut Call<'_, Self>) {
        self.waiting_for = None;
        match self.primary {
            Some(primary) => self.send_to(primary, call),
            None => self.ask(now, call),
        }
    }

    fn on_response(&mut self, now: Time, from: NodeId, response: Response, call: &mut Call<'_, Self>) {
        match response {
            Response::View(Some(view)) if from == self.service => self.on_primary(view.primary.node, call),
            Response::View(_) => (),
            Response::Done { answer, .. } => {
                self.primary = Some(from);
                call.conclude(Conclusion::Answered(answer));
            }
            Response::Refused { refusal, .. } => match refusal {
                Refusal::Redirect { .. } | Refusal::NewEpoch(_) => self.drop_primary(now, from, call),
                // It is the primary. The request is repeated later.
                Refusal::Busy => (),
                Refusal::Stale | Refusal::Expired | Refusal::NoSuchGroup => {
                    call.conclude(Conclusion::Unknown)
                }
            },
        }
    }

    fn on_unreachable(&mut self, now: Time, node: NodeId, call: &mut Call<'_, Self>) {
        // A lost request to the view service is repeated after the interval, not earlier.
        if node != self.service {
            self.drop_primary(now, node, call);
        }
    }

    fn on_pause_over(&mut self, now: Time, call: &mut Call<'_, Self>) {
        if self.waiting_for.is_none() {
            self.ask(now, call);
        }
    }

    fn on_silence(&mut self, now: Time, call: &mut Call<'_, Self>) {
        if let Some(primary) = self.primary {
            self.send_to(primary, call);
        }
        self.ask(now, call);
    }
}
