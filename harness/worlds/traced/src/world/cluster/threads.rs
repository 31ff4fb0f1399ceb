//! Stalls single threads of simulated nodes.

use std::io;

use nemesis_policy::fault::Location;
use nemesis_policy::machine::Threads;
use nemesis_policy::{FaultId, Site, StalledThread};
use procsim::StallId;
use replication::NodeId;

use super::TracedCluster;

impl Threads for TracedCluster {
    fn can_stall(&mut self, node: NodeId) -> io::Result<bool> {
        self.simulation.can_stall(self.hosts.id(node))
    }

    fn request_stall(&mut self, id: FaultId, node: NodeId, site: Option<Site>, seed: u64) {
        let host = self.hosts.id(node);
        let id = StallId(id.0);
        let Some(site) = site else { return self.simulation.request_stall(host, id, None, seed) };
        match site.location {
            Location::Address(address) => {
                let site = procsim::Site { file: site.file().to_owned(), address };
                self.simulation.request_stall(host, id, Some(site), seed);
            }
            Location::Function(function) => {
                self.simulation.request_stall_in(host, id, site.file(), function, seed)
            }
        }
    }

    fn has_stalled(&self, id: FaultId, node: NodeId) -> bool {
        self.simulation.stalled_thread(self.hosts.id(node), StallId(id.0)).is_some()
    }

    fn stalled_thread(&self, id: FaultId, node: NodeId) -> Option<StalledThread> {
        let thread = self.simulation.stalled_thread(self.hosts.id(node), StallId(id.0))?;
        Some(StalledThread {
            function: thread.function(),
            age: self.simulation.now().saturating_sub(thread.since),
            site: thread
                .site
                .to_string()
                .parse()
                .expect("the simulation shortens names to what a schedule can hold"),
            place: thread.place(),
        })
    }

    fn end_stall(&mut self, id: FaultId, node: NodeId) {
        self.simulation.end_stall(self.hosts.id(node), StallId(id.0));
    }
}
