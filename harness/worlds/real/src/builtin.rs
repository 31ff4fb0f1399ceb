//! Systems whose nodes are part of this program, as processes. What describes them is re-exported from `simulator`.

mod node;
mod system;
mod tcp;

pub use simulator::builtin::*;
pub use system::Builtin;
