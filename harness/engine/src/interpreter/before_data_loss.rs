//! Reads every key before a fault destroys the last copy of the data. These reads take the place of the final ones.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use histories::Outcome;

use super::Interpreter;
use super::final_reads::Reads;
use crate::generator::Generator;

/// The fault begins anyway once no client has been answered for this long. The verdict then names the writes that were never read.
const PATIENCE: Duration = Duration::from_secs(1);

impl Interpreter<'_> {
    /// Draws nothing from `load` meanwhile. Other faults begin and end as scheduled.
    pub(super) fn read_before_data_loss(&mut self, load: &mut dyn Generator) -> io::Result<()> {
        // A write that is still open could take effect after the read of its key.
        let mut deadline = self.now() + PATIENCE;
        while self.awaits_clients() && self.now() < deadline {
            self.wait(deadline, |invocation, completion| load.learn(invocation, completion))?;
            self.faults.due(&mut self.context)?;
        }

        let mut reads = Reads::of_data(self.test, &self.touched.keys);
        let mut readers = BTreeSet::new();
        deadline = self.now() + PATIENCE;
        while !reads.are_answered() && self.now() < deadline && !self.must_stop() {
            readers.extend(self.issue_reads(&mut reads)?);
            let mut was_answered = false;
            self.wait(deadline, |invocation, completion| {
                let is_read = readers.remove(&completion.process);
                if is_read {
                    reads.learn(invocation, completion);
                    was_answered |= matches!(completion.outcome, Outcome::Ok(_));
                } else {
                    load.learn(invocation, completion);
                }
            })?;
            if was_answered {
                deadline = self.now() + PATIENCE;
            }
            self.faults.due(&mut self.context)?;
        }
        self.faults.release(&mut self.context)
    }
}
