//! Breaks TCP connections by forging resets, and holds them by dropping their segments until a retransmission may pass.
//!
//! A kernel accepts a reset only with the sequence number that it expects next (RFC 5961). If one end ignores ours, its next segment
//! meets the closed socket of the other end, whose kernel then resets it.

use std::collections::BTreeMap;

use nemesis_policy::ConnectionFault;

use super::segment::{Direction, Segment};
use crate::lab::network::links::Links;

/// The connections that active faults have broken.
#[derive(Debug, Default)]
pub(super) struct BrokenConnections(BTreeMap<Direction, Broken>);

#[derive(Debug)]
struct Broken {
    /// The number of the link whose fault has done it.
    link: usize,
    /// Whether the source of this direction learns nothing.
    is_silent: bool,
}

/// The frames that replace one.
#[derive(Debug, Default)]
pub(super) struct Forged {
    pub(super) to_sender: Option<Vec<u8>>,
    pub(super) to_receiver: Vec<Vec<u8>>,
}

impl BrokenConnections {
    /// What replaces a `frame` on the link with this `number`. `None` if it passes.
    pub(super) fn intercept(&mut self, links: &Links, number: usize, frame: &[u8]) -> Option<Forged> {
        let link = links.link(number);
        if (self.0.is_empty() && link.breakage().is_none()) || !link.is_open() {
            return None;
        }
        self.0.retain(|_, broken| links.link(broken.link).breakage().is_some());
        let segment = Segment::of(frame)?;
        if segment.tcp.syn() {
            // A new connection has the same ports.
            self.0.remove(&segment.direction);
            return None;
        }
        if let Some(broken) = self.0.get(&segment.direction) {
            let is_answered = !broken.is_silent && !segment.tcp.rst();
            return Some(Forged {
                to_sender: is_answered.then(|| segment.reset_of_sender()),
                ..Forged::default()
            });
        }
        if segment.tcp.payload().is_empty() {
            return None;
        }
        let how = link.count_message()?;
        if how == ConnectionFault::Hold {
            self.0.insert(segment.direction, Broken { link: number, is_silent: true });
            return Some(Forged::default());
        }
        let is_silent = how == ConnectionFault::Silence;
        self.0.insert(segment.direction, Broken { link: number, is_silent: false });
        self.0.insert(segment.direction.reversed(), Broken { link: number, is_silent });
        let to_receiver = if is_silent { Vec::new() } else { segment.part_and_reset(how) };
        Some(Forged { to_sender: Some(segment.reset_of_sender()), to_receiver })
    }
}
