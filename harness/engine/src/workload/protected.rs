//! What a lock protects: a counter that lies outside the system under test.
//!
//! It remembers the highest fencing token of all clients that have used it, and refuses those with a smaller one, because others have taken
//! over their lock since. Reads count too: a slow client must not write after its successor has read.

use serde_json::Value;

/// A counter that starts at 0.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counter {
    value: u64,
    greatest: Option<i64>,
}

impl Counter {
    /// The value, for a client with this fencing token; none if it is refused.
    pub(super) fn read(&mut self, fence: &Value) -> Option<u64> {
        self.admits(fence).then_some(self.value)
    }

    /// A client with this fencing token writes `value`. Returns it unless the client is refused.
    pub(super) fn write(&mut self, fence: &Value, value: u64) -> Option<u64> {
        let is_admitted = self.admits(fence);
        if is_admitted {
            self.value = value;
        }
        is_admitted.then_some(value)
    }

    /// A lock service without fencing tokens cannot protect it, so then every client is admitted.
    fn admits(&mut self, fence: &Value) -> bool {
        let fence = fence.as_i64();
        let is_admitted = fence.is_none() || self.greatest <= fence;
        self.greatest = self.greatest.max(fence);
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::Counter;

    #[test]
    fn a_client_that_was_replaced_cannot_write() {
        let mut counter = Counter::default();
        let old = json!(7);
        let new = json!(8);
        assert_eq!(counter.read(&old), Some(0));
        assert_eq!(counter.read(&new), Some(0));
        assert_eq!(counter.write(&old, 1), None);
        assert_eq!(counter.write(&new, 1), Some(1));
        assert_eq!(counter.read(&new), Some(1));
    }

    #[test]
    fn without_fences_everybody_can_write() {
        let mut counter = Counter::default();
        assert_eq!([counter.write(&Value::Null, 1), counter.write(&Value::Null, 1)], [Some(1); 2]);
    }
}
