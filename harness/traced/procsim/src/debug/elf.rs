//! Reads the headers and single sections of a 64-bit little-endian ELF file, which may be damaged.

use std::fs::File;
use std::os::unix::fs::FileExt;

/// A larger section is left out.
const SECTION_BYTES_MAX: u64 = 512 << 20;

/// Longer names are truncated.
const NAME_BYTES_MAX: usize = 4096;

/// 64 bits, little-endian.
pub(super) const MAGIC: &[u8] = b"\x7fELF\x02\x01";

pub(super) const HEADER_BYTES: usize = size_of::<libc::Elf64_Ehdr>();
pub(super) const SEGMENT_HEADER_BYTES: usize = size_of::<libc::Elf64_Phdr>();
const SECTION_HEADER_BYTES: usize = size_of::<libc::Elf64_Shdr>();

/// The kind of a section that has no bytes in the file.
const SHT_NOBITS: u32 = 8;

#[derive(Debug)]
pub(super) struct Elf {
    file: File,
    /// Those that are loaded.
    pub(super) segments: Vec<Extent>,
    sections: Vec<SectionHeader>,
    section_names: Vec<u8>,
}

/// A part of the file, and the address for which it was linked.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    pub(super) address: u64,
    pub(super) offset: u64,
    pub(super) size: u64,
}

#[derive(Debug)]
pub(super) struct Section {
    pub(super) address: u64,
    pub(super) bytes: Vec<u8>,
}

#[derive(Debug, Clone, Copy)]
struct SectionHeader {
    name: u32,
    kind: u32,
    extent: Extent,
}

impl Elf {
    pub(super) fn open(file: File) -> Option<Self> {
        let header = read(&file, 0, HEADER_BYTES as u64).filter(|header| header.starts_with(MAGIC))?;
        let table = |offset: usize, count: usize, entry_bytes: usize| {
            read(&file, u64_at(&header, offset)?, u64::from(u16_at(&header, count)?) * entry_bytes as u64)
        };
        let segments = table(0x20, 0x38, SEGMENT_HEADER_BYTES)?;
        let segments = segments.chunks(SEGMENT_HEADER_BYTES).filter_map(loaded_segment).collect();
        let sections = table(0x28, 0x3c, SECTION_HEADER_BYTES).unwrap_or_default();
        let sections: Vec<_> = sections.chunks(SECTION_HEADER_BYTES).filter_map(section_header).collect();
        let names = sections.get(usize::from(u16_at(&header, 0x3e)?));
        let section_names = names.and_then(|names| read(&file, names.extent.offset, names.extent.size));
        Some(Self { file, segments, sections, section_names: section_names.unwrap_or_default() })
    }

    pub(super) fn section(&self, name: &str) -> Option<Section> {
        let Extent { address, offset, size } = self.extent(name)?;
        Some(Section { address, bytes: read(&self.file, offset, size)? })
    }

    pub(super) fn extent(&self, name: &str) -> Option<Extent> {
        let is_wanted = |section: &&SectionHeader| {
            section.kind != SHT_NOBITS
                && string_at(&self.section_names, section.name as usize) == name.as_bytes()
        };
        self.sections.iter().find(is_wanted).map(|section| section.extent)
    }
}

pub(super) fn u16_at(bytes: &[u8], offset: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

pub(super) fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

pub(super) fn u64_at(bytes: &[u8], offset: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

/// A C string. It is empty if `offset` is outside `bytes`.
pub(super) fn string_at(bytes: &[u8], offset: usize) -> &[u8] {
    let rest = bytes.get(offset..).unwrap_or_default();
    let rest = &rest[..rest.len().min(NAME_BYTES_MAX)];
    &rest[..memchr::memchr(0, rest).unwrap_or(rest.len())]
}

fn loaded_segment(header: &[u8]) -> Option<Extent> {
    let extent =
        Extent { offset: u64_at(header, 8)?, address: u64_at(header, 16)?, size: u64_at(header, 32)? };
    (u32_at(header, 0)? == libc::PT_LOAD).then_some(extent)
}

fn section_header(header: &[u8]) -> Option<SectionHeader> {
    let extent =
        Extent { address: u64_at(header, 16)?, offset: u64_at(header, 24)?, size: u64_at(header, 32)? };
    Some(SectionHeader { name: u32_at(header, 0)?, kind: u32_at(header, 4)?, extent })
}

fn read(file: &File, offset: u64, size: u64) -> Option<Vec<u8>> {
    if SECTION_BYTES_MAX < size || file.metadata().ok()?.len() < offset.checked_add(size)? {
        return None;
    }
    let mut bytes = vec![0; size as usize];
    file.read_exact_at(&mut bytes, offset).ok()?;
    Some(bytes)
}
