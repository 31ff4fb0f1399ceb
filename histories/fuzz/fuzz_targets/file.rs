//! Reads any bytes as a file of any kind, and as a stream.
#![no_main]

use histories_fuzz::is_the_same_as_file_and_stream;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| is_the_same_as_file_and_stream(bytes));
