//! Exact decimal numbers, as systems write them: `7`, `0.25` and `"12.50"`.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign};

use bigdecimal::{BigDecimal, ToPrimitive, Zero};
use serde_json::Value;

/// The most digits of a number, and the largest exponent. Adding `1e999999999` to `1` would fill the memory.
const DIGITS_MAX: usize = 1_000;

/// A decimal number. Sums are never rounded.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Amount(BigDecimal);

impl Amount {
    /// The number that `value` is, or that it spells as a string.
    pub(super) fn of(value: &Value) -> Option<Self> {
        match value {
            Value::Number(number) => Self::parse(&number.to_string()),
            Value::String(text) => Self::parse(text.trim()),
            Value::Null | Value::Bool(_) | Value::Array(_) | Value::Object(_) => None,
        }
    }

    pub(super) fn is_zero(&self) -> bool {
        self.0.is_zero()
    }

    pub(super) fn is_negative(&self) -> bool {
        self.0 < BigDecimal::zero()
    }

    /// `None` if it has a fraction, or needs more than 64 bits.
    pub(super) fn as_integer(&self) -> Option<i64> {
        if self.0.is_integer() { self.0.to_i64() } else { None }
    }

    fn parse(text: &str) -> Option<Self> {
        // The library also reads `1_000`, which is no more a number than `1,000` is.
        let is_numeral = text.bytes().all(|byte| byte.is_ascii_digit() || b"+-.eE".contains(&byte));
        if !is_numeral || DIGITS_MAX < text.len() {
            return None;
        }
        let number: BigDecimal = text.parse().ok()?;
        let exponent = number.fractional_digit_count().unsigned_abs();
        (exponent <= DIGITS_MAX as u64).then_some(Self(number))
    }
}

impl Add<&Self> for Amount {
    type Output = Self;

    fn add(self, other: &Self) -> Self {
        Self(self.0 + &other.0)
    }
}

impl AddAssign<&Self> for Amount {
    fn add_assign(&mut self, other: &Self) {
        self.0 += &other.0;
    }
}

impl<'a> Sum<&'a Self> for Amount {
    fn sum<I: Iterator<Item = &'a Self>>(amounts: I) -> Self {
        amounts.fold(Self::default(), Add::add)
    }
}

impl fmt::Display for Amount {
    /// Without an exponent and without trailing zeros, so equal numbers have the same text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.normalized().to_plain_string())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn sum(values: &Value) -> String {
        let amounts: Vec<Amount> =
            values.as_array().unwrap().iter().map(|v| Amount::of(v).unwrap()).collect();
        amounts.iter().sum::<Amount>().to_string()
    }

    #[test]
    fn sums_are_exact() {
        assert_eq!(sum(&json!([0.1, 0.2])), "0.3");
        assert_eq!(sum(&json!(["12.50", 7.5])), "20");
        assert_eq!(sum(&json!([" 3 ", "1e2", "-0.5"])), "102.5");
        assert_eq!(sum(&json!(["20000000000.00", "0.01"])), "20000000000.01");
        assert_eq!(sum(&json!([u64::MAX, u64::MAX])), "36893488147419103230");
        assert_eq!(sum(&json!([i128::MAX.to_string(), "1e-30"])), format!("{}.{:030}", i128::MAX, 1));
    }

    #[test]
    fn only_plain_decimals_are_numbers() {
        for text in ["", "-", ".", "e", "nan", "inf", "1,000", "1_000", "$5", "0x10", "1e999999999", "1.2.3"]
        {
            assert_eq!(Amount::of(&json!(text)), None, "{text}");
        }
    }
}
