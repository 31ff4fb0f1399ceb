//! Writes a stopped process to an ELF core file, in the layout of the kernel's.
//!
//! Pages that were never used are holes in the file. Unchanged code is left out, because a debugger reads it from its file.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use binaries::write::constants::{
    ET_CORE, NT_AUXV, NT_FILE, NT_PRFPREG, NT_PRPSINFO, NT_PRSTATUS, PF_R, PF_W, PF_X, PT_LOAD, PT_NOTE,
    ProgramFlags,
};
use binaries::write::{self, FILE_HEADER_BYTES, SEGMENT_HEADER_BYTES, Segment, core_note};
use nix::unistd::Pid;

use super::threads::registers;
use super::{Cause, Ending};
use crate::code::files::open_mapped;
use crate::host::{Process, ProcessId, Thread};
use crate::procfs::{self, Mapping};
use crate::sys::debug::{floating_point_bytes, register_bytes};
use crate::tracee::Tracee;
use crate::vdso::PAGE_BYTES;

const PAGE: u64 = PAGE_BYTES as u64;

/// So many entries of `/proc/PID/pagemap` are read at once.
const PAGES_AT_ONCE: u64 = 4096;

// The bits of such an entry.
const IN_MEMORY_OR_SWAPPED: u64 = 3 << 62;
const OF_FILE_OR_SHARED: u64 = 1 << 61;

// The size of `elf_prstatus`, and the offsets of its fields.
const STATUS_BYTES: usize = 336;
const STATUS_SIGNAL: usize = 12;
const STATUS_THREAD: usize = 32;
const STATUS_REGISTERS: usize = 112;

// The same for `elf_prpsinfo`.
const INFO_BYTES: usize = 136;
const INFO_PROCESS: usize = 24;
const INFO_NAME: std::ops::Range<usize> = 40..55;
const INFO_COMMAND: std::ops::Range<usize> = 56..135;

/// A core file, and what a debugger needs with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CoreFile {
    pub path: PathBuf,
    pub program: PathBuf,
    /// The directory with copies of the programs and libraries that only the host has, if there are any.
    pub libraries: Option<PathBuf>,
}

/// A process that is written.
pub(crate) struct Dump<'a> {
    pub(crate) id: ProcessId,
    pub(crate) process: &'a Process,
    pub(crate) threads: Vec<&'a Thread>,
    /// If it is about to end.
    pub(crate) ending: Option<Ending>,
}

impl Dump<'_> {
    /// Writes `core.ID` to `directory`.
    pub(crate) fn write(mut self, directory: &Path) -> io::Result<CoreFile> {
        // A debugger begins with the first thread.
        self.threads.sort_by_key(|thread| self.ending.is_none_or(|ending| ending.thread != thread.id.0));
        let tracee =
            &self.threads.first().ok_or_else(|| io::Error::other("the process has no thread"))?.tracee;
        let tid = tracee.tid();
        let mut mappings = procfs::mappings(tid)?;
        mappings.retain(|mapping| mapping.permissions.starts_with('r') && !mapping.path.starts_with("[v"));
        let libraries = directory.join(format!("core.{}.files", self.id.0));
        let files = code_files(tid, &mappings, &libraries)?;
        let notes = self.notes(tid, &mappings, &files)?;
        let path = directory.join(format!("core.{}", self.id.0));
        let core = File::create_new(&path)?;
        let pagemap = File::open(format!("/proc/{tid}/pagemap"))?;

        let notes_offset = (FILE_HEADER_BYTES + (1 + mappings.len()) * SEGMENT_HEADER_BYTES) as u64;
        let mut segments = vec![Segment {
            kind: PT_NOTE,
            flags: ProgramFlags(0),
            offset: notes_offset,
            address: 0,
            file_bytes: notes.len() as u64,
            memory_bytes: 0,
            alignment: 4,
        }];
        let mut offset = (notes_offset + notes.len() as u64).next_multiple_of(PAGE);
        for mapping in &mappings {
            let size = mapping.addresses.end - mapping.addresses.start;
            let is_in_file = files.contains_key(&*mapping.path) && !has_changed(&pagemap, mapping)?;
            // The first page of a file has its build id.
            let stored = if !is_in_file {
                size
            } else if mapping.offset == 0 {
                PAGE
            } else {
                0
            };
            copy_memory(tracee, &pagemap, mapping, stored, |at, page| core.write_all_at(page, offset + at))?;
            segments.push(Segment {
                kind: PT_LOAD,
                flags: flags(mapping),
                offset,
                address: mapping.addresses.start,
                file_bytes: stored,
                memory_bytes: size,
                alignment: PAGE,
            });
            offset += stored;
        }
        let headers = write::headers(ET_CORE, 0, &segments);
        let headers = headers.ok_or_else(|| io::Error::other("the process has too many mappings"))?;
        core.write_all_at(&[headers, notes].concat(), 0)?;
        core.set_len(offset)?;
        let program = fs::read_link(format!("/proc/{tid}/exe"))?;
        let program = program.to_str().and_then(|name| files.get(name)).cloned().unwrap_or(program);
        Ok(CoreFile { path, program, libraries: libraries.exists().then_some(libraries) })
    }

    fn notes(&self, tid: Pid, mappings: &[Mapping], files: &BTreeMap<&str, PathBuf>) -> io::Result<Vec<u8>> {
        let mut info = [0; INFO_BYTES];
        put(&mut info[INFO_PROCESS..], &self.id.0.to_le_bytes());
        put(&mut info[INFO_NAME], super::threads::name(self.process.pid).as_bytes());
        let mut command = fs::read(format!("/proc/{tid}/cmdline"))?;
        command.iter_mut().filter(|byte| !byte.is_ascii_graphic()).for_each(|byte| *byte = b' ');
        put(&mut info[INFO_COMMAND], command.trim_ascii());
        let mut notes = core_note(NT_PRPSINFO, &info);
        for thread in &self.threads {
            let mut status = [0; STATUS_BYTES];
            if let Some(Ending { cause: Cause::Signal(signal), .. }) = self.ending {
                put(&mut status[STATUS_SIGNAL..], &(signal as i16).to_le_bytes());
            }
            put(&mut status[STATUS_THREAD..], &thread.id.0.to_le_bytes());
            put(&mut status[STATUS_REGISTERS..], &register_bytes(registers(&thread.tracee)?));
            notes.extend(core_note(NT_PRSTATUS, &status));
            notes.extend(core_note(
                NT_PRFPREG,
                &floating_point_bytes(thread.tracee.floating_point_registers()?),
            ));
        }
        notes.extend(core_note(NT_AUXV, &self.process.auxv));
        notes.extend(core_note(NT_FILE, &file_table(mappings, files)));
        Ok(notes)
    }
}

