//! Events for which faults wait: a node is stopped at the event until the fault has begun or ended.

use std::fmt::Debug;

use nemesis_policy::Event;
use record::message::RESPONSE;
use replication::Effect;

use super::host::{Dying, HostId};
use super::{Due, SimWorld};
use crate::builtin::BuiltinSystem;

impl<P: BuiltinSystem> SimWorld<P> {
    /// Reports an event at a node. If a fault waits for it, the node is stopped, and this returns true.
    #[inline]
    pub(super) fn report_event(&mut self, host_id: HostId, event: Event, detail: &str) -> bool {
        self.desired_state.watch.is_active() && self.stop_at(host_id, event, detail)
    }

    fn stop_at(&mut self, host_id: HostId, event: Event, detail: &str) -> bool {
        let host = &self.hosts[host_id.0];
        let Some(instance) = &host.instance else { return false };
        if instance.dying == Some(Dying::Unlogged) {
            return false;
        }
        let is_wanted = self.desired_state.watch.report_event(event, detail, host.node);
        if !is_wanted {
            return false;
        }
        self.halted = Some(host_id);
        self.queue.schedule(self.now, Due::Continues { host_id, instance: instance.number });
        true
    }

    /// Reports what a node is about to send or to write.
    pub(super) fn stops_before_next(&mut self, host_id: HostId) -> bool {
        let next = self.hosts[host_id.0].instance.as_ref().and_then(|instance| instance.pending.front());
        match next {
            Some(Effect::Send { message, .. }) => {
                self.report_event(host_id, Event::BeforeSend, self.kind(message))
            }
            Some(Effect::Reply { .. }) => self.report_event(host_id, Event::BeforeSend, RESPONSE),
            Some(Effect::Persist(record)) if self.desired_state.watch.wants(Event::BeforeWrite) => {
                self.report_event(host_id, Event::BeforeWrite, &variant(record))
            }
            Some(_) | None => false,
        }
    }
}

/// The name of an enum's variant.
pub(super) fn variant(value: &impl Debug) -> String {
    let text = format!("{value:?}");
    text.chars().take_while(|char| char.is_alphanumeric()).collect()
}
