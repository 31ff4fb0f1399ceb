//! The parts of ELF files for x86-64, for code that lays out a small file by itself. An offset in a shared object is also its address.

use object::elf::{
    self, Dyn64, DynamicTag, FileHeader64, FileType, Ident, NoteHeader64, NoteType, ProgramFlags,
    ProgramHeader64, ProgramType, Rela64, Sym64, SymbolBind, SymbolInfo, SymbolSection, Verdaux, Verdef,
    VersionFlags, VersionIndex,
};
use object::pod::{bytes_of, bytes_of_slice};
use object::{I64, LittleEndian as LE, U16, U32, U64};

pub use object::elf as constants;

pub const SEGMENT_HEADER_BYTES: usize = size_of::<ProgramHeader64<LE>>();

/// The headers of the segments follow that of the file.
pub const FILE_HEADER_BYTES: usize = size_of::<FileHeader64<LE>>();

pub const RELOCATION_BYTES: usize = size_of::<Rela64<LE>>();
pub const SYMBOL_BYTES: usize = size_of::<Sym64<LE>>();

#[derive(Debug, Clone, Copy)]
pub struct Segment {
    pub kind: ProgramType,
    pub flags: ProgramFlags,
    pub offset: u64,
    pub address: u64,
    pub file_bytes: u64,
    pub memory_bytes: u64,
    pub alignment: u64,
}

/// A table of dynamic symbols, and its strings.
#[derive(Debug)]
pub struct SymbolTable {
    symbols: Vec<Sym64<LE>>,
    strings: Vec<u8>,
}

impl Segment {
    pub const fn of_shared_object(
        kind: ProgramType,
        flags: ProgramFlags,
        offset: usize,
        length: usize,
        alignment: usize,
    ) -> Self {
        Self {
            kind,
            flags,
            offset: offset as u64,
            address: offset as u64,
            file_bytes: length as u64,
            memory_bytes: length as u64,
            alignment: alignment as u64,
        }
    }

    fn header(&self) -> ProgramHeader64<LE> {
        ProgramHeader64 {
            p_type: U32::new(LE, self.kind),
            p_flags: U32::new(LE, self.flags),
            p_offset: U64::new(LE, self.offset),
            p_vaddr: U64::new(LE, self.address),
            p_paddr: U64::new(LE, self.address),
            p_filesz: U64::new(LE, self.file_bytes),
            p_memsz: U64::new(LE, self.memory_bytes),
            p_align: U64::new(LE, self.alignment),
        }
    }
}

impl SymbolTable {
    /// The offset of the name of the shared object among the strings.
    pub const NAME: usize = 1;

    /// That of the shared object with this `name`. It has only the null symbol.
    pub fn new(name: &str) -> Self {
        Self { symbols: vec![Sym64::default()], strings: format!("\0{name}\0").into() }
    }

    pub fn export(&mut self, function: &str, address: usize, size: usize) {
        // Loaders only need to see that it is defined.
        self.add(function, elf::STB_GLOBAL, SymbolSection(1), address, size);
    }

    /// Returns the relocation that stores the address of `function` at `slot`, or 0 if no other object has it.
    pub fn import_weakly(&mut self, function: &str, slot: usize) -> Vec<u8> {
        let relocation = Rela64 {
            r_offset: U64::new(LE, slot as u64),
            r_info: Rela64::r_info(LE, false, self.symbols.len() as u32, elf::R_X86_64_GLOB_DAT),
            r_addend: I64::new(LE, 0),
        };
        self.add(function, elf::STB_WEAK, elf::SHN_UNDEF, 0, 0);
        bytes_of(&relocation).to_vec()
    }

    /// Returns the definitions of two versions: 1 stands for the file itself, and 2 has this `name`.
    pub fn define_version(&mut self, name: &str) -> Vec<u8> {
        let definition = |flags, index, hash, name, next: usize| {
            let definition = Verdef {
                vd_version: U16::new(LE, elf::VER_DEF_CURRENT),
                vd_flags: U16::new(LE, flags),
                vd_ndx: U16::new(LE, VersionIndex(index)),
                vd_cnt: U16::new(LE, 1),
                vd_hash: U32::new(LE, hash),
                vd_aux: U32::new(LE, size_of::<Verdef<LE>>() as u32),
                vd_next: U32::new(LE, next as u32),
            };
            let name = Verdaux { vda_name: U32::new(LE, name), vda_next: U32::new(LE, 0) };
            [bytes_of(&definition), bytes_of(&name)].concat()
        };
        let second = definition(VersionFlags(0), 2, elf::hash(name.as_bytes()), self.add_string(name), 0);
        [definition(elf::VER_FLG_BASE, 1, 0, Self::NAME as u32, second.len()), second].concat()
    }

