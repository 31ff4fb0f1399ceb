//! seccomp user notifications: a [`filter`] blocks some system calls of a program, and a [`Listener`] responds to them (see
//! `seccomp_unotify(2)`).
#![cfg(target_os = "linux")]

pub mod credentials;
pub mod filter;
mod interceptor;
mod listener;
mod spawn;

pub use interceptor::Interceptor;
pub use listener::{Call, Listener};
pub use spawn::spawn;
