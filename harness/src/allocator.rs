//! The allocator of the program. When the machine has no memory left, the program exits with an error message.

use std::alloc::{GlobalAlloc, Layout};
use std::io::{self, Write};
use std::process;

use mimalloc::MiMalloc;
use record::exit_code::HARNESS_FAILURE;

/// From this size on, the kernel zeroes a block lazily. Each FUSE mount allocates two such buffers and uses little of them, and a crash test
/// mounts every state.
const LAZY_BYTES_MIN: usize = 16 << 20;

/// A multiple of the page size.
const PAGE_BYTES_MAX: usize = 64 << 10;

/// Simulated runs allocate a lot, and are a tenth faster with `MiMalloc`.
struct Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

// SAFETY: every call is passed on, and memory that was not given is never returned.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        given(unsafe { MiMalloc.alloc(layout) }, layout.size())
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        if LAZY_BYTES_MIN <= layout.size() {
            // SAFETY: the caller keeps the same contract, and the block is new.
            return unsafe { zero_lazily(self.alloc(layout), layout.size()) };
        }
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

/// Discards the whole pages of a block, so that they read as zeros, and zeroes the rest.
///
/// # Safety
/// `block` has `size` bytes of private anonymous memory that nothing uses, and spans several pages.
unsafe fn zero_lazily(block: *mut u8, size: usize) -> *mut u8 {
    let head = block.addr().next_multiple_of(PAGE_BYTES_MAX) - block.addr();
    let pages = (size - head) / PAGE_BYTES_MAX * PAGE_BYTES_MAX;
    // SAFETY: all ranges are within the block.
    unsafe {
        let result = libc::madvise(block.add(head).cast(), pages, libc::MADV_DONTNEED);
        let zeroed = if result == 0 { head + pages } else { head };
        block.write_bytes(0, head);
        block.add(zeroed).write_bytes(0, size - zeroed);
    }
    block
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

#[cfg(test)]
mod tests {
    use super::{LAZY_BYTES_MIN, zero_lazily};

    #[test]
    fn a_used_block_is_zeroed_to_its_edges_and_no_further() {
        let mut bytes = vec![1_u8; LAZY_BYTES_MIN + 10];
        // SAFETY: the range is within the vector.
        unsafe { zero_lazily(bytes.as_mut_ptr().add(3), LAZY_BYTES_MIN + 5) };
        assert!(bytes == [vec![1; 3], vec![0; LAZY_BYTES_MIN + 5], vec![1; 2]].concat());
    }
}
