//! Reads a node's event log, or what the node prints, while it grows.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use nemesis_policy::safe_open;

/// At most this much is read at a time.
const READ_BYTES_MAX: u64 = 64 << 20;

/// The bytes of a [`Batch`]. Short lines take many times as much memory.
const BATCH_BYTES_MAX: u64 = 256 << 10;

/// The longest line of an event log, in bytes.
const LINE_BYTES_MAX: usize = 16 << 20;

/// Reads a growing file line by line.
#[derive(Debug)]
pub struct EventLog {
    path: PathBuf,
    file: Option<File>,
    /// The offset of the first byte that has not been read.
    position: u64,
    line_bytes_max: usize,
    partial: Vec<u8>,
}

/// The next complete lines of a file.
#[derive(Debug)]
pub struct Batch {
    pub lines: Vec<String>,
    /// Whether reading has reached the end of the file.
    pub is_last: bool,
}

/// No lines, and no more to read.
impl Default for Batch {
    fn default() -> Self {
        Self { lines: Vec::new(), is_last: true }
    }
}

impl EventLog {
    /// Opens the file at `path` as soon as it exists.
    pub const fn new(path: PathBuf) -> Self {
        Self { path, file: None, position: 0, line_bytes_max: LINE_BYTES_MAX, partial: Vec::new() }
    }

    /// Begins at the current end of the file at `path`. An incomplete line counts as complete when it is longer than `line_bytes_max`.
    pub fn at_end(path: PathBuf, line_bytes_max: usize) -> Self {
        let start = fs::metadata(&path).map_or(0, |file| file.len());
        Self::at(path, start, line_bytes_max)
    }

    /// The same, but begins at the offset `start`.
    pub fn at(path: PathBuf, start: u64, line_bytes_max: usize) -> Self {
        Self { position: start, line_bytes_max, ..Self::new(path) }
    }

    /// The offset of the first byte that has not been returned.
    pub fn offset(&self) -> u64 {
        self.position().saturating_sub(self.partial.len() as u64)
    }

    /// The offset of the first byte that has not been read.
    pub const fn position(&self) -> u64 {
        self.position
    }

    /// Continues at the beginning of the file.
    pub fn rewind(&mut self) {
        self.position = 0;
        self.partial.clear();
    }

    /// Passes the lines up to the current end of the file to `consume`, also a last one that has no newline.
    pub fn drain(&mut self, mut consume: impl FnMut(Vec<String>) -> io::Result<()>) -> io::Result<()> {
        self.drain_complete(&mut consume)?;
        self.take_rest().map_or(Ok(()), |rest| consume(vec![rest]))
    }

    /// The same without a last line that has no newline.
    pub fn drain_complete(
        &mut self,
        mut consume: impl FnMut(Vec<String>) -> io::Result<()>,
    ) -> io::Result<()> {
        let length = fs::metadata(&self.path).map_or(0, |file| file.len());
        for _ in 0..length.div_ceil(BATCH_BYTES_MAX) {
            let Batch { lines, is_last } = self.next_batch()?;
            consume(lines)?;
            if is_last {
                break;
            }
        }
        Ok(())
    }

    /// What has been read of a line that has no newline yet.
    pub fn take_rest(&mut self) -> Option<String> {
        let rest = std::mem::take(&mut self.partial);
        (!rest.is_empty()).then(|| String::from_utf8_lossy(&rest).into_owned())
    }

    /// The complete lines written since the last call.
    pub fn fresh_lines(&mut self) -> io::Result<Vec<String>> {
        Ok(self.read(READ_BYTES_MAX)?.lines)
    }

    /// The first of them, for a file that may have millions.
    pub fn next_batch(&mut self) -> io::Result<Batch> {
        self.read(BATCH_BYTES_MAX)
    }

    fn read(&mut self, bytes_max: u64) -> io::Result<Batch> {
        let file = match &mut self.file {
            Some(file) => file,
            None => match safe_open::open_with(&self.path, OpenOptions::new().read(true)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Batch::default()),
                opened => self.file.insert(opened?),
            },
        };
        // In a simulation, a seek is much cheaper than a stat.
        let length = file.seek(SeekFrom::End(0))?;
        // A log that grew too long was truncated.
        if length < self.position {
            self.position = 0;
            self.partial.clear();
        }
        if length == self.position {
            return Ok(Batch::default());
        }
        let mut fresh = vec![0; bytes_max.min(length - self.position) as usize];
        let read = file.read_at(&mut fresh, self.position)?;
        self.partial.extend_from_slice(&fresh[..read]);
        self.position += read as u64;
        let end = self.partial.iter().rposition(|&byte| byte == b'\n').map_or(0, |end| end + 1);
        let mut lines: Vec<String> =
            String::from_utf8_lossy(&self.partial[..end]).lines().map(str::to_owned).collect();
        self.partial.drain(..end);
        if self.line_bytes_max < self.partial.len() {
            lines.extend(self.take_rest());
        }
        Ok(Batch { lines, is_last: self.position == length })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_lines_of_this_incarnation_are_read() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("log");
        let append = |text: &str| {
            let before = fs::read_to_string(&path).unwrap_or_default();
            fs::write(&path, before + text).expect("it is written");
        };
        append("old\n");
        let mut tail = EventLog::at_end(path.clone(), LINE_BYTES_MAX);
        assert_eq!(tail.fresh_lines().unwrap(), Vec::<String>::new());
        append("a\nb\nc");
        assert_eq!(tail.fresh_lines().unwrap(), ["a", "b"]);
        append("c\nhalf");
        assert_eq!(tail.fresh_lines().unwrap(), ["cc"]);
        fs::write(&path, "d\n").expect("it is written");
        assert_eq!(tail.fresh_lines().unwrap(), ["d"], "the log was emptied");
    }

    #[test]
    fn a_long_log_is_read_in_batches_and_no_part_of_a_long_line_is_dropped() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let text = format!("{}PANIC{}\nend\n", "a\n".repeat(200_000), "x".repeat(600_000));
        fs::write(&file, &text).expect("it is written");
        let mut batches = Vec::new();
        let keep = |lines: Vec<String>| {
            batches.push(lines.concat());
            Ok(())
        };
        EventLog::at(file.path().to_owned(), 0, 1_000).drain(keep).expect("it can be read");
        assert!(batches.iter().all(|batch| batch.len() as u64 <= BATCH_BYTES_MAX));
        assert!(batches.concat() == text.replace('\n', ""));
    }
}
