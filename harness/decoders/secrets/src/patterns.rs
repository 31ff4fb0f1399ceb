//! Finds secrets by the text around them, or by the prefix that their issuer gives them.
//!
//! One pass finds keywords. A keyword costs at most [`LOOKAHEAD_BYTES`] unless a secret follows, and the pass continues after a secret.

use std::ops::Range;
use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, Input, MatchKind};

use crate::names::{Sensitivity, is_distinctive, looks_random};

/// Each name that is not [`Sensitivity::Ordinary`] has one of these.
const PARTS_OF_NAMES: [&str; 8] = ["pass", "pw", "secret", "credential", "auth", "cookie", "key", "token"];

/// The tokens of GitHub, GitLab, AWS, Stripe and Slack, and JSON Web Tokens.
const TOKEN_PREFIXES: [&str; 10] =
    ["ghp_", "gho_", "ghs_", "ghu_", "github_pat_", "glpat-", "AKIA", "sk_live_", "xoxb-", JWT_PREFIX];
const JWT_PREFIX: &str = "eyJhbGciOi";
const TOKEN_BYTES_MIN: usize = 20;

const URL: &str = "://";
const PRIVATE_KEY: &str = "PRIVATE KEY-----";

/// In the header `Authorization`, the secret follows one of these.
const SCHEMES: [&str; 3] = ["bearer ", "basic ", "token "];

/// Values that say that there is no secret.
const NO_VALUES: [&str; 8] = ["null", "nil", "none", "true", "false", "yes", "no", "undefined"];

const NAME_BYTES_MAX: usize = 64;
const SPACES_MAX: usize = 4;
const LOOKAHEAD_BYTES: usize = 256;

static KEYWORDS: LazyLock<AhoCorasick> = LazyLock::new(|| {
    let keywords = PARTS_OF_NAMES.iter().chain(&TOKEN_PREFIXES).chain(&[URL, PRIVATE_KEY]);
    let mut builder = AhoCorasick::builder();
    builder.ascii_case_insensitive(true).match_kind(MatchKind::LeftmostLongest);
    builder.build(keywords).expect("there are few keywords")
});

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Syntax {
    Text,
    /// A quote without a backslash ends the string, and no secret has an escape.
    Json,
}

/// What stands between a name and its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Assignment {
    /// `password=x`, `password: "x"`, `PASSWORD 'x'`, `--password x`.
    Certain,
    /// `password: x`, which may also be the reason of an error.
    Colon,
    /// `password x`, which is mostly prose.
    Space,
}

struct Scanner<'a> {
    text: &'a [u8],
    syntax: Syntax,
}

/// The secrets within a command, a URL or a configuration file that can be recognised elsewhere by their values.
pub fn secrets_in(text: &str) -> impl Iterator<Item = &str> {
    let values = find(text.as_bytes(), Syntax::Text).into_iter().filter_map(|place| text.get(place));
    values.filter(|value| is_distinctive(value) && !value.contains(['$', '{', '\\']))
}

pub(crate) fn find(text: &[u8], syntax: Syntax) -> Vec<Range<usize>> {
    let scanner = Scanner { text, syntax };
    let mut places = Vec::new();
    let mut from = 0;
    while let Some(found) = KEYWORDS.find(Input::new(text).range(from..)) {
        let keyword = &text[found.range()];
        let place = if keyword == URL.as_bytes() {
            scanner.password_of_url(found.end())
        } else if keyword == PRIVATE_KEY.as_bytes() {
            scanner.private_key(found.range())
        } else if TOKEN_PREFIXES.iter().any(|prefix| keyword == prefix.as_bytes()) {
            scanner.token(found.start())
        } else {
            scanner.value_after_name(found.range())
        };
        from = place.as_ref().map_or(found.end(), |place| place.end);
        places.extend(place);
    }
    places
}

