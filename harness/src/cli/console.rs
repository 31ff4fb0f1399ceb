//! Shows the events of runs and campaigns: progress on standard error, results on standard output.

use std::io;
use std::path::Path;
use std::time::Duration;

use campaign::event::{Event, Reporter};
use campaign::series::Totals;
use campaign::{Plan, progress};
use record::outcome::Red;
use record::results::Decision;
use record::shard::Shard;
use report::gauge::Gauge;
use report::terminal::{print, print_json};
use trials::test::COMMIT;
use worlds::real::machine_time;

use super::{Refusal, next};
use crate::screen;

/// What standard output gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Text,
    /// The results of the only run.
    JsonOfRun,
    /// One document after all runs.
    JsonOfSeries,
}

pub(super) struct Console {
    gauge: Gauge,
    form: Form,
    began: Duration,
    /// Number of runs that a shard had when this process continued it.
    runs_before: Option<u64>,
}

impl Console {
    pub(super) fn new(gauge: Gauge, form: Form) -> Self {
        Self { gauge, form, began: machine_time(), runs_before: None }
    }

    /// Prints the summary of several runs.
    pub(super) fn conclude(mut self, totals: &Totals) -> io::Result<()> {
        self.gauge = Gauge::None;
        if self.form == Form::Text { print(&totals.text(self.took())) } else { print_json(&totals.json()?) }
    }

    fn took(&self) -> Duration {
        machine_time().saturating_sub(self.began)
    }

    fn show(&mut self, plan: &Plan, shard: &Shard) {
        let runs = shard.runs() - *self.runs_before.get_or_insert(shard.runs());
        let (took, has_begun) = (self.took(), 0 < shard.runs() || !shard.canaries.is_empty());
        let rate = runs as f64 / took.as_secs_f64();
        match self.gauge {
            Gauge::Live(_) => self.gauge.show(took, || progress::table(plan, shard, rate)),
            Gauge::Plain { .. } if has_begun => self.gauge.show(took, || progress::line(plan, shard, rate)),
            Gauge::Plain { .. } | Gauge::None => {}
        }
    }
}

impl Reporter for Console {
    fn report(&mut self, event: Event<'_>) -> io::Result<()> {
        let took = self.took();
        match (event, self.form) {
            (Event::Ran { test, results, folder }, Form::Text) => {
                screen::verdict(test, results, folder, Some(&next::after(results, folder)))?
            }
            (Event::Ran { results, .. }, Form::JsonOfRun) => print_json(results)?,
            (Event::Failed { seed, verdict, red, record }, Form::Text) => {
                self.gauge.beside(|| print(&failure(seed, verdict, red, record)))?
            }
            (Event::Ran { .. } | Event::Failed { .. }, _) => {}
            (Event::Trouble(sentence), _) => drop(Refusal::harness(sentence).report()),
            (Event::Counted(totals), _) => self.gauge.show(took, || progress::of_series(totals, took)),
            (Event::Worked { plan, shard }, _) => self.show(plan, shard),
        }
        Ok(())
    }
}

fn failure(seed: u64, verdict: Decision, Red { cause, reason, .. }: &Red, record: Option<&Path>) -> String {
    let verdict = verdict.name().to_uppercase();
    let replay = record.map_or_else(String::new, |path| format!("\n  replay     {}", next::replay(path)));
    let again = next::same_with_seed(seed);
    format!("{verdict} ({cause}) with seed {seed}, commit {COMMIT}: {reason}{replay}\n  run again  {again}\n")
}

#[cfg(test)]
mod tests {
    use record::outcome::Outcome;
    use record::results::Cause;

    use super::*;

    #[test]
    fn a_silence_on_a_busy_machine_is_not_called_invalid() {
        let red = Red { cause: Cause::Unavailable, ..Outcome::failed("pb", 1, String::new()).red.unwrap() };
        assert!(failure(1, Decision::Unknown, &red, None).starts_with("UNKNOWN (unavailable)"));
        assert!(failure(1, Decision::Invalid, &red, None).starts_with("INVALID (unavailable)"));
    }
}
