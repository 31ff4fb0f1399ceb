//! The address space of a process. Files are mapped again, and only the pages that the process has written are copied.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut};
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;

use memchr::memmem;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use rustix::fs::{MemfdFlags, OFlags, fstat, memfd_create};
use syscalls::Sysno;

use super::descriptions::Descriptions;
use super::family::Control;
use super::mounts::{DELETED, Location, View, reopen};
use super::script::{Script, WORKSPACE_ADDRESS, WORKSPACE_BYTES};
use super::shared_memory::segment_of;
use super::{Budget, Failure, Image, number, refuse};
use crate::descriptor::Inode;
use crate::procfs::{self, Mapping};
use crate::vdso::{IMAGE_ADDRESS, PAGE_ADDRESS, PAGE_BYTES};

pub(super) const PAGE: u64 = PAGE_BYTES as u64;

/// Pages are copied in batches that fit in the CPU's cache.
const BATCH_BYTES: u64 = 256 << 10;

/// So many entries of `pagemap` are read at once.
const ENTRIES_MAX: u64 = 512;

/// Reading `pagemap` for a larger mapping takes longer than a new start of the program.
const SCANNED_BYTES_MAX: u64 = 1 << 40;

// The bits in the highest byte of an entry of `pagemap`.
const PRESENT: u8 = 0x80;
const SWAPPED: u8 = 0x40;
const OF_FILE: u8 = 0x20;

/// The flags in `smaps` that follow from the permissions and the file.
const IMPLIED_FLAGS: [&str; 10] = ["rd", "wr", "ex", "mr", "mw", "me", "ms", "ac", "sd", "dw"];

/// Those that `madvise` sets.
const ADVICE: [(&str, i32); 8] = [
    ("dc", libc::MADV_DONTFORK),
    ("dd", libc::MADV_DONTDUMP),
    ("wf", libc::MADV_WIPEONFORK),
    ("hg", libc::MADV_HUGEPAGE),
    ("nh", libc::MADV_NOHUGEPAGE),
    ("sr", libc::MADV_SEQUENTIAL),
    ("rr", libc::MADV_RANDOM),
    ("mg", libc::MADV_MERGEABLE),
];

/// The fields of `/proc/PID/stat` in the order of a `prctl_mm_map`, counted from 1. The end of the heap is not among them.
const LAYOUT_FIELDS: [Option<usize>; 11] = [
    Some(26),
    Some(27),
    Some(45),
    Some(46),
    Some(47),
    None,
    Some(28),
    Some(48),
    Some(49),
    Some(50),
    Some(51),
];

/// The name of a memfd that stands for a file without a name begins with this, which the path of that file follows.
const STAND_IN: &str = "copy of ";

/// Mappings begin below an address that depends on the limit of the stack at `execve`. The first one may be aligned by this much.
const ALIGNMENT_MAX: u64 = 2 << 20;

#[derive(Debug)]
pub(super) struct Memory {
    regions: Vec<Region>,
    /// The kernel's vDSO and its data. Programs do not use them, but they take addresses.
    of_kernel: Vec<Mapping>,
    layout: Vec<u64>,
}

#[derive(Debug)]
struct Region {
    mapping: Mapping,
    /// For `mmap`.
    flags: i32,
    advice: Vec<i32>,
    /// Whether it is shared, and its file was opened for writing.
    may_write_file: bool,
    /// The pages that belong to the process alone.
    own: Vec<Range<u64>>,
}

/// The files that the copies map, by the original process and the address.
#[derive(Debug, Default)]
pub(super) struct MappedFiles {
    files: Vec<OwnedFd>,
    indices: BTreeMap<(Pid, u64), usize>,
}

