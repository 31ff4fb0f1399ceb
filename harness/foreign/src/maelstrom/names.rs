//! The names of nodes, clients and services.

use replication::NodeId;

/// The services that programs can use.
pub(super) const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// Names that mean something else in the directory of a run, or in its network.
const RESERVED: [&str; 5] = ["clients", "system", "workload", "shrunk", "original"];

/// A name that a node cannot have.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    #[error("{0:?} is not a name of at most {max} lower-case letters and digits that begins with a letter", max = NodeId::LENGTH_MAX)]
    Malformed(String),
    #[error("the name {0:?} is reserved")]
    Reserved(String),
    #[error("two nodes are called {0:?}")]
    Duplicate(String),
}

/// Whether `name` is that of a client: `c` and a number.
pub(super) fn is_client(name: &str) -> bool {
    name.strip_prefix('c')
        .is_some_and(|number| !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Checks that nodes can have these `names`.
pub fn check_names(names: &[impl AsRef<str>]) -> Result<(), NameError> {
    let mut seen = Vec::new();
    for name in names.iter().map(AsRef::as_ref) {
        if name.parse::<NodeId>().is_err() {
            return Err(NameError::Malformed(name.to_owned()));
        }
        if is_client(name) || RESERVED.contains(&name) {
            return Err(NameError::Reserved(name.to_owned()));
        }
        if seen.contains(&name) {
            return Err(NameError::Duplicate(name.to_owned()));
        }
        seen.push(name);
    }
    Ok(())
}
