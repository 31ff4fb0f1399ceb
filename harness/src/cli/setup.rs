//! The commands that prepare a first run: `doctor`, `list`, `init` and `try`.

pub mod doctor;
pub mod init;
pub mod list;
pub mod try_system;
