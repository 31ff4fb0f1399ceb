//! What a program or a shared library says about its code: the names of its functions, and the layout of their frames.
//!
//! All addresses are those for which the file was linked.

use std::fs::File;

use gimli::{
    BaseAddresses, CieOrFde, EhFrame, EhFrameOffset, LittleEndian, UnwindContext, UnwindSection,
    UnwindTableRow,
};

use super::elf::{Elf, Extent, Section, string_at, u16_at, u32_at, u64_at};
use super::{go, printable};

const SYMBOL_BYTES: usize = size_of::<libc::Elf64_Sym>();

/// `STT_FUNC` and `STT_GNU_IFUNC`.
const FUNCTION_KINDS: [u8; 2] = [2, 10];

/// Where distributions install the symbols that they have stripped.
const DEBUG_FILES: &str = "/usr/lib/debug/.build-id";

/// The size of a note's header and of the name `GNU`.
const BUILD_ID_OFFSET: usize = 16;

#[derive(Debug)]
pub(super) struct Module {
    segments: Vec<Extent>,
    symbols: Symbols,
    frames: Option<Frames>,
    pub(super) go: Option<go::Table>,
}

#[derive(Debug, Default)]
struct Symbols {
    /// Sorted by address.
    functions: Vec<Symbol>,
    names: Vec<u8>,
}

#[derive(Debug, Clone, Copy)]
struct Symbol {
    address: u64,
    size: u64,
    name: u32,
}

/// The section `.eh_frame`.
#[derive(Debug)]
struct Frames {
    section: Section,
    /// The first address and the offset of each entry, sorted.
    index: Vec<(u64, usize)>,
}

impl Module {
    pub(super) fn read(file: File) -> Option<Self> {
        let elf = Elf::open(file)?;
        let all_symbols = |elf: &Elf| Symbols::read(elf, ".symtab", ".strtab");
        let symbols = all_symbols(&elf)
            .or_else(|| all_symbols(&debug_file(&elf)?))
            .or_else(|| Symbols::read(&elf, ".dynsym", ".dynstr"));
        Some(Self {
            symbols: symbols.unwrap_or_default(),
            frames: elf.section(".eh_frame").map(Frames::new),
            go: go::Table::of(&elf),
            segments: elf.segments,
        })
    }

    /// The address of the byte at `offset` in the file.
    pub(super) fn address_of(&self, offset: u64) -> Option<u64> {
        self.segments.iter().find_map(|segment| {
            let within = offset.checked_sub(segment.offset).filter(|within| *within < segment.size)?;
            segment.address.checked_add(within)
        })
    }

    /// The demangled name of the function at `address`, and how far before it that begins.
    pub(super) fn symbol(&self, address: u64) -> Option<(String, u64)> {
        let Symbols { functions, names } = &self.symbols;
        let start =
            functions[..functions.partition_point(|symbol| symbol.address <= address)].last()?.address;
        let aliases = functions[functions.partition_point(|symbol| symbol.address < start)..].iter();
        let aliases = aliases.take_while(|symbol| symbol.address == start);
        let aliases = aliases.filter(|symbol| address - start < symbol.size);
        // `write` rather than `__libc_write`.
        let name = aliases
            .map(|symbol| without_version(string_at(names, symbol.name as usize)))
            .min_by_key(|name| name.len())?;
        Some((demangle(name), address - start))
    }

    /// Where the frame of the code at `address` has the registers of its caller.
    pub(super) fn frame_layout(&self, address: u64) -> Option<UnwindTableRow<usize>> {
        let Frames { section, index } = self.frames.as_ref()?;
        let (_, offset) = index[..index.partition_point(|(start, _)| *start <= address)].last()?;
        let frames = EhFrame::new(&section.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(section.address);
        let entry = frames.fde_from_offset(&bases, EhFrameOffset(*offset), EhFrame::cie_from_offset).ok()?;
        entry.unwind_info_for_address(&frames, &bases, &mut UnwindContext::new(), address).ok().cloned()
    }
}

impl Symbols {
    fn read(elf: &Elf, table: &str, names: &str) -> Option<Self> {
        let function = |entry: &[u8]| {
            let is_defined = u16_at(entry, 6)? != 0;
            let symbol =
                Symbol { name: u32_at(entry, 0)?, address: u64_at(entry, 8)?, size: u64_at(entry, 16)? };
            (is_defined && FUNCTION_KINDS.contains(&(entry[4] & 0xf))).then_some(symbol)
        };
        let mut functions: Vec<_> =
            elf.section(table)?.bytes.chunks(SYMBOL_BYTES).filter_map(function).collect();
        functions.sort_by_key(|symbol| symbol.address);
        Some(Self { functions, names: elf.section(names)?.bytes })
    }
}

impl Frames {
    fn new(section: Section) -> Self {
        let frames = EhFrame::new(&section.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(section.address);
        let mut entries = frames.entries(&bases);
        let mut index = Vec::new();
        while let Ok(Some(entry)) = entries.next() {
            if let CieOrFde::Fde(entry) = entry
                && let Ok(entry) = entry.parse(EhFrame::cie_from_offset)
            {
                index.push((entry.initial_address(), entry.offset()));
            }
        }
        index.sort_unstable();
        Self { section, index }
    }
}

fn debug_file(elf: &Elf) -> Option<Elf> {
    let note = elf.section(".note.gnu.build-id")?;
    let (first, rest) = note.bytes.get(BUILD_ID_OFFSET..)?.split_first()?;
    let rest: String = rest.iter().map(|byte| format!("{byte:02x}")).collect();
    Elf::open(File::open(format!("{DEBUG_FILES}/{first:02x}/{rest}.debug")).ok()?)
}

fn without_version(name: &[u8]) -> &[u8] {
    &name[..memchr::memchr(b'@', name).unwrap_or(name.len())]
}

/// Without the hash of a Rust function and the parameters of a C++ function.
fn demangle(name: &[u8]) -> String {
    let name = &*printable(name);
    if let Ok(rust) = rustc_demangle::try_demangle(name) {
        return printable(format!("{rust:#}").as_bytes());
    }
    let options = cpp_demangle::DemangleOptions::new().no_params().no_return_type();
    let cpp = || cpp_demangle::Symbol::new(name).ok()?.demangle_with_options(&options).ok();
    // Without the prefix, short names such as `f` would be taken for types.
    name.starts_with("_Z").then(cpp).flatten().unwrap_or_else(|| name.to_owned())
}
