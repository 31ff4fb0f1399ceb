//! The tests begin in `suite.rs`. They compile only for Linux.

#[cfg(target_os = "linux")]
#[path = "suite.rs"]
mod suite;

#[cfg(target_os = "linux")]
use suite::main;

#[cfg(not(target_os = "linux"))]
fn main() {
    skipped::because("linux", "all tests of this binary need Linux");
}
