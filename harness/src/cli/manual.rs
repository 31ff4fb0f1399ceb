//! The commands that document the program: `help`, `man` and `completions`.

pub mod completions;
pub mod help;
pub mod man;
pub(crate) mod overview;
