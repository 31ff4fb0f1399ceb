//! The kinds of messages and records, as protocol scripts write them: `SyncProgress` is `sync-progress`.

use serde::Serialize;
use serde_json::Value;

/// The kind of `it`: the name of its variant.
pub(crate) fn kind(it: &impl Serialize) -> String {
    let name = match serde_json::to_value(it) {
        Ok(Value::String(name)) => name,
        Ok(Value::Object(fields)) => fields.into_iter().next().map(|(name, _)| name).unwrap_or_default(),
        _ => String::new(),
    };
    let mut kind = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !kind.is_empty() {
            kind.push('-');
        }
        kind.push(letter.to_ascii_lowercase());
    }
    kind
}
