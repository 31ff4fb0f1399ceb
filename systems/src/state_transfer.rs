//! How a node that lags gets the state of another one, in every protocol. A protocol decides whom to ask, and when to use the result.
//!
//! A node that lags a little gets the last entries of the log ([`Tail`]), one that lags far a snapshot. A state that is too long for one
//! message or record is split into pieces, and the receiver joins them again.
//!
//! The receiver ([`Fetching`]) says how much of which state it has ([`Wanted`]), and the sender ([`Outgoing`]) answers with the next piece.
//! So the sender need not remember what has arrived, and a receiver that was restarted, or asks another sender, continues with what it has.
//! A receiver asks for the next piece only after progress. Otherwise, a duplicated piece would cause every later piece to be sent twice.
//!
//! The state does not change while it is sent. Every piece names the state to which it belongs, so pieces of two states are never mixed.

use std::fmt;
use std::sync::Arc;

use replication::service::digest::Digest;
use serde::{Deserialize, Serialize};

mod fetching;
mod outgoing;
mod tail;

pub use fetching::{Fetching, Pace, Wanted};
pub use outgoing::Outgoing;
pub use tail::{Base, Tail};

/// Maximum length of a state, in bytes: a full store and its client table.
pub const WHOLE_BYTES_MAX: u64 = 4 << 30;

/// A piece of a state.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    /// Length of the whole state, in bytes.
    pub total: u64,
    /// Digest of the whole state.
    pub digest: Digest,
    /// Position of this piece, in bytes.
    pub offset: u64,
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
}

/// How much of a state has arrived, without gaps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Received {
    /// Digest of the whole state.
    pub digest: Digest,
    pub bytes: u64,
}

/// A state to send. Copies share the bytes.
#[derive(Clone)]
pub struct Whole {
    bytes: Arc<[u8]>,
    digest: Digest,
}

/// A state of which some pieces have arrived, without gaps.
#[derive(Debug, Clone, Default)]
pub struct Incoming {
    /// Length and digest of the whole state.
    of: Option<Label>,
    received: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Label {
    total: u64,
    digest: Digest,
}

/// The result of adding a piece.
#[derive(Debug, PartialEq, Eq)]
pub enum Arrival {
    /// Further pieces are missing.
    Partial,
    /// This piece did not continue the received part, and changed nothing.
    Known,
    /// The state is complete and undamaged. The next piece begins another one.
    Whole(Vec<u8>),
    /// The piece contradicts itself or a limit, or the digest of the state is wrong. The transfer starts again.
    Broken,
}

impl Whole {
    /// A state that consists of `bytes`.
    pub fn new(bytes: Vec<u8>) -> Self {
        let digest = Digest::of(&bytes);
        Self { bytes: bytes.into(), digest }
    }

    /// Its length in bytes.
    pub fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// Whether it has no bytes.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    pub const fn digest(&self) -> Digest {
        self.digest
    }

    /// The bytes themselves.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The piece at `offset`, of at most `bytes_max` bytes. It is empty at or beyond the end, or if `bytes_max` is zero.
    pub fn piece(&self, offset: u64, bytes_max: usize) -> Piece {
        let offset = offset.min(self.len());
        let rest = &self.bytes[offset as usize..];
        Piece {
            total: self.len(),
            digest: self.digest,
            offset,
            bytes: rest[..rest.len().min(bytes_max)].to_vec(),
        }
    }

    /// The next piece for a node that has `received` this much, of at most `bytes_max` bytes: the first one if the node has pieces of
    /// another state.
    pub fn next_piece(&self, received: Received, bytes_max: usize) -> Piece {
        let offset = if received.digest == self.digest { received.bytes } else { 0 };
        self.piece(offset, bytes_max)
    }

    /// All pieces in order, of at most `bytes_max` bytes each; at least one.
    ///
    /// # Panics
    /// When `bytes_max` is zero.
    pub fn pieces(&self, bytes_max: usize) -> impl Iterator<Item = Piece> {
        assert!(bytes_max > 0, "pieces without content never make a whole");
        let count = self.bytes.len().div_ceil(bytes_max).max(1);
        (0..count).map(move |number| self.piece((number * bytes_max) as u64, bytes_max))
    }
}

impl Incoming {
    /// The number of received bytes, without gaps.
    pub fn bytes(&self) -> u64 {
        self.received.len() as u64
    }

    /// How much of which state has arrived.
    pub fn received(&self) -> Received {
        Received { digest: self.of.map_or_else(Digest::default, |label| label.digest), bytes: self.bytes() }
    }

