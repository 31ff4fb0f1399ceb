//! The vDSO: the functions that the kernel maps into every process, and a copy of it with our own time functions.

use std::collections::BTreeMap;
use std::io;

use object::LittleEndian as LE;
use object::elf::{FileHeader64, PT_LOAD, ProgramHeader64, SHT_DYNSYM, STT_FUNC, Sym64};
use object::pod::slice_from_bytes_mut;
use object::read::elf::{FileHeader, SectionHeader, Sym};

use crate::x86_64::code::{
    self, CLOCK_GETTIME, CODE, GETTIMEOFDAY, IMAGE, IMAGE_BYTES, OTHER_BYTES, TABLE_LENGTH,
};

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
        let functions = redirect(original, &mut image).ok_or_else(unknown)?;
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

/// Redirects the function symbols in the copy `image`, and returns their addresses in the `original`, in the order of the table.
fn redirect(original: &[u8], image: &mut [u8]) -> Option<Vec<u64>> {
    let header = FileHeader64::<LE>::parse(original).ok()?;
    include_code(header, image)?;
    let sections = header.sections(LE, original).ok()?;
    let table = sections.symbols(LE, original, SHT_DYNSYM).ok()?;
    let offset = sections.section(table.section()).ok()?.sh_offset(LE) as usize;
    let (symbols, _) = slice_from_bytes_mut::<Sym64<LE>>(image.get_mut(offset..)?, table.len()).ok()?;
    let ours = code::functions();
    let mut others: BTreeMap<u64, usize> = BTreeMap::new();
    let mut functions = vec![0; 2];
    for symbol in symbols {
        let value = symbol.st_value(LE);
        if symbol.st_type() != STT_FUNC || value == 0 {
            continue;
        }
        let name = symbol.name(LE, table.strings()).ok()?;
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
        symbol.st_value.set(LE, new as u64 - IMAGE as u64);
    }
    let is_complete = functions[CLOCK_GETTIME] != 0 && functions[GETTIMEOFDAY] != 0;
    (is_complete && functions.len() <= TABLE_LENGTH).then_some(functions)
}

/// Extends the segment of the `image` to the end of the injected code.
fn include_code(header: &FileHeader64<LE>, image: &mut [u8]) -> Option<()> {
    let headers = image.get_mut(header.e_phoff(LE) as usize..)?;
    let (segments, _) =
        slice_from_bytes_mut::<ProgramHeader64<LE>>(headers, header.e_phnum(LE).into()).ok()?;
    let segment = segments.iter_mut().find(|segment| segment.p_type.get(LE) == PT_LOAD)?;
    let end = (CODE + code::CODE_BYTES - IMAGE) as u64;
    segment.p_filesz.set(LE, end);
    segment.p_memsz.set(LE, end);
    Some(())
}
