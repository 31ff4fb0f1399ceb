//! Breaks long lines between words. A terminal would break them anywhere.

use textwrap::core::display_width;
use textwrap::{Options, WordSeparator, WordSplitter};

/// Drawings, stacks and code have at least this indentation.
const VERBATIM: &str = "    ";

/// Separates a label from its text, and the columns of a table.
const GAP: &str = "  ";

pub(super) fn wrap(text: &str, width: usize) -> String {
    Vec::from_iter(text.split('\n').map(|line| wrap_line(line, width))).join("\n")
}

/// Only the last column of `line` is wrapped. A command at its end stays on one line, so that it can be copied.
fn wrap_line(line: &str, width: usize) -> String {
    let (label, text) = line.split_at(line.rfind(GAP).map_or(0, |at| at + GAP.len()));
    let indentation = " ".repeat(display_width(label));
    let is_command = text.starts_with("tribunal ") || text.starts_with("run again ");
    let is_verbatim = line.starts_with(VERBATIM) || is_command;
    if display_width(line) <= width || is_verbatim || width / 2 < indentation.len() {
        return line.to_owned();
    }
    let options = Options::new(width)
        .initial_indent(label)
        .subsequent_indent(&indentation)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .break_words(false);
    match [": tribunal ", "; tribunal "].iter().find_map(|mark| text.find(mark)) {
        Some(at) => format!("{}\n{indentation}{}", textwrap::fill(&text[..=at], options), &text[at + 2..]),
        None => textwrap::fill(text, options),
    }
}

#[cfg(test)]
mod tests {
    use super::wrap;

    #[test]
    fn sentences_are_wrapped_below_their_own_column() {
        assert_eq!(
            wrap("  needs  kill at file-rename log\n", 24),
            "  needs  kill at\n         file-rename log\n"
        );
        assert_eq!(
            wrap("\x1b[1mINVALID\x1b[0m  a write was lost", 20),
            "\x1b[1mINVALID\x1b[0m  a write was\n         lost"
        );
        assert_eq!(wrap("  use: tribunal shrink a/long/path", 20), "  use:\n  tribunal shrink a/long/path");
    }

    #[test]
    fn commands_and_drawings_stay_as_they_are() {
        for line in ["  replay  tribunal replay a/long/path", "    > 1 n1 read = 127 |-------------|"] {
            assert_eq!(wrap(line, 24), line);
        }
    }
}
