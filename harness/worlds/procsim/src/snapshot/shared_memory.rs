//! Decides which pages of shared memory are copied, and through which process.

use std::collections::BTreeMap;
use std::ops::Range;

use nix::unistd::Pid;
use syscalls::Sysno;

use super::memory::{PAGE, add_page, original_path};
use super::process::ProcessImage;
use super::script::Script;
use super::thread::visit;
use super::{Failure, refuse};
use crate::descriptor::Inode;
use crate::host::{Host, ProcessId, ThreadId};
use crate::procfs::{self, Mapping};
use crate::segments::{SegmentId, Segments};
use crate::tracee::Tracee;

/// The path that `/proc` gives anonymous shared memory.
const ANONYMOUS: &str = "/dev/zero (deleted)";

/// `mincore` is asked about so many pages at once. Its reply must fit in the host's shared page.
const ASKED_PAGES_MAX: usize = 3 << 10;

/// The pages of anonymous shared memory that have been used. A database reserves far more, and reading the others would allocate them.
#[derive(Debug, Default)]
pub(super) struct SharedPages(BTreeMap<Place, Vec<Range<u64>>>);

/// Which memory is mapped where. A child has it in the same place as its parent.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    inode: Option<Inode>,
    offset: u64,
    start: u64,
    end: u64,
}

impl SharedPages {
    pub(super) fn of(host: &Host, processes: &BTreeMap<ProcessId, ProcessImage>) -> Result<Self, Failure> {
        let mut pages = BTreeMap::new();
        for (id, process) in processes {
            for mapping in process.memory.mappings() {
                let place = Place::of(mapping);
                if original_path(&mapping.path) != ANONYMOUS || pages.contains_key(&place) {
                    continue;
                }
                let resident = resident_pages(&host.threads[&ThreadId(id.0)].tracee, &mapping.addresses)?;
                if has_nothing_swapped(process.pid) {
                    pages.insert(place, resident);
                }
            }
        }
        Ok(Self(pages))
    }

    /// The addresses in `mapping` that may hold something else than zeros.
    pub(super) fn used<'a>(&'a self, mapping: &'a Mapping) -> &'a [Range<u64>] {
        self.0.get(&Place::of(mapping)).map_or(std::slice::from_ref(&mapping.addresses), Vec::as_slice)
    }
}

impl Place {
    const fn of(mapping: &Mapping) -> Self {
        let Range { start, end } = mapping.addresses;
        Self { inode: mapping.inode, offset: mapping.offset, start, end }
    }
}

/// The System V segment that `mapping` shows, if it is one. `/proc` has its id in place of an inode number.
pub(super) fn segment_of(mapping: &Mapping) -> Option<SegmentId> {
    let inode = mapping.inode?;
    mapping.path.starts_with("/SYSV").then_some(SegmentId(inode.number))
}

/// Lets the first process that has attached a System V segment copy it with its own pages.
pub(super) fn assign_segments(
    processes: &mut BTreeMap<ProcessId, ProcessImage>,
    segments: &Segments,
) -> Result<(), Failure> {
    let mut unassigned = segments.sizes.clone();
    for process in processes.values_mut() {
        let mut assigned = Vec::new();
        for mapping in process.memory.mappings() {
            let Some(id) = segment_of(mapping) else { continue };
            let length = mapping.addresses.end - mapping.addresses.start;
            let is_whole = segments.sizes.get(&id).is_some_and(|size| size.next_multiple_of(PAGE) == length);
            if !is_whole || mapping.permissions != "rw-s" {
                return refuse("System V shared memory that is removed, read-only or partly unmapped");
            }
            let is_first = unassigned.remove(&id).is_some();
            if is_first {
                assigned.push(mapping.addresses.clone());
            }
        }
        process.memory.copy_whole(&assigned);
    }
    if unassigned.is_empty() { Ok(()) } else { refuse("System V shared memory that no process has attached") }
}

fn resident_pages(tracee: &Tracee, addresses: &Range<u64>) -> Result<Vec<Range<u64>>, Failure> {
    let bytes_max = ASKED_PAGES_MAX as u64 * PAGE;
    let mut resident = Vec::new();
    for start in addresses.clone().step_by(bytes_max as usize) {
        let mut script = Script::in_page();
        let reply = script.reserve(ASKED_PAGES_MAX);
        script.call(Sysno::mincore, &[start, bytes_max.min(addresses.end - start), reply]);
        let (_, finished) = visit(tracee, [script])?;
        for (page, state) in (0..).zip(finished[0].bytes::<ASKED_PAGES_MAX>(reply)) {
            if state & 1 != 0 {
                add_page(&mut resident, start + page * PAGE);
            }
        }
    }
    Ok(resident)
}

fn has_nothing_swapped(pid: Pid) -> bool {
    let totals = procfs::read(&format!("/proc/{pid}/smaps_rollup")).unwrap_or_default();
    totals.lines().any(|line| line.split_ascii_whitespace().eq(["Swap:", "0", "kB"]))
}
