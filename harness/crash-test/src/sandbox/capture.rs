//! Collects the output of commands through named pipes. Unlike a file, a pipe survives `> /dev/stdout`.
//!
//! The workload writes its standard output in packet mode (see pipe(2)), so each read returns one of its writes. That tells flushed lines
//! from buffered ones.

use std::fs::File;
use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use histories::plain;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;

pub(super) const STDOUT_PATH: &str = "/run/tribunal/stdout";
pub(super) const STDERR_PATH: &str = "/run/tribunal/stderr";

/// The most that a command may print.
pub(crate) const STDOUT_BYTES_MAX: usize = 64 << 20;

/// How much of the end of standard error is kept at least.
const STDERR_BYTES_KEPT: usize = 64 << 10;

/// The most that is read from a pipe at once, which is also the most that a pipe holds.
const READ_BYTES_MAX: usize = 1 << 20;

/// The capacity of a pipe.
const PIPE_BYTES: i32 = 256 << 10;

/// The size of one read. It must hold a packet, whose rest would be discarded.
const BUFFER_BYTES: usize = 64 << 10;

/// The most characters of a line that a report shows.
const EXCERPT_CHARS_MAX: usize = 240;

/// The output of the current command.
#[derive(Debug)]
pub(super) struct Capture {
    stdout_pipe: File,
    stderr_pipe: File,
    stdout: Arc<Mutex<Vec<u8>>>,
    has_joined_lines: bool,
    stderr: Vec<u8>,
    buffer: Vec<u8>,
}

/// The output of a command that has ended.
#[derive(Debug)]
pub(super) struct Captured {
    pub(super) stdout: Vec<u8>,
    /// Whether one read has returned several lines.
    pub(super) has_joined_lines: bool,
    pub(super) stderr: Vec<u8>,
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
            has_joined_lines: false,
            stderr: Vec::new(),
            buffer: vec![0; BUFFER_BYTES],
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
        let mut stdout = lock(&self.stdout);
        read_available(&self.stdout_pipe, &mut self.buffer, |bytes| {
            self.has_joined_lines |= bytes.trim_ascii().contains(&b'\n');
            stdout.extend_from_slice(bytes);
        })?;
        drop(stdout);
        read_available(&self.stderr_pipe, &mut self.buffer, |bytes| self.stderr.extend_from_slice(bytes))?;
        if 2 * STDERR_BYTES_KEPT < self.stderr.len() {
            self.stderr.drain(..self.stderr.len() - STDERR_BYTES_KEPT);
        }
        Ok(())
    }

    /// The output of the command, which has ended.
    pub(super) fn take(&mut self) -> io::Result<Captured> {
        self.read()?;
        Ok(Captured {
            stdout: std::mem::take(&mut lock(&self.stdout)),
            has_joined_lines: std::mem::take(&mut self.has_joined_lines),
            stderr: std::mem::take(&mut self.stderr),
        })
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
    let pipe = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(path)?;
    // Each packet takes a page of the capacity. If the user's quota forbids more, writers only wait more often.
    let _ = fcntl(&pipe, FcntlArg::F_SETPIPE_SZ(PIPE_BYTES));
    Ok(pipe)
}

fn read_available(mut pipe: &File, buffer: &mut [u8], mut receive: impl FnMut(&[u8])) -> io::Result<()> {
    let mut total = 0;
    while total < READ_BYTES_MAX {
        match pipe.read(buffer) {
            Ok(0) => break,
            Ok(length) => {
                receive(&buffer[..length]);
                total += length;
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn lock(bytes: &Mutex<Vec<u8>>) -> MutexGuard<'_, Vec<u8>> {
    bytes.lock().unwrap_or_else(PoisonError::into_inner)
}
