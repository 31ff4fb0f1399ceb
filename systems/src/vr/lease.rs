//! Reads without the log. They are allowed while enough backups have promised to stay in the view.
//!
//! A backup that receives a heartbeat promises not to leave its view for the length of a lease, on its own clock from the moment of
//! receipt. The primary counts the lease from the moment it *sent* the heartbeat, on its own clock, and relies only on a part of it. While
//! f backups are bound by such promises, a later view cannot start without one of them, so nothing newer than the primary's state can be
//! committed. A restarted replica has forgotten its promises, and keeps the longest one that it can have made.
//!
//! A lease does not outlive its epoch. The first replica that knows that the last command of an epoch is committed is one of two. It may be
//! the primary that counts the confirmations; that one leaves the epoch, and so its leases, in the same step. Or it is the primary of a
//! later view, which could not start before all promises had expired. So when the first new member enters the next epoch, no primary
//! answers reads alone in the old one.
//!
//! This relies on clocks that run at nearly the same rate. Reads through the log rely on no clock.

use replication::time::Time;

use crate::vr::{Config, rules};

/// A backup's promise to stay in its view.
#[derive(Debug, Clone, Default)]
pub(super) struct Lease {
    until: Time,
}

impl Lease {
    /// Promises to stay for the length of a lease from `now`, if reads use leases.
    pub(super) fn renew(&mut self, now: Time, config: &Config) {
        if let Some(lease) = rules::lease(config) {
            self.until = now + lease;
        }
    }

    pub(super) fn binds(&self, now: Time) -> bool {
        now < self.until
    }
}
