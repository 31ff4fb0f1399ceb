//! The deterministic simulator of Rust protocols: a cluster and its clients in one thread, under virtual time.
//!
//! A [`BuiltinSystem`](builtin::BuiltinSystem) describes a protocol, and [`builtin::Simulated`] makes a system under test of it. Its
//! [`world::SimWorld`] offers the interpreter the same [`contract::World`] as a cluster of processes.

pub mod builtin;
pub mod world;
