//! A probe of the manifest that is run repeatedly for the values in its output.
//!
//! One run ends before the next begins, so its reports are in order however slow it is.

use std::io;

use super::probe::{OUTPUT_BYTES_MAX, Prober};
use super::wakeup::Woken;
use crate::event::Event;
use crate::manifest::Pattern;
use crate::report::{Report, Source};

#[derive(Debug)]
pub(super) struct Query<'a> {
    pub(super) prober: Prober,
    /// Of the probes in `values`, counted from 1.
    number: usize,
    pattern: &'a Pattern,
    reports: u64,
}

impl<'a> Query<'a> {
    pub(super) const fn new(prober: Prober, number: usize, pattern: &'a Pattern) -> Self {
        Self { prober, number, pattern, reports: 0 }
    }

    /// Begins a run, or continues the current one. Returns the events of a run that has succeeded.
    pub(super) fn poll(&mut self, woken: &Woken) -> Vec<Event> {
        // A node that is short of memory or file descriptors tries again later.
        self.try_poll(woken).unwrap_or_default()
    }

    fn try_poll(&mut self, woken: &Woken) -> io::Result<Vec<Event>> {
        if self.prober.poll(woken)? != Some(true) {
            return Ok(Vec::new());
        }
        let output = self.prober.output()?;
        if OUTPUT_BYTES_MAX < output.len() {
            let number = self.number;
            let mib = OUTPUT_BYTES_MAX >> 20;
            return Ok(vec![Event::UnreadValues(format!(
                "command {number} of `values` printed more than {mib} MiB, which was skipped"
            ))]);
        }
        let output = String::from_utf8_lossy(&output);
        let source = Source::Command(self.number);
        let reports = Report::of_output(self.pattern, &output, source, self.reports + 1);
        self.reports += reports.len() as u64;
        Ok(reports.into_iter().map(Event::Reported).collect())
    }
}
