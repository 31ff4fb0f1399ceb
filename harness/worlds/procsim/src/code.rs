//! One-shot breakpoints in the programs under test. They stall threads between system calls, and show which functions are entered.
//!
//! A breakpoint is an `int3` where the file has another byte. Nothing else records it, so it survives `fork` and snapshots, and one that
//! is no longer needed is left until a thread meets it. That thread goes on without the simulation's usual work at a stop, so a program
//! makes the same calls with breakpoints as without.

pub(crate) mod coverage;
pub(crate) mod entries;
pub(crate) mod files;
pub(crate) mod jvm;
pub(crate) mod stalls;
mod trap_signal;

use std::io;
use std::ops::Range;
use std::rc::Rc;

use binaries::{Binary, SourceFrame};
use nemesis_policy::fault::FunctionName;
use nix::unistd::Pid;

use self::entries::EntryBreakpoints;
use self::files::{Binaries, Language};
use self::stalls::{Place, Site};
use self::trap_signal::TrapAction;
use crate::buffered::trampoline::BREAKPOINT;
use crate::error::StepError;
use crate::host::{Host, ProcessId, Step};
use crate::launch::Role;
use crate::procfs;
use crate::tracee::Tracee;

/// The code of a process that may have breakpoints.
#[derive(Debug, Clone, Default)]
pub(crate) struct ProcessCode {
    /// Whether it is a server or a test command, or descends from one.
    pub(crate) is_under_test: bool,
    /// Whether its code is read for a report, although it is not under test and so is never stalled.
    is_observed: bool,
    loaded: Vec<Loaded>,
    /// Whether nothing has been mapped since `loaded` was brought up to date.
    is_complete: bool,
    /// The last round of its host's search for a stall in which it got breakpoints.
    round: u64,
    trap_action: Option<TrapAction>,
    entries: EntryBreakpoints,
}

/// A mapping of a program or a library.
#[derive(Debug, Clone)]
struct Loaded {
    name: Rc<str>,
    binary: Rc<Binary>,
    is_program: bool,
    addresses: Range<u64>,
    /// How much higher they are than those for which the file was linked.
    bias: u64,
}

/// What a thread does after a SIGTRAP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AfterTrap {
    /// It was none of these breakpoints.
    NotOurs,
    GoesOn,
    IsStalled,
}

impl ProcessCode {
    /// The present code of the process of `tid`, only to be read.
    pub(crate) fn of(tid: Pid, binaries: &mut Binaries) -> io::Result<Self> {
        let mut code = Self { is_observed: true, ..Self::default() };
        code.complete(tid, binaries)?;
        Ok(code)
    }

    /// After `execve`.
    pub(crate) fn forget_program(&mut self) {
        let trap_action = self.trap_action.filter(|action| action.is_ignore());
        *self = Self { is_under_test: self.is_under_test, trap_action, ..Self::default() };
    }

    /// After a file was mapped as code at `addresses`.
    pub(crate) fn note_mapping(&mut self, addresses: &Range<u64>) {
        self.loaded.retain(|loaded| !overlap(&loaded.addresses, addresses));
        self.is_complete = false;
    }

    /// Whether a thread of the process can be stalled. `tid` is one of them.
    pub(crate) fn has_sites(&mut self, tid: Pid, binaries: &mut Binaries) -> io::Result<bool> {
        self.complete(tid, binaries)?;
        Ok(self.is_under_test && !self.loaded.is_empty())
    }

    /// Replaces the breakpoints in `bytes`, which were read at `address`, with what the file has there.
    pub(crate) fn hide_breakpoints(&self, address: u64, bytes: &mut [u8]) {
        for (address, byte) in (address..).zip(bytes).filter(|(_, byte)| **byte == BREAKPOINT) {
            *byte = self.original(address).map_or(BREAKPOINT, |(_, original)| original);
        }
    }

    /// Takes all breakpoints out of the process of `tracee`.
    pub(crate) fn remove_breakpoints(&self, tracee: &Tracee) -> io::Result<()> {
        for loaded in &self.loaded {
            let text = loaded.binary.text();
            let originals = loaded.binary.read(text.clone()).unwrap_or_default();
            let start = text.start.wrapping_add(loaded.bias);
            let present = tracee.read(start, originals.len()).unwrap_or_default();
            for offset in memchr::memchr_iter(BREAKPOINT, &present) {
                let address = start + offset as u64;
                let is_site = || {
                    loaded.is_site(address - loaded.bias)
                        || loaded.entered_at(address - loaded.bias).is_some()
                };
                if originals[offset] != BREAKPOINT && is_site() {
                    tracee.write_code(address, &[originals[offset]])?;
                }
            }
        }
        Ok(())
    }

    /// Those of the functions at `addresses` that are the program's own, each after its own functions that were inlined there.
    pub(crate) fn own_functions_at(&self, addresses: &[u64]) -> Vec<SourceFrame> {
        let mut frames = Vec::new();
        for address in addresses {
            let Some(loaded) = self.loaded.iter().find(|loaded| loaded.addresses.contains(address)) else {
                continue;
            };
            let binary = &loaded.binary;
            let linked = address.wrapping_sub(loaded.bias);
            if binary.function_at(linked).is_some_and(|index| binary.is_own(&binary.functions()[index])) {
                frames.push(binary.own_source(linked));
                frames.extend(binary.source(linked).pop());
            }
        }
        frames.dedup();
        frames.retain(|frame| frame.function.is_some());
        frames
    }

