//! The two sizes of the test suite.
//!
//! `cargo test` tries every feature, with few seeds. `cargo test -- --include-ignored` is the full suite: it adds the long tests, and runs
//! every sweep at its full size.

use std::env;
use std::ops::Range;

/// By default a sweep runs one of this many seeds.
const SEED_DIVISOR: u64 = 20;

/// Whether this process runs the full suite.
pub fn is_full_suite() -> bool {
    env::args_os().any(|argument| argument == "--include-ignored" || argument == "--ignored")
}

/// `full` in the full suite, and otherwise `small`.
pub fn by_size<T>(small: T, full: T) -> T {
    if is_full_suite() { full } else { small }
}

/// `all` in the full suite, and otherwise its first twentieth, rounded up.
pub fn seeds(all: Range<u64>) -> Range<u64> {
    let count = (all.end - all.start).div_ceil(SEED_DIVISOR);
    by_size(all.start..all.start + count, all)
}
