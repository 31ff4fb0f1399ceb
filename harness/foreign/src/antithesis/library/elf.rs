//! Writes a minimal ELF shared object for x86-64. Its offsets are its addresses: a page of tables, the code, and the data.

use binaries::write::constants::{
    DT_HASH, DT_RELA, DT_RELAENT, DT_RELASZ, DT_SONAME, DT_STRSZ, DT_STRTAB, DT_SYMENT, DT_SYMTAB, ET_DYN,
    PF_R, PF_W, PF_X, PT_DYNAMIC, PT_GNU_STACK, PT_LOAD,
};
use binaries::write::{self, RELOCATION_BYTES, SYMBOL_BYTES, Segment, SymbolTable};

const PAGE_BYTES: usize = 4096;

// The offsets of the parts of the file.
const RELOCATION: usize = 0x140;
const HASH_TABLE: usize = 0x180;
const SYMBOLS: usize = 0x300;
const STRINGS: usize = 0x800;
const CODE: usize = PAGE_BYTES;

/// A shared object that needs no other one.
#[derive(Debug)]
pub(super) struct SharedObject<'a> {
    pub(super) name: &'a str,
    pub(super) code: &'a [u8],
    pub(super) data: &'a [u8],
    /// From the beginning of the code to that of the data: a whole number of pages.
    pub(super) data_distance: usize,
    /// Its functions, with their offsets in the code.
    pub(super) exports: &'a [(&'a str, usize)],
    /// A function of another object, and the offset in the data that gets its address, or 0 if there is none.
    pub(super) weak_import: (&'a str, usize),
    /// The offset in the code at which it begins as a program.
    pub(super) entry: usize,
}

impl SharedObject<'_> {
    pub(super) fn bytes(&self) -> Vec<u8> {
        let data = CODE + self.data_distance;
        let mut table = SymbolTable::new(self.name);
        let relocation = table.import_weakly(self.weak_import.0, data + self.weak_import.1);
        self.exports.iter().for_each(|(name, offset)| table.export(name, CODE + offset, 0));
        let dynamic = write::dynamic_section(&[
            (DT_HASH, HASH_TABLE),
            (DT_STRTAB, STRINGS),
            (DT_SYMTAB, SYMBOLS),
            (DT_RELA, RELOCATION),
            (DT_RELASZ, RELOCATION_BYTES),
            (DT_RELAENT, RELOCATION_BYTES),
            (DT_STRSZ, table.strings().len()),
            (DT_SYMENT, SYMBOL_BYTES),
            (DT_SONAME, SymbolTable::NAME),
        ]);
        // Loaders may write to it.
        let dynamic_at = (data + self.data.len()).next_multiple_of(8);
        let end = dynamic_at + dynamic.len();
        let segments = [
            Segment::of_shared_object(PT_LOAD, PF_R | PF_X, 0, CODE + self.code.len(), PAGE_BYTES),
            Segment::of_shared_object(PT_LOAD, PF_R | PF_W, data, end - data, PAGE_BYTES),
            Segment::of_shared_object(PT_DYNAMIC, PF_R | PF_W, dynamic_at, dynamic.len(), 8),
            // Without it, glibc would have to make the stack executable, which it refuses.
            Segment::of_shared_object(PT_GNU_STACK, PF_R | PF_W, 0, 0, 16),
        ];
        write::file(&[
            (0, &write::headers(ET_DYN, CODE + self.entry, &segments).expect("it has few segments")),
            (RELOCATION, &relocation),
            (HASH_TABLE, &table.hash_table()),
            (SYMBOLS, table.symbols()),
            (STRINGS, table.strings()),
            (CODE, self.code),
            (data, self.data),
            (dynamic_at, &dynamic),
        ])
    }
}
