//! User and group ids inside the lab: the same as outside, if the caller may map them.

use std::fs;
use std::io;

use nix::unistd::{Pid, getegid, geteuid};

/// Maps the ids of the fresh user namespace `process` is in. The caller must be outside of it.
///
/// Root keeps all ids, so that servers may change to another user. Any other user keeps only its own id, and does not become root, because
/// some servers refuse to run as root.
pub(crate) fn map_ids_of(process: Pid) -> io::Result<()> {
    let file = |name: &str| format!("/proc/{process}/{name}");
    if map_all(&file).is_ok() {
        return Ok(());
    }
    // The kernel demands this first: a process that could drop a group could open files that deny access to that group.
    fs::write(file("setgroups"), "deny")?;
    fs::write(file("uid_map"), format!("{0} {0} 1", geteuid()))?;
    fs::write(file("gid_map"), format!("{0} {0} 1", getegid()))
}

fn map_all(file: &dyn Fn(&str) -> String) -> io::Result<()> {
    fs::write(file("uid_map"), identity_of(&fs::read_to_string("/proc/self/uid_map")?))?;
    fs::write(file("gid_map"), identity_of(&fs::read_to_string("/proc/self/gid_map")?))
}

/// Turns the map of the caller's own namespace into one that gives a nested namespace the same ids.
fn identity_of(own: &str) -> String {
    let line = |line: &str| {
        let mut fields = line.split_whitespace();
        let inside = fields.next()?;
        let _outside = fields.next()?;
        let count = fields.next()?;
        Some(format!("{inside} {inside} {count}\n"))
    };
    own.lines().filter_map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::identity_of;

    #[test]
    fn ids_stay_the_same() {
        let all = "         0          0 4294967295\n";
        assert_eq!(identity_of(all), "0 0 4294967295\n");
        let container = "         0       1000          1\n         1     100000      65536\n";
        assert_eq!(identity_of(container), "0 0 1\n1 1 65536\n");
    }
}