    pub fn symbols(&self) -> &[u8] {
        bytes_of_slice(&self.symbols)
    }

    pub fn strings(&self) -> &[u8] {
        &self.strings
    }

    /// One bucket, whose chain leads from the last symbol to the first.
    pub fn hash_table(&self) -> Vec<u8> {
        let count = self.symbols.len() as u32;
        let chain = (0..count).map(|index| index.saturating_sub(1));
        [1, count, count - 1].into_iter().chain(chain).flat_map(u32::to_le_bytes).collect()
    }

    fn add(&mut self, name: &str, binding: SymbolBind, section: SymbolSection, address: usize, size: usize) {
        let name = self.add_string(name);
        self.symbols.push(Sym64 {
            st_name: U32::new(LE, name),
            st_info: SymbolInfo::new(binding, elf::STT_FUNC),
            st_shndx: U16::new(LE, section),
            st_value: U64::new(LE, address as u64),
            st_size: U64::new(LE, size as u64),
            ..Sym64::default()
        });
    }

    fn add_string(&mut self, string: &str) -> u32 {
        let offset = self.strings.len() as u32;
        self.strings.extend(string.bytes().chain([0]));
        offset
    }
}

/// The header of a file without sections, and those of its `segments`. `None` if they are too many.
pub fn headers(kind: FileType, entry: usize, segments: &[Segment]) -> Option<Vec<u8>> {
    let header = FileHeader64 {
        e_ident: Ident {
            magic: elf::ELFMAG,
            class: elf::ELFCLASS64,
            data: elf::ELFDATA2LSB,
            version: elf::EV_CURRENT,
            os_abi: elf::ELFOSABI_NONE,
            abi_version: 0,
            padding: [0; _],
        },
        e_type: U16::new(LE, kind),
        e_machine: U16::new(LE, elf::EM_X86_64),
        e_version: U32::new(LE, elf::EV_CURRENT.0.into()),
        e_entry: U64::new(LE, entry as u64),
        e_phoff: U64::new(LE, FILE_HEADER_BYTES as u64),
        e_shoff: U64::new(LE, 0),
        e_flags: U32::new(LE, elf::FileFlags(0)),
        e_ehsize: U16::new(LE, FILE_HEADER_BYTES as u16),
        e_phentsize: U16::new(LE, SEGMENT_HEADER_BYTES as u16),
        e_phnum: U16::new(LE, segments.len().try_into().ok()?),
        e_shentsize: U16::new(LE, size_of::<elf::SectionHeader64<LE>>() as u16),
        e_shnum: U16::new(LE, 0),
        e_shstrndx: U16::new(LE, elf::SHN_UNDEF),
    };
    let segments = Vec::from_iter(segments.iter().map(Segment::header));
    Some([bytes_of(&header), bytes_of_slice(&segments)].concat())
}

/// These `entries`, and the one that ends them.
pub fn dynamic_section(entries: &[(DynamicTag, usize)]) -> Vec<u8> {
    let entry =
        |&(tag, value): &(_, usize)| Dyn64 { d_tag: I64::new(LE, tag), d_val: U64::new(LE, value as u64) };
    bytes_of_slice(&Vec::from_iter(entries.iter().chain(&[(elf::DT_NULL, 0)]).map(entry))).to_vec()
}

/// A note of a core file.
pub fn core_note(kind: NoteType, contents: &[u8]) -> Vec<u8> {
    let header = NoteHeader64 {
        n_namesz: U32::new(LE, elf::ELF_NOTE_CORE.len() as u32 + 1),
        n_descsz: U32::new(LE, contents.len() as u32),
        n_type: U32::new(LE, kind),
    };
    let mut note = [bytes_of(&header), elf::ELF_NOTE_CORE, &[0; 4], contents].concat();
    note.resize(note.len().next_multiple_of(4), 0);
    note
}

/// A file with these `parts`, each at its offset. They are in order.
pub fn file(parts: &[(usize, &[u8])]) -> Vec<u8> {
    let mut file = Vec::new();
    for (offset, bytes) in parts {
        assert!(file.len() <= *offset, "the parts do not overlap");
        file.resize(*offset, 0);
        file.extend(*bytes);
    }
    file
}
