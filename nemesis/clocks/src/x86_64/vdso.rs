//! The vDSO: the functions that the kernel maps into every process, and a copy of it with our own time functions.

use std::collections::BTreeMap;
use std::io;

use crate::x86_64::code::{
    self, CLOCK_GETTIME, CODE, GETTIMEOFDAY, IMAGE, IMAGE_BYTES, OTHER_BYTES, TABLE_LENGTH,
};

/// Sizes and offsets in a 64-bit ELF file.
mod elf {
    pub(super) const PROGRAM_HEADERS: usize = 32;
    pub(super) const PROGRAM_HEADER_COUNT: usize = 56;
    pub(super) const PROGRAM_HEADER_BYTES: usize = 56;
    pub(super) const SYMBOL_BYTES: usize = 24;
    pub(super) const LOAD: u32 = 1;
    pub(super) const DYNAMIC: u32 = 2;
    pub(super) const STRING_TABLE: u64 = 5;
    pub(super) const SYMBOL_TABLE: u64 = 6;
    /// `STT_FUNC`, in the low bits of a symbol's `st_info`.
    pub(super) const FUNCTION: u8 = 2;
}

/// The patched copy of the vDSO.
#[derive(Debug)]
pub(crate) struct Vdso {
    /// What is mapped at [`IMAGE`]: the copy, followed by the injected code.
    pub(crate) image: Vec<u8>,
    /// For each table entry, the offset of the original function in the real vDSO.
    functions: Vec<u64>,
    /// Whether the original `clock_gettime` reads the time in user space or makes a system call. That depends on the machine's clock
    /// source.
    reading: Reading,
}

/// How the vDSO reads the wall-clock time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reading {
    ByItself,
    BySystemCall,
}

/// The offsets of the symbol table and the string table in an image.
struct DynamicTables {
    symbols: usize,
    names: usize,
}

impl Vdso {
    /// Copies the vDSO of this process. It is the same in all 64-bit processes.
    pub(crate) fn copy() -> io::Result<Self> {
        let unknown =
            || io::Error::new(io::ErrorKind::Unsupported, "the vDSO of this kernel is not supported");
        // SAFETY: reads a number that the kernel gave to this process.
        let address = unsafe { libc::getauxval(libc::AT_SYSINFO_EHDR) } as usize;
        let size =
            std::fs::read_to_string("/proc/self/maps")?.lines().find_map(|line| mapped_at(line, address));
        let size = size.filter(|size| *size <= IMAGE_BYTES).ok_or_else(unknown)?;
        // SAFETY: the kernel mapped these bytes, and never changes them.
        let original = unsafe { std::slice::from_raw_parts(address as *const u8, size) };
        let mut image = original.to_vec();
        image.resize(IMAGE_BYTES, 0);
        let functions = redirect(&mut image).ok_or_else(unknown)?;
        image.extend_from_slice(code::code());
        image.resize(IMAGE_BYTES + code::CODE_BYTES, 0);
        Ok(Self { image, functions, reading: Reading::ByItself })
    }

    /// The vDSO of this machine makes a system call to read the wall-clock time. From now on programs make it directly, because the filter
    /// could not tell the vDSO's call from one of the program.
    pub(crate) fn reads_by_system_call(&mut self) {
        self.reading = Reading::BySystemCall;
    }

    /// The table for a process whose real vDSO is at `address`.
    pub(crate) fn table(&self, address: u64) -> impl Iterator<Item = u64> {
        let by_system_call = code::functions().system_call as u64;
        self.functions.iter().enumerate().map(move |(index, function)| match (index, self.reading) {
            (CLOCK_GETTIME, Reading::BySystemCall) => by_system_call,
            _ => address + function,
        })
    }
}

/// The size of the mapping that this line of /proc/self/maps describes, if it begins at `address`.
fn mapped_at(line: &str, address: usize) -> Option<usize> {
    let (start, end) = line.split_once(' ')?.0.split_once('-')?;
    let number = |text| usize::from_str_radix(text, 16).ok();
    (number(start)? == address).then(|| number(end).map(|end| end - address))?
}

/// Redirects the function symbols of the vDSO, and returns their original addresses in the order of the table.
fn redirect(image: &mut [u8]) -> Option<Vec<u64>> {
    let DynamicTables { symbols, names } = dynamic_tables(image)?;
    let ours = code::functions();
    let mut others: BTreeMap<u64, usize> = BTreeMap::new();
    let mut functions = vec![0; 2];
    // The string table follows the symbol table in every vDSO.
    for symbol in (symbols..names).step_by(elf::SYMBOL_BYTES) {
        let value = read(image, symbol + 8)?;
        if image.get(symbol + 4)? & 15 != elf::FUNCTION || value == 0 {
            continue;
        }
        let name = names + u32::from_le_bytes(image.get(symbol..symbol + 4)?.try_into().ok()?) as usize;
        let name = image.get(name..)?.split(|byte| *byte == 0).next()?;
        let new = match name.strip_prefix(b"__vdso_").unwrap_or(name) {
            b"clock_gettime" => {
                functions[CLOCK_GETTIME] = value;
                ours.clock_gettime
            }
            b"gettimeofday" => {
                functions[GETTIMEOFDAY] = value;
                ours.gettimeofday
            }
            b"time" => ours.time,
            _ => {
                let index = *others.entry(value).or_insert_with(|| {
                    functions.push(value);
                    functions.len() - 1
                });
                ours.others + index * OTHER_BYTES
            }
        };
        image[symbol + 8..symbol + 16].copy_from_slice(&(new as u64 - IMAGE as u64).to_le_bytes());
    }
    let is_complete = functions[CLOCK_GETTIME] != 0 && functions[GETTIMEOFDAY] != 0;
    (is_complete && functions.len() <= TABLE_LENGTH).then_some(functions)
}

/// The offsets of the symbol table and the string table. Also extends the image to include the injected code.
fn dynamic_tables(image: &mut [u8]) -> Option<DynamicTables> {
    let headers = usize::try_from(read(image, elf::PROGRAM_HEADERS)?).ok()?;
    let count = usize::from(*image.get(elf::PROGRAM_HEADER_COUNT)?);
    let mut dynamic = None;
    for header in (0..count).map(|number| headers + number * elf::PROGRAM_HEADER_BYTES) {
        match u32::from_le_bytes(image.get(header..header + 4)?.try_into().ok()?) {
            elf::LOAD => {
                let end = (CODE + code::CODE_BYTES - IMAGE) as u64;
                image[header + 32..header + 40].copy_from_slice(&end.to_le_bytes());
                image[header + 40..header + 48].copy_from_slice(&end.to_le_bytes());
            }
            elf::DYNAMIC => dynamic = Some(usize::try_from(read(image, header + 8)?).ok()?),
            _ => {}
        }
    }
    let dynamic = dynamic?;
    let entry = |tag| {
        let mut entries = (dynamic..image.len()).step_by(16).map_while(|at| Some((read(image, at)?, at + 8)));
        let (_, value) =
            entries.by_ref().take_while(|(found, _)| *found != 0).find(|(found, _)| *found == tag)?;
        usize::try_from(read(image, value)?).ok()
    };
    Some(DynamicTables { symbols: entry(elf::SYMBOL_TABLE)?, names: entry(elf::STRING_TABLE)? })
}

fn read(image: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(image.get(at..at + 8)?.try_into().ok()?))
}
