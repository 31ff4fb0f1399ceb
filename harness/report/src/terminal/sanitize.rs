//! Sanitizes terminal output: of all control sequences in untrusted text, only newlines and colours remain.

/// The prefix of a line that GitHub interprets as a workflow command, such as `::error::`.
const COMMAND: &str = "::";

/// `text` with escapes for all control characters except newlines and colours, and without commands for GitHub.
pub(super) fn sanitize(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let words = anstream::adapter::strip_str(line).to_string();
        if words.trim_start().starts_with(COMMAND) {
            shown.push('\\');
        }
        put(&mut shown, line);
    }
    shown
}

fn put(shown: &mut String, line: &str) {
    let mut rest = line;
    while let Some(char) = rest.chars().next() {
        let taken = colour(rest).unwrap_or(char.len_utf8());
        let (part, after) = rest.split_at(taken);
        if char.is_control() && !matches!(char, '\n' | '\t') && taken == char.len_utf8() {
            shown.extend(char.escape_default());
        } else {
            shown.push_str(part);
        }
        rest = after;
    }
}

/// The length of the colour with which `text` begins, such as `ESC[1;31m`.
fn colour(text: &str) -> Option<usize> {
    let numbers = text.strip_prefix("\u{1b}[")?;
    let end = numbers.find(|char: char| !char.is_ascii_digit() && char != ';')?;
    numbers[end..].starts_with('m').then_some("\u{1b}[m".len() + end)
}

#[cfg(test)]
mod tests {
    use super::sanitize;

    #[test]
    fn only_lines_and_colours_reach_the_terminal() {
        let check = |text: &str, expected: &str| assert_eq!(sanitize(text), expected);
        check("\u{1b}[1;31mINVALID\u{1b}[0m  k\t1\n", "\u{1b}[1;31mINVALID\u{1b}[0m  k\t1\n");
        check("\u{1b}[2J\u{1b}]0;x\u{7}\r", "\\u{1b}[2J\\u{1b}]0;x\\u{7}\\r");
        check("a ::b\n  ::error::x\n\u{1b}[1m::c", "a ::b\n\\  ::error::x\n\\\u{1b}[1m::c");
    }
}
