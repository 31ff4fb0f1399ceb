//! Prints how many tests the other binaries have skipped. Cargo runs the packages in alphabetical order, so this binary is the last.

use std::{env, io};

fn main() -> io::Result<()> {
    if env::args().all(|argument| argument != "--list") {
        println!();
        print!("{}", skipped::take_summary()?);
    }
    Ok(())
}
