//! Copies a running world into a child process.

use std::io;

use procsim::Surroundings;

use super::TracedWorld;
use super::cluster::TracedCluster;

/// On which side of [`TracedWorld::fork`] a process is.
#[derive(Debug)]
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
    pub fn fork(&mut self) -> io::Result<Forked> {
        let TracedCluster { simulation, hosts, .. } = &mut self.cluster;
        let pipes = Vec::from_iter(self.clients.pipes().map(|pipe| (hosts.clients(), pipe)));
        let prepare = |host, command: &mut _| hosts.prepare(host, command);
        Ok(match simulation.fork(Surroundings { prepare: &prepare, pipes: &pipes })? {
            procsim::Forked::Parent(child) => Forked::Parent(child),
            procsim::Forked::Child => Forked::Child,
            procsim::Forked::Refused(reason) => Forked::Refused(reason),
        })
    }
}
