//! The states that other nodes are fetching. Each is kept unchanged until no node has asked for it for a while. Otherwise a slow fetch
//! would start again with each newer state and never end.

use std::time::Duration;

use replication::time::Time;

use crate::state_transfer::{Piece, Wanted, Whole};

/// Maximum number of states that are kept. A node that needs another one has to wait until one of them is sent.
const STATES_MAX: usize = 2;

/// A state is dropped if no node has asked for it within this time.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// States that are being fetched, each from its position in the log.
#[derive(Debug, Clone)]
pub struct Outgoing<P> {
    states: Vec<Frozen<P>>,
}

#[derive(Debug, Clone)]
struct Frozen<P> {
    position: P,
    whole: Whole,
    asked_at: Time,
    /// Whether the last request for it got its last piece.
    is_sent: bool,
}

impl<P> Default for Outgoing<P> {
    fn default() -> Self {
        Self { states: Vec::new() }
    }
}

impl<P: Copy> Outgoing<P> {
    /// The next piece for a node, of at most `limit` bytes, and the position of its state in the log. If
    /// the node has a part of a kept state or of the `newest`, that state continues, no matter who sent that part. Otherwise it gets the last
    /// kept state if that `helps`, or else the newest.
    pub fn piece(
        &mut self,
        now: Time,
        wanted: Wanted,
        limit: usize,
        helps: impl Fn(P) -> bool,
        newest: impl Fn() -> (P, Whole),
    ) -> Option<(P, Piece)> {
        self.drop_unasked(now);
        let received = wanted.received;
        let bytes_max = wanted.bytes_within(limit);
        let has_part = |state: &Frozen<P>| state.whole.digest() == received.digest && helps(state.position);
        let newest = || {
            let (position, whole) = newest();
            Frozen { position, whole, asked_at: now, is_sent: false }
        };
        let has_room = self.states.len() < STATES_MAX;
        if has_room && received.bytes != 0 && !self.states.iter().any(has_part) {
            let state = newest();
            if has_part(&state) {
                self.states.push(state);
            }
        }
        let begun = self.states.iter().position(has_part);
        let index = match begun.or_else(|| self.states.iter().rposition(|state| helps(state.position))) {
            Some(index) => index,
            None => {
                if !has_room {
                    let sent = self.states.iter().position(|state| state.is_sent)?;
                    self.states.remove(sent);
                }
                self.states.push(newest());
                self.states.len() - 1
            }
        };
        let state = &mut self.states[index];
        let piece = state.whole.next_piece(received, bytes_max.max(1));
        state.asked_at = now;
        state.is_sent = piece.offset + piece.bytes.len() as u64 == piece.total;
        Some((state.position, piece))
    }

    /// Drops the states that no longer `help` any node, to make room for newer ones.
    pub fn keep(&mut self, helps: impl Fn(P) -> bool) {
        self.states.retain(|state| helps(state.position));
    }

    /// Drops the states that no node has asked for recently.
    pub fn drop_unasked(&mut self, now: Time) {
        self.states.retain(|state| now.since(state.asked_at) < SILENCE_MAX);
    }

    /// The positions of the kept states in the log.
    pub fn positions(&self) -> impl Iterator<Item = P> {
        self.states.iter().map(|state| state.position)
    }
}

#[cfg(test)]
mod tests {
    use replication::time::Time;

    use super::{Outgoing, SILENCE_MAX};
    use crate::state_transfer::{Piece, Received, Wanted, Whole};

    fn state(seed: u8) -> (u8, Whole) {
        (seed, Whole::new(vec![seed; 100]))
    }

    /// The next piece for a node that has `received` this much, and for which the states from `useful` on are useful.
    fn ask(outgoing: &mut Outgoing<u8>, received: Received, useful: u8, newest: u8) -> Option<(u8, Piece)> {
        let wanted = Wanted { bytes_max: 60, received };
        outgoing.piece(Time::ZERO, wanted, 100, |position| useful <= position, || state(newest))
    }

    #[test]
    fn a_state_is_kept_while_it_is_fetched_even_if_there_are_newer_ones() {
        let mut outgoing = Outgoing::default();
        let (position, piece) = ask(&mut outgoing, Received::default(), 0, 1).unwrap();
        let received = Received { digest: piece.digest, bytes: 60 };
        let (newer, _) = ask(&mut outgoing, Received::default(), 2, 2).unwrap();
        assert_eq!((position, newer), (1, 2));
        let (position, piece) = ask(&mut outgoing, received, 0, 3).unwrap();
        assert_eq!((position, piece.offset, piece.bytes.len()), (1, 60, 40));
        outgoing.drop_unasked(Time::ZERO + SILENCE_MAX);
        assert_eq!(outgoing.positions().count(), 0);
    }

    #[test]
    fn a_third_state_takes_the_place_of_one_that_was_sent_to_its_end() {
        let mut outgoing = Outgoing::default();
        ask(&mut outgoing, Received::default(), 1, 1).unwrap();
        let (_, piece) = ask(&mut outgoing, Received::default(), 2, 2).unwrap();
        assert!(ask(&mut outgoing, Received::default(), 3, 3).is_none(), "both are being fetched");

        ask(&mut outgoing, Received { digest: piece.digest, bytes: 60 }, 2, 3).unwrap();
        ask(&mut outgoing, Received::default(), 3, 3).unwrap();
        assert_eq!(outgoing.positions().collect::<Vec<_>>(), [1, 3]);
    }

    #[test]
    fn a_state_that_another_node_began_to_send_continues() {
        let mut outgoing = Outgoing::default();
        ask(&mut outgoing, Received::default(), 0, 1).unwrap();
        let received = Received { digest: state(2).1.digest(), bytes: 60 };
        let (position, piece) = ask(&mut outgoing, received, 0, 2).unwrap();
        assert_eq!((position, piece.offset), (2, 60));
    }
}
