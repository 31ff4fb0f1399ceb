//! The names of functions in a symbol table.

use std::ops::Range;

use object::LittleEndian as LE;
use object::elf::{STT_FUNC, STT_GNU_IFUNC, Sym64};
use object::pod::slice_from_all_bytes;
use object::read::elf::Sym;

use crate::elf::{Elf, string_at};
use crate::printable;

#[derive(Debug, Default)]
pub(crate) struct Symbols {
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

impl Symbols {
    /// The most complete table: its own, that of its debug file, or that of its exports.
    pub(crate) fn of(elf: &Elf) -> Self {
        let all = |elf: &Elf| Self::read(elf, ".symtab", ".strtab");
        all(elf)
            .or_else(|| all(&elf.debug_file()?))
            .or_else(|| Self::read(elf, ".dynsym", ".dynstr"))
            .unwrap_or_default()
    }

    pub(crate) fn ranges(&self) -> impl Iterator<Item = Range<u64>> {
        self.functions.iter().map(|symbol| symbol.address..symbol.address.saturating_add(symbol.size))
    }

    /// The mangled name of the function at `address`, and how far before it that begins.
    pub(crate) fn find(&self, address: u64) -> Option<(&[u8], u64)> {
        let Self { functions, names } = self;
        let start =
            functions[..functions.partition_point(|symbol| symbol.address <= address)].last()?.address;
        let aliases = functions[functions.partition_point(|symbol| symbol.address < start)..].iter();
        let aliases = aliases.take_while(|symbol| symbol.address == start);
        let aliases = aliases.filter(|symbol| address - start < symbol.size);
        // `write` rather than `__libc_write`.
        let name = aliases
            .map(|symbol| without_version(string_at(names, symbol.name as usize)))
            .min_by_key(|name| name.len())?;
        Some((name, address - start))
    }

    fn read(elf: &Elf, table: &str, names: &str) -> Option<Self> {
        let table = elf.section(table)?.bytes;
        let is_function = |symbol: &&Sym64<LE>| {
            !symbol.is_undefined(LE) && [STT_FUNC, STT_GNU_IFUNC].contains(&symbol.st_type())
        };
        let function = |symbol: &Sym64<LE>| Symbol {
            address: symbol.st_value(LE),
            size: symbol.st_size(LE),
            name: symbol.st_name(LE),
        };
        let symbols = slice_from_all_bytes(&table).ok()?;
        let mut functions = Vec::from_iter(symbols.iter().filter(is_function).map(function));
        functions.sort_by_key(|symbol| symbol.address);
        Some(Self { functions, names: elf.section(names)?.bytes })
    }
}

/// Without the hash of a Rust function, the parameters of a C++ function, and the suffix of a part or a clone, as in `read.cold`.
pub(crate) fn demangle(name: &[u8]) -> String {
    let name = &*printable(name);
    if let Ok(rust) = rustc_demangle::try_demangle(name) {
        return printable(format!("{rust:#}").as_bytes());
    }
    let name = name.split('.').next().filter(|base| !base.is_empty()).unwrap_or(name);
    let options = cpp_demangle::DemangleOptions::new().no_params().no_return_type();
    let cpp = || cpp_demangle::Symbol::new(name).ok()?.demangle_with_options(&options).ok();
    // Without the prefix, short names such as `f` would be taken for types.
    name.starts_with("_Z").then(cpp).flatten().unwrap_or_else(|| name.to_owned())
}

fn without_version(name: &[u8]) -> &[u8] {
    &name[..memchr::memchr(b'@', name).unwrap_or(name.len())]
}
