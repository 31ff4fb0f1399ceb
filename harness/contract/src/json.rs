//! Parses JSON that a user's program wrote, without rounding any number.
//!
//! `serde_json` keeps integers of 64 bits and rounds every other number to an `f64`. Its feature `arbitrary_precision` would keep them, but
//! it slows down every user of the crate and breaks untagged enums. So numbers are rewritten before `serde_json` reads them.

use serde::de::IgnoredAny;
use serde_json::{Number, Value};

/// An integer with at most this many characters fits an `i64`.
const SHORT_INTEGER_MAX: usize = 18;

/// A number that needs more zeros than this beside its digits is written with an exponent.
const ZEROS_MAX: u64 = 64;

/// A number as `digits` times ten to the power of `exponent`. The digits neither begin nor end with a zero, and zero has none.
#[derive(Debug, PartialEq, Eq)]
struct Decimal {
    is_negative: bool,
    digits: String,
    exponent: i64,
}

/// Parses `text`. Numbers with the same value become the same [`Value`], and no others do:
///
/// * A number with an integral value that fits an `i64` or a `u64` becomes that integer, also if it is written `1.0` or `1e2`.
/// * Another number stays a float if an `f64` prints the same value again, such as `0.1`.
/// * Any other number becomes a string of its digits, such as `"1180591620717411303425"` or `"1e400"`.
pub fn parse(text: &[u8]) -> serde_json::Result<Value> {
    let mut rewritten = Vec::new();
    let mut copied = 0;
    let mut position = 0;
    while let Some(byte) = text.get(position) {
        let start = position;
        match byte {
            b'"' => position = end_of_string(text, start),
            b'-' | b'0'..=b'9' => {
                position = end_of_number(text, start);
                if let Some(exact) = rewrite(&text[start..position]) {
                    rewritten.extend_from_slice(&text[copied..start]);
                    rewritten.extend_from_slice(exact.as_bytes());
                    copied = position;
                }
            }
            _ => position += 1,
        }
    }
    if copied == 0 {
        return serde_json::from_slice(text);
    }
    // Rewriting could repair a malformed number, and an error has to name a position in the original.
    serde_json::from_slice::<IgnoredAny>(text)?;
    rewritten.extend_from_slice(&text[copied..]);
    serde_json::from_slice(&rewritten)
}

/// The position after the string that begins at `start`.
pub fn end_of_string(text: &[u8], start: usize) -> usize {
    let mut position = start + 1;
    while let Some(byte) = text.get(position) {
        match byte {
            b'"' => return position + 1,
            b'\\' => position += 2,
            _ => position += 1,
        }
    }
    text.len()
}

/// The position after the number that begins at `start`.
pub(crate) fn end_of_number(text: &[u8], start: usize) -> usize {
    let is_part = |byte: &&u8| byte.is_ascii_digit() || b"+-.eE".contains(byte);
    start + text[start..].iter().take_while(is_part).count()
}

/// The JSON text that stands for `number`, or `None` if it needs no change.
pub(crate) fn rewrite(number: &[u8]) -> Option<String> {
    let is_integer = number.iter().skip(1).all(u8::is_ascii_digit);
    if is_integer && number.len() <= SHORT_INTEGER_MAX && number != b"-0" {
        return None;
    }
    let number = str::from_utf8(number).ok()?;
    let Some(decimal) = Decimal::parse(number) else {
        // Its exponent has more than 18 digits.
        return Some(format!("\"{number}\""));
    };
    let exact = decimal.text();
    if exact.parse::<i64>().is_ok() || exact.parse::<u64>().is_ok() {
        return Some(exact);
    }
    Some(as_float(number, &decimal).unwrap_or_else(|| format!("\"{exact}\"")))
}

/// How `serde_json` prints `number`, if that has the value `decimal` and is read back unchanged.
fn as_float(number: &str, decimal: &Decimal) -> Option<String> {
    let float = Number::from_f64(number.parse().ok()?)?;
    let printed = float.to_string();
    let is_exact = Decimal::parse(&printed)? == *decimal && printed.parse::<Number>().ok()? == float;
    is_exact.then_some(printed)
}

