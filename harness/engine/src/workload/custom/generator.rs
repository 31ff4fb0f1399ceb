//! Draws the operations of a custom workload.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use histories::{Completion, Invocation, Outcome, Process};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha12Rng;
use record::text::quantity::DURATION_MAX;
use serde_json::json;

use super::CustomWorkload;
use super::file::{Choice, Step};
use super::generator_program::{Drawn, Program};
use super::kafka::{LogLoad, Sizes};
use super::lease::LeaseLoad;
use super::template::fill;
use super::watch::WatchLoad;
use crate::generator::{Generator, Next, Op};

/// Time between two checks whether the first operations have been done.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Draws operations.
#[derive(Debug)]
pub struct CustomGenerator {
    workload: CustomWorkload,
    rng: ChaCha12Rng,
    /// The last unique number.
    last: u64,
    /// Number of first operations that were done.
    begun: usize,
    is_beginning: bool,
    source: Source,
    failure: Option<String>,
}

/// Where the operations after those of `before` come from.
#[derive(Debug)]
enum Source {
    Templates,
    Program(Box<Program>),
    Logs(LogLoad),
    Watches(WatchLoad),
    Leases(LeaseLoad),
}

impl CustomGenerator {
    /// The load of `workload`, drawn from `rng`, or by its program, which is told the `seed`.
    pub fn new(workload: CustomWorkload, seed: u64, rng: ChaCha12Rng) -> Self {
        Self::with_sizes(workload, seed, Sizes::DEFAULT, rng)
    }

    /// The same with the `sizes` of a run, which only the loads of rules have.
    pub(super) fn with_sizes(workload: CustomWorkload, seed: u64, sizes: Sizes, rng: ChaCha12Rng) -> Self {
        let mut load = Self::without_program(workload.clone(), rng);
        if let Some(operations) = workload.file().log_operations() {
            load.source = Source::Logs(LogLoad::new(operations, sizes));
        } else if let Some(rule) = workload.file().watch_rule() {
            load.source = Source::Watches(WatchLoad::new(rule, sizes));
        } else if let Some(rule) = workload.file().lease_rule() {
            load.source = Source::Leases(LeaseLoad::new(rule.ttl, sizes));
        } else if let Some(command) = &workload.file().program {
            match Program::start(command, workload.directory(), seed) {
                Ok(program) => load.source = Source::Program(Box::new(program)),
                Err(error) => load.failure = Some(error),
            }
        }
        load
    }

    const fn without_program(workload: CustomWorkload, rng: ChaCha12Rng) -> Self {
        Self {
            workload,
            rng,
            last: 0,
            begun: 0,
            is_beginning: false,
            source: Source::Templates,
            failure: None,
        }
    }

    /// The load of `workload` with a fixed seed, after its program has started.
    pub fn for_smoke_test(workload: &CustomWorkload) -> Self {
        let mut load = Self::new(workload.clone(), 1, ChaCha12Rng::seed_from_u64(1));
        load.prepare(&Arc::default());
        load
    }

    /// Each operation that the file names, once: those of `before` first, and those of `last` at the end.
    pub fn samples(workload: &CustomWorkload) -> Vec<Op> {
        let file = workload.file();
        let mut load = Self::without_program(workload.clone(), ChaCha12Rng::seed_from_u64(1));
        let drawn = file.operations.iter().map(|(f, it)| Step { f: f.clone(), value: it.value.clone() });
        let steps = file.before.iter().cloned().chain(drawn).chain(file.last.iter().cloned());
        steps.map(|step| load.op(&step)).collect()
    }

    /// Only the operations of `last`.
    pub fn last_samples(workload: &CustomWorkload) -> Vec<Op> {
        let mut load = Self::without_program(workload.clone(), ChaCha12Rng::seed_from_u64(1));
        workload.file().last.iter().map(|step| load.op(step)).collect()
    }

