//! Copies a running world into a child process.

use std::io;

use super::TracedWorld;

/// On which side of [`TracedWorld::fork`] a process is.
#[derive(Debug)]
#[non_exhaustive]
pub enum Forked {
    /// The world is unchanged. The caller waits for the child process with this id.
    Parent(rustix::process::Pid),
    /// The world has copies of all programs and files, and shares nothing with the parent's.
    Child,
    /// The programs have something that cannot be copied, as this text says. The world is unchanged, and there is no child.
    Refused(String),
}

impl TracedWorld {
    /// Forks this process, which must have one thread, together with the simulation. Both go on exactly as this one would have.
    ///
    /// # Errors
    /// When the machine lacks resources.
    pub fn fork(&mut self) -> io::Result<Forked> {
        Ok(Forked::Refused("this build takes no snapshots".to_owned()))
    }
}
