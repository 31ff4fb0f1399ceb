//! The waits that must be restarted when the clock jumps.

use std::collections::BTreeMap;

use crate::tracee::Tracee;
use crate::wait::Wait;

/// How often a thread may be seen outside its wait before the wait counts as finished. It may need a moment to enter it.
const ABSENCES_MAX: u8 = 20;

/// The last wait of each thread.
#[derive(Debug, Default)]
pub(crate) struct Waits(BTreeMap<Tracee, Begun>);

/// A wait that has started, and may have finished.
#[derive(Debug)]
struct Begun {
    wait: Wait,
    /// How often the clock had been set by then.
    changes: u64,
    /// How often the thread was seen outside of it since the clock was set.
    absences: u8,
}

impl Waits {
    /// Records that a thread starts a wait after this many changes of the clock.
    pub(crate) fn begin(&mut self, thread: Tracee, wait: Wait, changes: u64) {
        self.0.insert(thread, Begun { wait, changes, absences: 0 });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The pending waits that started before the last change of the clock. Each is returned once.
    pub(crate) fn outdated(&mut self, changes: u64) -> Vec<(Tracee, Wait)> {
        let mut outdated = Vec::new();
        self.0.retain(|thread, begun| {
            if begun.changes == changes {
                return true;
            }
            if begun.wait.is_pending() {
                begun.changes = changes;
                outdated.push((*thread, begun.wait));
                return true;
            }
            begun.absences += 1;
            begun.absences < ABSENCES_MAX
        });
        outdated
    }
}
