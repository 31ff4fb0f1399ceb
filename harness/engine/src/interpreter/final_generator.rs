//! Runs the final reads that a generator draws, because each depends on the results so far.

use std::collections::BTreeSet;
use std::io;

use contract::observations::FinalReads;
use histories::Key;

use super::{Interpreter, TICK};
use crate::generator::{Generator, Next};

impl Interpreter<'_> {
    /// Continues the final `reads` with the final generator of `load`, if it has one and the system has answered them.
    pub(super) fn run_final_generator(
        &mut self,
        load: &dyn Generator,
        reads: &mut FinalReads,
    ) -> io::Result<()> {
        if !reads.unread.is_empty() {
            return Ok(());
        }
        if let Some(generator) = load.final_generator(self.test.recovery) {
            reads.unread.extend(self.run_to_end(generator)?);
        }
        Ok(())
    }

    /// Returns the operation that the system has not answered, if `generator` has given up.
    pub(super) fn run_to_end(&mut self, mut generator: Box<dyn Generator>) -> io::Result<Option<Key>> {
        let mut done = BTreeSet::new();
        while !self.must_stop() {
            let now = self.now();
            for process in self.processes.all_free(now) {
                match generator.next(now, process) {
                    Next::Op(op) => self.invoke(op.by(process))?,
                    Next::Pending(until) | Next::Rest(until) => self.processes.rest(process, until),
                    Next::Done => drop(done.insert(self.processes.client_index(process))),
                }
            }
            if done.len() as u64 == self.processes.size() {
                return Ok(generator.failure().map(|name| Key::from(name.as_str())));
            }
            let until = self.processes.next_rested().unwrap_or(now + TICK);
            self.wait(until, |invocation, completion| generator.learn(invocation, completion))?;
        }
        while self.awaits_clients() {
            self.wait(self.now() + TICK, |_, _| {})?;
        }
        Ok(None)
    }
}
