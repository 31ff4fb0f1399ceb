//! One fault of a schedule: what is done, to which target, and when it begins and ends.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault::{Fault, Unsupported};
use crate::target::Target;
use crate::trigger::{Event, Trigger, Visibility};

/// The number of a fault in its schedule, counted from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FaultId(pub u64);

/// One fault of a schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Episode {
    pub id: FaultId,
    /// When it begins, since the start of the load. A fault with a trigger begins at the first such event after this time.
    pub from: Duration,
    /// When it ends at the latest, since the start of the load.
    pub until: Duration,
    pub fault: Fault,
    pub target: Target,
    /// Decides every random choice of the fault, such as which node `one` is.
    pub seed: u64,
    pub triggers: Triggers,
}

/// The events at which a fault begins and ends, if not at fixed times.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Triggers {
    /// It begins at this event.
    pub on: Option<Trigger>,
    /// How long it lasts from that event on; otherwise until its latest end.
    pub lasts: Option<Duration>,
    /// It ends at this event.
    pub off: Option<Trigger>,
}

impl Episode {
    /// The latest end that an episode may have.
    pub const UNTIL_MAX: Duration = Duration::from_secs(7 * 24 * 60 * 60);

    /// The most episodes of one schedule.
    pub const COUNT_MAX: usize = 10_000;

    /// What a world must see of the system to do this.
    pub fn visibility(&self) -> Visibility {
        let Triggers { on, off, .. } = &self.triggers;
        let events = [on, off].into_iter().flatten().map(|trigger| trigger.event.visibility());
        events.chain([self.fault.visibility()]).max().unwrap_or(Visibility::BlackBox)
    }
}

impl Episode {
    /// Whether a world with this `visibility` can do it.
    pub fn exists_at(&self, visibility: Visibility) -> Result<(), Unsupported> {
        let Triggers { on, off, .. } = &self.triggers;
        let needs_real_run = [on, off].into_iter().flatten().any(|trigger| trigger.event.is_real());
        if (needs_real_run && visibility == Visibility::WhiteBox) || visibility < self.visibility() {
            return Err(Unsupported::Trigger);
        }
        self.fault.exists_at(visibility)
    }

    /// Whether it begins or ends at `event`.
    pub fn waits_for(&self, event: Event) -> bool {
        [&self.triggers.on, &self.triggers.off].into_iter().flatten().any(|trigger| trigger.event == event)
    }

    /// Whether it begins or ends when something happens to a file.
    pub fn waits_for_file(&self) -> bool {
        let Triggers { on, off, .. } = &self.triggers;
        [on, off].into_iter().flatten().any(|trigger| trigger.event.is_of_file())
    }
}

impl fmt::Display for FaultId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