impl Scanner<'_> {
    /// In `user:password@host`, which begins at `start`.
    fn password_of_url(&self, start: usize) -> Option<Range<usize>> {
        let url = &self.text[start..self.end_of(start, LOOKAHEAD_BYTES, |byte| !ends_word(byte))];
        let colon = url.iter().position(|byte| matches!(byte, b':' | b'/')).filter(|at| url[*at] == b':')?;
        let first_at = colon + url[colon..].iter().position(|byte| *byte == b'@')?;
        let host_bytes =
            url[first_at..].iter().take_while(|byte| !matches!(byte, b'/' | b',' | b'?')).count();
        let end = url[..first_at + host_bytes].iter().rposition(|byte| *byte == b'@')?;
        let password = &url[colon + 1..end];
        let after_digits = password.iter().find(|byte| !byte.is_ascii_digit());
        let is_port = matches!(after_digits, Some(b'/' | b',' | b'?' | b';'));
        (!is_port && !is_placeholder(password)).then_some(start + colon + 1..start + end)
    }

    /// The lines after `-----BEGIN .. PRIVATE KEY-----`.
    fn private_key(&self, keyword: Range<usize>) -> Option<Range<usize>> {
        let before = &self.text[keyword.start.saturating_sub(20)..keyword.start];
        if !before.windows(5).any(|word| word == b"BEGIN") {
            return None;
        }
        let is_of_key = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=\r\n\\".contains(&byte);
        let end = self.end_of(keyword.end, usize::MAX, is_of_key);
        let backslashes = self.text[keyword.end..end].iter().rev().take_while(|byte| **byte == b'\\').count();
        Some(keyword.end..end - backslashes).filter(|key| TOKEN_BYTES_MIN <= key.len())
    }

    fn token(&self, start: usize) -> Option<Range<usize>> {
        let end = self.end_of(start, usize::MAX, is_of_name);
        (TOKEN_BYTES_MIN <= end - start).then_some(start..end)
    }

    fn value_after_name(&self, keyword: Range<usize>) -> Option<Range<usize>> {
        let before = self.text[..keyword.start].iter().rev().take(NAME_BYTES_MAX);
        let name_start = keyword.start - before.take_while(|byte| is_of_name(**byte)).count();
        let name_end = self.end_of(keyword.end, NAME_BYTES_MAX, is_of_name);
        let (assignment, value_start) = self.assignment(name_end)?;
        let name = str::from_utf8(&self.text[name_start..name_end]).ok()?;
        let sensitivity = Sensitivity::of(name);
        if sensitivity == Sensitivity::Ordinary {
            return None;
        }
        let quote = self.quote_at(value_start);
        let start = self.after_scheme(value_start + quote.len());
        let is_of_value = |byte: u8| match quote.last() {
            Some(quote) => byte != *quote && byte != b'\n' && !self.ends_string(byte),
            None => !ends_word(byte) && !b"&;,)]}".contains(&byte),
        };
        let begin = &self.text[start..self.end_of(start, LOOKAHEAD_BYTES, is_of_value)];
        let is_option = name.starts_with('-') || ["requirepass", "masterauth"].contains(&name);
        let is_certain = is_option || !quote.is_empty() || value_start < start;
        let assignment = if is_certain { Assignment::Certain } else { assignment };
        is_secret(sensitivity, assignment, begin).then(|| start..self.end_of(start, usize::MAX, is_of_value))
    }

    /// What follows the name that ends at `name_end`, and where the value begins.
    fn assignment(&self, name_end: usize) -> Option<(Assignment, usize)> {
        let after_name = name_end + self.quote_at(name_end).len();
        let sign = self.end_of(after_name, SPACES_MAX, |byte| byte == b' ');
        let (assignment, after_sign) = match self.text[sign..] {
            [b'=', b'=', ..] | [b':', b':', ..] => return None,
            [b'=', b'>', ..] => (Assignment::Certain, sign + 2),
            [b'=', ..] => (Assignment::Certain, sign + 1),
            [b':', ..] => (Assignment::Colon, sign + 1),
            _ if name_end == after_name && after_name < sign => (Assignment::Space, sign),
            _ => return None,
        };
        Some((assignment, self.end_of(after_sign, SPACES_MAX, |byte| byte == b' ')))
    }

    /// Empty if no quote within the text is at `position`.
    fn quote_at(&self, position: usize) -> &[u8] {
        let length = match self.text[position..] {
            [b'\\', b'"', ..] => 2,
            [b'\'', ..] => 1,
            [b'"', ..] if self.syntax == Syntax::Text => 1,
            _ => 0,
        };
        &self.text[position..position + length]
    }

    fn after_scheme(&self, start: usize) -> usize {
        let rest = &self.text[start..];
        let is_next = |scheme: &&str| {
            rest.get(..scheme.len()).is_some_and(|it| it.eq_ignore_ascii_case(scheme.as_bytes()))
        };
        start + SCHEMES.into_iter().find(is_next).map_or(0, str::len)
    }

    /// A log line may be JSON too, so a backslash ends a value in any text.
    fn ends_string(&self, byte: u8) -> bool {
        byte == b'\\' || (byte == b'"' && self.syntax == Syntax::Json)
    }

    /// The end of the bytes from `start` that `belong` together, but of at most `bytes_max`.
    fn end_of(&self, start: usize, bytes_max: usize, belong: impl Fn(u8) -> bool) -> usize {
        start + self.text[start..].iter().take(bytes_max).take_while(|byte| belong(**byte)).count()
    }
}

/// `begin` has the first [`LOOKAHEAD_BYTES`] of the value.
fn is_secret(sensitivity: Sensitivity, assignment: Assignment, begin: &[u8]) -> bool {
    if is_placeholder(begin) {
        return false;
    }
    let value = String::from_utf8_lossy(begin);
    match (sensitivity, assignment) {
        (Sensitivity::Secret, Assignment::Certain) => true,
        (Sensitivity::Secret, Assignment::Colon) => {
            let is_word = value.trim_end_matches(['.', ':']).chars().all(char::is_alphabetic);
            (!is_word && is_distinctive(&value)) || looks_random(&value)
        }
        (Sensitivity::Secret, Assignment::Space) | (Sensitivity::Doubtful, _) => looks_random(&value),
        (Sensitivity::Ordinary, _) => false,
    }
}

/// Whether `value` only stands for a secret, as in `$1`, `****` or `<hidden>`, or is the next option or structure.
fn is_placeholder(value: &[u8]) -> bool {
    match value {
        [] | [b'?'] | [b'%', _] | [b'<' | b'{' | b'[' | b'(', ..] | [b'-', b'-', ..] => true,
        [b'$', rest @ ..] => rest.iter().all(|byte| !byte.is_ascii_lowercase()),
        _ => {
            value.iter().all(|byte| *byte == b'*')
                || NO_VALUES.iter().any(|word| value.eq_ignore_ascii_case(word.as_bytes()))
        }
    }
}

fn is_of_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.')
}

fn ends_word(byte: u8) -> bool {
    byte <= b' ' || matches!(byte, b'"' | b'\'' | b'\\' | b'`')
}