    /// Adds the files that have been mapped since the last call.
    fn complete(&mut self, tid: Pid, binaries: &mut Binaries) -> io::Result<()> {
        if !(self.is_under_test || self.is_observed) || self.is_complete {
            return Ok(());
        }
        self.is_complete = true;
        // A process that is not dumpable may keep these to itself.
        let Ok(program) = std::fs::read_link(format!("/proc/{tid}/exe")) else { return Ok(()) };
        let language = Language::of(&program);
        for mapping in procfs::mappings(tid).unwrap_or_default() {
            let is_program = program.as_os_str() == mapping.path.as_str();
            let is_known = self.loaded.iter().any(|loaded| overlap(&loaded.addresses, &mapping.addresses));
            let is_wanted =
                if is_program { language == Language::Native } else { language.uses(&mapping.path) };
            if mapping.permissions == "r-xp"
                && is_wanted
                && !is_known
                && let Some(binary) = binaries.of(tid, &mapping)?
                && let Some(bias) = files::bias(&binary, &mapping)
            {
                let name = files::short_name(&mapping.path).into();
                self.loaded.push(Loaded { name, binary, is_program, addresses: mapping.addresses, bias });
            }
        }
        Ok(())
    }

    /// The byte that the file has at `address`.
    fn original(&self, address: u64) -> Option<(&Loaded, u8)> {
        let loaded = self.loaded.iter().find(|loaded| loaded.addresses.contains(&address))?;
        let linked = address.wrapping_sub(loaded.bias);
        Some((loaded, *loaded.binary.read(linked..linked.checked_add(1)?)?.first()?))
    }
}

impl Loaded {
    /// The position of the function that begins at the `linked` address.
    fn entered_at(&self, linked: u64) -> Option<usize> {
        self.binary.function_at(linked).filter(|index| self.binary.functions()[*index].code.start == linked)
    }

    fn sites_in(&self, function: FunctionName) -> Vec<Site> {
        let addresses =
            self.binary.sites_in(function.as_str(), |name| FunctionName::of(name) == Some(function));
        addresses.iter().map(|&address| Site { file: self.name.to_string(), address }).collect()
    }

    fn is_site(&self, linked: u64) -> bool {
        let Some(index) = self.binary.function_at(linked) else { return false };
        self.binary.sites(&self.binary.functions()[index]).iter().any(|site| site.address == linked)
    }
}

impl Host {
    /// On a host without a supervisor, every process is one.
    pub(crate) fn is_server(&self, process: ProcessId) -> bool {
        self.processes[&process].code.is_under_test || self.first_role != Role::Observer
    }
}

impl Step<'_> {
    /// Before the first instruction of a program.
    pub(crate) fn prepare_code(&mut self) -> io::Result<()> {
        let tid = self.thread.tracee.tid();
        let is_under_test = self.process().code.is_under_test
            || match self.shared.variable_under_test {
                Some(name) => procfs::has_variable(tid, name),
                None => self.thread.process != ProcessId::FIRST || self.host.first_role != Role::Observer,
            };
        self.process().code.is_under_test = is_under_test;
        if is_under_test {
            self.add_jvm_agent()?;
        }
        self.measure_program()
    }

    /// If the thread has met a breakpoint, removes that and moves the thread back to its instruction.
    pub(crate) fn pass_breakpoint(&mut self) -> Result<AfterTrap, StepError> {
        let mut regs = self.thread.tracee.registers()?;
        regs.rip = regs.rip.wrapping_sub(1);
        let Some((loaded, original)) = self.host.processes[&self.thread.process].code.original(regs.rip)
        else {
            return Ok(AfterTrap::NotOurs);
        };
        let loaded = loaded.clone();
        let linked = regs.rip.wrapping_sub(loaded.bias);
        let function = loaded.entered_at(linked);
        if original == BREAKPOINT || function.is_none() && !loaded.is_site(linked) {
            return Ok(AfterTrap::NotOurs);
        }
        let was_breakpoint = self.thread.tracee.replace_code_byte(regs.rip, BREAKPOINT, original);
        if !was_breakpoint {
            return Ok(AfterTrap::NotOurs);
        }
        self.restore_trap_signal(regs)?;
        self.thread.tracee.set_registers(regs)?;
        match function {
            Some(function) => {
                self.shared.coverage.add(&loaded.binary, function)?;
                self.log_entry(&loaded, function, original);
            }
            None => {
                let site = Site { file: loaded.name.to_string(), address: linked };
                return Ok(self.reach_site(site, Place::In(loaded.binary)));
            }
        }
        Ok(AfterTrap::GoesOn)
    }

    /// See [`ProcessCode::own_functions_at`]. There are none unless the thread belongs to a server.
    pub(crate) fn own_functions_at(&mut self, addresses: &[u64]) -> Vec<SourceFrame> {
        if self.observed_code().is_ok() {
            self.process().code.own_functions_at(addresses)
        } else {
            Vec::new()
        }
    }

    pub(crate) fn is_of_server(&self) -> bool {
        self.host.is_server(self.thread.process)
    }

    /// The code of the thread's process if that is under test, with all that it has mapped.
    fn complete_code(&mut self) -> io::Result<Vec<Loaded>> {
        if self.process().code.is_under_test { self.observed_code() } else { Ok(Vec::new()) }
    }

    /// The same for any server, and for a client program that is watched.
    fn observed_code(&mut self) -> io::Result<Vec<Loaded>> {
        let watch = self.shared.call_watch.as_ref();
        let is_observed = self.is_of_server()
            || watch.is_some_and(|watch| watch.samples.has_client(self.host, self.thread.process));
        let process =
            self.host.processes.get_mut(&self.thread.process).expect("a thread belongs to a process");
        process.code.is_observed = is_observed;
        process.code.complete(self.thread.tracee.tid(), &mut self.shared.binaries)?;
        Ok(process.code.loaded.clone())
    }
}

const fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}
