//! Connections that a fault of their link has broken or holds.

use std::collections::{BTreeMap, BTreeSet};

use nemesis_policy::ConnectionFault;

use super::Network;
use crate::HostId;
use crate::net::packet::{Body, Endpoint, Segment};
use crate::time::Time;

/// The state of one link. Each endpoint is the one at which the link ends.
#[derive(Debug, Default)]
pub(super) struct Broken {
    /// The number of segments with data since the fault began.
    messages: u64,
    /// They get no further segment.
    dead: BTreeSet<Endpoint>,
    /// Until the fault ends, they do not even get a reset. Each has what it will then send again, if it has sent anything.
    silent: BTreeMap<Endpoint, Option<Body>>,
    /// What they get when the fault ends.
    pub(super) held: BTreeMap<Endpoint, Vec<Body>>,
}

impl Network {
    /// Whether what `endpoint` of `host` sends to `peer` is lost without an answer.
    pub(crate) fn is_silent(&self, host: HostId, peer: HostId, endpoint: Endpoint) -> bool {
        self.link(peer, host).broken.silent.contains_key(&endpoint)
            || self.link(host, peer).broken.held.contains_key(&endpoint.other())
    }

    /// Returns `body`, unless its connection is broken or breaks now.
    pub(super) fn unless_broken(&mut self, now: Time, from: HostId, to: HostId, body: Body) -> Option<Body> {
        let (Body::Segment { to: receiver, .. }
        | Body::Reset { to: receiver }
        | Body::Abort { to: receiver }
        | Body::KeepAlive { to: receiver }) = body
        else {
            return Some(body);
        };
        let is_segment = matches!(body, Body::Segment { .. });
        if let Some(unacknowledged) = self.link_mut(to, from).broken.silent.get_mut(&receiver.other()) {
            if is_segment {
                unacknowledged.get_or_insert(body);
            }
            return None;
        }
        let is_blocked = self.is_blocked(from, to);
        let link = self.link_mut(from, to);
        if link.broken.silent.contains_key(&receiver) || (is_segment && link.broken.dead.contains(&receiver))
        {
            return None;
        }
        if let Some(held) = link.broken.held.get_mut(&receiver) {
            held.push(body);
            return None;
        }
        let (Some(breakage), Body::Segment { number, segment: Segment::Data(bytes), .. }, false) =
            (link.conditions.breakage, &body, is_blocked)
        else {
            return Some(body);
        };
        link.broken.messages += 1;
        let Some(how) = breakage.at(link.broken.messages - 1) else { return Some(body) };
        if how == ConnectionFault::Hold {
            link.broken.held.insert(receiver, vec![body]);
            return None;
        }
        link.broken.dead.insert(receiver);
        if how == ConnectionFault::Silence {
            link.broken.silent.insert(receiver, None);
        } else {
            let part = Segment::Data(bytes[..how.bytes_delivered(bytes.len())].to_vec());
            self.transmit(now, from, to, Body::Segment { to: receiver, number: *number, segment: part });
            self.transmit(now, from, to, Body::Reset { to: receiver });
        }
        self.transmit(now, to, from, Body::Reset { to: receiver.other() });
        None
    }

    /// The retransmissions of silent connections get through again, and are answered with resets. Held connections go on.
    pub(super) fn end_breakage(&mut self, now: Time, from: HostId, to: HostId) {
        let broken = &mut self.link_mut(from, to).broken;
        broken.messages = 0;
        let held = std::mem::take(&mut broken.held);
        for body in std::mem::take(&mut broken.silent).into_values().flatten() {
            self.transmit(now, to, from, body);
        }
        for body in held.into_values().flatten() {
            self.transmit(now, from, to, body);
        }
    }
}
