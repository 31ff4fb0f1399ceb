//! The table of functions that Go's runtime needs for its own tracebacks, so that even a stripped program has it: `pclntab`.
//!
//! The formats of Go 1.16 and later are read.

use std::iter;
use std::ops::Range;

use memchr::memmem;

use crate::elf::{Elf, string_at};
use crate::{Binary, Line, SourceFrame, printable, sites};

/// The sections that may contain the table. An external linker merges it into the last one.
const SECTIONS: [&str; 3] = [".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"];

/// Those that may contain the runtime's `moduledata`.
const MODULE_SECTIONS: [&str; 2] = [".go.module", ".noptrdata"];

// The indexes of the words `text` and `gofunc` in `moduledata`.
const MODULE_TEXT: usize = 22;
const MODULE_FUNCTION_DATA_GO18: usize = 38;
const MODULE_FUNCTION_DATA_GO20: usize = 40;
const MODULE_FUNCTION_DATA_GO27: usize = 43;

/// What follows the magic number on x86-64: padding, the size of the shortest instruction, and that of a pointer.
const ARCHITECTURE: [u8; 4] = [0, 0, 1, 8];

// Offsets in the record of a function. Go 1.16 has four more bytes before it.
const NAME: usize = 4;
const STACK_TABLE: usize = 16;
const FILE_TABLE: usize = 20;
const LINE_TABLE: usize = 24;
const TABLE_COUNT: usize = 28;
const UNIT: usize = 32;

/// `PCDATA_InlTreeIndex` and `FUNCDATA_InlTree`.
const INLINING_TABLE: usize = 2;
const INLINING_TREE: usize = 3;

/// Deeper inlining is cut off.
const INLINED_FRAMES_MAX: usize = 64;

/// The flag of the outermost function of a stack.
const TOP_FRAME: u8 = 1;
/// The flag of a function that switches to another stack.
const WRITES_STACK_POINTER: u8 = 2;

/// These have no caller, or leave a goroutine for good, so that the frame pointer leads to a stack that may have changed since.
const WITHOUT_CALLER: [&[u8]; 5] =
    [b"runtime.mcall", b"runtime.morestack", b"runtime.clone", b"runtime.goexit", b"runtime.mstart"];

#[derive(Debug)]
pub struct Table {
    bytes: Vec<u8>,
    format: Format,
    count: usize,
    /// The address from which those of functions are counted.
    text: u64,
    /// The address from which those of the data of functions are counted, if it is known.
    function_data: Option<u64>,
    // The offsets of its parts.
    names: usize,
    units: usize,
    files: usize,
    values: usize,
    functions: usize,
}

/// Each is named after the first release that has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Go16,
    Go18,
    Go20,
}

/// A place in a function.
#[derive(Debug, Clone, Copy)]
pub struct Place<'a> {
    table: &'a Table,
    /// The offset of the function's record.
    record: usize,
    /// From the function's first instruction.
    pub(crate) offset: u64,
}

/// How to find the caller of a function.
#[derive(Debug, Clone, Copy)]
pub enum Caller {
    /// The return address is so many bytes above the stack pointer.
    Above(u64),
    ByFramePointer,
    None,
}

/// A value that holds up to an offset in a function.
#[derive(Debug, Clone, Copy)]
struct Row {
    end: u64,
    value: i32,
}

/// The addresses of some variables of a program, one of which is the slice of all goroutines.
pub fn candidates_for_goroutines(program: &Binary) -> Vec<u64> {
    let Some((code, _)) = program.go().and_then(|table| table.function_named("runtime.allgadd")) else {
        return Vec::new();
    };
    sites::variables(&program.read(code.clone()).unwrap_or_default(), code.start).collect()
}

impl Format {
    const fn magic(self) -> u32 {
        match self {
            Self::Go16 => 0xffff_fffa,
            Self::Go18 => 0xffff_fff0,
            Self::Go20 => 0xffff_fff1,
        }
    }

    /// The size of the record of a function, whose last byte is the number of its data. Its flags are two bytes before that.
    const fn record_bytes(self) -> usize {
        match self {
            Self::Go16 | Self::Go18 => 40,
            Self::Go20 => 44,
        }
    }
}

