//! The commands that read a recorded history: `check`, `convert` and `verify`.

pub mod check;
pub mod convert;
mod read_args;
mod source;
mod threads;
pub mod verify;
