//! Disk faults that pass while their nodes keep running.
//!
//! Such a fault ends in two steps. First the disk works again, so that a program that has ignored an error goes on. A little later the node
//! loses power, which shows what really is on its disk.

use std::io;
use std::time::Duration;

use nemesis_policy::FaultId;
use record::text::duration::nanos;

use super::{FaultContext, Faults};

/// How long nodes run on a disk that works again before they lose power.
const AFTER_REPAIR: Duration = Duration::from_millis(500);

impl Faults {
    /// Ends a fault, or takes the first step towards that.
    pub(super) fn end(&mut self, id: FaultId, context: &mut FaultContext<'_>) -> io::Result<()> {
        let Some(active) = self.active.get(&id) else { return Ok(()) };
        if self.repaired.contains_key(&id) {
            return Ok(());
        }
        if !context.world.cluster().can_repair(&active.action) {
            return self.heal(id, context);
        }
        let record = &mut self.records[active.record];
        active.verify_again(id, record, context);
        context.world.cluster().repair(id, &active.action)?;
        record.repaired_ns = Some(nanos(context.world.now()));
        self.repaired.insert(id, context.world.now() + AFTER_REPAIR);
        Ok(())
    }

    /// Takes the second step for the faults for which it is due.
    pub(super) fn heal_repaired(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        let now = context.world.now();
        let due: Vec<FaultId> =
            self.repaired.iter().filter(|(_, due)| **due <= now).map(|(id, _)| *id).collect();
        due.into_iter().try_for_each(|id| self.heal(id, context))
    }
}
