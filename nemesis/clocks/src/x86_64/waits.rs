//! The waits that must be restarted when the clock is set.

use std::collections::BTreeMap;

use crate::clock::Snapshot;
use crate::x86_64::tracee::Tracee;
use crate::x86_64::wait::{Progress, Wait};

/// How often the waits are compared with the clock, in milliseconds.
pub(crate) const CHECK_INTERVAL_MS: u8 = 5;

/// How often a thread may be seen running before its wait counts as finished. It may need a while to enter it.
const ABSENCES_MAX: u8 = 200;

/// The last wait of each thread.
#[derive(Debug, Default)]
pub(crate) struct Waits {
    last: BTreeMap<Tracee, Begun>,
    /// When the next check is due, by the machine's monotonic clock.
    next_check: i64,
}

/// A wait that has started, and may have finished.
#[derive(Debug)]
struct Begun {
    wait: Wait,
    /// When the clock had last been set by then.
    since: i64,
    /// The drift of the clock at that time.
    gained: i64,
    /// How often the thread was seen running since the clock was set.
    absences: u8,
}

impl Waits {
    /// Records that a thread starts a wait.
    pub(crate) fn begin(&mut self, thread: Tracee, wait: Wait, Snapshot { setting, .. }: &Snapshot) {
        self.last.insert(thread, Begun { wait, since: setting.since, gained: setting.gained, absences: 0 });
    }

    pub(crate) fn get(&self, thread: Tracee) -> Option<Wait> {
        self.last.get(&thread).map(|begun| begun.wait)
    }

    pub(crate) fn end(&mut self, thread: Tracee) {
        self.last.remove(&thread);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.last.is_empty()
    }

    /// The threads whose pending waits would end at the wrong time, because the clock was set. Each is returned once.
    pub(crate) fn outdated(&mut self, Snapshot { setting, now }: &Snapshot) -> Vec<Tracee> {
        let mut outdated = Vec::new();
        if *now < self.next_check {
            return outdated;
        }
        self.next_check = now + i64::from(CHECK_INTERVAL_MS) * 1_000_000;
        self.last.retain(|thread, begun| {
            if begun.since == setting.since {
                return true;
            }
            match begun.wait.progress() {
                Progress::Waits => {
                    // The drift may have changed twice, so equal rates prove nothing unless both are zero.
                    if begun.wait.follows_wall_clock() || begun.gained != 0 || setting.gained != 0 {
                        outdated.push(*thread);
                    }
                    *begun = Begun { since: setting.since, gained: setting.gained, absences: 0, ..*begun };
                    true
                }
                Progress::Runs => {
                    begun.absences += 1;
                    begun.absences < ABSENCES_MAX
                }
                Progress::Finished => false,
            }
        });
        outdated
    }
}