impl Decimal {
    /// `None` if the exponent is malformed or out of range.
    fn parse(number: &str) -> Option<Self> {
        let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
        let unsigned = mantissa.trim_start_matches('-');
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all = format!("{whole}{fraction}");
        let digits = all.trim_matches('0');
        if digits.is_empty() {
            return Some(Self { is_negative: false, digits: String::new(), exponent: 0 });
        }
        let trailing_zeros = all.len() - all.trim_end_matches('0').len();
        let shift = i64::try_from(trailing_zeros).ok()? - i64::try_from(fraction.len()).ok()?;
        let exponent = exponent.parse::<i64>().ok()?.checked_add(shift)?;
        Some(Self { is_negative: mantissa.starts_with('-'), digits: digits.to_owned(), exponent })
    }

    /// The one way in which this value is written.
    fn text(&self) -> String {
        let Self { digits, exponent, .. } = self;
        let sign = if self.is_negative { "-" } else { "" };
        let indexes = exponent.unsigned_abs();
        let zeros = if *exponent < 0 { indexes.saturating_sub(digits.len() as u64) } else { indexes };
        if digits.is_empty() {
            return "0".to_owned();
        }
        if ZEROS_MAX < zeros {
            return format!("{sign}{digits}e{exponent}");
        }
        let zeros = "0".repeat(zeros as usize);
        if 0 <= *exponent {
            return format!("{sign}{digits}{zeros}");
        }
        match digits.split_at(digits.len().saturating_sub(indexes as usize)) {
            ("", fraction) => format!("{sign}0.{zeros}{fraction}"),
            (whole, fraction) => format!("{sign}{whole}.{fraction}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;
    use serde_json::json;

    use super::*;

    fn check(text: &str, expected: &Value) {
        assert_eq!(&parse(text.as_bytes()).expect("it is JSON"), expected, "{text}");
    }

    #[test]
    fn an_integral_number_becomes_an_integer() {
        check("[1.0, 1e2, 1500E-2, -3.00, -0, -0.0, 0e999]", &json!([1, 100, 15, -3, 0, 0, 0]));
        check("[18446744073709551615.0, -9223372036854775808]", &json!([u64::MAX, i64::MIN]));
        check("9007199254740993.0", &json!(9_007_199_254_740_993_u64));
    }

    #[test]
    fn a_number_that_a_float_prints_again_stays_a_float() {
        check("[0.1, 10.50, -2.5e-3, 1e20]", &json!([0.1, 10.5, -0.0025, 1e20]));
    }

    #[test]
    fn any_other_number_becomes_a_string_of_its_digits() {
        check("1180591620717411303425", &json!("1180591620717411303425"));
        check("1.180591620717411303425e21", &json!("1180591620717411303425"));
        check("-9223372036854775809", &json!("-9223372036854775809"));
        check("0.001000000000000000000010", &json!("0.00100000000000000000001"));
        check("12345678901234567.891", &json!("12345678901234567.891"));
        check("[1e400, 10E+399, -1e-400]", &json!(["1e400", "1e400", "-1e-400"]));
        check("1e99999999999999999999", &json!("1e99999999999999999999"));
    }

    #[test]
    fn strings_are_left_alone() {
        check(r#"{"1.0": "a \" 1.0 \\", "b": 2.0}"#, &json!({"1.0": "a \" 1.0 \\", "b": 2}));
    }

    #[test]
    fn what_is_no_json_stays_an_error() {
        for text in ["", "-", "01.0", "1.", "1e", "1.0.0", "--1.0", "{1e400: 1}", "[1.0", "\"1.0\\"] {
            assert!(parse(text.as_bytes()).is_err(), "{text}");
        }
    }

    #[test]
    fn random_text_is_accepted_only_if_it_is_json_and_its_value_can_be_read_again() {
        let parts = ["0", "1", "9999999999", "-", ".", "e", "+", "\"", "\\", "[", "]", ",", "00"];
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        for _ in 0..20_000 {
            let length = rng.random_range(1..8);
            let text: String = (0..length).map(|_| parts[rng.random_range(0..parts.len())]).collect();
            let parsed = parse(text.as_bytes());
            assert_eq!(parsed.is_ok(), serde_json::from_str::<IgnoredAny>(&text).is_ok(), "{text}");
            if let Ok(value) = parsed {
                check(&value.to_string(), &value);
            }
        }
    }
}
