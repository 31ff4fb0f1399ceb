//! The allocator of the program. When the machine has no memory left, the program exits with an error message.

use std::alloc::{GlobalAlloc, Layout};
use std::io::{self, Write};
use std::process;

use mimalloc::MiMalloc;
use record::exit_code::HARNESS_FAILURE;

/// Simulated runs allocate a lot, and are a tenth faster with `MiMalloc`.
pub(crate) struct Allocator;

// SAFETY: every call is passed on, and memory that was not given is never returned.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        given(unsafe { MiMalloc.alloc(layout) }, layout.size())
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        given(unsafe { MiMalloc.alloc_zeroed(layout) }, layout.size())
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        given(unsafe { MiMalloc.realloc(block, layout, size) }, size)
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller keeps the same contract.
        unsafe { MiMalloc.dealloc(block, layout) }
    }
}

fn given(block: *mut u8, size: usize) -> *mut u8 {
    if block.is_null() { refuse(size) } else { block }
}

#[cold]
#[expect(clippy::disallowed_methods, reason = "an error could not be returned without memory")]
fn refuse(size: usize) -> ! {
    // Neither line allocates.
    drop(writeln!(
        io::stderr(),
        "tribunal: out of memory: this machine or a limit refused to allocate {size} more bytes"
    ));
    process::exit(HARNESS_FAILURE.into())
}
