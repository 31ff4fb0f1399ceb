//! The path, body or header of a request, with placeholders for the parts of an operation.

use std::sync::LazyLock;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use regex_lite::Regex;
use serde::Deserialize;
use serde_json::Value;

use crate::template::misspelt;

/// All but the unreserved characters of RFC 3986.
const ESCAPED_IN_URL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The placeholders whose values are JSON. They may be followed by fields, as in `{value.fence}`.
const OF_VALUES: [&str; 3] = ["value", "old", "new"];

/// The placeholders whose values are words.
const OF_WORDS: [&str; 8] = ["key", "object", "f", "id", "process", "name", "ip", "isolation"];

/// A word in braces, with its fields and its encoding.
static BRACED: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{(\w+)((?:\.[\w-]+)*)(?:\|(\w*))?\}").expect("it is a regular expression")
});

/// A text with placeholders.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Text(Vec<Part>);

#[derive(Debug, Clone)]
enum Part {
    Literal(String),
    Placeholder { name: String, pointer: String, encoding: Option<Encoding> },
}

/// How a value is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Encoding {
    Json,
    /// A string without its quotes, and anything else as JSON.
    Text,
    /// The text, percent-encoded.
    Url,
    /// The text in Base64.
    Base64,
}

impl Text {
    /// Replaces each placeholder by the field of `values` that has its name. `default` applies where the text names no encoding.
    pub(crate) fn fill(&self, values: &Value, default: Encoding) -> String {
        let fill = |part: &Part| match part {
            Part::Literal(text) => text.clone(),
            Part::Placeholder { name, pointer, encoding } => {
                let is_word = OF_WORDS.contains(&name.as_str());
                let default = if is_word && default == Encoding::Json { Encoding::Text } else { default };
                encoding.unwrap_or(default).of(values[name].pointer(pointer).unwrap_or(&Value::Null))
            }
        };
        self.0.iter().map(fill).collect()
    }

    /// The text around the placeholders.
    pub(super) fn literals(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|part| match part {
            Part::Literal(text) => Some(text.as_str()),
            Part::Placeholder { .. } => None,
        })
    }
}

impl Encoding {
    pub(crate) fn of(self, value: &Value) -> String {
        let text = || value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        match self {
            Self::Json => value.to_string(),
            Self::Text => text(),
            Self::Url => utf8_percent_encode(&text(), ESCAPED_IN_URL).to_string(),
            Self::Base64 => BASE64_STANDARD.encode(text()),
        }
    }

    fn called(name: &str) -> Result<Self, String> {
        match name {
            "json" => Ok(Self::Json),
            "text" => Ok(Self::Text),
            "url" => Ok(Self::Url),
            "base64" => Ok(Self::Base64),
            _ => Err(format!("{name:?} is not an encoding: write json, text, url or base64")),
        }
    }
}

impl TryFrom<String> for Text {
    type Error = TextError;

    fn try_from(text: String) -> Result<Self, TextError> {
        let names = [OF_VALUES.as_slice(), &OF_WORDS].concat();
        let mut parts = Vec::new();
        let mut end = 0;
        for braced in BRACED.captures_iter(&text) {
            let whole = braced.get(0).expect("a match has the group 0");
            let name = &braced[1];
            if !names.contains(&name) {
                // Query languages have words in braces of their own.
                if let Some((word, name)) = misspelt(&format!("{{{name}}}"), &names) {
                    return Err(TextError(format!(
                        "{{{word}}} is not a known placeholder, did you mean {{{name}}}?"
                    )));
                }
                continue;
            }
            if !braced[2].is_empty() && !OF_VALUES.contains(&name) {
                return Err(TextError(format!("{{{name}}} has no fields")));
            }
            let encoding = braced.get(3).map(|name| Encoding::called(name.as_str())).transpose();
            let encoding = encoding.map_err(TextError)?;
            parts.push(Part::Literal(text[end..whole.start()].to_owned()));
            parts.push(Part::Placeholder {
                name: name.to_owned(),
                pointer: braced[2].replace('.', "/"),
                encoding,
            });
            end = whole.end();
        }
        parts.push(Part::Literal(text[end..].to_owned()));
        Ok(Self(parts))
    }
}

/// What is wrong with a placeholder.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct TextError(String);

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(text: &str, default: Encoding, expected: &str) {
        let values = json!({"key": "a b", "value": {"client": "p1", "fence": 7}, "old": null, "new": "t1"});
        let filled = Text::try_from(text.to_owned()).map(|text| text.fill(&values, default));
        assert_eq!(filled.unwrap_or_else(|error| error.to_string()), expected);
    }

    #[test]
    fn a_placeholder_is_encoded_for_its_place() {
        check("/{key}?to={new}&f={value.fence}", Encoding::Url, "/a%20b?to=t1&f=7");
        check(r#"{"k":"{key}","o":{old},"n":{new}}"#, Encoding::Json, r#"{"k":"a b","o":null,"n":"t1"}"#);
        check("{key|json} {new|text} {key|url} {key|base64}", Encoding::Json, r#""a b" t1 a%20b YSBi"#);
        check("query {total} {value.other}", Encoding::Json, "query {total} null");
    }

    #[test]
    fn a_wrong_placeholder_is_refused() {
        check("{vaule}", Encoding::Json, "{vaule} is not a known placeholder, did you mean {value}?");
        check("{key.x}", Encoding::Json, "{key} has no fields");
        check("{key|hex}", Encoding::Json, "\"hex\" is not an encoding: write json, text, url or base64");
    }
}
