//! Decides when two values are the same, although a system has stored them in its own way.

use std::collections::BTreeMap;

use serde_json::Value;

use super::amount::Amount;

/// Equal for values that differ only in the order of their fields, in `1.0` for `1`, or in `"1"` for `1`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Null,
    /// A string, or the text of a number or a boolean.
    Scalar(String),
    List(Vec<Self>),
    Table(BTreeMap<String, Self>),
}

impl Identity {
    /// Strings are compared as they are: `"1.1"` and `"1.10"` are two ids.
    pub(super) fn of(value: &Value) -> Self {
        Self::with_strings_as(value, &str::to_owned)
    }

    /// Strings that spell a number are compared as numbers: `"7.0"` is how a database returns the `7` that it was sent.
    pub(super) fn of_numbers(value: &Value) -> Self {
        let number = |text: &str| match Amount::of(&Value::from(text)) {
            Some(amount) => amount.to_string(),
            None => text.to_owned(),
        };
        Self::with_strings_as(value, &number)
    }

    fn with_strings_as(value: &Value, string: &dyn Fn(&str) -> String) -> Self {
        let of = |value| Self::with_strings_as(value, string);
        match value {
            Value::Null => Self::Null,
            Value::Bool(truth) => Self::Scalar(truth.to_string()),
            Value::Number(number) => Self::Scalar(
                Amount::of(value).map_or_else(|| number.to_string(), |amount| amount.to_string()),
            ),
            Value::String(text) => Self::Scalar(string(text)),
            Value::Array(items) => Self::List(items.iter().map(of).collect()),
            Value::Object(fields) => {
                Self::Table(fields.iter().map(|(name, value)| (name.clone(), of(value))).collect())
            }
        }
    }
}

/// What `values` has for `value`, which a system returned: for the same value, or else for the same number in another spelling.
pub(super) fn look_up<'a, T>(
    values: &'a BTreeMap<Identity, T>,
    value: &Value,
) -> Option<(&'a Identity, &'a T)> {
    values.get_key_value(&Identity::of(value)).or_else(|| values.get_key_value(&Identity::of_numbers(value)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_spelling_of_numbers_and_the_order_of_fields_do_not_matter() {
        let same = |one: Value, other: Value| Identity::of(&one) == Identity::of(&other);
        assert!(same(json!(1), json!(1.0)) && same(json!(1), json!("1")));
        assert!(same(json!({"a": [1], "b": 2}), json!({"b": 2.0, "a": ["1"]})));
        assert!(!same(json!("1.1"), json!("1.10")) && !same(json!("7"), json!("007")));
        assert!(!same(json!([1, 2]), json!([2, 1])) && !same(json!(null), json!("null")));
        assert_eq!(Identity::of_numbers(&json!(["7.0"])), Identity::of(&json!([7])));
    }
}
