//! Random choices without repetition.

use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;

/// Values that are drawn in random order, each once before any comes again.
#[derive(Debug, Clone)]
pub(crate) struct ShuffleBag<T> {
    cards: Vec<T>,
    remaining: Vec<T>,
}

impl<T: Clone> ShuffleBag<T> {
    pub(crate) fn new(cards: Vec<T>) -> Self {
        assert!(!cards.is_empty(), "an empty bag has no value to draw");
        Self { cards, remaining: Vec::new() }
    }

    pub(crate) fn len(&self) -> usize {
        self.cards.len()
    }

    pub(crate) fn values(&self) -> &[T] {
        &self.cards
    }

    pub(crate) fn deal(&mut self, rng: &mut ChaCha8Rng) -> T {
        if self.remaining.is_empty() {
            self.remaining.clone_from(&self.cards);
            self.remaining.shuffle(rng);
        }
        self.remaining.pop().expect("the deck was just filled")
    }
}
