//! The filter that hides passwords and tokens in all text that leaves a run. Reports are attached to issues and kept by CI, and a test may
//! use real credentials.
//!
//! A secret is recognised in one of two ways:
//!
//! * by its value, once the manifest or the variable that has it was read, and [`register`] was called;
//! * by a pattern, such as `password=..` or the password of a URL.
//!
//! Both take linear time. The known values belong to the process, so that no code that prints can forget to ask for them.

mod names;
mod patterns;
mod values;

use std::borrow::Cow;
use std::ops::Range;
use std::sync::{PoisonError, RwLock};

pub use self::names::{Sensitivity, has_secret_value, is_env_file, is_secret_field, looks_random};
pub use self::patterns::secrets_in;
use self::values::KnownValues;
pub use self::values::{FRAGMENT_BYTES, json_escaped};

/// What stands in the place of a secret.
pub const HIDDEN: &str = "<hidden>";

static KNOWN: RwLock<KnownValues> = RwLock::new(KnownValues::NONE);

/// Where patterns are looked for. Known values are hidden everywhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Nowhere: the text is ours, or a verdict depends on it.
    KnownValues,
    /// Within each string of JSON, which stays valid, and keeps its keys and their other values.
    JsonStrings,
    Text,
}

/// Hides these `values` from now on.
pub fn register<'a>(values: impl IntoIterator<Item = &'a str>) {
    KNOWN.write().unwrap_or_else(PoisonError::into_inner).extend(values);
}

/// Hides the `value` of the variable `name` from now on if it may be a secret, or else the secrets within it.
pub fn register_variable(name: &str, value: &str) {
    if has_secret_value(name, value) || looks_random(value) {
        register([value]);
    } else {
        register(secrets_in(value));
    }
}

pub fn has_known_values() -> bool {
    !KNOWN.read().unwrap_or_else(PoisonError::into_inner).is_empty()
}

/// `text` with [`HIDDEN`] in the place of each secret.
pub fn hide(text: &str, scope: Scope) -> Cow<'_, str> {
    match hide_in_bytes(text.as_bytes(), scope) {
        Cow::Borrowed(_) => Cow::Borrowed(text),
        Cow::Owned(bytes) => Cow::Owned(String::from_utf8_lossy(&bytes).into_owned()),
    }
}

/// The same for a log, which need not be UTF-8. It is borrowed if it has no secret.
pub fn hide_in_bytes(text: &[u8], scope: Scope) -> Cow<'_, [u8]> {
    let places = find(text, scope);
    if places.is_empty() {
        return Cow::Borrowed(text);
    }
    let mut hidden = Vec::with_capacity(text.len());
    let mut copied = 0;
    for place in merged(places.into_iter().map(|place| whole_characters(text, place)).collect()) {
        hidden.extend_from_slice(&text[copied..place.start]);
        hidden.extend_from_slice(HIDDEN.as_bytes());
        copied = place.end;
    }
    hidden.extend_from_slice(&text[copied..]);
    Cow::Owned(hidden)
}

/// The places of the secrets in `text`, in order and without overlaps.
pub fn find(text: &[u8], scope: Scope) -> Vec<Range<usize>> {
    let mut places = KNOWN.read().unwrap_or_else(PoisonError::into_inner).find(text);
    match scope {
        Scope::KnownValues => {}
        Scope::JsonStrings => places.extend(patterns::find(text, patterns::Syntax::Json)),
        Scope::Text => places.extend(patterns::find(text, patterns::Syntax::Text)),
    }
    merged(places)
}

fn merged(mut places: Vec<Range<usize>>) -> Vec<Range<usize>> {
    places.sort_by_key(|place| place.start);
    let mut merged: Vec<Range<usize>> = Vec::new();
    for place in places {
        match merged.last_mut() {
            Some(last) if place.start <= last.end => last.end = last.end.max(place.end),
            Some(_) | None => merged.push(place),
        }
    }
    merged
}

/// Widens `place` so that it splits neither a character of UTF-8 nor an escape such as `\"`.
fn whole_characters(text: &[u8], place: Range<usize>) -> Range<usize> {
    let Range { mut start, mut end } = place;
    while 0 < start && (is_continuation(text[start]) || text[start - 1] == b'\\') {
        start -= 1;
    }
    let backslashes = text[start..end].iter().rev().take_while(|byte| **byte == b'\\').count();
    if backslashes % 2 == 1 && end < text.len() {
        end += 1;
    }
    while end < text.len() && is_continuation(text[end]) {
        end += 1;
    }
    start..end
}

const fn is_continuation(byte: u8) -> bool {
    byte & 0xC0 == 0x80
}

#[cfg(test)]
mod tests;
