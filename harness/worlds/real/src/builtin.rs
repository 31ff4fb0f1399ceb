//! Systems whose nodes are part of this program, as processes. What describes them is in `simulator`.

mod node;
mod system;
mod tcp;

pub use system::Builtin;
