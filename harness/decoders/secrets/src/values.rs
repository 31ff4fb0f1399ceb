//! Finds known secrets, also if a program has encoded them, or a log has cut them off.

use std::collections::BTreeSet;
use std::ops::Range;

use aho_corasick::AhoCorasick;
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Every part of a secret with this length is recognised by itself.
pub const FRAGMENT_BYTES: usize = 12;

/// Of a longer value, such as a bundle of certificates, only the beginning is recognised.
const VALUE_BYTES_MAX: usize = 8 << 10;

/// What RFC 3986 escapes in a part of a URL.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Debug)]
pub(crate) struct KnownValues {
    fragments: BTreeSet<Vec<u8>>,
    /// `None` without fragments.
    automaton: Option<AhoCorasick>,
}

impl KnownValues {
    pub(crate) const NONE: Self = Self { fragments: BTreeSet::new(), automaton: None };

    pub(crate) fn extend<'a>(&mut self, values: impl IntoIterator<Item = &'a str>) {
        let before = self.fragments.len();
        for value in values {
            let value = &value[..value.floor_char_boundary(VALUE_BYTES_MAX)];
            for form in forms(value) {
                self.fragments.extend(fragments(&form).filter(|it| !is_common(it)).map(<[u8]>::to_vec));
            }
            // The digits of text in hex are no round number.
            self.fragments.extend(fragments(&hex::encode(value)).map(<[u8]>::to_vec));
        }
        if before < self.fragments.len() {
            self.automaton = Some(AhoCorasick::new(&self.fragments).expect("the fragments are short"));
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.automaton.is_none()
    }

    /// At most [`FRAGMENT_BYTES`] fragments end at one byte, so this takes linear time.
    pub(crate) fn find(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut places: Vec<Range<usize>> = Vec::new();
        for found in self.automaton.iter().flat_map(|automaton| automaton.find_overlapping_iter(text)) {
            match places.last_mut() {
                Some(last) if last.start <= found.start() && found.start() <= last.end => {
                    last.end = found.end()
                }
                Some(_) | None => places.push(found.range()),
            }
        }
        places
    }
}

/// `value` as it stands between the quotes of a string in JSON or TOML.
pub fn json_escaped(value: &str) -> String {
    let quoted = serde_json::Value::from(value).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

fn fragments(form: &str) -> impl Iterator<Item = &[u8]> {
    form.as_bytes().windows(form.len().clamp(1, FRAGMENT_BYTES))
}

fn forms(value: &str) -> Vec<String> {
    let mut forms = vec![
        value.to_owned(),
        json_escaped(value),
        json_escaped(&json_escaped(value)),
        utf8_percent_encode(value, RESERVED).to_string(),
    ];
    // Within longer Base64, such as that of `user:password`, a value may begin at any byte of a group of three.
    for skipped in 0..3 {
        let rest = value.as_bytes().get(skipped..).unwrap_or_default();
        let groups = &rest[..rest.len() - rest.len() % 3];
        forms.extend((6 <= groups.len()).then(|| STANDARD_NO_PAD.encode(groups)));
    }
    forms
}

/// Numbers, indentation and rules of dashes also occur outside of secrets.
fn is_common(fragment: &[u8]) -> bool {
    fragment.iter().all(u8::is_ascii_digit) || fragment.iter().all(|byte| *byte == fragment[0])
}
