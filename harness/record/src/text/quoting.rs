//! Escapes untrusted text for another format. There is one function for each format:
//!
//! * [`plain`] for terminals,
//! * [`shell`] for commands that people paste,
//! * [`markdown`] and [`code`] for Markdown,
//! * [`xml`] for XML, whose writer quotes markup but not characters that XML does not have,
//! * [`html`] for pages,
//! * [`annotation`] for the commands of GitHub's workflows.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use histories::plain;

/// Characters with a meaning in Markdown, except `_`, which has none inside a word.
const MARKUP: &str = "\\`*<>[]|~&";

/// A path in one line.
pub fn path(path: &Path) -> String {
    plain(&path.to_string_lossy())
}

/// One word of a command, in one line. Pasted into a shell it is exactly `word`.
///
/// # Panics
/// Never: neither a path nor the argument of a program has a NUL.
pub fn shell(word: impl AsRef<OsStr>) -> String {
    let word = word.as_ref();
    match word.to_str().filter(|text| plain(text) == *text) {
        Some(text) => shlex::try_quote(text).expect("it has no NUL").into_owned(),
        None => format!("$'{}'", word.as_bytes().iter().map(shell_byte).collect::<String>()),
    }
}

/// A byte between `$'` and `'`.
fn shell_byte(byte: &u8) -> String {
    match byte {
        b'\'' | b'\\' => format!("\\{}", char::from(*byte)),
        b' '..=b'~' => char::from(*byte).to_string(),
        // With three digits, so that a digit after it does not belong to it.
        _ => format!("\\{byte:03o}"),
    }
}

/// Text in a paragraph, a heading or a cell of a table.
pub fn markdown(text: &str) -> String {
    let text = plain(text);
    let mut marked = String::with_capacity(text.len());
    let mut before = ' ';
    let mut chars = text.chars().peekable();
    while let Some(char) = chars.next() {
        let is_inside = before.is_alphanumeric() && chars.peek().is_some_and(|next| next.is_alphanumeric());
        if MARKUP.contains(char) || (char == '_' && !is_inside) {
            marked.push('\\');
        }
        marked.push(char);
        before = char;
    }
    marked
}

/// Code in a line of Markdown.
pub fn code(text: &str) -> String {
    let text = plain(text);
    let longest = text.split(|char| char != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest + 1);
    // A space keeps the fence apart from a backquote, and is not shown.
    let space = if text.starts_with('`') || text.ends_with('`') { " " } else { "" };
    format!("{fence}{space}{text}{space}{fence}")
}

/// A block of code in Markdown, and the empty line after it. Nothing if there are no `lines`.
pub fn code_block(lines: &[String]) -> String {
    let text: String = lines.iter().map(|line| plain(line) + "\n").collect();
    let longest = text.split(|char| char != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    if lines.is_empty() { text } else { format!("{fence}text\n{text}{fence}\n\n") }
}

/// Text without the characters that XML does not have. Each is shown as its number.
pub fn xml(text: &str) -> String {
    let is_xml =
        |char| matches!(char, '\t' | '\n' | ' '..='\u{d7ff}' | '\u{e000}'..='\u{fffd}' | '\u{10000}'..);
    text.chars()
        .map(|char| if is_xml(char) { char.to_string() } else { char.escape_unicode().to_string() })
        .collect()
}

/// Escapes text for HTML.
pub fn html(text: &str) -> String {
    let text = text.replace(char::is_control, "\u{fffd}");
    html_escape::encode_double_quoted_attribute(&text).into_owned()
}

/// A line that GitHub shows as an error of the job.
pub fn annotation(title: &str, text: &str) -> String {
    let escaped = |text: &str| {
        let lines: Vec<String> =
            text.replace('%', "%25").replace('\r', "%0D").split('\n').map(plain).collect();
        lines.join("%0A")
    };
    format!("::error title={}::{}\n", escaped(title).replace(':', "%3A").replace(',', "%2C"), escaped(text))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_reads_every_word_back_and_it_stays_in_its_line() {
        let invalid = OsStr::from_bytes(b"my runs/\xff7");
        let words = ["kv", "", "a b", "it's $HOME `x` \"y\" \\", "two\nlines", "\u{1b}[2J'\\7", "\u{e9} *?"];
        for word in words.map(OsStr::new).into_iter().chain([invalid]) {
            let quoted = shell(word);
            assert_eq!(plain(&quoted), quoted);
            let echo = Command::new("bash").arg("-c").arg(format!("printf %s {quoted}")).output();
            assert_eq!(OsStr::from_bytes(&echo.expect("there is a shell").stdout), word, "{quoted}");
        }
    }

    #[test]
    fn markdown_shows_text_as_it_is() {
        let check = |text: &str, expected: &str| assert_eq!(markdown(text), expected);
        check("<leader> of n1", "\\<leader\\> of n1");
        check("my_kv-1 _x_ a|b\n# c", "my_kv-1 \\_x\\_ a\\|b\\\\n# c");
        assert_eq!(code("tribunal run"), "`tribunal run`");
        assert_eq!(code("echo `date`"), "`` echo `date` ``");
    }

    #[test]
    fn xml_gets_no_character_that_it_does_not_have() {
        assert_eq!(xml("a<b>\n\u{fffe}\u{1}\u{10ffff}"), "a<b>\n\\u{fffe}\\u{1}\u{10ffff}");
    }
}
