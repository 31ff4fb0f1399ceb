//! Finds the value of one write in messages and files, whose format is unknown.
//!
//! Values are short, such as `t14` or `127`, so the same bytes often occur by chance. A match therefore needs the key as well, and a
//! number counts only where it can be the value of that key: `index=127` does not. A missed occurrence is better than a wrong one.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use memchr::memmem;

/// A number with a name is a value only if the name is one of these, or contains `val`.
const VALUE_NAMES: [&str; 8] = ["v", "to", "new", "data", "body", "arg", "args", "element"];

/// A number without a name is at most so many bytes after its key.
const DISTANCE_BYTES_MAX: usize = 48;

/// The Base64 of three bytes.
const ENCODED_CHARS_MIN: usize = 3;

/// The value of a write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Needle {
    pub value: String,
    /// `None` if it is not needed for a match.
    pub key: Option<String>,
    /// The value that a compare-and-set expects. It may stand between the key and the value.
    pub expected: Option<String>,
    /// The new values of the compare-and-sets that expect this one. Their messages name it, but do not carry its write.
    pub successors: Vec<String>,
}

impl Needle {
    pub fn of_word(word: &str) -> Self {
        Self { value: word.to_owned(), ..Self::default() }
    }

    pub fn is_in(&self, bytes: &[u8]) -> bool {
        self.find(bytes).is_some()
    }

    /// Where its value is in `bytes`. If that is encoded in Base64 or hexadecimal, all of the `bytes`.
    pub fn find(&self, bytes: &[u8]) -> Option<Range<usize>> {
        self.find_plain(bytes).or_else(|| self.find_plain(&decoded(bytes)?).map(|_| 0..bytes.len()))
    }

    fn find_plain(&self, bytes: &[u8]) -> Option<Range<usize>> {
        let mut values = occurrences(bytes, &self.value);
        let Some(key) = &self.key else { return values.next() };
        let keys = Vec::from_iter(occurrences(bytes, key));
        if keys.is_empty() {
            return None;
        }
        if !self.value.bytes().all(|byte| byte.is_ascii_digit()) {
            return values.next();
        }
        values.find(|value| {
            self.is_value_of_key(bytes, value.start, &keys)
                && !self.is_expected_by_another(&bytes[value.end..])
        })
    }

    fn is_expected_by_another(&self, after: &[u8]) -> bool {
        let next = numbers(&after[..after.len().min(DISTANCE_BYTES_MAX)]).next();
        self.successors.iter().any(|successor| next == Some(successor.as_bytes()))
    }

    fn is_value_of_key(&self, bytes: &[u8], start: usize, keys: &[Range<usize>]) -> bool {
        let before = keys.partition_point(|key| key.end <= start);
        let key_end = before.checked_sub(1).map(|index| keys[index].end);
        if let Some(name) = name_before(bytes, start).filter(|name| Some(name) != self.key.as_ref()) {
            return name.contains("val") || VALUE_NAMES.contains(&name.as_str());
        }
        let Some(key_end) = key_end.filter(|end| start - end <= DISTANCE_BYTES_MAX) else { return false };
        numbers(&bytes[key_end..start])
            .all(|number| self.expected.as_ref().is_some_and(|it| it.as_bytes() == number))
    }
}

/// Where `word` stands alone, or right after its length as in most binary formats.
fn occurrences<'a>(bytes: &'a [u8], word: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    memmem::find_iter(bytes, word).map(|start| start..start + word.len()).filter(|found| {
        let before = found.start.checked_sub(1).map(|index| bytes[index]);
        let after = &bytes[found.end..];
        let follows_length =
            before.is_some_and(|byte| usize::from(byte) == word.len() && !byte.is_ascii_whitespace());
        let is_fraction = before == Some(b'.') || matches!(after, [b'.', b'0'..=b'9', ..]);
        let begins = before.is_none_or(|byte| !byte.is_ascii_alphanumeric() && byte != b'$');
        let ends = after.first().is_none_or(|byte| !byte.is_ascii_alphanumeric());
        follows_length || begins && ends && !is_fraction
    })
}

