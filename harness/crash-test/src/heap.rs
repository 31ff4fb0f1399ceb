//! Keeps the allocator's cost for each state independent of the size of the disk.
//!
//! The pages of the disk were allocated by FUSE threads that have ended. mimalloc offers such memory to every new thread, which scans it,
//! and each state is served by new threads.

// For its C library.
use mimalloc as _;

unsafe extern "C" {
    safe fn mi_collect(force: bool);
}

/// Lets the main thread, which must be the caller, take over the memory of all threads that have ended. With another allocator this does
/// nothing.
pub(crate) fn adopt_abandoned_memory() {
    mi_collect(true);
}
