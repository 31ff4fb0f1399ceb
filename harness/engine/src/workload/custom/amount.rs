//! Exact decimal numbers, as systems write them: `7`, `0.25` and `"12.50"`.

use std::cmp::Ordering;
use std::fmt::{self, Write};
use std::iter::Sum;
use std::ops::{Add, AddAssign, Range};

use serde_json::Value;

/// The most digits of a number, and the largest exponent. Adding `1e999999999` to `1` would fill the memory.
const DIGITS_MAX: usize = 1_000;

/// A decimal number. Sums are never rounded. Each number has one representation, and that of zero is the default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Amount {
    /// Least significant first. Each has the sign of the number, and neither the first nor the last is zero.
    digits: Vec<i8>,
    /// The power of ten of the first digit.
    exponent: i64,
}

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
        self.digits.is_empty()
    }

    pub(super) fn is_negative(&self) -> bool {
        self.digits.last().is_some_and(|digit| *digit < 0)
    }

    /// `None` if it has a fraction, or needs more than 64 bits.
    pub(super) fn as_integer(&self) -> Option<i64> {
        self.to_string().parse().ok()
    }

    fn parse(text: &str) -> Option<Self> {
        if DIGITS_MAX < text.len() {
            return None;
        }
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let sign = if mantissa.starts_with('-') { -1 } else { 1 };
        let unsigned = mantissa.strip_prefix(['+', '-']).unwrap_or(mantissa);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let signed_digit = |char: char| Some(sign * char.to_digit(10)? as i8);
        let digits: Vec<i8> =
            whole.chars().chain(fraction.chars()).rev().map(signed_digit).collect::<Option<_>>()?;
        let exponent = exponent.parse::<i64>().ok()?.checked_sub(fraction.len() as i64)?;
        if digits.is_empty() || (DIGITS_MAX as u64) < exponent.unsigned_abs() {
            return None;
        }
        Some(Self::trimmed(digits, exponent))
    }

    fn trimmed(mut digits: Vec<i8>, exponent: i64) -> Self {
        let Some(last) = digits.iter().rposition(|digit| *digit != 0) else { return Self::default() };
        digits.truncate(last + 1);
        let zeros = digits.iter().take_while(|digit| **digit == 0).count();
        digits.drain(..zeros);
        Self { digits, exponent: exponent + zeros as i64 }
    }

    /// The powers of ten for which it has digits.
    fn powers(&self) -> Range<i64> {
        self.exponent..self.exponent + self.digits.len() as i64
    }

    fn powers_with(&self, other: &Self) -> Range<i64> {
        self.exponent.min(other.exponent)..self.powers().end.max(other.powers().end)
    }

    fn digit(&self, power: i64) -> i8 {
        if self.powers().contains(&power) { self.digits[(power - self.exponent) as usize] } else { 0 }
    }
}

impl Ord for Amount {
    fn cmp(&self, other: &Self) -> Ordering {
        let powers = self.powers_with(other).rev();
        powers.clone().map(|power| self.digit(power)).cmp(powers.map(|power| other.digit(power)))
    }
}

impl PartialOrd for Amount {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Add<&Self> for Amount {
    type Output = Self;

    fn add(mut self, other: &Self) -> Self {
        self += other;
        self
    }
}

impl AddAssign<&Self> for Amount {
    fn add_assign(&mut self, other: &Self) {
        let powers = self.powers_with(other);
        let mut digits: Vec<i8> =
            powers.clone().map(|power| self.digit(power) + other.digit(power)).collect();
        // The most significant column that does not cancel out decides the sign.
        let sign = digits.iter().rfind(|column| **column != 0).map_or(1, |column| column.signum());
        let mut carry = 0;
        for digit in &mut digits {
            let column = sign * *digit + carry;
            *digit = sign * column.rem_euclid(10);
            carry = column.div_euclid(10);
        }
        digits.push(sign * carry);
        *self = Self::trimmed(digits, powers.start);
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
        if self.is_negative() {
            f.write_char('-')?;
        }
        for power in (self.exponent.min(0)..self.powers().end.max(1)).rev() {
            if power == -1 {
                f.write_char('.')?;
            }
            f.write_char(char::from(b'0' + self.digit(power).unsigned_abs()))?;
        }
        Ok(())
    }
}

/// The integer that `value` spells, if it has at most 64 bits.
pub(super) fn integer(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| Amount::of(value)?.to_string().parse().ok())
}

#[cfg(test)]
mod tests {
    use bigdecimal::{BigDecimal, ToPrimitive};
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;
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
    #[ignore = "long"]
    fn it_agrees_with_a_library_of_decimals() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut draw = || {
            let mut one_of = |parts: &[&'static str]| parts[rng.random_range(0..parts.len())];
            let digits = ["0", "1", "5", "9", "00", "99", "10", "4321", "9223372036854775808"];
            let text = [
                one_of(&["", "-", "+"]),
                one_of(&digits),
                one_of(&["", "."]),
                one_of(&digits),
                one_of(&["", "", "e3", "E-2", "e+20"]),
            ]
            .concat();
            (Amount::parse(&text).unwrap(), text.parse::<BigDecimal>().unwrap())
        };
        for _ in 0..20_000 {
            let (a, expected_a) = draw();
            let (b, expected_b) = draw();
            assert_eq!(a.cmp(&b), expected_a.cmp(&expected_b), "{a} and {b}");
            let sum = a + &b;
            let expected = expected_a + expected_b;
            assert_eq!(sum.to_string(), expected.normalized().to_plain_string());
            assert_eq!(sum.as_integer(), if expected.is_integer() { expected.to_i64() } else { None });
            assert_eq!(Amount::parse(&sum.to_string()), Some(sum));
        }
    }

    #[test]
    fn only_plain_decimals_are_numbers() {
        for text in ["", "-", ".", "e", "nan", "inf", "1,000", "1_000", "$5", "0x10", "1e999999999", "1.2.3"]
        {
            assert_eq!(Amount::of(&json!(text)), None, "{text}");
        }
    }
}
