//! Which file and which function an address of a process belongs to.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::rc::Rc;

use nix::unistd::Pid;
use rustix::fs::{Mode, OFlags, ResolveFlags, openat2};

use super::module::Module;
use super::{Frame, printable};
use crate::descriptor::Inode;
use crate::procfs::{self, Mapping};
use crate::vdso;

/// The files that have been parsed. `None` for those that are not ELF files, or cannot be opened.
#[derive(Debug, Default)]
pub(crate) struct Modules(BTreeMap<Inode, Option<Rc<Module>>>);

/// The executable mappings of a process.
#[derive(Debug)]
pub(super) struct AddressSpace {
    tid: Pid,
    code: Vec<Mapping>,
}

/// An address in a file.
pub(super) struct Located {
    pub(super) module: Rc<Module>,
    /// For which it was linked.
    pub(super) address: u64,
}

impl Modules {
    pub(crate) const fn new() -> Self {
        Self(BTreeMap::new())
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
        let read = || Module::read(open_mapped(self.tid, mapping)?).map(Rc::new);
        let module = modules.0.entry(mapping.inode?).or_insert_with(read).clone()?;
        let address = module.address_of(mapping.offset.checked_add(address - mapping.addresses.start)?)?;
        Some(Located { module, address })
    }

    /// Describes the frame that goes on at `address`, and is at the instruction that contains the byte at `within`.
    pub(super) fn frame(&self, address: u64, within: u64, modules: &mut Modules) -> Frame {
        let mut frame = Frame { address, function: None, offset: 0, source: None, file: None };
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
        let (function, offset) = if let Some(place) = module.go.as_ref().and_then(|table| table.find(linked))
        {
            frame.source =
                place.file().zip(place.line()).map(|(file, line)| format!("{}:{line}", printable(file)));
            (place.function().map(printable), place.offset)
        } else {
            module.symbol(linked).map_or((None, linked), |(name, offset)| (Some(name), offset))
        };
        frame.function = function;
        frame.offset = offset.wrapping_add(address - within);
        frame
    }
}

/// The function of our vDSO at `address`, and how far before it that begins.
pub(super) fn vdso_function(address: u64) -> Option<(&'static str, u64)> {
    const NAMES: [&str; 4] = ["clock_gettime", "gettimeofday", "time", "getcpu"];
    let size = vdso::FUNCTION_BYTES as u64;
    let offset = address.checked_sub(vdso::SYSCALL_ADDRESS - NAMES.len() as u64 * size)?;
    Some((NAMES.get((offset / size) as usize)?, offset % size))
}

/// The regular file that is at the path of a mapping, as the process sees it. No link is followed.
pub(super) fn open_mapped(tid: Pid, mapping: &Mapping) -> Option<File> {
    let root = File::open(format!("/proc/{tid}/root")).ok()?;
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let resolve = ResolveFlags::IN_ROOT | ResolveFlags::NO_SYMLINKS;
    // The path of a mapping begins outside the root directory of an image.
    let root_path = std::fs::read_link(format!("/proc/{tid}/root")).ok()?;
    let path = std::path::Path::new(&mapping.path).strip_prefix(root_path).ok()?;
    let file = File::from(openat2(root, path, flags, Mode::empty(), resolve).ok()?);
    file.metadata().ok()?.is_file().then_some(file)
}
