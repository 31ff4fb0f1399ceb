//! Which file and which function an address of a process belongs to.

use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use binaries::{Binary, SourceFrame};
use nix::unistd::Pid;

use super::{Frame, printable};
use crate::code::files::Binaries;
use crate::descriptor::Inode;
use crate::procfs::{self, Mapping};
use crate::vdso;

/// The files that have been parsed.
#[derive(Debug, Default)]
pub(crate) struct Modules {
    /// `None` for those that are not ELF files, or cannot be opened.
    by_inode: BTreeMap<Inode, Option<Rc<Binary>>>,
    binaries: Binaries,
}

/// The executable mappings of a process.
#[derive(Debug)]
pub(super) struct AddressSpace {
    tid: Pid,
    code: Vec<Mapping>,
}

/// An address in a file.
pub(super) struct Located {
    pub(super) module: Rc<Binary>,
    /// For which it was linked.
    pub(super) address: u64,
}

impl Modules {
    pub(crate) const fn new() -> Self {
        Self { by_inode: BTreeMap::new(), binaries: Binaries::new() }
    }
}

impl AddressSpace {
    pub(super) fn of(tid: Pid) -> io::Result<Self> {
        let mut code = procfs::mappings(tid)?;
        code.retain(|mapping| mapping.permissions.contains('x'));
        Ok(Self { tid, code })
    }

    pub(super) fn mapping(&self, address: u64) -> Option<&Mapping> {
        self.code.iter().find(|mapping| mapping.addresses.contains(&address))
    }

    pub(super) fn locate(&self, address: u64, modules: &mut Modules) -> Option<Located> {
        let mapping = self.mapping(address)?;
        let read = || modules.binaries.of(self.tid, mapping).ok().flatten();
        let module = modules.by_inode.entry(mapping.inode?).or_insert_with(read).clone()?;
        let address = module.address_of(mapping.offset.checked_add(address - mapping.addresses.start)?)?;
        Some(Located { module, address })
    }

    /// The Go program of the process, and how much higher its addresses are than those for which it was linked.
    pub(super) fn go_program(&self, modules: &mut Modules) -> Option<(Rc<Binary>, u64)> {
        self.code.iter().find_map(|mapping| {
            // The first and the last page may also hold parts of other segments.
            let middle = mapping.addresses.start.midpoint(mapping.addresses.end);
            let Located { module, address } = self.locate(middle, modules)?;
            module.is_go().then(|| (module, middle.wrapping_sub(address)))
        })
    }

    /// Describes the frame that goes on at `address`, and is at the instruction that contains the byte at `within`.
    pub(super) fn frame(&self, address: u64, within: u64, modules: &mut Modules) -> Frame {
        let mut frame =
            Frame { address, function: None, offset: 0, source: None, file: None, is_inlined: false };
        if let Some((function, offset)) = vdso_function(within) {
            frame.function = Some(function.to_owned());
            frame.offset = offset + (address - within);
            frame.file = Some("vDSO".to_owned());
            return frame;
        }
        let Some(mapping) = self.mapping(within).filter(|mapping| mapping.inode.is_some()) else {
            return frame;
        };
        frame.file = mapping.path.rsplit('/').next().map(|name| printable(name.as_bytes()));
        let Some(Located { module, address: linked }) = self.locate(within, modules) else { return frame };
        let (function, offset) =
            module.symbol(linked).map_or((None, linked), |(name, offset)| (Some(name), offset));
        frame.function = function;
        frame.offset = offset.wrapping_add(address - within);
        frame
    }

    /// The same with its line, after the functions that were inlined there.
    pub(super) fn frames_with_lines(&self, address: u64, within: u64, modules: &mut Modules) -> Vec<Frame> {
        let frame = self.frame(address, within, modules);
        let Some(Located { module, address: linked }) = self.locate(within, modules) else {
            return vec![frame];
        };
        let mut sources = module.source(linked);
        let outermost = sources.pop().unwrap_or_default();
        let with = |SourceFrame { function, line }, is_inlined| Frame {
            function,
            source: line.map(|line| line.to_string()),
            is_inlined,
            ..frame.clone()
        };
        sources.into_iter().map(|source| with(source, true)).chain([with(outermost, false)]).collect()
    }
}

/// The function of our vDSO at `address`, and how far before it that begins.
pub(super) fn vdso_function(address: u64) -> Option<(&'static str, u64)> {
    const NAMES: [&str; 4] = ["clock_gettime", "gettimeofday", "time", "getcpu"];
    let size = vdso::FUNCTION_BYTES as u64;
    let offset = address.checked_sub(vdso::SYSCALL_ADDRESS - NAMES.len() as u64 * size)?;
    Some((NAMES.get((offset / size) as usize)?, offset % size))
}
