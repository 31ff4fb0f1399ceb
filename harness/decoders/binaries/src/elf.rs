//! The segments and sections of an ELF file. Only the headers are kept in memory.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::FileExt;

use flate2::read::ZlibDecoder;
use object::elf::{self, CompressionType, FileHeader64};
use object::read::elf::{CompressionHeader, FileHeader, ProgramHeader, SectionHeader};
use object::{LittleEndian as LE, ReadCache};
use ruzstd::decoding::StreamingDecoder;

/// A larger section is left out.
const SECTION_BYTES_MAX: u64 = 512 << 20;

/// Longer names are truncated.
const NAME_BYTES_MAX: usize = 4096;

/// Where distributions install the symbols that they have stripped.
const DEBUG_FILES: &str = "/usr/lib/debug/.build-id";

/// The size of a note's header and of its owner's name, which is `GNU` or `Go`.
const NOTE_HEADER_BYTES: usize = size_of::<elf::NoteHeader64<LE>>() + 4;

#[derive(Debug)]
pub(crate) struct Elf {
    pub(crate) file: File,
    pub(crate) size: u64,
    /// Those that are loaded.
    segments: Vec<Extent>,
    /// Those that have bytes in the file.
    sections: BTreeMap<Vec<u8>, Stored>,
}

/// A part of the file, and its address.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Extent {
    pub(crate) address: u64,
    pub(crate) size: u64,
    offset: u64,
}

#[derive(Debug)]
pub(crate) struct Section {
    pub(crate) address: u64,
    pub(crate) bytes: Vec<u8>,
}

#[derive(Debug, Clone, Copy)]
struct Stored {
    extent: Extent,
    compression: Option<CompressionType>,
}

impl Elf {
    pub(crate) fn open(file: File) -> Option<Self> {
        let data = &ReadCache::new(&file);
        let header = FileHeader64::<LE>::parse(data).ok()?;
        if header.e_machine(LE) != elf::EM_X86_64 {
            return None;
        }
        let loaded = header.program_headers(LE, data).ok()?.iter().filter(|it| it.p_type(LE) == elf::PT_LOAD);
        let extent = |segment: &elf::ProgramHeader64<LE>| Extent {
            address: segment.p_vaddr(LE),
            size: segment.p_filesz(LE),
            offset: segment.p_offset(LE),
        };
        let segments = loaded.map(extent).collect();
        let table = header.sections(LE, data).unwrap_or_default();
        let stored = |section: &elf::SectionHeader64<LE>| {
            let (compression, (offset, size)) = match section.compression(LE, data).ok()? {
                Some((header, offset, size)) => (Some(header.ch_type(LE)), (offset, size)),
                None => (None, section.file_range(LE)?),
            };
            let extent = Extent { address: section.sh_addr(LE), size, offset };
            Some((table.section_name(LE, section).ok()?.to_vec(), Stored { extent, compression }))
        };
        let sections = table.iter().filter_map(stored).collect();
        Some(Self { size: file.metadata().ok()?.len(), file, segments, sections })
    }

    /// The file with its symbols, if this machine has one.
    pub(crate) fn debug_file(&self) -> Option<Self> {
        let id = self.note(".note.gnu.build-id")?;
        let (first, rest) = id.split_first()?;
        let rest = hex::encode(rest);
        Self::open(File::open(format!("{DEBUG_FILES}/{first:02x}/{rest}.debug")).ok()?)
    }

    /// The contents of the only note in a section, unless it is empty.
    pub(crate) fn note(&self, section: &str) -> Option<Vec<u8>> {
        let note = self.section(section)?.bytes;
        (NOTE_HEADER_BYTES < note.len()).then(|| note[NOTE_HEADER_BYTES..].to_vec())
    }

    /// A section, decompressed.
    pub(crate) fn section(&self, name: &str) -> Option<Section> {
        let Stored { extent, compression } = *self.sections.get(name.as_bytes())?;
        let stored = self.read_file(extent.offset, extent.size)?;
        let bytes = match compression {
            None => stored,
            Some(elf::ELFCOMPRESS_ZLIB) => read_limited(ZlibDecoder::new(&stored[..]))?,
            Some(elf::ELFCOMPRESS_ZSTD) => read_limited(StreamingDecoder::new(&stored[..]).ok()?)?,
            Some(_) => return None,
        };
        Some(Section { address: extent.address, bytes })
    }

    /// The same with its pointers as if the file were loaded at address 0. Some linkers leave those of a PIE to the loader.
    pub(crate) fn relocated_section(&self, name: &str) -> Option<Section> {
        let Section { address, mut bytes } = self.section(name)?;
        let table = self.section(".rela.dyn").map_or_else(Vec::new, |section| section.bytes);
        let relocations = object::pod::slice_from_all_bytes::<elf::Rela64<LE>>(&table).unwrap_or_default();
        for relocation in relocations.iter().filter(|it| it.r_type(LE, false) == elf::R_X86_64_RELATIVE) {
            let offset = relocation.r_offset.get(LE).checked_sub(address);
            if let Some(pointer) =
                offset.and_then(|offset| bytes.get_mut(offset as usize..)?.first_chunk_mut())
            {
                *pointer = relocation.r_addend.get(LE).to_le_bytes();
            }
        }
        Some(Section { address, bytes })
    }

    pub(crate) fn extent(&self, name: &str) -> Option<Extent> {
        self.sections.get(name.as_bytes()).map(|section| section.extent)
    }

    /// The address of the byte at `offset` in the file.
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        self.segments.iter().find_map(|segment| {
            let within = offset.checked_sub(segment.offset).filter(|within| *within < segment.size)?;
            segment.address.checked_add(within)
        })
    }

    /// Where the byte at `address` is in the file.
    pub(crate) fn offset_of(&self, address: u64) -> Option<u64> {
        self.segments.iter().find_map(|segment| {
            let within = address.checked_sub(segment.address).filter(|within| *within < segment.size)?;
            segment.offset.checked_add(within)
        })
    }

    pub(crate) fn read(&self, address: u64, size: u64) -> Option<Vec<u8>> {
        self.read_file(self.offset_of(address)?, size)
    }

    pub(crate) fn read_file(&self, offset: u64, size: u64) -> Option<Vec<u8>> {
        if SECTION_BYTES_MAX < size || self.size < offset.checked_add(size)? {
            return None;
        }
        let mut bytes = vec![0; size as usize];
        self.file.read_exact_at(&mut bytes, offset).ok()?;
        Some(bytes)
    }
}

/// A C string. It is empty if `offset` is outside `bytes`.
pub(crate) fn string_at(bytes: &[u8], offset: usize) -> &[u8] {
    let rest = bytes.get(offset..).unwrap_or_default();
    let rest = &rest[..rest.len().min(NAME_BYTES_MAX)];
    &rest[..memchr::memchr(0, rest).unwrap_or(rest.len())]
}

fn read_limited(reader: impl Read) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.take(SECTION_BYTES_MAX + 1).read_to_end(&mut bytes).ok()?;
    (bytes.len() as u64 <= SECTION_BYTES_MAX).then_some(bytes)
}
