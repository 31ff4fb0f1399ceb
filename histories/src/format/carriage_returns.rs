//! Reads text whose lines end with a lone carriage return, as on classic Mac OS and in some spreadsheet exports.

use std::io::{self, Read};

/// The text of its reader, with a line feed for each carriage return.
#[derive(Debug)]
pub(super) struct LineFeeds<R>(pub(super) R);

/// Whether that is the line end of the text that begins with `head`. The last byte may be the first half of CRLF.
pub(super) fn end_the_lines_of(head: &[u8]) -> bool {
    !head.contains(&b'\n') && head.split_last().is_some_and(|(_, before)| before.contains(&b'\r'))
}

pub(super) fn replace(text: &mut [u8]) {
    text.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
}

impl<R: Read> Read for LineFeeds<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        replace(&mut buffer[..length]);
        Ok(length)
    }
}