impl Table {
    pub(crate) fn of(elf: &Elf) -> Option<Self> {
        let section = SECTIONS.iter().find_map(|name| elf.section(name))?;
        let mut bytes = section.bytes;
        let starts = [Format::Go16, Format::Go18, Format::Go20].into_iter().filter_map(|format| {
            Some((memmem::find(&bytes, &[format.magic().to_le_bytes(), ARCHITECTURE].concat())?, format))
        });
        let (start, format) = starts.min_by_key(|(start, _)| *start)?;
        bytes.drain(..start);
        let word = |index: usize| u64_at(&bytes, 8 * index);
        let offset = |index| word(index).map(|offset| offset as usize).filter(|offset| *offset < bytes.len());
        let first_part = if format == Format::Go16 { 3 } else { 4 };
        let names = offset(first_part)?;
        let module = module_data(elf, section.address.checked_add(start as u64)?, names);
        let in_module = |field: usize| u64_at(module.as_ref()?, 8 * field);
        // Since Go 1.26, the table lacks this address. It is not that of `.text` if the program has C code.
        let text = || word(3).filter(|text| *text != 0).or_else(|| in_module(MODULE_TEXT));
        let (text, function_data) = match format {
            Format::Go16 => (0, None),
            Format::Go18 => (text()?, in_module(MODULE_FUNCTION_DATA_GO18)),
            Format::Go20 => {
                // Go 1.27 has the same format of the table. In earlier versions its word is the size of a slice, which is no address in the table.
                let of_go27 =
                    in_module(MODULE_FUNCTION_DATA_GO27).filter(|address| section.address <= *address);
                (text()?, of_go27.or_else(|| in_module(MODULE_FUNCTION_DATA_GO20)))
            }
        };
        Some(Self {
            format,
            count: offset(1)?,
            text,
            function_data,
            names,
            units: offset(first_part + 1)?,
            files: offset(first_part + 2)?,
            values: offset(first_part + 3)?,
            functions: offset(first_part + 4)?,
            bytes,
        })
    }

    pub fn find(&self, address: u64) -> Option<Place<'_>> {
        let mut candidates = 0..self.count;
        while 1 < candidates.len() {
            let middle = candidates.start.midpoint(candidates.end);
            if self.entry(middle)?.0 <= address {
                candidates.start = middle;
            } else {
                candidates.end = middle;
            }
        }
        let (code, place) = self.function(candidates.start)?;
        code.contains(&address).then(|| Place { offset: address - code.start, ..place })
    }

    /// The code and the first place of each function.
    pub(crate) fn functions(&self) -> impl Iterator<Item = (Range<u64>, Place<'_>)> {
        (0..self.count).map_while(|index| self.function(index))
    }

    pub(crate) fn function_named(&self, name: &str) -> Option<(Range<u64>, Place<'_>)> {
        self.functions().find(|(_, place)| place.function() == Some(name.as_bytes()))
    }

    /// One more entry than there are functions has the end of the last one.
    fn function(&self, index: usize) -> Option<(Range<u64>, Place<'_>)> {
        let (start, record) = self.entry(index)?;
        Some((start..self.entry(index + 1)?.0, Place { table: self, record, offset: 0 }))
    }

    /// The start of a function, and the offset of its record.
    fn entry(&self, index: usize) -> Option<(u64, usize)> {
        let entries = &self.bytes[self.functions..];
        Some(match self.format {
            Format::Go16 => {
                let record = u32_at(entries, 16 * index + 8)? as usize;
                (u64_at(entries, 16 * index)?, self.functions + record + 4)
            }
            Format::Go18 | Format::Go20 => {
                let record = u32_at(entries, 8 * index + 4)? as usize;
                (self.text.checked_add(u32_at(entries, 8 * index)?.into())?, self.functions + record)
            }
        })
    }
}

impl<'a> Place<'a> {
    pub fn caller(self) -> Caller {
        let flags = self.table.bytes.get(self.record + self.table.format.record_bytes() - 3);
        let flags = flags.copied().unwrap_or(TOP_FRAME);
        if flags & TOP_FRAME != 0 || self.function().is_some_and(|name| WITHOUT_CALLER.contains(&name)) {
            Caller::None
        } else if flags & WRITES_STACK_POINTER != 0 {
            Caller::ByFramePointer
        } else {
            let bytes = self.value(self.field(STACK_TABLE));
            bytes.map_or(Caller::ByFramePointer, |bytes| Caller::Above(bytes.into()))
        }
    }

