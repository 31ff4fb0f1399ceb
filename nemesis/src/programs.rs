//! Where nodes and clients find their programs.

use std::env;
use std::path::PathBuf;

/// What shells use if there is no `PATH`.
const PATH_DEFAULT: &str = "/usr/local/bin:/usr/bin:/bin";

/// Directories with servers, which the `PATH` of ordinary users often lacks.
const OF_SERVERS: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// Where nodes and clients find their programs: in the directories of `PATH`, then in those of servers.
pub fn program_directories() -> Vec<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_else(|| PATH_DEFAULT.into());
    let mut directories: Vec<PathBuf> = env::split_paths(&path).collect();
    for directory in OF_SERVERS.map(PathBuf::from) {
        if !directories.contains(&directory) {
            directories.push(directory);
        }
    }
    directories
}

/// Whether nodes and clients find the program called `name`.
pub fn is_installed(name: &str) -> bool {
    program_directories().iter().any(|directory| directory.join(name).is_file())
}
