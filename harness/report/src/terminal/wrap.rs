//! Breaks long lines between words. A terminal would break them anywhere.

use textwrap::core::display_width;
use textwrap::{Options, WordSeparator, WordSplitter};

/// Drawings, stacks and code have at least this indentation.
const VERBATIM: &str = "    ";

/// Separates a label from its text, and the columns of a table.
const GAP: &str = "  ";

const NO_BREAK: char = '\u{a0}';

pub(super) fn wrap(text: &str, width: usize) -> String {
    let mut lines = Vec::new();
    // Where the text of the last row with a label began. What is indented that far continues it, and is no drawing.
    let mut column = 0;
    for line in text.split('\n') {
        let indentation = line.len() - line.trim_start_matches(' ').len();
        if indentation < VERBATIM.len() {
            column = display_width(label_of(line, width));
        }
        let continues_row = VERBATIM.len() < column && column <= indentation;
        let is_verbatim = line.starts_with(VERBATIM) && !continues_row;
        lines.push(if is_verbatim { line.to_owned() } else { wrap_line(line, width) });
    }
    lines.join("\n")
}

/// The columns of `line` before the last one that begins in the left half of the terminal.
fn label_of(line: &str, width: usize) -> &str {
    let labels = line.match_indices(GAP).map(|(at, _)| line.len() - line[at..].trim_start_matches(' ').len());
    labels
        .map(|end| &line[..end])
        .take_while(|label| display_width(label) <= width / 2)
        .last()
        .unwrap_or_default()
}

/// Only what follows the label of `line` is wrapped. A command at its end stays on one line, so that it can be copied.
fn wrap_line(line: &str, width: usize) -> String {
    if display_width(line) <= width {
        return line.to_owned();
    }
    let (label, text) = line.split_at(label_of(line, width).len());
    let indentation = " ".repeat(display_width(label));
    if text.starts_with("tribunal ") || text.starts_with("run again ") || text.contains("  tribunal ") {
        return line.to_owned();
    }
    let options = Options::new(width)
        .initial_indent(label)
        .subsequent_indent(&indentation)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .break_words(false);
    let fill = |text: &str| textwrap::fill(&with_units_attached(text), &options).replace(NO_BREAK, " ");
    match [": tribunal ", "; tribunal "].iter().find_map(|mark| text.find(mark)) {
        Some(at) => format!("{}\n{indentation}{}", fill(&text[..=at]), &text[at + 2..]),
        None => fill(text),
    }
}

/// `text` with [`NO_BREAK`] between each time and its unit.
fn with_units_attached(text: &str) -> String {
    let mut words = text.split(' ');
    let mut attached = words.next().unwrap_or_default().to_owned();
    for word in words {
        let is_unit = matches!(word.trim_end_matches(|char: char| char.is_ascii_punctuation()), "s" | "ms");
        attached.push(if is_unit { NO_BREAK } else { ' ' });
        attached += word;
    }
    attached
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

    #[test]
    fn the_lines_below_a_label_and_texts_with_gaps_are_wrapped_too() {
        assert_eq!(
            wrap("  n1  up\n      1 s  a view was installed", 24),
            "  n1  up\n      1 s  a view was\n           installed"
        );
        assert_eq!(wrap("  log  it said that  all is well", 24), "  log  it said that  all\n       is well");
    }

    #[test]
    fn a_time_stays_with_its_unit() {
        assert_eq!(wrap("it failed at 1.120 s, again", 18), "it failed at\n1.120 s, again");
    }
}
