//! A compact text encoding of numbers: quick to decode, and half as long as JSON.

use serde::Serialize;

/// Each character stands for a digit from 0 to 63.
const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Numbers as variable-length quantities. A character holds five bits, the lowest first; 32 is added if more follow.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(super) struct Numbers(String);

impl Numbers {
    pub(super) fn push(&mut self, mut number: u64) {
        while 31 < number {
            self.digit(32 + number % 32);
            number /= 32;
        }
        self.digit(number);
    }

    fn digit(&mut self, digit: u64) {
        self.0.push(char::from(DIGITS[digit as usize]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_numbers_take_one_character() {
        let mut numbers = Numbers::default();
        [0, 31, 32, 1_000].into_iter().for_each(|number| numbers.push(number));
        assert_eq!(numbers.0, "AfgBof");
    }
}
