//! How much of the log a backup has, as far as its primary knows, and what to send to it next.
//!
//! Entries are sent once. They are sent again only if the backup has answered a later heartbeat without having them. So a slow link does
//! not fill up with copies.

use replication::time::Time;

use crate::slot::Slot;
use crate::vr::message::Beat;

/// The progress of one backup.
#[derive(Debug, Clone)]
pub(super) struct Progress {
    /// The last slot that it has confirmed.
    pub(super) acked: Slot,
    /// Everything through this slot was sent.
    pub(super) sent: Slot,
    /// The answer to this heartbeat or a later one shows whether the entries have arrived.
    tells_from: Beat,
    /// Number of heartbeats since its last message.
    pub(super) silent: u32,
    /// Its own heartbeat number in the last message from it.
    pub(super) at: Option<Beat>,
    /// The send time of the last heartbeat that it has answered. From that time on, it stays in the view for the length of a lease.
    pub(super) granted: Option<Time>,
}

impl Progress {
    /// A backup that got everything through `sent` before the heartbeat `next`.
    pub(super) const fn new(sent: Slot, next: Beat) -> Self {
        Self { acked: Slot::ZERO, sent, tells_from: next, silent: 0, at: None, granted: None }
    }

    /// Records that everything through `sent` was sent before the heartbeat `next`.
    pub(super) fn note_sent(&mut self, sent: Slot, next: Beat) {
        self.sent = sent;
        self.tells_from = next;
    }

    /// Handles an answer: the backup has confirmed everything through `through` and received `beat`. The log ends at `op`. Returns whether
    /// to send the entries after [`Progress::sent`].
    pub(super) fn on_answer(&mut self, through: Slot, beat: Beat, op: Slot) -> bool {
        self.silent = 0;
        self.acked = self.acked.max(through);
        let lost = through < self.sent && self.tells_from <= beat;
        if lost || self.sent < through {
            self.sent = through;
        }
        self.sent == through && through < op
    }
}

#[cfg(test)]
mod tests {
    use super::Progress;
    use crate::slot::Slot;
    use crate::vr::message::Beat;

    #[test]
    fn entries_are_sent_again_only_if_the_answer_to_a_later_heartbeat_lacks_them() {
        let mut backup = Progress::new(Slot(5), Beat(3));
        assert!(!backup.on_answer(Slot(2), Beat(2), Slot(5)));
        assert!(backup.on_answer(Slot(2), Beat(3), Slot(5)));
        assert_eq!(backup.sent, Slot(2));
    }

    #[test]
    fn a_backup_that_has_the_sent_entries_gets_the_next_ones() {
        let mut backup = Progress::new(Slot(2), Beat(3));
        assert!(backup.on_answer(Slot(2), Beat(0), Slot(5)));
        backup.note_sent(Slot(5), Beat(4));
        assert!(!backup.on_answer(Slot(5), Beat(0), Slot(5)));
    }

    #[test]
    fn an_overtaken_answer_does_not_reduce_the_progress() {
        let mut backup = Progress::new(Slot(5), Beat(3));
        backup.on_answer(Slot(5), Beat(1), Slot(5));
        backup.on_answer(Slot(3), Beat(1), Slot(5));
        assert_eq!(backup.acked, Slot(5));
    }
}
