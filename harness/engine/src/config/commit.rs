//! The commit of this program. The crate `build-info` registers it, so that a new commit does not rebuild this crate.

#[derive(Debug)]
pub struct Commit(pub &'static str);

inventory::collect!(Commit);

impl Commit {
    pub fn of_program() -> &'static str {
        inventory::iter::<Self>.into_iter().next().map_or("unknown", |commit| commit.0)
    }
}
