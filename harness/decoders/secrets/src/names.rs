//! Tells from the name of a field or a variable, and from the look of its value, whether that is a secret.

use std::path::Path;

/// A name that ends with one of these has a secret. Names are compared in lower case, without `_`, `-` and `.`.
const SECRET_ENDINGS: [&str; 26] = [
    "password",
    "passwd",
    "passphrase",
    "requirepass",
    "masterauth",
    "secret",
    "credential",
    "credentials",
    "authorization",
    "cookie",
    "apikey",
    "accesskey",
    "secretkey",
    "secretkeybase",
    "privatekey",
    "licensekey",
    "encryptionkey",
    "signingkey",
    "masterkey",
    "accesstoken",
    "apitoken",
    "authtoken",
    "bearertoken",
    "refreshtoken",
    "securitytoken",
    "sessiontoken",
];

/// The same for the last word of a name, so that `bypass` is none.
const SECRET_WORDS: [&str; 2] = ["pass", "pw"];

/// A name that ends with one of these may also have ordinary data, such as a fencing token or the working directory.
const DOUBTFUL_ENDINGS: [&str; 3] = ["token", "auth", "pwd"];

/// Hiding a shorter value everywhere would also hide ordinary text.
const VALUE_BYTES_MIN: usize = 6;

/// A value of fewer letters may be an ordinary word, such as `postgres`.
const WORD_LETTERS_MAX: usize = 11;

/// So many letters in a row are no word of a log, and neither are 8 letters and digits that alternate.
const RANDOM_LETTERS_MIN: usize = 20;
const RANDOM_MIXED_MIN: usize = 8;

/// What a name says about its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sensitivity {
    Ordinary,
    /// The value is a secret if it [looks random](looks_random).
    Doubtful,
    Secret,
}

impl Sensitivity {
    pub fn of(name: &str) -> Self {
        let name = name.to_ascii_lowercase();
        let last_word = name.rsplit(is_separator).next().unwrap_or_default();
        let joined = name.replace(is_separator, "");
        if SECRET_WORDS.contains(&last_word) || SECRET_ENDINGS.iter().any(|ending| joined.ends_with(ending)) {
            Self::Secret
        } else if DOUBTFUL_ENDINGS.iter().any(|ending| joined.ends_with(ending)) {
            Self::Doubtful
        } else {
            Self::Ordinary
        }
    }
}

/// Whether the field `name` of a message has a secret in its `value`.
pub fn is_secret_field(name: &str, value: &str) -> bool {
    match Sensitivity::of(name) {
        Sensitivity::Secret => !value.is_empty(),
        Sensitivity::Doubtful => looks_random(value),
        Sensitivity::Ordinary => false,
    }
}

/// Whether the setting or the variable `name` has a secret that can be recognised by its `value` alone.
pub fn has_secret_value(name: &str, value: &str) -> bool {
    let is_key = name.to_ascii_lowercase().rsplit(is_separator).next() == Some("key");
    is_distinctive(value) && (is_secret_field(name, value) || (is_key && looks_random(value)))
}

/// Whether `path` is called like a file of variables: `.env`, `.env.local` or `db.env`.
pub fn is_env_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with(".env.") || name.ends_with(".env")
}

/// Whether `value` seems to be generated, and is no number, word, path or URL.
pub fn looks_random(value: &str) -> bool {
    let is_location = value.starts_with(['/', '.']) || value.contains("://");
    !is_location && value.split(|char: char| !char.is_ascii_alphanumeric()).any(is_random_word)
}

fn is_random_word(word: &str) -> bool {
    let changes = word
        .as_bytes()
        .windows(2)
        .filter(|pair| pair[0].is_ascii_digit() != pair[1].is_ascii_digit())
        .count();
    let has_letter = word.contains(|char: char| char.is_ascii_alphabetic());
    (has_letter && RANDOM_LETTERS_MIN <= word.len()) || (RANDOM_MIXED_MIN <= word.len() && 2 <= changes)
}

/// Whether `value` is unlikely to occur in a text in which it is not the secret.
pub(crate) fn is_distinctive(value: &str) -> bool {
    let is_word = value.len() <= WORD_LETTERS_MAX && value.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_number = value.bytes().all(|byte| byte.is_ascii_digit());
    let is_reference = value.starts_with(['$', '{']) || value.starts_with("./") || is_absolute_path(value);
    VALUE_BYTES_MIN <= value.len() && !is_word && !is_number && !is_reference
}

/// Base64 may begin with a slash too, but has capital letters.
fn is_absolute_path(value: &str) -> bool {
    value.starts_with('/') && !value.contains(|char: char| char.is_ascii_uppercase())
}

const fn is_separator(char: char) -> bool {
    matches!(char, '_' | '-' | '.')
}
