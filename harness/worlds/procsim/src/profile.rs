//! Where the real time of a simulation goes. It differs between runs, so nothing in a run may depend on it.
#![expect(clippy::disallowed_methods, reason = "it measures real time, and only reports it")]

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::tracee::Call;

/// Programs with further names are counted together.
const PROGRAMS_MAX: usize = 1_000;
const OTHER_PROGRAMS: &str = "other programs";

/// What the programs of a simulation have cost so far.
#[derive(Debug, Clone, Default)]
pub struct Profile {
    /// The most expensive first.
    pub programs: Vec<ProgramCost>,
}

/// The cost of all processes with one name, on all hosts.
#[derive(Debug, Clone, Default)]
pub struct ProgramCost {
    pub name: String,
    pub starts: u64,
    /// Of its steps: its own computing, and the handling of its calls.
    pub real_time: Duration,
    /// The calls that have stopped it, the most frequent first.
    pub calls: Vec<(String, u64)>,
}

/// A program, by its position in a [`Profiler`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ProgramId(usize);

#[derive(Debug)]
pub(crate) struct Profiler {
    programs: Vec<Counts>,
    step_began: Instant,
}

#[derive(Debug, Default)]
struct Counts {
    name: String,
    starts: u64,
    real_time: Duration,
    /// By number.
    calls: BTreeMap<u64, u64>,
}

impl Profiler {
    pub(crate) fn new() -> Self {
        Self { programs: Vec::new(), step_began: Instant::now() }
    }

    pub(crate) fn note_start(&mut self, name: &str) -> ProgramId {
        let position = |name| self.programs.iter().position(|program| program.name == name);
        let is_listed = self.programs.len() < PROGRAMS_MAX || position(name).is_some();
        let name = if is_listed { name } else { OTHER_PROGRAMS };
        let index = position(name).unwrap_or(self.programs.len());
        if index == self.programs.len() {
            self.programs.push(Counts { name: name.to_owned(), ..Counts::default() });
        }
        self.programs[index].starts += 1;
        ProgramId(index)
    }

    pub(crate) fn note_call(&mut self, program: ProgramId, call: Call) {
        *self.programs[program.0].calls.entry(call.number).or_default() += 1;
    }

    pub(crate) fn begin_step(&mut self) {
        self.step_began = Instant::now();
    }

    pub(crate) fn end_step(&mut self, program: ProgramId) {
        self.programs[program.0].real_time += self.step_began.elapsed();
    }

    pub(crate) fn profile(&self) -> Profile {
        let mut programs: Vec<ProgramCost> = self.programs.iter().map(Counts::cost).collect();
        programs.sort_by_key(|program| Reverse(program.real_time));
        Profile { programs }
    }
}

impl Counts {
    fn cost(&self) -> ProgramCost {
        let named = |(number, count): (&u64, &u64)| (Call { number: *number, args: [0; 6] }.name(), *count);
        let mut calls: Vec<(String, u64)> = self.calls.iter().map(named).collect();
        calls.sort_by_key(|(_, count)| Reverse(*count));
        ProgramCost { name: self.name.clone(), starts: self.starts, real_time: self.real_time, calls }
    }
}
