//! Systems whose members can change while they run.

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::Pin;

use replication::NodeId;

/// Opens an administrator on the thread that will use it.
pub struct Administration(pub Box<dyn FnOnce() -> Box<dyn Administrator> + Send>);

/// Asks the system to change its members.
pub trait Administrator {
    /// Asks the group to change its members to `members`. Returns whether it has them. Enforces a timeout of its own.
    fn change_members<'a>(
        &'a mut self,
        members: &'a BTreeSet<NodeId>,
    ) -> Pin<Box<dyn Future<Output = bool> + 'a>>;
}