impl Memory {
    pub(super) fn of(pid: Pid, heap_end: u64) -> Result<Self, Failure> {
        let stat = procfs::stat(pid)?;
        let field = |field: Option<usize>| {
            field.map_or(Ok(heap_end), |field| number(stat.get(field - 1).map_or("", String::as_str), 10))
        };
        let layout = LAYOUT_FIELDS.into_iter().map(field).collect::<io::Result<_>>()?;
        let mut memory = Self { regions: Vec::new(), of_kernel: Vec::new(), layout };
        let pagemap = File::open(format!("/proc/{pid}/pagemap"))?;
        let smaps = procfs::read(&format!("/proc/{pid}/smaps"))?;
        let mut rest = smaps.as_str();
        let last_line = memmem::Finder::new("\nVmFlags:");
        while let Some(end) = last_line.find(rest.as_bytes()) {
            let (flags, next) = rest[end + last_line.needle().len()..].split_once('\n').unwrap_or_default();
            memory.add(&rest[..end], flags, &pagemap)?;
            rest = next;
        }
        let mut buffer = vec![0; BATCH_BYTES as usize];
        for region in
            memory.regions.iter_mut().filter(|region| region.mapping.inode.is_none() && region.is_readable())
        {
            region.skip_zeros(pid, &mut buffer)?;
        }
        Ok(memory)
    }

    pub(super) fn mappings(&self) -> impl Iterator<Item = &Mapping> {
        self.regions.iter().map(|region| &region.mapping)
    }

    /// Makes [`Self::copy_pages`] copy all of the mappings with these `addresses`.
    pub(super) fn copy_whole(&mut self, addresses: &[Range<u64>]) {
        for region in self.regions.iter_mut().filter(|region| addresses.contains(&region.mapping.addresses)) {
            region.own = vec![region.mapping.addresses.clone()];
        }
    }

    pub(super) fn file_count(&self) -> usize {
        self.mapped().count()
    }

