//! Process 1 of a sandbox. It reads commands from its standard input, runs each with a new boot id, kills what it has left running, and
//! replies on its standard output. Both directions have one JSON value per line, and its first line says that it is ready.

use std::ffi::OsStr;
use std::io::{self, Write};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use fs_err::File;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustix::process::{WaitOptions, wait};
use serde::{Deserialize, Serialize};

use super::capture::{STDERR_PATH, STDOUT_PATH};
use super::view::{self, View};

/// The first argument of this process.
pub(crate) const ROLE: &str = "crash-init";

/// The reply to a command.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reply {
    /// As `wait` returns it.
    pub(super) status: i32,
    pub(super) took: Duration,
    /// Whether the command left files that the next one would see.
    pub(super) has_left_files: bool,
}

/// Serves commands until standard input is closed.
pub(crate) fn run(view: &OsStr) -> io::Result<()> {
    // Anywhere else, killing all other processes would hit those of the user.
    let is_init = std::process::id() == 1;
    let (true, Some(view)) = (is_init, View::named(view)) else {
        return Err(io::Error::other(format!("{ROLE} cannot be started by hand")));
    };
    view.apply()?;
    let clean = view.free_inodes()?;
    io::stdout().write_all(b"null\n")?;
    for request in io::stdin().lines() {
        let command: String = serde_json::from_str(&request?)?;
        // System V shared memory and semaphores do not survive a boot.
        unshare(CloneFlags::CLONE_NEWIPC)?;
        view::change_boot_id()?;
        let started = Instant::now();
        let status = execute(&command, view)?;
        let took = started.elapsed();
        kill_the_rest()?;
        let reply = Reply { status, took, has_left_files: view.free_inodes()? != clean };
        io::stdout().write_all(format!("{}\n", serde_json::to_string(&reply)?).as_bytes())?;
    }
    Ok(())
}

/// Runs `command`, reaps orphans meanwhile, and returns its status.
fn execute(command: &str, view: View) -> io::Result<i32> {
    let pipe = |path| File::options().write(true).open(path).map(|file| file.into_parts().0);
    let stdout = pipe(STDOUT_PATH)?;
    if view == View::Shared {
        // Packet mode.
        fcntl(&stdout, FcntlArg::F_SETFL(OFlag::O_DIRECT))?;
    }
    let shell = Command::new("/bin/sh")
        .args(["-c", command])
        .stdin(Stdio::null())
        .stdout(stdout)
        .stderr(pipe(STDERR_PATH)?)
        .spawn()?;
    loop {
        if let Some((child, status)) = wait(WaitOptions::empty())?
            && child.as_raw_pid().cast_unsigned() == shell.id()
        {
            return Ok(status.as_raw());
        }
    }
}

fn kill_the_rest() -> io::Result<()> {
    match kill(Pid::from_raw(-1), Signal::SIGKILL) {
        Ok(()) | Err(Errno::ESRCH) => {}
        Err(errno) => return Err(errno.into()),
    }
    loop {
        match wait(WaitOptions::empty()) {
            Ok(_) => {}
            Err(rustix::io::Errno::CHILD) => return Ok(()),
            Err(errno) => return Err(errno.into()),
        }
    }
}
