//! Hides passwords and tokens. Reports are attached to issues and kept by CI, and a test may use real credentials.

use serde_json::Value;

pub(crate) const HIDDEN: &str = "<hidden>";

/// A name that contains one of these has a secret. `auth` alone does too, but not `author`.
const WORDS: [&str; 11] = [
    "password",
    "passwd",
    "passphrase",
    "secret",
    "token",
    "authorization",
    "cookie",
    "credential",
    "apikey",
    "api_key",
    "api-key",
];

/// A number is no secret: a fencing token is one.
pub(crate) fn is_secret(name: &str, value: &Value) -> bool {
    let is_number = value.is_number() || value.as_str().is_some_and(is_digits);
    let is_fencing_token = is_number && name.to_lowercase().contains("token");
    is_secret_name(name) && !value.is_null() && !value.is_boolean() && !is_fencing_token
}

pub(crate) fn is_secret_name(name: &str) -> bool {
    let name = name.to_lowercase();
    ["auth", "pass", "pwd"].contains(&name.as_str()) || WORDS.iter().any(|word| name.contains(word))
}

/// `text` up to the first word that announces a secret, as in `AUTH x`, `password=x` or `PASSWORD 'x'`. Where a secret ends in
/// free text is not known.
pub(crate) fn hide_in(text: &str) -> String {
    let is_of_word = |char: char| char.is_ascii_alphanumeric() || matches!(char, '_' | '-');
    let mut end = 0;
    for part in text.split_inclusive(|char| !is_of_word(char)) {
        end += part.len();
        let word = part.trim_end_matches(|char| !is_of_word(char));
        let rest = text[end..].trim_start_matches([' ', ':', '=', '"', '\'']);
        let next_word = rest.split(|char| !is_of_word(char)).next().unwrap_or_default();
        if is_secret_name(word) && !rest.is_empty() && is_secret(word, &next_word.into()) {
            return format!("{}{HIDDEN}", &text[..end]);
        }
    }
    without_password_in_url(text)
}

/// Hides the password of `scheme://user:password@host`.
fn without_password_in_url(text: &str) -> String {
    let hidden = || {
        let (scheme, rest) = text.split_once("://")?;
        let (user_info, host) = rest.rsplit_once('@')?;
        let (user, _) = user_info.split_once(':')?;
        Some(format!("{scheme}://{user}:{HIDDEN}@{host}"))
    };
    hidden().unwrap_or_else(|| text.to_owned())
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
