//! Where a run takes place: real processes on this machine, or a simulation.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::time::Duration;

use histories::{Completion, Invocation, Key, Process};
use nemesis_policy::schedule::Branch;
use nemesis_policy::{Cluster, Link, Verification};
use record::services::Traffic;
use replication::NodeId;

use crate::log_checker::Shortage;
use crate::observations::{Starvation, UnexpectedExit};
use crate::test_commands::CommandChannel;
use crate::{Pause, ReplicaStates};

/// Executes operations and faults.
pub trait World {
    /// Time since the start of the load.
    fn now(&self) -> Duration;

    /// Hands `invocation` to the client of its process, and opens that client if it is new. [`World::wait`] returns the completion.
    fn invoke(&mut self, invocation: &Invocation);

    /// Waits until `until` for at least one completion. Returns all completions so far, or none at `until`.
    fn wait(&mut self, until: Duration) -> Vec<Completion>;

    /// Closes the client of a process that will not call anything again.
    fn retire(&mut self, process: Process);

    /// Stops the clients that `pause` includes, and lets all others continue.
    fn pause_clients(&mut self, _pause: Pause) {}

    /// From now on, new clients use only these members of the group.
    fn set_members(&mut self, _members: &[NodeId]) {}

    /// Whether these clients are stopped.
    fn verify_pause(&mut self) -> Verification {
        Verification::Holds
    }

    /// The cluster that faults are applied to.
    fn cluster(&mut self) -> &mut dyn Cluster;

    /// The way to run test commands on its nodes, if they are processes.
    fn command_channel(&mut self) -> Option<&mut dyn CommandChannel> {
        None
    }

    /// Lets the load begin now instead of earlier, because test commands have been setting the system up.
    fn begin_load(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Nodes whose process ended since the last call although the nemesis did not kill them.
    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit>;

    /// Times since the last call in which a node or the clients waited too long for a CPU; none in a world where computing takes no time.
    fn starvations(&mut self) -> Vec<Starvation> {
        Vec::new()
    }

    /// When faults have denied nodes their disk, memory or file descriptors, so far.
    fn shortages(&self) -> Vec<Shortage> {
        Vec::new()
    }

    /// What else people should know of the run, since the last call.
    fn notes(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// What the hosts have sent to each other so far. Empty if this world cannot tell.
    fn traffic(&self) -> Traffic {
        Traffic::default()
    }

    /// From now on, the choices of a simulation follow `seed`.
    fn reseed(&mut self, _seed: u64) {}

    /// In a simulation of processes, the data that is `sent` on `link` within that period of the load arrives only after its end.
    fn delay_link(&mut self, _link: Link, _sent: Range<Duration>) {}

    /// In a simulation of processes, stalls the thread of `node` that has caused the last event.
    fn stall_thread(&mut self, _node: NodeId, _duration: Duration) {}

    /// Whether the nemesis should offer a branch of this `kind` now.
    fn wants_branch(&mut self, _kind: &str) -> bool {
        true
    }

    /// Lets a world with snapshots copy the run now. The copy gets the branch that it has to take. `offer` is what the nemesis suggests.
    fn branch(&mut self, _offer: Option<Branch>) -> io::Result<Option<Branch>> {
        Ok(None)
    }

    /// Whether the user asked the run to end.
    fn interrupted(&self) -> bool;

    /// Number of log positions that each node has applied; empty if nodes do not report it.
    fn applied(&mut self) -> BTreeMap<NodeId, u64> {
        BTreeMap::new()
    }

    /// Reads `keys` from each replica separately, until they agree or `within` has passed. `None` if the system does not allow that.
    fn copies(&mut self, _keys: &[Key], _within: Duration) -> Option<ReplicaStates> {
        None
    }

    /// Why the system's own claims allow it to stop answering forever. `None` while it must answer.
    fn excuse(&mut self) -> Option<String>;
}
