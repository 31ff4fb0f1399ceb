//! Runs a command in a new directory on a disk that knows what was synced: `cargo run -p disks --example cover -- COMMAND ..`

use std::io;
use std::process::ExitCode;

#[cfg(target_os = "linux")]
#[path = "../tests/mounted/namespace.rs"]
mod namespace;

#[cfg(not(target_os = "linux"))]
fn main() -> io::Result<ExitCode> {
    Err(io::Error::other("disks need Linux"))
}

#[cfg(target_os = "linux")]
fn main() -> io::Result<ExitCode> {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use disks::Disk;

    /// The room on the disk.
    const BYTES_MAX: u64 = 4 << 30;

    let mut words = std::env::args_os().skip(1);
    let Some(program) = words.next() else {
        println!("usage: cover COMMAND ..");
        return Ok(ExitCode::FAILURE);
    };
    namespace::enter()?;
    let directory = tempfile::tempdir()?;
    // Some tests of file systems change the user.
    fs::set_permissions(&directory, Permissions::from_mode(0o755))?;
    let _disk = Disk::mount(&[directory.path().to_owned()], BYTES_MAX)?;
    let status = Command::new(program).args(words).current_dir(&directory).status()?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