/// The name of the field whose value begins at `start`, in lower case: `term` in `term=3` and `"term": 3`.
fn name_before(bytes: &[u8], start: usize) -> Option<String> {
    let window = &bytes[start.saturating_sub(DISTANCE_BYTES_MAX)..start];
    let name_end = window.iter().rposition(|byte| !b" \"'\\=:".contains(byte))? + 1;
    if !window[name_end..].iter().any(|byte| b"=:".contains(byte)) {
        return None;
    }
    let name = window[..name_end].rsplit(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_').next()?;
    name.first().is_some_and(u8::is_ascii_alphabetic).then(|| String::from_utf8_lossy(name).to_lowercase())
}

/// The numbers in `bytes`, except those of fields of Protocol Buffers, and the lengths of RESP.
fn numbers(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let words = bytes.split(|byte| !byte.is_ascii_alphanumeric() && !b"$=".contains(byte));
    let values = words.filter_map(|word| word.rsplit(|byte| *byte == b'=').next());
    values.filter(|word| !word.is_empty() && word.iter().all(u8::is_ascii_digit))
}

/// `bytes` with their words in Base64 or hexadecimal decoded. `None` if they have none.
fn decoded(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut result = Vec::new();
    let mut has_changed = false;
    for part in bytes.split_inclusive(|byte| !is_base64(*byte)) {
        let (word, separator) = part.split_at(part.iter().take_while(|byte| is_base64(**byte)).count());
        match decoded_word(word) {
            Some(plain) => {
                has_changed = true;
                result.extend(plain);
            }
            None => result.extend(word),
        }
        result.extend(separator);
    }
    has_changed.then_some(result)
}

fn decoded_word(word: &[u8]) -> Option<Vec<u8>> {
    if word.len() < ENCODED_CHARS_MIN {
        return None;
    }
    // A number is no hexadecimal text, and random bytes are no text at all.
    let from_hex = if word.iter().all(u8::is_ascii_digit) && word.len() < 16 { None } else { from_hex(word) };
    let is_mostly_text =
        |plain: &Vec<u8>| 3 * plain.len() <= 4 * plain.iter().filter(|byte| byte.is_ascii()).count();
    let is_short_garbage =
        |plain: &Vec<u8>| plain.len() < 8 && !plain.iter().all(|byte| matches!(byte, b' '..=b'~'));
    let candidates = [from_hex, STANDARD_NO_PAD.decode(word).ok()];
    candidates.into_iter().flatten().find(|plain| is_mostly_text(plain) && !is_short_garbage(plain))
}

fn from_hex(word: &[u8]) -> Option<Vec<u8>> {
    let (pairs, []) = word.as_chunks::<2>() else { return None };
    pairs.iter().map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok()).collect()
}

const fn is_base64(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(value: &str, found: &[&[u8]], missed: &[&[u8]]) {
        let needle = Needle {
            value: value.to_owned(),
            key: Some("k1".to_owned()),
            expected: Some("110".to_owned()),
            successors: vec!["130".to_owned()],
        };
        for bytes in found {
            assert!(needle.is_in(bytes), "{value} is in {}", bytes.escape_ascii());
        }
        for bytes in missed {
            assert!(!needle.is_in(bytes), "{value} is not in {}", bytes.escape_ascii());
        }
    }

    #[test]
    fn a_token_is_found_beside_its_key_in_any_encoding() {
        let found: [&[u8]; 6] = [
            b"APPEND k1 t14",
            br#"{"key":"k1","values":["t13","t14"]}"#,
            b"\x0a\x02k1\x12\x03t142\x01",
            br#"{"key":"azE=","value":"dDE0"}"#,
            br#"{"command":"eyJrIjoiazEiLCJ2IjoidDE0In0="}"#,
            b"cmd=6b3120743134",
        ];
        check("t14", &found, &[b"APPEND k1 t141", b"APPEND k12 t14", b"k1 at14", b"t14", b"k1\x12\x04t142"]);
    }

    #[test]
    fn a_number_is_found_only_as_the_value_of_its_key() {
        let found: [&[u8]; 7] = [
            b"SET k1 127",
            b"CAS k1 110 127",
            b"*3\r\n$3\r\nSET\r\n$2\r\nk1\r\n$3\r\n127\r\n",
            b"Value=127 Client=4 Key=k1",
            br#"{"k1": 127}"#,
            b"1=k1 2=127",
            b"\x02k1\x03127",
        ];
        let missed: [&[u8]; 7] = [
            b"CAS k1 127 130",
            b"index=127 key=k1 value=126",
            b"key=k1 value=126 index=127",
            b"127 SET k1 126",
            b"SET k1 126 127",
            b"GET k1 127.0.0.1",
            b"k1\r\n$127\r\n",
        ];
        check("127", &found, &missed);
    }
}
