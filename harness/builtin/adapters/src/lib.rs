//! The systems that tribunal can test by name: how each is started, how clients reach it, and how its event logs are read.
//!
//! A new built-in system needs an implementation of [`simulator::builtin::BuiltinSystem`], an oracle, and a line in [`builtin_systems`].

mod builtin;
pub mod paxos;
pub mod pb;
pub mod rsm;
pub mod vr;

use contract::BuiltinNode;
use real_world::builtin::Builtin;

/// The built-in systems.
pub fn builtin_systems() -> Vec<Box<dyn BuiltinNode>> {
    vec![
        Box::new(Builtin(pb::Pb)),
        Box::new(Builtin(vr::Vr)),
        Box::new(Builtin(paxos::Paxos)),
        Box::new(Builtin(rsm::Rsm)),
    ]
}
