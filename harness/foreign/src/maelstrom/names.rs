//! The names of nodes, clients and services.

use replication::NodeId;

/// The services that programs can use.
pub(super) const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// Names that mean something else in the directory of a run, or in its network.
const RESERVED: [&str; 5] = ["clients", "system", "workload", "shrunk", "original"];

/// Whether `name` is that of a client: `c` and a number.
pub(super) fn is_client(name: &str) -> bool {
    name.strip_prefix('c')
        .is_some_and(|number| !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Checks that nodes can have these `names`.
///
/// # Errors
/// A sentence about the first name that is not possible.
pub fn check_names(names: &[impl AsRef<str>]) -> Result<(), String> {
    let mut seen = Vec::new();
    for name in names.iter().map(AsRef::as_ref) {
        if name.parse::<NodeId>().is_err() {
            let most = NodeId::LENGTH_MAX;
            return Err(format!(
                "{name:?} is not a name of at most {most} lower-case letters and digits that begins with a letter"
            ));
        }
        if is_client(name) || RESERVED.contains(&name) {
            return Err(format!("the name {name:?} is reserved"));
        }
        if seen.contains(&name) {
            return Err(format!("two nodes are called {name:?}"));
        }
        seen.push(name);
    }
    Ok(())
}