/// Where a debugger finds each file with code, by its path on the host. Those that the machine lacks are copied to `copies`.
fn code_files<'a>(
    tid: Pid,
    mappings: &'a [Mapping],
    copies: &Path,
) -> io::Result<BTreeMap<&'a str, PathBuf>> {
    let mut files = BTreeMap::new();
    for mapping in mappings.iter().filter(|mapping| mapping.permissions == "r-xp" && mapping.inode.is_some())
    {
        let path = Path::new(&mapping.path);
        let (Some(mut file), Some(name)) = (open_mapped(tid, mapping), path.file_name()) else { continue };
        let identity = |found: fs::Metadata| (found.dev(), found.ino());
        if path.symlink_metadata().map(identity).ok() == Some(identity(file.metadata()?)) {
            files.insert(&*mapping.path, path.to_owned());
        } else if !copies.join(name).exists() {
            fs::create_dir_all(copies)?;
            io::copy(&mut file, &mut File::create_new(copies.join(name))?)?;
            files.insert(&*mapping.path, std::path::absolute(copies.join(name))?);
        }
    }
    Ok(files)
}

/// Whether the process has written to its private copy of a file.
fn has_changed(pagemap: &File, mapping: &Mapping) -> io::Result<bool> {
    for start in mapping.addresses.clone().step_by((PAGES_AT_ONCE * PAGE) as usize) {
        let entries = page_entries(pagemap, start, mapping.addresses.end)?;
        if entries.iter().any(|entry| entry & IN_MEMORY_OR_SWAPPED != 0 && entry & OF_FILE_OR_SHARED == 0) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Calls `write` with the offset and the bytes of each page among the first `length` bytes that has something else than zeros.
fn copy_memory(
    tracee: &Tracee,
    pagemap: &File,
    mapping: &Mapping,
    length: u64,
    write: impl Fn(u64, &[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let first = mapping.addresses.start;
    let mut page = [0; PAGE_BYTES];
    for start in (first..first + length).step_by((PAGES_AT_ONCE * PAGE) as usize) {
        for (address, entry) in
            (start..).step_by(PAGE_BYTES).zip(page_entries(pagemap, start, first + length)?)
        {
            if mapping.inode.is_none() && entry & IN_MEMORY_OR_SWAPPED == 0 {
                continue;
            }
            if tracee.read_some(address, &mut page) < PAGE_BYTES {
                // The mapping is longer than its file.
                return Ok(());
            }
            if page != [0; PAGE_BYTES] {
                write(address - first, &page)?;
            }
        }
    }
    Ok(())
}

/// Those of the next pages from `start` on.
fn page_entries(pagemap: &File, start: u64, end: u64) -> io::Result<Vec<u64>> {
    let mut bytes = vec![0; 8 * PAGES_AT_ONCE.min((end - start) / PAGE) as usize];
    pagemap.read_exact_at(&mut bytes, start / PAGE * 8)?;
    Ok(bytes.as_chunks().0.iter().copied().map(u64::from_ne_bytes).collect())
}

fn file_table(mappings: &[Mapping], files: &BTreeMap<&str, PathBuf>) -> Vec<u8> {
    let mapped: Vec<_> =
        mappings.iter().filter_map(|mapping| Some((mapping, files.get(&*mapping.path)?))).collect();
    let extents = mapped
        .iter()
        .flat_map(|(mapping, _)| [mapping.addresses.start, mapping.addresses.end, mapping.offset / PAGE]);
    let words = [mapped.len() as u64, PAGE].into_iter().chain(extents).flat_map(u64::to_le_bytes);
    words.chain(mapped.iter().flat_map(|(_, path)| [path.as_os_str().as_bytes(), b"\0"].concat())).collect()
}

fn flags(mapping: &Mapping) -> ProgramFlags {
    let all = [('r', PF_R), ('w', PF_W), ('x', PF_X)].into_iter();
    ProgramFlags(
        all.filter(|(letter, _)| mapping.permissions.contains(*letter)).map(|(_, flag)| flag.0).sum(),
    )
}

/// Copies as much of `bytes` as fits.
fn put(field: &mut [u8], bytes: &[u8]) {
    let length = field.len().min(bytes.len());
    field[..length].copy_from_slice(&bytes[..length]);
}
