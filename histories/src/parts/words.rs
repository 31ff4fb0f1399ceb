//! The names in a part of a file, each once.

use std::num::NonZero;

use crate::names::index::Index;

/// A name, by its number in [`Words`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Word(NonZero<u32>);

#[derive(Debug, Default)]
pub(crate) struct Words {
    /// All names, joined, and the end of each.
    text: String,
    ends: Vec<usize>,
    index: Index,
}

impl Word {
    /// Its index among all words.
    pub(crate) fn index(self) -> usize {
        self.0.get() as usize - 1
    }

    fn at(index: u32) -> Self {
        let number = index.checked_add(1).and_then(NonZero::new);
        Self(number.expect("a part has fewer names than bytes"))
    }
}

impl Words {
    /// Adds `name` if it is new; `None` if it is not UTF-8.
    #[inline]
    pub(crate) fn find_or_add(&mut self, name: &[u8]) -> Option<Word> {
        match self.index.find(name, |known| text_at(&self.text, &self.ends, known as usize)) {
            Some(known) => Some(Word::at(known)),
            None => self.push(name),
        }
    }

    /// Adds `name` if it is new.
    pub(crate) fn add(&mut self, name: &str) -> Word {
        self.find_or_add(name.as_bytes()).expect("a string is UTF-8")
    }

    pub(crate) fn get(&self, word: Word) -> &str {
        text_at(&self.text, &self.ends, word.index())
    }

    pub(crate) const fn len(&self) -> usize {
        self.ends.len()
    }

    #[inline(never)]
    fn push(&mut self, name: &[u8]) -> Option<Word> {
        let Self { text, ends, index } = self;
        let position = u32::try_from(ends.len()).expect("a part has fewer names than bytes");
        text.push_str(str::from_utf8(name).ok()?);
        index.add(name, position, |known| text_at(text, ends, known as usize));
        ends.push(text.len());
        Some(Word::at(position))
    }
}

fn text_at<'a>(text: &'a str, ends: &[usize], index: usize) -> &'a str {
    let from = index.checked_sub(1).map_or(0, |before| ends[before]);
    &text[from..ends[index]]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_has_one_number() {
        let mut words = Words::default();
        let names =
            ["", "a", "a\0", "abcd", "abcde", "abcdefgh", "abcdefgh\0", "abcdefghi", "abcdefghj", "é"];
        let numbers = names.map(|name| words.add(name));
        assert_eq!(names.map(|name| words.add(name)), numbers);
        assert_eq!(numbers.map(Word::index), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
        assert_eq!(numbers.map(|word| words.get(word)), names);
        assert_eq!(words.find_or_add(b"\xff"), None);
    }
}
