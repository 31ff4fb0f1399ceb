//! The administrator of a simulated group: a session on the clients' host that asks for the wanted members until the group has them.

use std::collections::BTreeSet;

use histories::Process;
use replication::group::{Configuration, Members};
use replication::{Conclusion, NodeId, Session, SessionEffect, SessionInput, SessionOutbox};

use super::timers::{Arming, Timers};
use super::{Due, SimWorld};
use crate::builtin::{BuiltinSystem, is_settled};

/// The process number under which it sends. No workload uses it.
pub(super) const ADMIN: Process = Process(u64::MAX);

#[derive(Debug)]
pub(super) struct SimAdmin<S: Session> {
    session: S,
    timers: Timers<S::Timer>,
    goal: Option<Members>,
    busy: bool,
}

impl<S: Session> SimAdmin<S> {
    pub(super) fn new(session: S) -> Self {
        Self { session, timers: Timers::new(), goal: None, busy: false }
    }
}

impl<P: BuiltinSystem> SimWorld<P> {
    /// Sets the wanted members.
    pub(super) fn set_goal(&mut self, members: &BTreeSet<NodeId>) {
        if let (Some(admin), Some(members)) = (&mut self.admin, Members::of(members.iter().copied())) {
            admin.goal = Some(members);
        }
        self.ask_next();
    }

    fn ask_next(&mut self) {
        if let Some(admin) = self.admin.as_mut().filter(|admin| !admin.busy)
            && let Some(goal) = admin.goal.clone()
        {
            admin.busy = true;
            self.step_admin(SessionInput::Invoke(goal));
        }
    }

    pub(super) fn step_admin(&mut self, input: SessionInput<P::Admin>) {
        let Some(admin) = &mut self.admin else { return };
        let mut outbox = SessionOutbox::new();
        admin.session.step(self.clients_clock.read(self.now), input, &mut outbox);
        for effect in outbox.drain() {
            self.perform_for_admin(effect);
        }
    }

    fn perform_for_admin(&mut self, effect: SessionEffect<P::Admin>) {
        let Some(admin) = &mut self.admin else { return };
        match effect {
            SessionEffect::Send { to, request } => self.sender().request(ADMIN, to, request),
            SessionEffect::Arm { timer, after } => {
                let arming = admin.timers.arm(timer);
                let at = self.now + self.clients_clock.virtual_duration(after);
                self.queue.schedule(at, Due::AdminTimer { timer, arming });
            }
            SessionEffect::Disarm(timer) => admin.timers.disarm(timer),
            SessionEffect::Conclude(conclusion) => self.conclude_admin(&conclusion),
        }
    }

    /// Handles the end of a request. Asks again if the group does not have the wanted members.
    fn conclude_admin(&mut self, conclusion: &Conclusion<Configuration>) {
        let Some(admin) = &mut self.admin else { return };
        admin.busy = false;
        admin.goal.take_if(|goal| is_settled(goal, conclusion));
        self.ask_next();
    }

    pub(super) fn admin_timer(&mut self, timer: <P::Admin as Session>::Timer, arming: Arming) {
        let current = self.admin.as_mut().is_some_and(|admin| admin.timers.run_out(timer, arming));
        if current {
            self.step_admin(SessionInput::Timeout(timer));
        }
    }
}
