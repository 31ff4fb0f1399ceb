//! Connects a command inside a node to the standard streams of this process.

use std::io::{self, BufRead, IsTerminal, Read, Write};

use histories::plain;
use traced::world::debug::Console;

/// A longer line of input is passed on in parts.
const LINE_BYTES_MAX: u64 = 1 << 16;

pub(super) struct Streams {
    /// Otherwise the command's input is empty.
    pub(super) has_input: bool,
}

impl Console for Streams {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        let mut line = Vec::new();
        if self.has_input {
            io::stdin().lock().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        }
        Ok(line)
    }

    fn write_output(&mut self, bytes: &[u8]) -> io::Result<()> {
        write(io::stdout(), bytes)
    }

    fn write_error(&mut self, bytes: &[u8]) -> io::Result<()> {
        write(io::stderr(), bytes)
    }
}

/// A file or a pipe gets the bytes as they are, and a terminal nothing that it would obey.
fn write(mut stream: impl Write + IsTerminal, bytes: &[u8]) -> io::Result<()> {
    if stream.is_terminal() {
        stream.write_all(for_terminal(bytes).as_bytes())?;
    } else {
        stream.write_all(bytes)?;
    }
    stream.flush()
}

fn for_terminal(bytes: &[u8]) -> String {
    let shown =
        |char: char| if matches!(char, '\n' | '\t') { char.to_string() } else { plain(&char.to_string()) };
    String::from_utf8_lossy(bytes).replace("\r\n", "\n").chars().map(shown).collect()
}

#[cfg(test)]
mod tests {
    use super::for_terminal;

    #[test]
    fn a_terminal_gets_lines_and_tabs_but_no_escape_sequence() {
        assert_eq!(for_terminal(b"a\tb\r\n\x1b[2J\rc\n"), "a\tb\n\\u{1b}[2J\\rc\n");
    }
}