    fn draw(&mut self) -> Op {
        let file = self.workload.file();
        let operations: Vec<_> = file.operations.iter().collect();
        let drawn = operations.choose_weighted(&mut self.rng, |(_, operation)| operation.weight);
        let (f, operation) = drawn.expect("a file without a program has operations with weights above 0");
        let step = Step { f: (*f).clone(), value: operation.value.clone() };
        self.op(&step)
    }

    /// The operation `step`, with drawn values instead of names.
    fn op(&mut self, step: &Step) -> Op {
        let Self { workload, rng, last, .. } = self;
        let value = fill(&step.value, &mut |name| match workload.file().draw.get(name) {
            Some(Choice::OneOf(values)) => values.choose(rng).cloned().unwrap_or_default(),
            Some(Choice::Range { from, to }) => json!(rng.random_range(*from..=*to)),
            Some(Choice::Unique(_)) => {
                *last += 1;
                json!(last)
            }
            // In what a program has drawn, other words in braces are text.
            None => json!(format!("{{{name}}}")),
        });
        Op::custom(&step.f, value)
    }

    /// Does what the program has `drawn`.
    fn follow(&mut self, drawn: Result<Drawn, String>, now: Duration) -> Next {
        match drawn {
            Ok(Drawn::Operation(step)) => Next::Op(self.op(&step)),
            Ok(Drawn::Wait { wait_s }) => {
                let wait = wait_s.clamp(POLL_INTERVAL.as_secs_f64(), DURATION_MAX.as_secs_f64());
                Next::Rest(now + Duration::from_secs_f64(wait))
            }
            Ok(Drawn::Done { done: true }) => Next::Done,
            Ok(Drawn::Done { done: false }) => Next::Rest(now + POLL_INTERVAL),
            Err(error) => {
                self.failure = Some(error);
                Next::Done
            }
        }
    }
}

impl Generator for CustomGenerator {
    fn prepare(&mut self, interrupted: &Arc<AtomicBool>) {
        if let Source::Program(program) = &mut self.source {
            self.failure = program.await_start(interrupted).err();
        }
    }

    fn next(&mut self, now: Duration, process: Process) -> Next {
        if self.failure.is_some() {
            return Next::Done;
        }
        if let Some(first) = self.workload.file().before.get(self.begun).cloned() {
            if self.is_beginning {
                return Next::Rest(now + POLL_INTERVAL);
            }
            self.is_beginning = true;
            return Next::Op(self.op(&first));
        }
        match &mut self.source {
            Source::Templates => Next::Op(self.draw()),
            Source::Program(program) => {
                let drawn = program.draw(now, process);
                self.follow(drawn, now)
            }
            Source::Logs(load) => Next::Op(load.next(process, &mut self.rng)),
            Source::Watches(load) => Next::Op(load.next(process, &mut self.rng)),
            Source::Leases(load) => Next::Op(load.next(now, &mut self.rng)),
        }
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        if self.is_beginning {
            self.is_beginning = false;
            self.begun += usize::from(matches!(completion.outcome, Outcome::Ok(_)));
            if let (Source::Program(program), Outcome::Info { .. }) = (&mut self.source, &completion.outcome)
            {
                program.retire(invocation.process);
            }
            return;
        }
        match &mut self.source {
            Source::Templates => {}
            Source::Program(program) => program.learn(invocation, &completion.outcome),
            Source::Logs(load) => load.learn(invocation, &completion.outcome),
            Source::Watches(load) => load.learn(invocation, &completion.outcome, &mut self.rng),
            Source::Leases(load) => load.learn(invocation, &completion.outcome),
        }
    }

    fn session_check(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        let Source::Watches(load) = &self.source else { return None };
        Some(Box::new(load.polls_of_open_watches(recovery)))
    }

    fn final_generator(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        match &self.source {
            Source::Templates | Source::Program(_) => None,
            Source::Logs(load) => Some(Box::new(load.final_polls(recovery))),
            Source::Watches(load) => Some(Box::new(load.final_polls(recovery))),
            Source::Leases(load) => Some(Box::new(load.final_expiry(recovery))),
        }
    }

    fn failure(&self) -> Option<String> {
        self.failure.clone()
    }
}
