//! The environment of the lab's own processes: that of the caller, without the proxy settings.

use std::env;
use std::process::Command;

use crate::lab::confinement::hidden;
use crate::programs::with_servers;
pub use crate::programs::{is_installed, program_directories};

/// Variables that name a proxy. It is outside the lab, so a client that asked it would never reach a node.
const PROXIES: [&str; 5] = ["http_proxy", "https_proxy", "ftp_proxy", "all_proxy", "no_proxy"];

/// Sets the environment of the lab's first process, from which all others have theirs.
pub(crate) fn set(command: &mut Command) {
    for name in PROXIES {
        command.env_remove(name).env_remove(name.to_uppercase());
    }
    let directories = with_servers(env::var_os("PATH").as_deref());
    command.env("PATH", env::join_paths(directories).expect("the directories are from PATH"));
    hidden::pass_sockets_to(command);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::ffi::OsStr;
    use std::path::PathBuf;

    use super::*;

    #[test]
    fn no_program_asks_a_proxy_and_servers_are_found() {
        let mut command = Command::new("true");
        set(&mut command);
        let set: BTreeMap<&OsStr, Option<&OsStr>> = command.get_envs().collect();
        assert!(["http_proxy", "HTTPS_PROXY", "no_proxy"].iter().all(|name| set[OsStr::new(name)].is_none()));
        let directories = env::split_paths(set[OsStr::new("PATH")].expect("it is set")).collect::<Vec<_>>();
        let own: Vec<PathBuf> = env::split_paths(&env::var_os("PATH").expect("cargo has one")).collect();
        assert!(
            directories.starts_with(&own) && directories.contains(&PathBuf::from("/usr/sbin")),
            "{directories:?}"
        );
    }
}
