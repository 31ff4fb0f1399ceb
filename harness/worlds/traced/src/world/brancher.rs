//! The owner of a run decides where it branches.

use std::io;

use nemesis_policy::schedule::Branch;

use super::TracedWorld;

/// Is asked whenever a run can branch.
pub trait Brancher {
    /// See [`contract::World::wants_branch`].
    fn wants(&self, kind: &str) -> bool;

    /// May [fork](TracedWorld::fork) the `world`, and then returns in the child the branch that it has to take. `offer` is what the
    /// nemesis suggests.
    fn branch(&self, world: &mut TracedWorld, offer: Option<Branch>) -> io::Result<Option<Branch>>;
}