    /// The file of each region that has one. `pid` is the original.
    pub(super) fn files<'a>(&self, pid: Pid, mapped: &'a MappedFiles) -> impl Iterator<Item = &'a OwnedFd> {
        self.mapped()
            .map(move |(region, _)| &mapped.files[mapped.indices[&(pid, region.mapping.addresses.start)]])
    }

    /// Adds the calls that build it in an empty process, which has its program and [`Self::files`] open under these numbers.
    pub(super) fn map(
        &self,
        script: &mut Script,
        control: &Control,
        program: u64,
        first_file: usize,
    ) -> Result<(), Failure> {
        let top = top_of(self.mappings().chain(&self.of_kernel));
        if control.top < top || ALIGNMENT_MAX <= control.top - top {
            return refuse("a process that was started with another limit of its stack");
        }
        for Mapping { addresses, path, .. } in &self.of_kernel {
            let Some(parked) = control.parked.get(path) else { return refuse(path) };
            move_mapping(script, *parked, addresses.end - addresses.start, addresses.start);
        }
        // The program can be replaced only while it is not mapped. An empty auxiliary vector leaves the old one.
        let layout = [&self.layout[..], &[0, program << 32]].concat();
        let address = script.put_words(&layout);
        let args = [libc::PR_SET_MM as u64, libc::PR_SET_MM_MAP as u64, address, 8 * layout.len() as u64];
        script.call(Sysno::prctl, &args);
        let mut files = first_file as u64..;
        for region @ Region { mapping, flags, .. } in &self.regions {
            let Range { start, end } = mapping.addresses;
            if let Some(segment) = segment_of(mapping) {
                script.call(Sysno::shmat, &[segment.0, start]);
                continue;
            }
            let protection = region.protection_while_copied();
            let file = mapping.inode.and_then(|_| files.next()).unwrap_or(u64::MAX);
            script.call(Sysno::mmap, &[start, end - start, protection, *flags as u64, file, mapping.offset]);
        }
        Ok(())
    }

    /// Adds the calls that follow [`Self::copy_pages`]. Huge pages would have made that slower.
    pub(super) fn finish(&self, script: &mut Script) {
        for region in &self.regions {
            let Range { start, end } = region.mapping.addresses;
            if region.protection() != region.protection_while_copied() {
                script.call(Sysno::mprotect, &[start, end - start, region.protection()]);
            }
            for advice in &region.advice {
                script.call(Sysno::madvise, &[start, end - start, *advice as u64]);
            }
        }
    }

    pub(super) fn copy_pages(&self, [from, to]: [Pid; 2], budget: &mut Budget) -> Result<(), Failure> {
        budget
            .spend(self.regions.iter().flat_map(|region| &region.own).map(|run| run.end - run.start).sum())?;
        let mut buffer = vec![0; BATCH_BYTES as usize];
        let mut batch = Vec::new();
        let mut length = 0;
        // Only these files can access what the process itself cannot.
        let original = File::open(format!("/proc/{from}/mem"))?;
        let copy = File::options().write(true).open(format!("/proc/{to}/mem"))?;
        for region in &self.regions {
            for run in region.own.iter().flat_map(batches) {
                if !region.is_readable() {
                    original.read_exact_at(&mut buffer[..run.len], run.base as u64)?;
                    copy.write_all_at(&buffer[..run.len], run.base as u64)?;
                    continue;
                }
                if buffer.len() < length + run.len {
                    transfer([from, to], &std::mem::take(&mut batch), &mut buffer[..length])?;
                    length = 0;
                }
                length += run.len;
                batch.push(run);
            }
        }
        Ok(transfer([from, to], &batch, &mut buffer[..length])?)
    }

    /// `text` is an entry of `smaps` without its flags.
    fn add(&mut self, text: &str, flags: &str, pagemap: &File) -> Result<(), Failure> {
        let Some(mapping) = text.lines().next().and_then(procfs::mapping) else { return refuse("a mapping") };
        match mapping.path.as_str() {
            _ if [IMAGE_ADDRESS, PAGE_ADDRESS].contains(&mapping.addresses.start) => return Ok(()),
            "[vsyscall]" => return Ok(()),
            _ if is_of_kernel(&mapping) => {
                self.of_kernel.push(mapping);
                return Ok(());
            }
            "" | "[heap]" | "[stack]" => {}
            path if mapping.inode.is_none() || !path.starts_with('/') => {
                return refuse(format!("the mapping {path:?}"));
            }
            _ => {}
        }
        let sharing = if mapping.permissions.ends_with('s') { libc::MAP_SHARED } else { libc::MAP_PRIVATE };
        let anonymous = if mapping.inode.is_none() { libc::MAP_ANONYMOUS } else { 0 };
        let is_used = |field: &str| {
            memmem::find(text.as_bytes(), field.as_bytes())
                .is_none_or(|start| !text[start + field.len()..].trim_start().starts_with('0'))
        };
        let has_own_pages = sharing == libc::MAP_PRIVATE && (is_used("\nAnonymous:") || is_used("\nSwap:"));
        if has_own_pages && SCANNED_BYTES_MAX < mapping.addresses.end - mapping.addresses.start {
            return refuse("a mapping of terabytes, such as the shadow memory of a sanitizer");
        }
        let mut region = Region {
            own: if has_own_pages { own_pages(pagemap, &mapping.addresses)? } else { Vec::new() },
            mapping,
            flags: libc::MAP_FIXED_NOREPLACE | sharing | anonymous,
            advice: Vec::new(),
            may_write_file: false,
        };
        for flag in flags.split_ascii_whitespace().filter(|flag| !IMPLIED_FLAGS.contains(flag)) {
            match (flag, ADVICE.iter().find(|(name, _)| *name == flag)) {
                (_, Some((_, advice))) => region.advice.push(*advice),
                ("sh", _) => region.may_write_file = true,
                ("gd", _) => region.flags |= libc::MAP_GROWSDOWN,
                ("nr", _) => region.flags |= libc::MAP_NORESERVE,
                _ => return refuse(format!("a mapping with the flag {flag}")),
            }
        }
        self.regions.push(region);
        Ok(())
    }

    fn mapped(&self) -> impl Iterator<Item = (&Region, Inode)> {
        let regions = self.regions.iter().filter(|region| segment_of(&region.mapping).is_none());
        regions.filter_map(|region| Some((region, region.mapping.inode?)))
    }
}

impl Region {
    fn is_readable(&self) -> bool {
        self.mapping.permissions.starts_with('r')
    }

    fn protection(&self) -> u64 {
        let letters =
            self.mapping.permissions.bytes().zip([libc::PROT_READ, libc::PROT_WRITE, libc::PROT_EXEC]);
        letters.map(|(letter, bit)| if letter == b'-' { 0 } else { bit as u64 }).sum()
    }

    fn protection_while_copied(&self) -> u64 {
        let is_written = self.is_readable() && !self.own.is_empty();
        self.protection() | if is_written { libc::PROT_WRITE as u64 } else { 0 }
    }

