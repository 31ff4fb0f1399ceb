//! A replica as a backup: what it has confirmed to its primary.

use replication::replica::Outbox;
use replication::service::Service;

use crate::slot::Slot;
use crate::vr::event::Event;
use crate::vr::message::Beat;
use crate::vr::{Node, View};

#[derive(Debug, Clone, Default)]
pub(super) struct Backup {
    /// The last slot that it has confirmed in this view, for its event log.
    told: Slot,
    /// The last heartbeat of the primary.
    beat: Beat,
}

impl Backup {
    pub(super) const fn hear(&mut self, beat: Beat) {
        self.beat = beat;
    }

    /// It confirms everything through `through`. Returns the heartbeat that this answers.
    pub(super) fn confirm<S: Service>(
        &mut self,
        view: View,
        through: Slot,
        out: &mut Outbox<Node<S>>,
    ) -> Beat {
        if self.told < through {
            self.told = through;
            out.observe(Event::Prepared { view, through });
        }
        self.beat
    }
}
