//! What the operations of a run are called.

use histories::{Function, Operation};

/// Where an operation has its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OperationNaming {
    Function,
    /// In a custom workload, the key of a transaction is its name. Only a mix has other operations.
    Key,
}

impl OperationNaming {
    /// The name of `operation`, and the key of its object.
    pub fn of<'a>(self, operation: &Operation<'a>) -> (&'a str, Option<&'a str>) {
        match (self, operation.key.map(|key| &*key.0)) {
            (Self::Key, Some(name)) if operation.f == Function::Txn => (name, None),
            (_, key) => (operation.f.name(), key),
        }
    }
}