    /// New anonymous memory is zeros anyway, and so are most pages that an allocator has touched.
    fn skip_zeros(&mut self, pid: Pid, buffer: &mut [u8]) -> io::Result<()> {
        static ZEROS: [u8; PAGE_BYTES] = [0; _];
        for batch in std::mem::take(&mut self.own).iter().flat_map(batches) {
            let buffer = &mut buffer[..batch.len];
            if process_vm_readv(pid, &mut [IoSliceMut::new(buffer)], &[batch])? < batch.len {
                return Err(io::Error::other("memory is missing"));
            }
            for (address, page) in (batch.base as u64..).step_by(PAGE_BYTES).zip(buffer.chunks(PAGE_BYTES)) {
                if page != ZEROS {
                    add_page(&mut self.own, address);
                }
            }
        }
        Ok(())
    }
}

/// Opens the copy of each file that a process of the host has mapped.
pub(super) fn open_files(
    image: &Image,
    descriptions: &Descriptions,
    view: &mut View,
    budget: &mut Budget,
) -> Result<MappedFiles, Failure> {
    let mut mapped = MappedFiles::default();
    let mut opened = BTreeMap::new();
    let mut stand_ins = BTreeMap::new();
    for process in image.processes.values() {
        for (Region { mapping, may_write_file, .. }, inode) in process.memory.mapped() {
            let access = if *may_write_file { OFlags::RDWR } else { OFlags::RDONLY };
            let key = (inode, *may_write_file, mapping.path.as_str());
            let place = (process.pid, mapping.addresses.start);
            if let Some(index) = opened.get(&key) {
                mapped.indices.insert(place, *index);
                continue;
            }
            mapped.indices.insert(place, mapped.files.len());
            let location = Location { path: mapping.path.as_bytes(), inode, mount: None };
            if *may_write_file && view.is_in_image(&location) {
                return refuse(format!("a shared mapping of {:?}", mapping.path));
            }
            let file = if let Some(open) = descriptions.copy_of(&location) {
                reopen(open, access)?
            } else if !mapping.path.ends_with(DELETED) || view.has(inode) {
                view.open(&location, access)?
            } else {
                let file = stand_in(
                    &mut stand_ins,
                    (process.pid, mapping, inode),
                    image.shared_pages.used(mapping),
                    view,
                    budget,
                )?;
                mapped.files.push(reopen(&file, access)?);
                continue;
            };
            opened.insert(key, mapped.files.len());
            mapped.files.push(file);
        }
    }
    Ok(mapped)
}

/// The path that a mapping had in the first original.
pub(crate) fn original_path(path: &str) -> &str {
    path.strip_prefix("/memfd:").and_then(|name| name.strip_prefix(STAND_IN)).unwrap_or(path)
}

/// Adds the calls that empty a new process. Returns where they leave the mappings of the kernel.
pub(super) fn clear(script: &mut Script, mappings: &[Mapping]) -> BTreeMap<String, u64> {
    const USER_ADDRESSES_END: u64 = (1 << 47) - PAGE;
    let mut parked = BTreeMap::new();
    let mut free = WORKSPACE_ADDRESS + WORKSPACE_BYTES;
    for Mapping { addresses, path, .. } in mappings.iter().filter(|mapping| is_of_kernel(mapping)) {
        move_mapping(script, addresses.start, addresses.end - addresses.start, free);
        parked.insert(path.clone(), free);
        free += addresses.end - addresses.start;
    }
    script.call(Sysno::munmap, &[0, IMAGE_ADDRESS]);
    script.call(Sysno::munmap, &[free, USER_ADDRESSES_END - free]);
    parked
}

/// The end of the highest mapping that `execve` has made below the stack.
pub(super) fn top_of<'a>(mappings: impl Iterator<Item = &'a Mapping>) -> u64 {
    let below_stack = mappings.filter(|mapping| mapping.inode.is_some() || is_of_kernel(mapping));
    below_stack.map(|mapping| mapping.addresses.end).max().unwrap_or(0)
}

fn is_of_kernel(mapping: &Mapping) -> bool {
    mapping.path == "[vdso]" || mapping.path.starts_with("[vvar")
}

