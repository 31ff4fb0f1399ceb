//! Finds the numbers in a value, and the strings that may be numbers in a spelling that tribunal does not read.

use serde_json::Value;

use super::amount::Amount;

/// All numbers in a value, at any depth.
#[derive(Debug, Default)]
pub(super) struct Numbers {
    pub(super) amounts: Vec<Amount>,
    /// Strings such as `"1,050.00"`, `"$5"`, `"NaN"` or `"account-7"`. Strings without a digit are names.
    pub(super) doubtful: Vec<String>,
}

impl Numbers {
    pub(super) fn of(value: &Value) -> Self {
        let mut numbers = Self::default();
        numbers.add(value);
        numbers
    }

    pub(super) fn sum(&self) -> Amount {
        self.amounts.iter().sum()
    }

    fn add(&mut self, value: &Value) {
        if let Some(amount) = Amount::of(value) {
            self.amounts.push(amount);
            return;
        }
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.add(item)),
            Value::Object(fields) => fields.values().for_each(|field| self.add(field)),
            Value::String(text) if may_be_number(text) => self.doubtful.push(text.clone()),
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
        }
    }
}

fn may_be_number(text: &str) -> bool {
    // `f64` also reads `NaN` and `Infinity`.
    text.chars().any(char::is_numeric) || text.trim().parse::<f64>().is_ok()
}
