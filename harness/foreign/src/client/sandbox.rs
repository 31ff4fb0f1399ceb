//! The sandbox of the client programs of a real run. As on the clients' host of a simulation, they share one `/tmp`, and can write to the
//! run's copy of the system.

use std::io;
use std::path::Path;

use nemesis::programs::Variables;

use crate::Manifest;

/// Confines the calling thread. `directory` is that of the manifest. Returns all variables of the programs that the thread starts.
#[cfg(target_os = "linux")]
pub(super) fn enter(manifest: &Manifest, directory: &Path) -> io::Result<Variables> {
    use nemesis::lab::{confine_thread, with_hidden};
    use nemesis_policy::node_files::{Access, Directory, Files, IN_MEMORY};

    let readable = manifest.readable().map(|path| Directory::at(path, Access::ReadOnly));
    let given = readable.chain([Directory::at(directory, Access::Writable)]).collect();
    let scratch = directory.with_file_name(record::store::layout::CLIENTS).join(IN_MEMORY);
    let mut variables = Variables::in_sandbox(&manifest.pass_env);
    variables.0.extend(confine_thread(&Files::Isolated(with_hidden(given)), &scratch)?.0);
    Ok(variables)
}

#[cfg(not(target_os = "linux"))]
pub(super) fn enter(_: &Manifest, _: &Path) -> io::Result<Variables> {
    Err(io::Error::other(nemesis::programs::NoSandbox))
}
