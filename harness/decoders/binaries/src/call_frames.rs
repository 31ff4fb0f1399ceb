//! The section `.eh_frame`: where each function is, and the layout of its frame. Even a stripped program has it.

use std::ops::Range;

use gimli::{
    BaseAddresses, CieOrFde, EhFrame, EhFrameOffset, LittleEndian, UnwindContext, UnwindSection,
    UnwindTableRow,
};

use crate::elf::{Elf, Section};

#[derive(Debug)]
pub(crate) struct CallFrames {
    section: Section,
    /// Sorted by address.
    entries: Vec<Entry>,
}

#[derive(Debug)]
struct Entry {
    code: Range<u64>,
    offset: usize,
}

impl CallFrames {
    pub(crate) fn of(elf: &Elf) -> Option<Self> {
        let section = elf.section(".eh_frame")?;
        let frames = EhFrame::new(&section.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(section.address);
        let mut all = frames.entries(&bases);
        let mut entries = Vec::new();
        while let Ok(Some(entry)) = all.next() {
            if let CieOrFde::Fde(entry) = entry
                && let Ok(entry) = entry.parse(EhFrame::cie_from_offset)
            {
                entries.push(Entry {
                    code: entry.initial_address()..entry.end_address(),
                    offset: entry.offset(),
                });
            }
        }
        entries.sort_unstable_by_key(|entry| entry.code.start);
        Some(Self { section, entries })
    }

    pub(crate) fn ranges(&self) -> impl Iterator<Item = Range<u64>> {
        self.entries.iter().map(|entry| entry.code.clone())
    }

    pub(crate) fn layout(&self, address: u64) -> Option<UnwindTableRow<usize>> {
        let Self { section, entries } = self;
        let offset = entries[..entries.partition_point(|entry| entry.code.start <= address)].last()?.offset;
        let frames = EhFrame::new(&section.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(section.address);
        let entry = frames.fde_from_offset(&bases, EhFrameOffset(offset), EhFrame::cie_from_offset).ok()?;
        entry.unwind_info_for_address(&frames, &bases, &mut UnwindContext::new(), address).ok().cloned()
    }
}
