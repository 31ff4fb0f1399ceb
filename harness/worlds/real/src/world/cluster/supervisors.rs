//! How the operator reaches the nodes of a real cluster.

use std::io;

use crate::world::cluster::RealCluster;
use nemesis_policy::machine::Supervisors;
use nemesis_policy::runbook::{Member, Order, TaskReport, Version};
use processes::cluster::operations::{append_order, renew_layer, rewrite_hosts};
use replication::NodeId;

impl Supervisors for RealCluster {
    fn order(&mut self, node: NodeId, order: &Order) -> io::Result<()> {
        append_order(&self.commands[&node].directory, order)
    }

    fn take_reports(&mut self) -> Vec<TaskReport> {
        self.read_logs();
        self.logs.take_task_reports()
    }

    fn install(&mut self, node: NodeId, version: Version) -> io::Result<()> {
        let Some(roots) = self.images.get(&node) else { return Ok(()) };
        let command = self.commands.get_mut(&node).expect("every node has a command");
        roots.select(version, &mut command.files);
        self.renew(node)
    }

    fn renew(&mut self, node: NodeId) -> io::Result<()> {
        self.commands[&node].files.root().map_or(Ok(()), |root| renew_layer(&root.layer))
    }

    fn change_address(&mut self, node: NodeId) -> io::Result<()> {
        let arguments = self.commands.values_mut().flat_map(|command| &mut command.args);
        let address = self.address_changes.move_node(node, &mut self.addresses, arguments);
        self.lab.set_address(node, address).map_err(io::Error::other)?;
        self.set_names(&[])
    }

    fn set_names(&mut self, members: &[Member]) -> io::Result<()> {
        rewrite_hosts(&self.hosts_file, &self.addresses.with_moved(members).hosts_file(&self.roster.layout))
    }
}
