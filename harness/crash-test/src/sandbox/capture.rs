//! Collects the output of commands through named pipes. Unlike a file, a pipe survives `> /dev/stdout`.

use std::fs::File;
use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use nix::errno::Errno;
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use record::text::quoting::plain;

pub(super) const STDOUT_PATH: &str = "/run/tribunal/stdout";
pub(super) const STDERR_PATH: &str = "/run/tribunal/stderr";

/// The most that a command may print.
pub(super) const STDOUT_BYTES_MAX: usize = 64 << 20;

/// How much of the end of standard error is kept at least.
const STDERR_BYTES_KEPT: usize = 64 << 10;

/// The most that is read from a pipe at once, which is also the most that a pipe holds.
const READ_BYTES_MAX: u64 = 1 << 20;

/// The most characters of a line that a report shows.
const EXCERPT_CHARS_MAX: usize = 240;

/// The output of the current command.
#[derive(Debug)]
pub(super) struct Capture {
    stdout_pipe: File,
    stderr_pipe: File,
    stdout: Arc<Mutex<Vec<u8>>>,
    stderr: Vec<u8>,
}

/// Tells a recording how much the command has printed: what has been read, and what is still in the pipe.
#[derive(Debug)]
pub(super) struct StdoutLength(Arc<Mutex<Vec<u8>>>);

impl Capture {
    pub(super) fn open() -> io::Result<Self> {
        Ok(Self {
            stdout_pipe: open_pipe(STDOUT_PATH)?,
            stderr_pipe: open_pipe(STDERR_PATH)?,
            stdout: Arc::default(),
            stderr: Vec::new(),
        })
    }

    pub(super) fn pipes(&self) -> [BorrowedFd<'_>; 2] {
        [self.stdout_pipe.as_fd(), self.stderr_pipe.as_fd()]
    }

    pub(super) fn stdout_length(&self) -> StdoutLength {
        StdoutLength(Arc::clone(&self.stdout))
    }

    pub(super) fn is_full(&self) -> bool {
        STDOUT_BYTES_MAX < lock(&self.stdout).len()
    }

    /// Reads what is in the pipes.
    pub(super) fn read(&mut self) -> io::Result<()> {
        read_available(&self.stdout_pipe, &mut lock(&self.stdout))?;
        read_available(&self.stderr_pipe, &mut self.stderr)?;
        if 2 * STDERR_BYTES_KEPT < self.stderr.len() {
            self.stderr.drain(..self.stderr.len() - STDERR_BYTES_KEPT);
        }
        Ok(())
    }

    /// The standard output and standard error of the command, which has ended.
    pub(super) fn take(&mut self) -> io::Result<(Vec<u8>, Vec<u8>)> {
        self.read()?;
        Ok((std::mem::take(&mut lock(&self.stdout)), std::mem::take(&mut self.stderr)))
    }
}

impl disks::Output for StdoutLength {
    fn length(&self) -> io::Result<usize> {
        let pipe = File::options().read(true).custom_flags(libc::O_NONBLOCK).open(STDOUT_PATH)?;
        // The lock keeps bytes from moving out of the pipe while they are counted.
        let read = lock(&self.0);
        let waiting = rustix::io::ioctl_fionread(&pipe)?;
        Ok(read.len() + waiting as usize)
    }
}

/// The beginning of a line of a command, without control characters.
pub(crate) fn excerpt(line: &[u8]) -> String {
    let line = String::from_utf8_lossy(line);
    match line.char_indices().nth(EXCERPT_CHARS_MAX) {
        Some((end, _)) => format!("{}...", plain(&line[..end])),
        None => plain(&line),
    }
}

/// Opens it for writing too, so that it never reports an end of file.
fn open_pipe(path: &str) -> io::Result<File> {
    match mkfifo(path, Mode::S_IRUSR | Mode::S_IWUSR) {
        Ok(()) | Err(Errno::EEXIST) => {}
        Err(errno) => return Err(errno.into()),
    }
    File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(path)
}

fn read_available(pipe: &File, into: &mut Vec<u8>) -> io::Result<()> {
    match pipe.take(READ_BYTES_MAX).read_to_end(into) {
        Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
        Ok(_) | Err(_) => Ok(()),
    }
}

fn lock(bytes: &Mutex<Vec<u8>>) -> MutexGuard<'_, Vec<u8>> {
    bytes.lock().unwrap_or_else(PoisonError::into_inner)
}
