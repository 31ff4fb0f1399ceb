//! Cuts a file into texts of whole lines.

use std::io::Read;

use crate::history::Defect;
use crate::journal::reader::LINE_BYTES_MAX;

/// Some lines of a file.
#[derive(Debug)]
pub(crate) struct Text {
    /// Only the last line of the file can lack its end.
    pub(crate) lines: Vec<u8>,
    /// Why the line after them cannot be read.
    pub(crate) problem: Option<Defect>,
}

/// The texts of a file.
#[derive(Debug)]
pub(crate) struct Texts<R> {
    input: R,
    /// The beginning of the next text.
    begun: Vec<u8>,
    text_bytes: usize,
    is_over: bool,
}

/// The usual length of a text. The names of each text are looked up again, which takes longer the more texts there are.
const TEXT_BYTES: usize = 4 << 20;

impl<R: Read> Texts<R> {
    /// Cuts `input`, of which the caller has already read the line `begun` or nothing.
    pub(crate) const fn new(begun: Vec<u8>, input: R) -> Self {
        Self { input, begun, text_bytes: TEXT_BYTES, is_over: false }
    }

    /// The same in texts of about this length.
    #[cfg(test)]
    pub(crate) fn cut_after(self, text_bytes: usize) -> Self {
        Self { text_bytes, ..self }
    }

    /// Adds this many bytes to `lines`, or fewer at the end of the file.
    fn read(&mut self, lines: &mut Vec<u8>) -> Option<Defect> {
        let before = lines.len();
        let read = self.input.by_ref().take(self.text_bytes as u64).read_to_end(lines);
        self.is_over = lines.len() - before < self.text_bytes;
        read.err().map(|error| Defect::Unreadable(error.to_string()))
    }
}

impl<R: Read> Iterator for Texts<R> {
    type Item = Text;

    fn next(&mut self) -> Option<Text> {
        if has_line_end(&self.begun) {
            return Some(Text { lines: std::mem::take(&mut self.begun), problem: None });
        }
        let mut lines = Vec::with_capacity(self.begun.len() + self.text_bytes + 64);
        lines.append(&mut self.begun);
        while !self.is_over {
            let from = lines.len();
            let problem = self.read(&mut lines);
            let end = lines[from..].iter().rposition(|&byte| byte == b'\n').map(|index| from + index + 1);
            let is_too_long = LINE_BYTES_MAX <= lines.len() as u64 && !has_line_end(&lines);
            if is_too_long || problem.is_some() {
                self.is_over = true;
                lines.truncate(if is_too_long { 0 } else { end.unwrap_or(0) });
                return Some(Text { lines, problem: problem.or(Some(Defect::LineTooLong(LINE_BYTES_MAX))) });
            }
            if let Some(end) = end
                && !self.is_over
            {
                self.begun.extend_from_slice(&lines[end..]);
                lines.truncate(end);
                return Some(Text { lines, problem: None });
            }
        }
        (!lines.is_empty()).then_some(Text { lines, problem: None })
    }
}

/// Whether the first line is not longer than allowed.
fn has_line_end(lines: &[u8]) -> bool {
    lines[..lines.len().min(LINE_BYTES_MAX as usize)].contains(&b'\n')
}
