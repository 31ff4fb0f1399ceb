//! How the operator reaches the nodes of a simulated cluster.

use std::io;

use contract::system::HOSTS_FILE;
use nemesis_policy::machine::Supervisors;
use nemesis_policy::runbook::{Member, Order, TaskReport, Version};
use processes::cluster::operations::{append_order, renew_layer, rewrite_hosts};
use replication::NodeId;

use super::TracedCluster;

impl Supervisors for TracedCluster {
    fn order(&mut self, node: NodeId, order: &Order) -> io::Result<()> {
        let id = self.hosts.id(node);
        append_order(&self.hosts.home(&self.simulation, id), order)?;
        self.simulation.notify(id)
    }

    fn take_reports(&mut self) -> Vec<TaskReport> {
        self.logs.take_task_reports()
    }

    fn install(&mut self, node: NodeId, version: Version) -> io::Result<()> {
        let has_other_image = self.hosts.select_image(node, version);
        if has_other_image { self.renew(node) } else { Ok(()) }
    }

    fn renew(&mut self, node: NodeId) -> io::Result<()> {
        if !self.hosts.has_image(self.hosts.id(node)) {
            return Ok(());
        }
        renew_layer(&self.hosts.layer(&self.simulation, node))
    }

    fn change_address(&mut self, node: NodeId) -> io::Result<()> {
        let address = self.address_changes.move_node(node, &mut self.addresses, self.hosts.arguments_mut());
        self.simulation.set_address(self.hosts.id(node), address)?;
        self.set_names(&[])
    }

    fn set_names(&mut self, members: &[Member]) -> io::Result<()> {
        let text = self.addresses.with_moved(members).hosts_file(&self.roster.layout);
        let mut files = self.hosts.all().map(|(id, _)| self.simulation.storage(id).join(HOSTS_FILE));
        files.try_for_each(|file| rewrite_hosts(&file, &text))
    }
}
