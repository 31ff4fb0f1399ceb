//! The commands that prepare a first run: `doctor`, `list`, `init` and `try`.

#[cfg(target_os = "linux")]
pub mod doctor;
pub mod init;
pub mod list;
#[cfg(target_os = "linux")]
pub mod try_system;
