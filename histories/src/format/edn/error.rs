//! The reason of a failure, which tests write as a keyword, a string, a vector or a map.

use super::form::Form;
use crate::history::PRECONDITION_FAILED;

/// Maelstrom's number for [`PRECONDITION_FAILED`].
const PRECONDITION_FAILED_CODE: i64 = 22;

/// The fields in which a map may have the name of its error.
const NAME_FIELDS: [&str; 4] = ["type", "name", "error", "reason"];

/// The reason as text. [`PRECONDITION_FAILED`] is the only one that checkers interpret, so all its forms become that name.
pub(in crate::format) fn reason(error: &Form<'_>) -> String {
    if is_precondition_failed(error) { PRECONDITION_FAILED.to_owned() } else { error.text().into_owned() }
}

pub(in crate::format) fn is_precondition_failed(error: &Form<'_>) -> bool {
    match error {
        Form::Sequence(parts) => parts.first().is_some_and(is_its_name),
        Form::Map(fields) => {
            let field =
                |wanted: &str| fields.iter().find(|(name, _)| name.text() == wanted).map(|(_, it)| it);
            let is_maelstroms =
                field("type").is_some_and(|kind| ["error", "rpc-error"].contains(&&*kind.text()));
            NAME_FIELDS.into_iter().filter_map(field).any(is_its_name)
                || is_maelstroms && field("code") == Some(&Form::Int(PRECONDITION_FAILED_CODE))
        }
        name => is_its_name(name),
    }
}

/// A keyword may have a namespace, and keeps its colon if it was converted to JSON.
fn is_its_name(form: &Form<'_>) -> bool {
    match form {
        Form::Keyword(name) => name.rsplit('/').next() == Some(PRECONDITION_FAILED),
        Form::Text(text) => text.strip_prefix(':').unwrap_or(text) == PRECONDITION_FAILED,
        _ => false,
    }
}