    /// Adds `piece` if it continues the received part. The first piece of another state starts that state.
    pub fn accept(&mut self, piece: &Piece) -> Arrival {
        let end = piece.offset.saturating_add(piece.bytes.len() as u64);
        if WHOLE_BYTES_MAX < piece.total || piece.total < end {
            return Arrival::Broken;
        }
        let label = Label { total: piece.total, digest: piece.digest };
        if self.of != Some(label) {
            if piece.offset != 0 {
                return Arrival::Known;
            }
            self.of = Some(label);
            self.received.clear();
        }
        let before = self.bytes();
        if piece.offset == before {
            self.received.extend_from_slice(&piece.bytes);
        }
        match self.bytes() {
            all if piece.total <= all => self.finish(piece.digest),
            same if same == before => Arrival::Known,
            _ => Arrival::Partial,
        }
    }

    fn finish(&mut self, digest: Digest) -> Arrival {
        let whole = std::mem::take(self).received;
        if Digest::of(&whole) == digest { Arrival::Whole(whole) } else { Arrival::Broken }
    }
}

/// The first of `items`, each with its size, that fit into `bytes_max` bytes; at least one.
pub fn fitting<T>(items: impl Iterator<Item = (T, usize)>, bytes_max: usize) -> impl Iterator<Item = T> {
    let mut bytes = 0;
    let fits = move |&(_, size): &(T, usize)| {
        let is_first = bytes == 0;
        bytes += size;
        is_first || bytes <= bytes_max
    };
    items.take_while(fits).map(|(item, _)| item)
}

// Omits the bytes: the content of a store is not readable.
impl fmt::Debug for Piece {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { total, digest, offset, bytes } = self;
        let end = offset.saturating_add(bytes.len() as u64);
        write!(f, "Piece(bytes {offset}..{end} of {total}, digest {digest})")
    }
}

impl fmt::Debug for Whole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Whole({} bytes, digest {})", self.len(), self.digest)
    }
}

#[cfg(test)]
mod tests {
    use super::{Arrival, Incoming, Whole};

    fn whole(seed: u8) -> Whole {
        Whole::new((0..250).map(|byte: u8| byte.wrapping_mul(seed)).collect())
    }

    #[test]
    fn a_state_arrives_complete_even_if_every_piece_comes_twice() {
        let whole = whole(3);
        let mut incoming = Incoming::default();
        let mut arrived = None;
        for piece in whole.pieces(64) {
            assert!(piece.bytes.len() <= 64);
            for copy in [&piece, &piece] {
                match incoming.accept(copy) {
                    Arrival::Partial | Arrival::Known => (),
                    Arrival::Whole(bytes) => arrived = Some(bytes),
                    Arrival::Broken => panic!("a correct piece was called broken"),
                }
            }
        }
        assert_eq!(arrived.as_deref(), Some(whole.bytes()));
    }

    #[test]
    fn pieces_of_two_states_are_never_mixed() {
        let one = whole(3);
        let other = whole(5);
        let mut incoming = Incoming::default();
        assert_eq!(incoming.accept(&one.piece(0, 64)), Arrival::Partial);
        assert_eq!(incoming.accept(&other.piece(64, 64)), Arrival::Known);
        assert_eq!(incoming.bytes(), 64);
        for piece in other.pieces(125) {
            if let Arrival::Whole(bytes) = incoming.accept(&piece) {
                return assert_eq!(bytes, other.bytes());
            }
        }
        panic!("the second state did not arrive");
    }

    #[test]
    fn a_sender_continues_after_the_received_part_and_starts_again_with_another_state() {
        let one = whole(3);
        let other = whole(5);
        let mut incoming = Incoming::default();
        incoming.accept(&one.next_piece(incoming.received(), 64));
        assert_eq!(one.next_piece(incoming.received(), 64).offset, 64);
        assert_eq!(other.next_piece(incoming.received(), 64).offset, 0);
    }

    #[test]
    fn a_damaged_state_is_rejected_and_sent_again() {
        let mut incoming = Incoming::default();
        let mut piece = whole(3).piece(0, 250);
        piece.bytes[10] ^= 1;
        assert_eq!(incoming.accept(&piece), Arrival::Broken);
        assert_eq!(incoming.bytes(), 0);
    }

    #[test]
    fn a_piece_beyond_the_limits_is_refused() {
        let mut piece = whole(3).piece(0, 64);
        piece.offset = u64::MAX;
        assert_eq!(Incoming::default().accept(&piece), Arrival::Broken);
    }

    #[test]
    fn an_empty_state_is_one_empty_piece() {
        let pieces: Vec<_> = Whole::new(Vec::new()).pieces(64).collect();
        assert_eq!(pieces.len(), 1);
        assert_eq!(Incoming::default().accept(&pieces[0]), Arrival::Whole(Vec::new()));
    }
}
