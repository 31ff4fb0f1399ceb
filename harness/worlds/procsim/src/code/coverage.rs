//! Notes which functions the programs under test enter. Only those that no run has entered yet get a breakpoint.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::rc::Rc;

use binaries::Binary;
use binaries::coverage::Entered;

use super::{Loaded, ProcessCode};
use crate::buffered::trampoline::BREAKPOINT;
use crate::host::Step;
use crate::tracee::Tracee;
use crate::vdso::PAGE_BYTES;

#[derive(Debug, Default)]
pub(crate) struct Coverage {
    /// `None` if nothing is measured.
    pub(crate) directory: Option<PathBuf>,
    /// Files are kept as long as the simulation, so their addresses identify them. `None` for those that are not measured.
    programs: BTreeMap<*const Binary, Option<Entered>>,
}

impl Coverage {
    pub(super) fn add(&self, program: &Rc<Binary>, function: usize) -> io::Result<()> {
        self.entered(program).map_or(Ok(()), |entered| entered.add(function))
    }

    /// Notes that the program of a process is a server.
    pub(crate) fn note_server(&self, code: &ProcessCode) -> io::Result<()> {
        for Loaded { name, binary, .. } in &code.loaded {
            self.entered(binary).map_or(Ok(()), |entered| entered.note_server(binary, name))?;
        }
        Ok(())
    }

    fn entered(&self, program: &Rc<Binary>) -> Option<&Entered> {
        self.programs.get(&Rc::as_ptr(program))?.as_ref()
    }

    fn missing(&mut self, program: &Rc<Binary>) -> io::Result<Vec<u64>> {
        let Some(directory) = &self.directory else { return Ok(Vec::new()) };
        let entered = match self.programs.entry(Rc::as_ptr(program)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(Entered::open(directory, program)?),
        };
        entered.as_ref().map_or(Ok(Vec::new()), |entered| entered.missing(program))
    }
}

impl Step<'_> {
    /// Before the first instruction of a program.
    pub(super) fn measure_program(&mut self) -> io::Result<()> {
        if self.shared.coverage.directory.is_none() {
            return Ok(());
        }
        let Some(program) = self.complete_code()?.into_iter().find(|loaded| loaded.is_program) else {
            return Ok(());
        };
        let mut addresses = self.shared.coverage.missing(&program.binary)?;
        addresses.iter_mut().for_each(|address| *address = address.wrapping_add(program.bias));
        set_breakpoints(&self.thread.tracee, &addresses)
    }
}

/// The `addresses` are in order.
pub(super) fn set_breakpoints(tracee: &Tracee, addresses: &[u64]) -> io::Result<()> {
    // A kernel may refuse to write to code through `/proc`.
    set_many(tracee, addresses)
        .or_else(|_| addresses.iter().try_for_each(|address| tracee.write_code(*address, &[BREAKPOINT])))
}

/// Sets breakpoints at these `addresses`, which are in order. Only the pages that have one are copied.
fn set_many(tracee: &Tracee, addresses: &[u64]) -> io::Result<()> {
    let memory = File::options().read(true).write(true).open(format!("/proc/{}/mem", tracee.tid()))?;
    for run in addresses.chunk_by(|one, next| next - one <= PAGE_BYTES as u64) {
        let start = run[0];
        let mut code = vec![0; (run[run.len() - 1] - start) as usize + 1];
        memory.read_exact_at(&mut code, start)?;
        run.iter().for_each(|address| code[(address - start) as usize] = BREAKPOINT);
        memory.write_all_at(&code, start)?;
    }
    Ok(())
}
