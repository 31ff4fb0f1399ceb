//! A position in a text, and the steps over numbers, strings and words that the fast readers of all formats take.
//!
//! Most steps look at eight bytes at once. A step that returns `None` may leave the position anywhere: the caller then reads the event
//! again in another way.

/// The text from the position to the end.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cursor<'a> {
    pub(crate) rest: &'a [u8],
}

/// Integers with this many digits fit into 64 bits with their sign.
const DIGITS_MAX: usize = 18;

/// A byte repeated eight times.
const fn eight(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; 8])
}

const HIGH_BITS: u64 = eight(0x80);

impl<'a> Cursor<'a> {
    #[inline(always)]
    pub(crate) fn peek(&self) -> Option<u8> {
        self.rest.first().copied()
    }

    /// Skips blanks inside a line.
    #[inline(always)]
    pub(crate) fn skip_blanks(&mut self) {
        while let [b' ' | b'\t', rest @ ..] = self.rest {
            self.rest = rest;
        }
    }

    /// The next byte that is not blank.
    #[inline(always)]
    pub(crate) fn next(&mut self) -> Option<u8> {
        self.skip_blanks();
        let (first, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(*first)
    }

    /// Skips blanks and then `byte`.
    #[inline(always)]
    pub(crate) fn take(&mut self, byte: u8) -> Option<()> {
        (self.next()? == byte).then_some(())
    }

    #[inline(always)]
    pub(crate) fn word(&mut self, word: &[u8]) -> Option<()> {
        self.rest = self.rest.strip_prefix(word)?;
        Some(())
    }

    /// The whole line with its end.
    pub(crate) fn line(&mut self) -> &'a [u8] {
        let end = self.rest.iter().position(|&byte| byte == b'\n');
        let (line, rest) = self.rest.split_at(end.map_or(self.rest.len(), |end| end + 1));
        self.rest = rest;
        line
    }

    /// The distance to the next byte that is one of these two. Neither may be zero.
    #[inline(always)]
    pub(crate) fn position_of_either(self, one: u8, other: u8) -> Option<usize> {
        (0..self.rest.len()).step_by(8).find_map(|from| {
            let word = Self { rest: &self.rest[from..] }.eight();
            let found = zeros(word ^ eight(one)) | zeros(word ^ eight(other));
            (found != 0).then(|| from + found.trailing_zeros() as usize / 8)
        })
    }

    /// Skips the end of a line.
    #[inline(always)]
    pub(crate) fn end_of_line(&mut self) -> Option<()> {
        self.skip_blanks();
        self.rest = match self.rest {
            [b'\n', rest @ ..] | [b'\r', b'\n', rest @ ..] => rest,
            rest @ [] => rest,
            _ => return None,
        };
        Some(())
    }

    /// The next eight bytes, the first one in the lowest bits. After the end of the text come zeros.
    #[inline(always)]
    fn eight(&self) -> u64 {
        match self.rest.first_chunk() {
            Some(bytes) => u64::from_le_bytes(*bytes),
            None => self.rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
        }
    }

    /// The digits of an integer without a sign. `None` if it has more than [`DIGITS_MAX`], or begins with a needless zero.
    #[inline(always)]
    pub(crate) fn digits(&mut self) -> Option<u64> {
        let (first, count) = self.some_digits();
        if count == 0 || (count > 1 && first & 0xff == 0) {
            return None;
        }
        if count < 8 { Some(number(first, count)) } else { self.more_digits(number(first, count)) }
    }

    /// The digits after the first eight.
    #[inline(always)]
    fn more_digits(&mut self, first: u64) -> Option<u64> {
        let (second, count) = self.some_digits();
        if count < 8 {
            return Some(first * TENS[count] + number(second, count));
        }
        let (third, rest) = self.some_digits();
        let number = (first * TENS[8] + number(second, 8)) * TENS[rest.min(2)] + number(third, rest);
        (rest + 16 <= DIGITS_MAX).then_some(number)
    }

    /// Skips up to eight digits. They are in the bytes of the first number, the first one in the lowest; the second is their count.
    #[inline(always)]
    fn some_digits(&mut self) -> (u64, usize) {
        let digits = self.eight() ^ eight(b'0');
        // The high bit of a byte is set if it is not a digit. Carries only reach the bytes after such a byte.
        let others = (digits.wrapping_add(eight(0x76)) | digits) & HIGH_BITS;
        let count = others.trailing_zeros() as usize / 8;
        self.rest = &self.rest[count..];
        (digits, count)
    }

