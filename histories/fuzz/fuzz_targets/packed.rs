//! Reads any bytes as a compressed history or an archive.
#![no_main]

use histories_fuzz::unpacks;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| unpacks(bytes));
