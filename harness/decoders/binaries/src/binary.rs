//! What a program or a shared library says about its code. Each table is read when it is first needed.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::ops::Range;
use std::rc::Rc;
use std::{fmt, io};

use gimli::UnwindTableRow;

use crate::call_frames::CallFrames;
use crate::dwarf::Dwarf;
use crate::elf::Elf;
use crate::origin::{GoPackages, RustCrates, go_root, have_same_owner, is_of_library, is_outside_go_root};
use crate::symbols::{Symbols, demangle};
use crate::{Origin, Site, go, printable, sites};

/// A file is read in parts of this size.
const CHUNK_BYTES: u64 = 1 << 20;

/// In a larger program, inlined copies are looked for only if a function has no symbol, because that takes seconds.
const SMALL_CODE_BYTES_MAX: u64 = 1 << 18;

/// A program or a shared library.
#[derive(Debug)]
pub struct Binary {
    elf: Elf,
    symbols: OnceCell<Symbols>,
    call_frames: OnceCell<Option<CallFrames>>,
    go: OnceCell<Option<go::Table>>,
    go_root: OnceCell<Option<String>>,
    dwarf: OnceCell<Option<Dwarf>>,
    functions: OnceCell<Vec<Function>>,
    /// By the start of their function.
    sites: RefCell<BTreeMap<u64, Rc<[Site]>>>,
    sites_by_name: RefCell<BTreeMap<String, Rc<[u64]>>>,
}

/// A function as machine code.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Function {
    pub code: Range<u64>,
    pub origin: Origin,
}

/// A place in a function of the source code.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceFrame {
    pub function: Option<String>,
    pub line: Option<Line>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    /// As the compiler has named it.
    pub file: String,
    pub number: u32,
}

impl Binary {
    /// `None` unless `file` is an ELF file for x86-64.
    pub fn open(file: File) -> Option<Self> {
        Some(Self {
            elf: Elf::open(file)?,
            symbols: OnceCell::new(),
            call_frames: OnceCell::new(),
            go: OnceCell::new(),
            go_root: OnceCell::new(),
            dwarf: OnceCell::new(),
            functions: OnceCell::new(),
            sites: RefCell::default(),
            sites_by_name: RefCell::default(),
        })
    }

    /// A name that all copies of the file share. It follows from its build id, or else from its contents.
    pub fn id(&self) -> io::Result<String> {
        let mut checksum = crc32fast::Hasher::new();
        match self.elf.note(".note.gnu.build-id").or_else(|| self.elf.note(".note.go.buildid")) {
            Some(id) => checksum.update(&id),
            None => self.chunks().try_for_each(|chunk| chunk.map(|bytes| checksum.update(&bytes)))?,
        }
        Ok(format!("{:x}-{:08x}", self.elf.size, checksum.finalize()))
    }

    pub fn copy_to(&self, out: &mut impl Write) -> io::Result<()> {
        self.chunks().try_for_each(|chunk| out.write_all(&chunk?))
    }

    pub fn is_go(&self) -> bool {
        self.elf.extent(".go.buildinfo").is_some()
    }

    pub fn go(&self) -> Option<&go::Table> {
        self.go.get_or_init(|| self.is_go().then(|| go::Table::of(&self.elf)).flatten()).as_ref()
    }

    /// The addresses of its code.
    pub fn text(&self) -> Range<u64> {
        self.elf.extent(".text").map_or(0..0, |text| text.address..text.address.saturating_add(text.size))
    }

    /// The address of the byte at `offset` in the file.
    pub fn address_of(&self, offset: u64) -> Option<u64> {
        self.elf.address_of(offset)
    }

    /// Where the byte at `address` is in the file.
    pub fn offset_of(&self, address: u64) -> Option<u64> {
        self.elf.offset_of(address)
    }

    pub fn read(&self, addresses: Range<u64>) -> Option<Vec<u8>> {
        self.elf.read(addresses.start, addresses.end.checked_sub(addresses.start)?)
    }

    /// Sorted by address. They do not overlap.
    pub fn functions(&self) -> &[Function] {
        self.functions.get_or_init(|| self.find_functions())
    }

    /// The position of the function at `address` among [`Self::functions`].
    pub fn function_at(&self, address: u64) -> Option<usize> {
        let functions = self.functions();
        let index = functions.partition_point(|function| function.code.start <= address).checked_sub(1)?;
        functions[index].code.contains(&address).then_some(index)
    }

    /// Whether a report should name `function` as part of the program. In Go, a program of `GOPATH` may have packages of several
    /// owners, which [`Origin`] cannot tell from the standard library. That must not change, because recorded stalls depend on it.
    pub fn is_own(&self, function: &Function) -> bool {
        let (Origin::Runtime, Some(table)) = (function.origin, self.go()) else {
            return function.origin == Origin::Own;
        };
        let root = self.go_root.get_or_init(|| go_root(table).map(str::to_owned));
        let place = table.find(function.code.start);
        root.as_ref().zip(place).is_some_and(|(root, place)| is_outside_go_root(place, root))
    }

    /// The instructions of `function` at which a thread can be stalled.
    pub fn sites(&self, function: &Function) -> Rc<[Site]> {
        let code = &function.code;
        let find = || sites::find(&self.read(code.clone()).unwrap_or_default(), code.start).into();
        Rc::clone(self.sites.borrow_mut().entry(code.start).or_insert_with(find))
    }

