//! Text that is decompressed while it is read.
//!
//! An archive can be made to explode. So the text may have [`FREE_BYTES`], and beyond that [`RATIO_MAX`] times as many bytes as were read
//! from the archive, and never more than [`BYTES_MAX`].

use std::cell::Cell;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::rc::Rc;

const FREE_BYTES: u64 = 64 << 20;

/// Histories are compressed to between a fifth and a hundredth of their size.
const RATIO_MAX: u64 = 250;

/// Longer text takes minutes to decompress and read.
const BYTES_MAX: u64 = 4 << 30;

/// The number of bytes that were read from an archive.
#[derive(Debug, Clone, Default)]
pub(super) struct Count(Rc<Cell<u64>>);

/// A file whose bytes are counted.
#[derive(Debug)]
pub(super) struct Counted<F> {
    pub(super) file: F,
    pub(super) count: Count,
}

/// The text in an archive.
#[derive(Debug)]
pub(super) struct Unpacked<R> {
    pub(super) text: R,
    pub(super) archive: Count,
    pub(super) bytes: u64,
}

impl<F: Read> Read for Counted<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read(buffer)?;
        self.count.0.update(|count| count + length as u64);
        Ok(length)
    }
}

impl<F: Seek> Seek for Counted<F> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

impl<R: Read> Read for Unpacked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.text.read(buffer).map_err(damaged)?;
        self.bytes += length as u64;
        if self.bytes > FREE_BYTES + RATIO_MAX * self.archive.0.get() {
            let text = format!("it expands to more than {RATIO_MAX} times its size, so it is not a history");
            return Err(io::Error::new(ErrorKind::FileTooLarge, text));
        }
        if self.bytes > BYTES_MAX {
            let text = format!("it expands to more than {} GiB; extract it first", BYTES_MAX >> 30);
            return Err(io::Error::new(ErrorKind::FileTooLarge, text));
        }
        Ok(length)
    }
}

/// The beginning of a sentence about an archive.
pub(super) const DAMAGED: &str = "the archive is damaged: ";

/// Says that the archive is damaged, unless the file could not be read or the problem is already explained.
fn damaged(error: io::Error) -> io::Error {
    if error.raw_os_error().is_some()
        || matches!(error.kind(), ErrorKind::Other | ErrorKind::Interrupted | ErrorKind::FileTooLarge)
    {
        return error;
    }
    io::Error::other(format!("{DAMAGED}{error}"))
}
