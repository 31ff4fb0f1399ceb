//! The objects of a JSON text, one a line, as the reader of journals expects them: without the brackets and commas around them, and without
//! line ends inside them. Each stands on the line where it begins in the file, unless several begin on one line.

use std::io::{self, BufRead, Read};

#[derive(Debug)]
pub(super) struct Elements<R> {
    input: R,
    lines: Lines,
    /// The bytes of the lines that have been read.
    read: usize,
}

/// The lines made so far.
#[derive(Debug, Default)]
struct Lines {
    text: Vec<u8>,
    depth: u32,
    state: LexerState,
    /// The line ends inside the object so far, which follow it.
    owed: usize,
    /// Whether an object stands on the last line.
    is_taken: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum LexerState {
    #[default]
    Outside,
    InString,
    AfterBackslash,
}

impl<R: BufRead> Elements<R> {
    pub(super) fn new(input: R) -> Self {
        Self { input, lines: Lines::default(), read: 0 }
    }
}

impl Lines {
    fn take(&mut self, byte: u8) {
        let is_between = self.depth == 0;
        match (self.state, byte) {
            (LexerState::InString, b'\\') => self.state = LexerState::AfterBackslash,
            (LexerState::InString, b'"') => self.state = LexerState::Outside,
            (LexerState::AfterBackslash, _) => self.state = LexerState::InString,
            (LexerState::InString, _) => {}
            (LexerState::Outside, b'"') => self.state = LexerState::InString,
            (LexerState::Outside, b'{') => {
                if is_between && self.is_taken {
                    self.text.push(b'\n');
                }
                self.depth += 1;
            }
            (LexerState::Outside, b'}') => return self.close(),
            (LexerState::Outside, b'\n') if is_between => self.is_taken = false,
            (LexerState::Outside, b'\n') => {
                self.owed += 1;
                return self.text.push(b' ');
            }
            (LexerState::Outside, b'[' | b']' | b',') if is_between => return,
            (LexerState::Outside, _) => {}
        }
        self.text.push(byte);
    }

    fn close(&mut self) {
        self.text.push(b'}');
        self.depth = self.depth.saturating_sub(1);
        if self.depth == 0 {
            self.is_taken = self.owed == 0;
            self.text.extend(std::iter::repeat_n(b'\n', self.owed));
            self.owed = 0;
        }
    }
}

impl<R: BufRead> BufRead for Elements<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.read == self.lines.text.len() {
            self.lines.text.clear();
            self.read = 0;
            let bytes = self.input.fill_buf()?;
            let length = bytes.len();
            if length == 0 {
                break;
            }
            bytes.iter().for_each(|&byte| self.lines.take(byte));
            self.input.consume(length);
        }
        Ok(&self.lines.text[self.read..])
    }

    fn consume(&mut self, length: usize) {
        self.read += length;
    }
}

impl<R: BufRead> Read for Elements<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(buffer)?;
        self.consume(length);
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, lines: &str) {
        let mut read = String::new();
        Elements::new(text.as_bytes()).read_to_string(&mut read).expect("it is text");
        assert_eq!(read, lines, "{text}");
    }

    #[test]
    fn each_object_has_its_line() {
        check("{\"a\":1}\n{\"a\":2}\n", "{\"a\":1}\n{\"a\":2}\n");
        check("[{\"a\":[1,2]},\n{\"a\":2}\n]\n", "{\"a\":[1,2]}\n{\"a\":2}\n\n");
        check("[{\"a\":1},{\"a\":2}]", "{\"a\":1}\n{\"a\":2}");
        check("{\n\"a\":{\n}}\n{\"a\":2}", "{ \"a\":{ }}\n\n\n{\"a\":2}");
        check("{\"a\":\"}\\\"\n{\"}", "{\"a\":\"}\\\"\n{\"}");
    }
}
