//! The parts of a cluster that are the same for real and for simulated processes.

mod address_changes;
mod disk_states;
mod in_memory;
mod log_limit;
mod node_logs;
pub mod operations;
mod order_files;
mod packets;
mod shortages;

pub use address_changes::AddressChanges;
pub use disk_states::{DiskState, DiskStates};
pub use in_memory::lose_files_in_memory;
pub use log_limit::LogLimit;
pub use node_logs::{NodeLogs, OUTPUTS, last_line, last_line_of_node};
pub use order_files::{FifoCleanup, OrderFiles};
pub use packets::impairment;
pub use shortages::Shortages;

/// Where the nodes keep their data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disks {
    /// In the directory of the run.
    Host,
    /// On disks that can lose power and fail. They are in memory until the run is over.
    Faulty,
}
