//! The goroutines that are on no thread. A stripped program has no description of the runtime's types, so each is recognised by its shape.

use std::io;

use binaries::go::candidates_for_goroutines;

use super::Frame;
use super::address_space::{AddressSpace, Modules};
use super::threads::FRAMES_MAX;
use super::unwind::{Detail, Unwinder};
use crate::tracee::Tracee;

/// Further goroutines are left out.
const GOROUTINES_MAX: u64 = 100_000;

/// The words of the runtime's `g` that are read.
const WORDS: usize = 21;

// The words with its saved stack pointer, its saved instruction pointer, and its own address.
const STACK_POINTER: usize = 7;
const INSTRUCTION_POINTER: usize = 8;
const ITSELF: usize = 9;

/// Its id is in one of these words, depending on the release, and its status in the one before.
const IDS: [usize; 2] = [20, 19];
const MAIN_ID: u64 = 1;

// Values of the status. The garbage collector adds a higher bit.
const STATUS_MASK: u64 = 0xfff;
const RUNNABLE: u64 = 1;
const WAITING: u64 = 4;
const PREEMPTED: u64 = 9;

/// A goroutine that waits for an event or for a thread.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Goroutine {
    pub id: u64,
    pub is_runnable: bool,
    /// The innermost comes first.
    pub frames: Vec<Frame>,
}

/// Those of the process of `tracee`. There are none unless it runs a Go program.
pub(crate) fn parked(tracee: &Tracee, modules: &mut Modules) -> io::Result<Vec<Goroutine>> {
    parked_with(Detail::Source, tracee, modules)
}

/// Their frames, without lines and inlined functions.
pub(crate) fn parked_stacks(tracee: &Tracee, modules: &mut Modules) -> io::Result<Vec<Vec<Frame>>> {
    Ok(parked_with(Detail::Function, tracee, modules)?
        .into_iter()
        .map(|goroutine| goroutine.frames)
        .collect())
}

fn parked_with(detail: Detail, tracee: &Tracee, modules: &mut Modules) -> io::Result<Vec<Goroutine>> {
    let space = AddressSpace::of(tracee.tid())?;
    let Some((program, bias)) = space.go_program(modules) else { return Ok(Vec::new()) };
    let mut candidates = candidates_for_goroutines(&program).into_iter();
    let all = candidates.find_map(|address| read_all(tracee, address.wrapping_add(bias))).unwrap_or_default();
    let Some(id) = IDS.into_iter().find(|id| all.first().is_some_and(|main| main[*id] == MAIN_ID)) else {
        return Ok(Vec::new());
    };
    let mut unwinder = Unwinder { tracee, space: &space, modules, detail };
    let goroutine = |words: [u64; WORDS]| {
        let status = words[id - 1] & STATUS_MASK;
        [RUNNABLE, WAITING, PREEMPTED].contains(&status).then(|| Goroutine {
            id: words[id],
            is_runnable: status != WAITING,
            frames: unwinder.frames_of_parked(words[STACK_POINTER], words[INSTRUCTION_POINTER], FRAMES_MAX),
        })
    };
    Ok(all.into_iter().filter_map(goroutine).collect())
}

/// The goroutines in the slice at `address`. `None` if something else is there.
fn read_all(tracee: &Tracee, address: u64) -> Option<Vec<[u64; WORDS]>> {
    let [elements, length, capacity] = tracee.read_words(address).ok()?;
    let read = |index: u64| {
        let [address] = tracee.read_words(elements.checked_add(8 * index)?).ok()?;
        tracee.read_words::<WORDS>(address).ok().filter(|words| words[ITSELF] == address)
    };
    if length == 0 || capacity < length {
        return None;
    }
    read(0)?;
    Some((0..length.min(GOROUTINES_MAX)).filter_map(read).collect())
}
