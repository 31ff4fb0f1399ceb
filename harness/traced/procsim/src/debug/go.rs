//! The table of functions that Go's runtime needs for its own tracebacks, so that even a stripped program has it: `pclntab`.
//!
//! Only the formats of Go 1.18 and later are read. A function that was inlined shows as a line within its caller.

use super::elf::{Elf, string_at, u32_at, u64_at};

/// The magic numbers of Go 1.18 and of Go 1.20, each with the offset of the flags in the record of a function.
const FORMATS: [(u32, usize); 2] = [(0xffff_fff0, 37), (0xffff_fff1, 41)];

/// The sections that may contain the table. An external linker merges it into the last one.
const SECTIONS: [&str; 3] = [".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"];

/// What follows the magic number on x86-64: padding, the size of the shortest instruction, and that of a pointer.
const ARCHITECTURE: [u8; 4] = [0, 0, 1, 8];

// Offsets in the record of a function.
const NAME: usize = 4;
const STACK_TABLE: usize = 16;
const FILE_TABLE: usize = 20;
const LINE_TABLE: usize = 24;
const UNIT: usize = 32;

/// The flag of the outermost function of a stack.
const TOP_FRAME: u8 = 1;
/// The flag of a function that switches to another stack.
const WRITES_STACK_POINTER: u8 = 2;

/// These leave a goroutine for good, so the frame pointer leads to a stack that may have changed since.
const LEAVE_GOROUTINE: [&[u8]; 3] = [b"runtime.mcall", b"runtime.morestack", b"runtime.clone"];

#[derive(Debug)]
pub(super) struct Table {
    bytes: Vec<u8>,
    flags: usize,
    count: usize,
    /// The address from which those of functions are counted.
    text: u64,
    // The offsets of its parts.
    names: usize,
    units: usize,
    files: usize,
    values: usize,
    functions: usize,
}

/// A place in a function.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place<'a> {
    table: &'a Table,
    record: &'a [u8],
    /// From the function's first instruction.
    pub(super) offset: u64,
}

/// How to find the caller of a function.
#[derive(Debug, Clone, Copy)]
pub(super) enum Caller {
    /// The return address is so many bytes above the stack pointer.
    Above(u64),
    ByFramePointer,
    None,
}

impl Table {
    pub(super) fn of(elf: &Elf) -> Option<Self> {
        elf.extent(".go.buildinfo")?;
        let mut bytes = SECTIONS.iter().find_map(|name| elf.section(name))?.bytes;
        let (start, flags) = FORMATS.iter().find_map(|(magic, flags)| {
            Some((memchr::memmem::find(&bytes, &[magic.to_le_bytes(), ARCHITECTURE].concat())?, *flags))
        })?;
        bytes.drain(..start);
        let word = |index: usize| u64_at(&bytes, 8 * index);
        let offset = |index| word(index).map(|offset| offset as usize).filter(|offset| *offset < bytes.len());
        Some(Self {
            flags,
            count: offset(1)?,
            text: word(3).filter(|text| *text != 0).or_else(|| Some(elf.extent(".text")?.address))?,
            names: offset(4)?,
            units: offset(5)?,
            files: offset(6)?,
            values: offset(7)?,
            functions: offset(8)?,
            bytes,
        })
    }

    pub(super) fn find(&self, address: u64) -> Option<Place<'_>> {
        let wanted = u32::try_from(address.checked_sub(self.text)?).ok()?;
        // Each entry has the start of a function and the offset of its record. One more has the end of the last function.
        let entries = self.bytes[self.functions..].as_chunks::<8>().0.get(..=self.count)?;
        let next = entries.partition_point(|entry| u32_at(entry, 0) <= Some(wanted));
        let entry = entries[..self.count].get(next.checked_sub(1)?)?;
        let record = self.bytes.get(self.functions + u32_at(entry, 4)? as usize..)?;
        Some(Place { table: self, record, offset: wanted.checked_sub(u32_at(entry, 0)?)?.into() })
    }
}

impl<'a> Place<'a> {
    pub(super) fn function(self) -> Option<&'a [u8]> {
        Some(string_at(&self.table.bytes, self.table.names + u32_at(self.record, NAME)? as usize))
    }

    pub(super) fn file(self) -> Option<&'a [u8]> {
        let index = u32_at(self.record, UNIT)? as usize + self.value(FILE_TABLE)? as usize;
        let name = u32_at(&self.table.bytes, self.table.units + 4 * index)?;
        Some(string_at(&self.table.bytes, self.table.files + name as usize))
    }

    pub(super) fn line(self) -> Option<u32> {
        self.value(LINE_TABLE)
    }

    pub(super) fn caller(self) -> Caller {
        let flags = self.record.get(self.table.flags).copied().unwrap_or(TOP_FRAME);
        if flags & TOP_FRAME != 0 || self.function().is_some_and(|name| LEAVE_GOROUTINE.contains(&name)) {
            Caller::None
        } else if flags & WRITES_STACK_POINTER != 0 {
            Caller::ByFramePointer
        } else {
            self.value(STACK_TABLE).map_or(Caller::ByFramePointer, |bytes| Caller::Above(bytes.into()))
        }
    }

    /// What a table of the function says about this place. It is a list of changes of the value, each with the length of its code.
    fn value(self, table: usize) -> Option<u32> {
        let start = u32_at(self.record, table).filter(|start| *start != 0)?;
        let mut rest = self.table.bytes.get(self.table.values + start as usize..)?;
        let mut value = -1_i32;
        let mut end = 0;
        while end <= self.offset {
            let change = take_varint(&mut rest)?;
            if change == 0 && 0 < end {
                return None;
            }
            // Zigzag encoding.
            value = value.wrapping_add((change >> 1) as i32 ^ -((change & 1) as i32));
            end += u64::from(take_varint(&mut rest).filter(|length| 0 < *length)?);
        }
        u32::try_from(value).ok()
    }
}

fn take_varint(bytes: &mut &[u8]) -> Option<u32> {
    let mut value = 0;
    for shift in (0..u32::BITS).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}