    /// The addresses of the sites in the functions of the source code whose name `is_wanted`, also where they were inlined.
    /// The result is cached under `key`.
    pub fn sites_in(&self, key: &str, is_wanted: impl Fn(&str) -> bool) -> Rc<[u64]> {
        let mut cache = self.sites_by_name.borrow_mut();
        Rc::clone(cache.entry(key.to_owned()).or_insert_with(|| self.find_sites_in(is_wanted).into()))
    }

    fn find_sites_in(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<u64> {
        let addresses =
            |function: &Function| Vec::from_iter(self.sites(function).iter().map(|site| site.address));
        let is_named =
            |function: &&Function| self.symbol(function.code.start).is_some_and(|(name, _)| is_wanted(&name));
        let (named, mut others): (Vec<_>, Vec<_>) = self.functions().iter().partition(is_named);
        others.retain(|function| function.origin == Origin::Own);
        let mut sites = Vec::from_iter(named.into_iter().flat_map(addresses));
        if sites.is_empty()
            || others.iter().map(|function| function.size()).sum::<u64>() <= SMALL_CODE_BYTES_MAX
        {
            let is_inlined = |address: &u64| {
                self.source(*address).iter().any(|frame| frame.function.as_deref().is_some_and(&is_wanted))
            };
            sites.extend(others.into_iter().flat_map(addresses).filter(is_inlined));
        }
        sites
    }

    /// The name of the function at `address`, and how far before it that begins.
    pub fn symbol(&self, address: u64) -> Option<(String, u64)> {
        match self.go().and_then(|table| table.find(address)) {
            Some(place) => Some((printable(place.function()?), place.offset)),
            None => self.symbols().find(address).map(|(name, offset)| (demangle(name), offset)),
        }
    }

    /// The functions that were inlined at `address`, the innermost first, and then the one that contains them.
    pub fn source(&self, address: u64) -> Vec<SourceFrame> {
        if let Some(place) = self.go().and_then(|table| table.find(address)) {
            return place.frames(&self.elf);
        }
        let mut frames = self.dwarf().map(|dwarf| dwarf.frames(address)).unwrap_or_default();
        let outermost = frames.pop().unwrap_or_default();
        let function = self.symbol(address).map(|(name, _)| name).or(outermost.function);
        frames.push(SourceFrame { function, line: outermost.line });
        frames
    }

    /// The innermost of these that is not from a library.
    pub fn own_source(&self, address: u64) -> SourceFrame {
        let mut frames = self.source(address);
        let outermost = frames.pop().unwrap_or_default();
        let is_own = |frame: &SourceFrame| match (&frame.function, &frame.line, &outermost.function) {
            (Some(function), _, Some(outer)) if self.is_go() => have_same_owner(function, outer),
            (_, line, _) => line.as_ref().is_some_and(|line| !is_of_library(&line.file)),
        };
        frames.into_iter().find(is_own).unwrap_or(outermost)
    }

    /// Where the frame of the code at `address` has the registers of its caller.
    pub fn frame_layout(&self, address: u64) -> Option<UnwindTableRow<usize>> {
        self.call_frames()?.layout(address)
    }

    /// The addresses in `function` at which [`Self::source`] changes. There are none without a line table.
    pub(crate) fn line_starts(&self, function: &Function) -> Vec<u64> {
        let code = &function.code;
        match self.go().and_then(|table| table.find(code.start)) {
            Some(place) => {
                place.line_starts().into_iter().map(|offset| code.start.saturating_add(offset)).collect()
            }
            None => self.dwarf().map(|dwarf| dwarf.line_starts(code.clone())).unwrap_or_default(),
        }
    }

    fn find_functions(&self) -> Vec<Function> {
        let mut functions = Vec::new();
        let others = self.call_frames().into_iter().flat_map(CallFrames::ranges);
        if let Some(table) = self.go() {
            let packages = GoPackages::of(table);
            let function = |(code, place)| Function { code, origin: packages.origin(place) };
            functions.extend(table.functions().map(function));
            functions.extend(others.map(|code| Function { code, origin: Origin::Dependency }));
        } else if !self.is_go() {
            let crates = RustCrates::of(&self.elf, self.symbols());
            let function = |code: Range<u64>| Function {
                origin: crates.origin(self.symbols().find(code.start).map(|(name, _)| name)),
                code,
            };
            functions.extend(others.chain(self.symbols().ranges()).map(function));
        }
        let text = self.text();
        functions.retain(|Function { code, .. }| {
            text.start <= code.start && !code.is_empty() && code.end <= text.end
        });
        functions.sort_by_key(|function| function.code.start);
        functions.dedup_by(|later, earlier| later.code.start < earlier.code.end);
        functions
    }

    fn chunks(&self) -> impl Iterator<Item = io::Result<Vec<u8>>> {
        let size = self.elf.size;
        (0..size).step_by(CHUNK_BYTES as usize).map(move |offset| {
            let chunk = self.elf.read_file(offset, CHUNK_BYTES.min(size - offset));
            chunk.ok_or_else(|| io::Error::other("a program has changed while it was read"))
        })
    }

    fn symbols(&self) -> &Symbols {
        self.symbols.get_or_init(|| Symbols::of(&self.elf))
    }

    fn call_frames(&self) -> Option<&CallFrames> {
        self.call_frames.get_or_init(|| CallFrames::of(&self.elf)).as_ref()
    }

    fn dwarf(&self) -> Option<&Dwarf> {
        self.dwarf.get_or_init(|| Dwarf::of(&self.elf)).as_ref()
    }
}

impl Function {
    pub const fn size(&self) -> u64 {
        self.code.end - self.code.start
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.number)
    }
}
