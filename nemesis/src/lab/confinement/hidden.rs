//! The files of the machine that programs on trial cannot even read.
//!
//! Programs are often installed in the home directory, so only its stores of credentials are hidden. A read-only mount does not keep a
//! program from connecting to a Unix socket, so those are hidden too.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use nemesis_policy::node_files::{Access, Directory};

use crate::lab::node::mounts::FRESH;

/// Lists the paths of the machine's sockets, as `PATH` lists directories. A process in another network namespace cannot list them.
pub(super) const SOCKETS_VARIABLE: &str = "TRIBUNAL_MACHINE_SOCKETS";

/// Linux limits a variable to 128 KiB. Only the sockets in directories that no view shows by default are left out for that.
const SOCKETS_BYTES_MAX: usize = 32 << 10;

/// Relative to the home directory.
const CREDENTIALS: [&str; 22] = [
    ".aws",
    ".azure",
    ".bash_history",
    ".cargo/credentials",
    ".cargo/credentials.toml",
    ".config/gcloud",
    ".config/gh",
    ".docker",
    ".git-credentials",
    ".gnupg",
    ".kube",
    ".local/share/keyrings",
    ".m2/settings.xml",
    ".my.cnf",
    ".netrc",
    ".npmrc",
    ".password-store",
    ".pgpass",
    ".pypirc",
    ".ssh",
    ".vault-token",
    ".zsh_history",
];

/// `given` followed by all that is hidden. A directory that is given at or within a hidden path stays visible.
pub fn with_hidden(given: Vec<Directory>) -> Vec<Directory> {
    let mut paths = credentials();
    paths.extend(env::split_paths(&env::var_os(SOCKETS_VARIABLE).unwrap_or_default()));
    paths
        .retain(|path| path.is_absolute() && !given.iter().any(|directory| directory.path.starts_with(path)));
    let hidden = paths.into_iter().map(|path| Directory::at(path, Access::Hidden));
    given.into_iter().chain(hidden).collect()
}

/// Whether programs see `path` only if it lies in a directory that they are given.
pub fn is_hidden(path: &Path) -> bool {
    let is_device = path.starts_with("/dev") && !path.starts_with("/dev/shm");
    (is_fresh(path) && !is_device) || credentials().iter().any(|hidden| path.starts_with(hidden))
}

/// Tells the first process of a lab about the sockets, unless this process is in a lab itself.
pub(in crate::lab) fn pass_sockets_to(command: &mut Command) {
    if env::var_os(SOCKETS_VARIABLE).is_some() {
        return;
    }
    let table = fs::read("/proc/self/net/unix").unwrap_or_default();
    let mut sockets = Vec::from_iter(socket_paths(&String::from_utf8_lossy(&table)));
    sockets.sort_by_key(|path| is_fresh(path));
    let mut bytes = 0;
    sockets.retain(|path| {
        bytes += path.as_os_str().len() + 1;
        bytes <= SOCKETS_BYTES_MAX
    });
    command.env(SOCKETS_VARIABLE, env::join_paths(sockets).unwrap_or_default());
}

fn credentials() -> Vec<PathBuf> {
    let Some(home) = env::var_os("HOME").map(PathBuf::from) else { return Vec::new() };
    CREDENTIALS.iter().map(|name| home.join(name)).collect()
}

fn is_fresh(path: &Path) -> bool {
    FRESH.iter().any(|fresh| path.starts_with(fresh))
}

/// The absolute paths in the last column of `/proc/net/unix`. A colon would split a path in the variable.
fn socket_paths(table: &str) -> BTreeSet<PathBuf> {
    let paths = table.lines().filter_map(|line| Some(&line[line.find(" /")? + 1..]));
    paths.filter(|path| !path.contains(':')).map(PathBuf::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sockets_with_a_path_are_listed() {
        let table = "Num RefCount Protocol Flags Type St Inode Path\n\
            00: 02 00 010000 0001 01 11 /home/me/my agent.sock\n\
            00: 02 00 010000 0001 01 12 @abstract\n\
            00: 02 00 000000 0001 03 13\n";
        assert_eq!(Vec::from_iter(socket_paths(table)), [Path::new("/home/me/my agent.sock")]);
    }
}
