//! Errors in TOML files, explained for the person who wrote the file.

use std::fs;
use std::io;
use std::path::Path;

/// The first error in a TOML file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TomlError {
    /// The line, counted from 1.
    pub line: Option<usize>,
    pub message: String,
}

/// Kinds of values, as the parser and as people call them.
const KINDS: [(&str, &str); 9] = [
    ("usize", "a whole number"),
    ("u32", "a whole number"),
    ("u64", "a whole number"),
    ("i64", "a whole number"),
    ("f64", "a number"),
    ("a string", "a string in quotes"),
    ("a boolean", "true or false"),
    ("a sequence", "a list, such as [\"a\", \"b\"]"),
    ("a map", "a table"),
];

/// Reads the text of the file at `path`.
pub fn read(path: &Path) -> io::Result<String> {
    let text = fs::read(path)?;
    String::from_utf8(text).map_err(|_| {
        io::Error::new(io::ErrorKind::InvalidData, "its encoding is not UTF-8: save it again as UTF-8")
    })
}

impl TomlError {
    /// The error because of which the parser refused `text`.
    pub fn of(text: &str, error: &toml::de::Error) -> Self {
        let before = error.span().and_then(|span| text.get(..span.start));
        let line = before.map(|before| before.matches('\n').count());
        let pasted = line.and_then(|line| pasted(text.lines().nth(line)?));
        let message = pasted.unwrap_or_else(|| in_words(error.message()));
        Self { line: line.map(|line| line + 1), message }
    }
}

/// What an editor, a chat or a web page has changed in `line`.
fn pasted(line: &str) -> Option<String> {
    if line.trim_start().starts_with("```") {
        return Some("``` belongs to Markdown and not to the file: delete this line".to_owned());
    }
    if line.trim_end().contains('\r') {
        return Some(
            "lines end with a carriage return only: save the file with Unix line endings".to_owned(),
        );
    }
    let (at, char) =
        line.char_indices().find(|(at, char)| is_foreign(*char) && is_outside_text(&line[..*at]))?;
    let (what, instead) = match char {
        '\u{2018}'..='\u{201f}' => (format!("the quotation mark {char}"), "\""),
        _ => (format!("a special space (U+{:04X})", u32::from(char)), "an ordinary space"),
    };
    let location = match line[..at].trim() {
        "" => "at the beginning of the line".to_owned(),
        before => format!("after `{before}`"),
    };
    Some(format!("there is {what} {location}: write {instead} instead"))
}

/// Whether `char` looks like TOML punctuation but is not.
fn is_foreign(char: char) -> bool {
    matches!(char, '\u{2018}'..='\u{201f}' | '\u{200b}' | '\u{feff}')
        || (char.is_whitespace() && !char.is_ascii())
}

/// Whether a quoted string that began in `before` has ended there.
fn is_outside_text(before: &str) -> bool {
    before.matches(['"', '\'']).count().is_multiple_of(2)
}

/// The parser's message, in one line and without the names of types.
fn in_words(message: &str) -> String {
    let message = message.trim_end().replace('\n', ", ");
    let wrong = message.strip_prefix("invalid type: ").or_else(|| message.strip_prefix("invalid value: "));
    let parts = wrong.and_then(|wrong| wrong.rsplit_once(", expected "));
    let known = parts.and_then(|(value, expected)| {
        let (_, kind) = KINDS.iter().find(|(name, _)| *name == expected)?;
        Some(format!("{value} is not {kind}"))
    });
    known.unwrap_or(message)
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::TomlError;

    #[derive(Debug, Deserialize)]
    struct File {
        #[expect(dead_code, reason = "only whether it can be read matters")]
        nodes: usize,
    }

    #[test]
    fn a_mistake_has_its_line_and_says_what_to_write() {
        let check = |text: &str, line: usize, message: &str| {
            let error = toml::from_str::<File>(text).expect_err("it has a mistake");
            assert_eq!(
                TomlError::of(text, &error),
                TomlError { line: Some(line), message: message.to_owned() }
            );
        };
        check("```toml\nnodes = 3\n```", 1, "``` belongs to Markdown and not to the file: delete this line");
        check(
            "# x\nnodes\u{a0}= 3",
            2,
            "there is a special space (U+00A0) after `nodes`: write an ordinary space instead",
        );
        check(
            "nodes = \u{201c}3\u{201d}",
            1,
            "there is the quotation mark \u{201c} after `nodes =`: write \" instead",
        );
        check("nodes = '3'", 1, "string \"3\" is not a whole number");
        check("nodes = -1", 1, "integer `-1` is not a whole number");
    }
}