    pub(crate) fn function(self) -> Option<&'a [u8]> {
        Some(string_at(&self.table.bytes, self.table.names + self.field(NAME)? as usize))
    }

    pub(crate) fn file(self) -> Option<&'a [u8]> {
        let index = self.field(UNIT)? as usize + self.value(self.field(FILE_TABLE))? as usize;
        let name = u32_at(&self.table.bytes, self.table.units + 4 * index)?;
        Some(string_at(&self.table.bytes, self.table.files + name as usize))
    }

    /// See [`Binary::source`].
    pub(crate) fn frames(mut self, elf: &Elf) -> Vec<SourceFrame> {
        let mut frames = Vec::new();
        while frames.len() < INLINED_FRAMES_MAX
            && let Some((name, call)) = self.inlined_call(elf)
        {
            frames.push(self.frame(Some(name)));
            self = call;
        }
        frames.push(self.frame(self.function()));
        frames
    }

    /// The offsets in its function at which the line or the inlined function changes.
    pub(crate) fn line_starts(self) -> Vec<u64> {
        let mut starts = Vec::new();
        for table in [self.field(LINE_TABLE), self.inlining_table()] {
            let mut start = 0;
            starts.extend(self.rows(table).map(|row| std::mem::replace(&mut start, row.end)));
        }
        starts.sort_unstable();
        starts.dedup();
        starts
    }

    fn frame(self, function: Option<&[u8]>) -> SourceFrame {
        let line = self.file().zip(self.value(self.field(LINE_TABLE)));
        let line = line.map(|(file, number)| Line { file: printable(file), number });
        SourceFrame { function: function.map(printable), line }
    }

    /// The name of the function that was inlined here, and the place of its call.
    fn inlined_call(self, elf: &Elf) -> Option<(&'a [u8], Self)> {
        let index = u64::from(self.value(self.inlining_table())?);
        let (entry_bytes, name_field) = match self.table.format {
            Format::Go16 | Format::Go18 => (20, 12),
            Format::Go20 => (16, 4),
        };
        let entry = elf.read(self.inlining_tree()?.checked_add(index * entry_bytes)?, entry_bytes)?;
        let name = self.table.names + u32_at(&entry, name_field)? as usize;
        let call = Self { offset: u32_at(&entry, name_field + 4)?.into(), ..self };
        // A later release may have the trees elsewhere.
        let begins_a_name = self.table.bytes.get(name.checked_sub(1)?) == Some(&0);
        begins_a_name.then(|| (string_at(&self.table.bytes, name), call))
    }

    /// The offsets of further tables follow the record, and then those of the function's data.
    fn inlining_table(self) -> Option<u32> {
        let exists = INLINING_TABLE < self.field(TABLE_COUNT)? as usize;
        exists.then(|| self.field(self.table.format.record_bytes() + 4 * INLINING_TABLE))?
    }

    fn inlining_tree(self) -> Option<u64> {
        let Table { bytes, format, function_data, .. } = self.table;
        let end = self.record + format.record_bytes();
        if usize::from(*bytes.get(end - 1)?) <= INLINING_TREE {
            return None;
        }
        let data = end + 4 * self.field(TABLE_COUNT)? as usize;
        match format {
            Format::Go16 => u64_at(bytes, data.next_multiple_of(8) + 8 * INLINING_TREE),
            Format::Go18 | Format::Go20 => {
                (*function_data)?.checked_add(u32_at(bytes, data + 4 * INLINING_TREE)?.into())
            }
        }
    }

    fn field(self, offset: usize) -> Option<u32> {
        u32_at(&self.table.bytes, self.record + offset)
    }

    /// What the `table` at this offset says about this place.
    fn value(self, table: Option<u32>) -> Option<u32> {
        self.rows(table).find(|row| self.offset < row.end)?.value.try_into().ok()
    }

    /// A table is a list of changes of the value, each with the length of its code.
    fn rows(self, table: Option<u32>) -> impl Iterator<Item = Row> {
        let start = table.filter(|start| *start != 0).map(|start| self.table.values + start as usize);
        let mut rest = start.and_then(|start| self.table.bytes.get(start..)).unwrap_or_default();
        let mut row = Row { end: 0, value: -1 };
        iter::from_fn(move || {
            let change = take_varint(&mut rest)?;
            if change == 0 && 0 < row.end {
                return None;
            }
            // Zigzag encoding.
            row.value = row.value.wrapping_add((change >> 1) as i32 ^ -((change & 1) as i32));
            row.end += u64::from(take_varint(&mut rest).filter(|length| 0 < *length)?);
            Some(row)
        })
    }
}

/// The runtime's `moduledata`, which begins with the address of the `table` and that of its `names`.
fn module_data(elf: &Elf, table: u64, names: usize) -> Option<Vec<u8>> {
    let beginning = [table, table.checked_add(names as u64)?].map(u64::to_le_bytes);
    let mut sections = MODULE_SECTIONS.iter().filter_map(|name| elf.relocated_section(name));
    sections.find_map(|it| Some(it.bytes[memmem::find(&it.bytes, beginning.as_flattened())?..].to_vec()))
}

fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn u64_at(bytes: &[u8], offset: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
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
