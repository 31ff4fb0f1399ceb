//! The reader in Rust: for each line of input the wall-clock time and the time since the start, in nanoseconds. Each is read in a new
//! thread.

use std::io::stdin;
use std::process::ExitCode;
use std::thread;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

pub(crate) fn run() -> ExitCode {
    let start = Instant::now();
    for _ in stdin().lines() {
        let read = move || (SystemTime::now().duration_since(UNIX_EPOCH).unwrap(), start.elapsed());
        let (now, elapsed) = thread::spawn(read).join().unwrap();
        println!("{} {}", now.as_nanos(), elapsed.as_nanos());
    }
    ExitCode::SUCCESS
}
