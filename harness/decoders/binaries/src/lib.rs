//! Reads x86-64 programs and shared libraries, stripped or not: their functions, their source lines, and where a thread can be stalled.
//! It also finds those places in Java bytecode.
//!
//! A program is input like any other: what cannot be parsed is left out. All addresses are those for which a file was linked. This crate
//! starts and traces no process.

mod binary;
pub mod bytecode;
mod call_frames;
pub mod coverage;
mod dwarf;
mod elf;
pub mod go;
mod origin;
mod sites;
mod symbols;
pub mod write;

pub use binary::{Binary, Function, Line, SourceFrame};
pub use origin::Origin;
pub use sites::{Site, SiteKind};

/// A name that a program has chosen, with escapes for everything that a terminal would obey.
pub fn printable(name: &[u8]) -> String {
    let mut text = String::with_capacity(name.len());
    for char in String::from_utf8_lossy(name).chars() {
        match char {
            ' '..='~' => text.push(char),
            _ => text.extend(char.escape_debug()),
        }
    }
    text
}
