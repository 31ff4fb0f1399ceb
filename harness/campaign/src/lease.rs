//! A lease on a shard, for file systems without file locks, such as Lustre without the mount option `flock`.
//!
//! It is a file that its owner renews every few seconds. If nobody does, the owner is dead, on whatever machine it ran.
#![expect(
    clippy::disallowed_methods,
    reason = "whether another process lives is told by the time in which it does nothing"
)]

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{process, thread};

use fs_err::File;
use record::store::files;

/// Time between two checks of another process's lease.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A lease. It is released when it is dropped.
#[derive(Debug)]
pub(crate) struct Lease {
    path: PathBuf,
    owner: String,
    renewals: u64,
}

impl Lease {
    /// Acquires the lease in the file at `path`. `None` if another process renews it within `timeout`.
    pub(crate) fn take(path: &Path, timeout: Duration) -> io::Result<Option<Self>> {
        // Machines have different boot ids, or at least different names, and the processes of a machine different pids.
        let machine = match fs_err::read_to_string("/proc/sys/kernel/random/boot_id") {
            Ok(boot_id) => boot_id.trim().to_owned(),
            Err(_) => nix::unistd::gethostname()?.display().to_string(),
        };
        let owner = format!("{machine} {}", process::id());
        // The lease is constructed only once the file is ours, because dropping it removes the file.
        match File::create_new(path) {
            Ok(mut file) => file.write_all(text(&owner, 0).as_bytes())?,
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            Err(_) if is_renewed(path, timeout)? => return Ok(None),
            Err(_) => files::write(path, text(&owner, 0))?,
        }
        Ok(Some(Self { path: path.to_owned(), owner, renewals: 0 }))
    }

    /// Renews the lease. Fails if another process has taken it over, because this one was inactive for too long.
    pub(crate) fn renew(&mut self) -> io::Result<()> {
        if !fs_err::read_to_string(&self.path)?.starts_with(&self.owner) {
            return Err(io::Error::other(format!("another process has taken over {}", self.path.display())));
        }
        self.renewals += 1;
        files::write(&self.path, text(&self.owner, self.renewals))
    }
}

fn text(owner: &str, renewals: u64) -> String {
    format!("{owner} {renewals}\n")
}

impl Drop for Lease {
    fn drop(&mut self) {
        // If the file stays, the next process has to wait for the timeout.
        if fs_err::read_to_string(&self.path).is_ok_and(|text| text.starts_with(&self.owner)) {
            drop(fs_err::remove_file(&self.path));
        }
    }
}

/// Whether the file changes within `timeout`.
fn is_renewed(path: &Path, timeout: Duration) -> io::Result<bool> {
    let began = Instant::now();
    let before = fs_err::read(path)?;
    while began.elapsed() < timeout {
        thread::sleep(CHECK_INTERVAL);
        // It is gone if its owner has just ended.
        if fs_err::read(path).map_or(true, |now| now != before) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_that_nobody_renews_is_taken_over() {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let path = directory.path().join("claim");
        std::fs::write(&path, "another-machine 7 3\n").expect("it can be written");
        let mut claim = Lease::take(&path, Duration::ZERO).expect("it can be read").expect("it is free");
        claim.renew().expect("it is ours");
        std::fs::write(&path, "another-machine 8 0\n").expect("it can be written");
        assert!(claim.renew().is_err(), "it was taken over");
        drop(claim);
        assert!(path.exists(), "the claim of another process stays");
    }

    #[test]
    fn a_claim_that_is_renewed_belongs_to_its_owner() {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let path = directory.path().join("claim");
        let mut claim = Lease::take(&path, Duration::ZERO).expect("it can be read").expect("it is free");
        let other = thread::spawn({
            let path = path.clone();
            move || Lease::take(&path, Duration::from_secs(60)).expect("it can be read").is_none()
        });
        while !other.is_finished() {
            claim.renew().expect("it is ours");
            thread::sleep(CHECK_INTERVAL);
        }
        assert!(other.join().expect("it ends"));
        drop(claim);
        assert!(!path.exists());
    }
}