    /// An integer; `-0` is not one.
    #[inline(always)]
    pub(crate) fn int(&mut self) -> Option<i64> {
        if self.peek() != Some(b'-') {
            return i64::try_from(self.digits()?).ok();
        }
        self.rest = &self.rest[1..];
        let number = i64::try_from(self.digits()?).ok()?;
        (number != 0).then_some(-number)
    }

    /// The content of a string up to its end, if it has no escapes and no control characters. The first quote was read before.
    #[inline(always)]
    pub(crate) fn rest_of_string(&mut self) -> Option<&'a [u8]> {
        let text = self.rest;
        loop {
            let word = self.eight();
            let ends = zeros(word ^ eight(b'"')) | zeros(word ^ eight(b'\\')) | controls(word);
            if ends == 0 {
                self.rest = &self.rest[8..];
                continue;
            }
            let (_, rest) = self.rest.split_at_checked(ends.trailing_zeros() as usize / 8)?;
            self.rest = rest.strip_prefix(b"\"")?;
            return Some(&text[..text.len() - rest.len()]);
        }
    }
}

const TENS: [u64; 9] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];

/// The number of the first `count` digits, each in a byte and the first one in the lowest.
#[inline(always)]
const fn number(digits: u64, count: usize) -> u64 {
    // One shift by all bits is not allowed.
    let digits = digits << (32 - 4 * count) << (32 - 4 * count);
    let pairs = digits.wrapping_mul(10).wrapping_add(digits >> 8) & 0x00ff_00ff_00ff_00ff;
    let fours = pairs.wrapping_mul(100).wrapping_add(pairs >> 16) & 0x0000_ffff_0000_ffff;
    fours.wrapping_mul(10_000).wrapping_add(fours >> 32) & 0xffff_ffff
}

/// Sets the high bit of the first zero byte. Later bytes can have it, too.
#[inline]
const fn zeros(word: u64) -> u64 {
    word.wrapping_sub(eight(1)) & !word & HIGH_BITS
}

/// Sets the high bit of the first control character. Later bytes can have it, too.
#[inline]
const fn controls(word: u64) -> u64 {
    word.wrapping_sub(eight(b' ')) & !word & HIGH_BITS
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cursor(text: &str) -> Cursor<'_> {
        Cursor { rest: text.as_bytes() }
    }

    #[test]
    fn numbers_of_every_length_are_read() {
        for length in 1..=DIGITS_MAX {
            for end in ["", ",", " ", "}123456789"] {
                let number = &"987654321012345678"[..length];
                let text = format!("{number}{end}");
                let mut cursor = cursor(&text);
                assert_eq!(cursor.digits(), number.parse().ok(), "{text}");
                assert_eq!(cursor.rest, end.as_bytes());
            }
        }
        assert_eq!(cursor("-17,").int(), Some(-17));
        for text in ["", "x", "01", "00", "-0", "--1", "-", "1234567890123456789", "12345678901234567890123"]
        {
            assert_eq!(cursor(text).int(), None, "{text}");
        }
    }

    #[test]
    fn a_number_ends_at_any_other_byte() {
        for byte in (0..=u8::MAX).filter(|byte| !byte.is_ascii_digit()) {
            let text = [b'4', b'2', byte, b'7', b'7', b'7', b'7', b'7', b'7'];
            assert_eq!(Cursor { rest: &text }.digits(), Some(42), "{byte}");
        }
    }

    #[test]
    fn strings_of_every_length_are_read() {
        for length in 0..20 {
            let text =
                format!("{}\"é", &"aé \u{7f}zéaé \u{7f}zéaé"[..].chars().take(length).collect::<String>());
            let mut cursor = cursor(&text);
            assert_eq!(cursor.rest_of_string(), text.strip_suffix("\"é").map(str::as_bytes), "{text}");
            assert_eq!(cursor.rest, "é".as_bytes());
        }
        for text in ["", "abc", "0123456789", "a\\\"", "a\nb\"", "0123456\u{1f}\"", "\\n\""] {
            assert_eq!(cursor(text).rest_of_string(), None, "{text:?}");
        }
    }
}
