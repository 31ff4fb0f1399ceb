//! The boot id of a node. Programs such as libmdbx compare it to learn whether the page cache has survived.

use std::io;

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use rand::{Rng, RngExt};

/// A random UUID in the form of `/proc/sys/kernel/random/boot_id`.
pub fn draw_boot_id(rng: &mut impl Rng) -> String {
    let hex = format!("{:032x}", rng.random::<u128>());
    format!("{}-{}-4{}-8{}-{}", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}

/// Gives the calling process and its descendants this boot id. It needs mount and UTS namespaces of its own.
///
/// Some programs trust the file only if it is on procfs. So the id becomes the NIS domain name, whose file is mounted over it.
pub fn set_boot_id(id: &str) -> io::Result<()> {
    // SAFETY: the pointer is valid for this length.
    Errno::result(unsafe { libc::setdomainname(id.as_ptr().cast(), id.len()) })?;
    let nothing = None::<&str>;
    mount(
        Some("/proc/sys/kernel/domainname"),
        "/proc/sys/kernel/random/boot_id",
        nothing,
        MsFlags::MS_BIND,
        nothing,
    )?;
    Ok(())
}
