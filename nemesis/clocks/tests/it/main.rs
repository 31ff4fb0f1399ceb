//! The tests begin in `suite.rs`. They compile only for Linux on x86-64.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[path = "suite.rs"]
mod suite;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use suite::main;

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn main() {
    skipped::because("linux", "all tests of this binary need Linux on x86-64");
}
