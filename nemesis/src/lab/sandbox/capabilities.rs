//! Capabilities over the lab's own namespaces, and whether programs inherit them.

use std::io;

use caps::{CapSet, CapsHashSet};

/// Lets programs started from now on inherit all capabilities of the caller. Root's programs have them anyway.
pub(crate) fn keep() -> io::Result<()> {
    let mine = caps::read(None, CapSet::Permitted).map_err(io::Error::other)?;
    for set in [CapSet::Inheritable, CapSet::Ambient] {
        caps::set(None, set, &mine).map_err(io::Error::other)?;
    }
    Ok(())
}

/// Stops programs started from now on from inheriting capabilities. Root's programs still have them.
pub(crate) fn give_up() -> io::Result<()> {
    for set in [CapSet::Ambient, CapSet::Inheritable] {
        caps::set(None, set, &CapsHashSet::new()).map_err(io::Error::other)?;
    }
    Ok(())
}
