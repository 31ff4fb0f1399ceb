//! Arguments with names in braces, such as `{ from = "{account}", note = "from {account}" }`.

use serde_json::Value;

use crate::judge::transactions::text as as_text;

/// Every name in braces in `value`.
pub(super) fn names(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => in_text(text).into_iter().map(str::to_owned).collect(),
        Value::Array(items) => items.iter().flat_map(names).collect(),
        Value::Object(fields) => fields.values().flat_map(names).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}

/// `value` with what `draw` returns for each name. A text that is nothing but a name becomes that value, whatever its kind.
pub(super) fn fill(value: &Value, draw: &mut impl FnMut(&str) -> Value) -> Value {
    match value {
        Value::String(text) => fill_text(text, draw),
        Value::Array(items) => items.iter().map(|item| fill(item, draw)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (name.clone(), fill(value, draw))).collect()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

fn fill_text(text: &str, draw: &mut impl FnMut(&str) -> Value) -> Value {
    let names = in_text(text);
    if let [name] = names[..]
        && text.len() == name.len() + 2
    {
        return draw(name);
    }
    let mut filled = text.to_owned();
    for name in names {
        filled = filled.replacen(&format!("{{{name}}}"), &as_text(&draw(name)), 1);
    }
    Value::String(filled)
}

/// The names in braces. Other braces belong to the text.
fn in_text(text: &str) -> Vec<&str> {
    let is_name = |word: &&str| {
        !word.is_empty() && word.chars().all(|char| char.is_alphanumeric() || matches!(char, '-' | '_'))
    };
    text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0)).filter(is_name).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn names_are_replaced_by_values_of_any_kind() {
        let check = |template: Value, expected: Value| {
            let mut last = 0;
            let mut draw = |name: &str| {
                assert_eq!(name, "account");
                last += 1;
                json!(last)
            };
            assert_eq!(fill(&template, &mut draw), expected);
        };
        check(json!({"from": "{account}", "n": 7}), json!({"from": 1, "n": 7}));
        check(json!(["from {account} to {account} { }", "{account}"]), json!(["from 1 to 2 { }", 3]));
        assert_eq!(names(&json!([{"a": "{x} {y}"}, "{x}", "{ }"])), ["x", "y", "x"]);
    }
}
