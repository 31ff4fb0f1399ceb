//! Source lines and inlined functions, from DWARF in a file or in its debug file.

use std::convert::Infallible;
use std::fmt;
use std::ops::Range;
use std::rc::Rc;

use addr2line::{Context, Location};
use gimli::{EndianRcSlice, LittleEndian, SectionId};

use crate::elf::Elf;
use crate::symbols::demangle;
use crate::{Line, SourceFrame, printable};

pub(crate) struct Dwarf(Context<EndianRcSlice<LittleEndian>>);

impl Dwarf {
    pub(crate) fn of(elf: &Elf) -> Option<Self> {
        Self::read(elf).or_else(|| Self::read(&elf.debug_file()?))
    }

    /// The innermost comes first.
    pub(crate) fn frames(&self, address: u64) -> Vec<SourceFrame> {
        let mut frames = Vec::new();
        if let Ok(mut found) = self.0.find_frames(address).skip_all_loads() {
            while let Ok(Some(found)) = found.next() {
                let name = found.function.as_ref().and_then(|function| function.raw_name().ok());
                frames.push(frame(name.map(|name| demangle(name.as_bytes())), found.location));
            }
        }
        // Functions may be described in a further file, which is not read.
        if frames.is_empty() {
            frames.extend(
                self.0.find_location(address).ok().flatten().map(|location| frame(None, Some(location))),
            );
        }
        frames
    }

    /// The addresses in `code` at which the source line changes.
    pub(crate) fn line_starts(&self, code: Range<u64>) -> Vec<u64> {
        let rows = self.0.find_location_range(code.start, code.end).into_iter().flatten();
        rows.map(|(address, ..)| address.max(code.start)).collect()
    }

    fn read(elf: &Elf) -> Option<Self> {
        elf.extent(SectionId::DebugLine.name())?;
        let load = |id: SectionId| {
            let is_needed = !matches!(id, SectionId::DebugLoc | SectionId::DebugLocLists);
            let section = if is_needed { elf.section(id.name()) } else { None };
            let bytes = section.map(|section| section.bytes).unwrap_or_default();
            Ok::<_, Infallible>(EndianRcSlice::new(Rc::from(bytes), LittleEndian))
        };
        let Ok(sections) = gimli::Dwarf::load(load);
        Context::from_dwarf(sections).ok().map(Self)
    }
}

impl fmt::Debug for Dwarf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Dwarf")
    }
}

fn frame(function: Option<String>, location: Option<Location<'_>>) -> SourceFrame {
    let line = |location: Location<'_>| Some((printable(location.file?.as_bytes()), location.line?));
    SourceFrame { function, line: location.and_then(line).map(|(file, number)| Line { file, number }) }
}