fn move_mapping(script: &mut Script, from: u64, length: u64, to: u64) {
    script
        .call(Sysno::mremap, &[from, length, length, (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64, to]);
}

/// A memfd with what a mapping shows of a file that nothing else leads to, such as anonymous shared memory.
fn stand_in(
    shared: &mut BTreeMap<Inode, (File, Vec<Range<u64>>)>,
    (pid, mapping, inode): (Pid, &Mapping, Inode),
    used: &[Range<u64>],
    view: &mut View,
    budget: &mut Budget,
) -> Result<OwnedFd, Failure> {
    let name = format!("{STAND_IN}{}", original_path(&mapping.path).trim_end_matches(DELETED));
    let new = || memfd_create(&name, MemfdFlags::CLOEXEC).map(|file| (File::from(file), Vec::new()));
    let mut private = None;
    let (file, filled) = if mapping.permissions.ends_with('s') {
        let entry = shared.entry(inode).or_insert(new()?);
        view.note_copy(inode, Inode::of(&fstat(&entry.0)?));
        entry
    } else {
        private.insert(new()?)
    };
    let offsets = mapping.offset..mapping.offset + mapping.addresses.end - mapping.addresses.start;
    if !filled.contains(&offsets) {
        budget.spend(used.iter().map(|run| run.end - run.start).sum())?;
        file.set_len(file.metadata()?.len().max(offsets.end))?;
        let memory = File::open(format!("/proc/{pid}/mem"))?;
        let mut buffer = vec![0; BATCH_BYTES as usize];
        for RemoteIoVec { base, len } in used.iter().flat_map(batches) {
            // Pages beyond the end of the file cannot be read.
            let length = memory.read_at(&mut buffer[..len], base as u64).unwrap_or(0);
            let offset = offsets.start + base as u64 - mapping.addresses.start;
            for (offset, page) in (offset..).step_by(PAGE_BYTES).zip(buffer[..length].chunks(PAGE_BYTES)) {
                if page != [0; PAGE_BYTES] {
                    file.write_all_at(page, offset)?;
                }
            }
        }
        filled.push(offsets);
    }
    Ok(file.try_clone()?.into())
}

fn own_pages(pagemap: &File, addresses: &Range<u64>) -> io::Result<Vec<Range<u64>>> {
    const NONE: [u8; 8 * ENTRIES_MAX as usize] = [0; _];
    let mut runs: Vec<Range<u64>> = Vec::new();
    let mut entries = NONE;
    for start in addresses.clone().step_by((ENTRIES_MAX * PAGE) as usize) {
        let entries = &mut entries[..8 * ENTRIES_MAX.min((addresses.end - start) / PAGE) as usize];
        pagemap.read_exact_at(entries, start / PAGE * 8)?;
        if *entries == NONE {
            continue;
        }
        let mut address = start;
        for [.., flags] in entries.as_chunks::<8>().0 {
            if flags & (PRESENT | SWAPPED) != 0 && flags & OF_FILE == 0 {
                add_page(&mut runs, address);
            }
            address += PAGE;
        }
    }
    Ok(runs)
}

pub(super) fn add_page(runs: &mut Vec<Range<u64>>, address: u64) {
    match runs.last_mut() {
        Some(run) if run.end == address => run.end += PAGE,
        _ => runs.push(address..address + PAGE),
    }
}

fn batches(addresses: &Range<u64>) -> impl Iterator<Item = RemoteIoVec> {
    let batch = |start: u64| RemoteIoVec {
        base: start as usize,
        len: BATCH_BYTES.min(addresses.end - start) as usize,
    };
    addresses.clone().step_by(BATCH_BYTES as usize).map(batch)
}

/// `buffer` is as long as `runs` together.
fn transfer([from, to]: [Pid; 2], runs: &[RemoteIoVec], buffer: &mut [u8]) -> io::Result<()> {
    let read = process_vm_readv(from, &mut [IoSliceMut::new(buffer)], runs)?;
    let written = process_vm_writev(to, &[IoSlice::new(buffer)], runs)?;
    if [read, written] == [buffer.len(); 2] { Ok(()) } else { Err(io::Error::other("memory is missing")) }
}
