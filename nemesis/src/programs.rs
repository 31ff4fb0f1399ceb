//! Where nodes and clients find their programs.

use std::env;
use std::path::PathBuf;

/// What shells use if there is no `PATH`.
const PATH_DEFAULT: &str = "/usr/local/bin:/usr/bin:/bin";

/// Directories with servers, which the `PATH` of ordinary users often lacks.
const OF_SERVERS: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// Where nodes and clients find their programs: in the directories of `PATH`, then in those of servers.
#[must_use]
pub fn program_folders() -> Vec<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_else(|| PATH_DEFAULT.into());
    let mut folders: Vec<PathBuf> = env::split_paths(&path).collect();
    for folder in OF_SERVERS.map(PathBuf::from) {
        if !folders.contains(&folder) {
            folders.push(folder);
        }
    }
    folders
}

/// Whether nodes and clients find the program called `name`.
#[must_use]
pub fn is_installed(name: &str) -> bool {
    program_folders().iter().any(|folder| folder.join(name).is_file())
}
