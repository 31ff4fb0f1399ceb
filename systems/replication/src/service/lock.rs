//! Locks with fencing tokens.
//!
//! A lock has one owner at a time, and keeps it until that owner gives it back: the lock of a dead client stays taken. Each grant carries a
//! [`Token`], and tokens only grow. So a resource that remembers the highest token it has seen can refuse an owner that was replaced.
//!
//! **Leases** are measured by the clients, so that no node needs a clock. A client that is refused a lock learns the token of the owner. If
//! the lock still has the same token after the length of a lease, the client may take it over.
//!
//! No operation waits. A client that does not get the lock is queued. It gets a notice when the lock is free, and the owner gets a notice
//! that another client wants the lock. Notices are sent once and may get lost, so clients also ask again after a while.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use crate::replica::ClientId;

/// Maximum number of clients that are queued for a lock; further ones get no notice.
pub const WAITERS_MAX: usize = 64;

/// The number of a grant, counted over all locks, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Token(pub u64);

/// An operation on a lock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Op {
    /// Take the lock if it is free.
    Acquire {
        lock: String,
        owner: ClientId,
        /// Take the lock over from its owner if it still has this token.
        instead_of: Option<Token>,
    },
    /// Give the lock back that was granted with `token`.
    Release { lock: String, owner: ClientId, token: Token },
}

/// A message of the service to a client: the answer to its operation, or a notice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    /// The client owns the lock.
    Granted(Token),
    /// Another client owns it, with this token.
    Taken(Token),
    /// The lock is free again.
    Released,
    /// The client did not own the lock with this token, and nothing changed.
    NotOwner,
    /// Notice to the owner: another client wants the lock that was granted with this token.
    Revoke { lock: String, token: Token },
    /// Notice to a queued client: the lock is free, ask again.
    Retry { lock: String },
}

/// All locks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locks {
    taken: BTreeMap<String, Taken>,
    /// The last token that was granted.
    last: Token,
    /// Always zero. Snapshots on disk have a byte here.
    padding: u8,
    /// The notices to clients after the last operation.
    #[serde(skip)]
    notices: Vec<(ClientId, Answer)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Taken {
    owner: ClientId,
    token: Token,
    /// The clients that want it, in the order in which they asked.
    waiters: VecDeque<ClientId>,
}

impl Op {
    /// The name of the lock.
    pub fn lock(&self) -> &str {
        match self {
            Self::Acquire { lock, .. } | Self::Release { lock, .. } => lock,
        }
    }
}

impl Locks {
    pub(super) fn apply(&mut self, op: &Op) -> Answer {
        self.notices.clear();
        match op {
            Op::Acquire { lock, owner, instead_of } => self.acquire(lock, *owner, *instead_of),
            Op::Release { lock, owner, token } => self.release(lock, *owner, *token),
        }
    }

    /// The notices to clients after the last operation. Each notice is sent once, and may get lost.
    pub(super) fn notices(&self) -> &[(ClientId, Answer)] {
        &self.notices
    }

    /// The owner of `lock` and its token, if the lock is taken.
    pub fn owner(&self, lock: &str) -> Option<(ClientId, Token)> {
        self.taken.get(lock).map(|taken| (taken.owner, taken.token))
    }

    fn acquire(&mut self, lock: &str, owner: ClientId, instead_of: Option<Token>) -> Answer {
        match self.taken.get_mut(lock) {
            Some(taken) if taken.owner == owner => Answer::Granted(taken.token),
            Some(taken) if Some(taken.token) == instead_of => {
                let waiters = std::mem::take(&mut taken.waiters);
                Answer::Granted(self.grant(lock, owner, waiters))
            }
            Some(taken) => {
                if !taken.waiters.contains(&owner) && taken.waiters.len() < WAITERS_MAX {
                    taken.waiters.push_back(owner);
                }
                let revoke = Answer::Revoke { lock: lock.to_owned(), token: taken.token };
                self.notices.push((taken.owner, revoke));
                Answer::Taken(taken.token)
            }
            None => Answer::Granted(self.grant(lock, owner, VecDeque::new())),
        }
    }

    fn grant(&mut self, lock: &str, owner: ClientId, waiters: VecDeque<ClientId>) -> Token {
        self.last = Token(self.last.0 + 1);
        self.taken.insert(lock.to_owned(), Taken { owner, token: self.last, waiters });
        self.last
    }

    fn release(&mut self, lock: &str, owner: ClientId, token: Token) -> Answer {
        if self.owner(lock) != Some((owner, token)) {
            return Answer::NotOwner;
        }
        let waiters = self.taken.remove(lock).map(|taken| taken.waiters).unwrap_or_default();
        // All waiting clients get a notice, and the first one that asks gets the lock. So a dead client cannot block the others.
        let retry = |waiter| (waiter, Answer::Retry { lock: lock.to_owned() });
        self.notices.extend(waiters.into_iter().map(retry));
        Answer::Released
    }
}

#[cfg(test)]
mod tests {
    use super::{Answer, Locks, Op, Token};
    use crate::replica::ClientId;

    const ONE: ClientId = ClientId(1);
    const TWO: ClientId = ClientId(2);

    fn acquire(owner: ClientId) -> Op {
        Op::Acquire { lock: "a".into(), owner, instead_of: None }
    }

    fn take_over(owner: ClientId, token: u64) -> Op {
        Op::Acquire { lock: "a".into(), owner, instead_of: Some(Token(token)) }
    }

    fn release(owner: ClientId, token: u64) -> Op {
        Op::Release { lock: "a".into(), owner, token: Token(token) }
    }

    fn revoke(token: u64) -> Answer {
        Answer::Revoke { lock: "a".into(), token: Token(token) }
    }

    #[test]
    fn one_owns_a_lock_at_a_time_and_each_grant_has_a_higher_token() {
        let mut locks = Locks::default();
        assert_eq!(locks.apply(&acquire(ONE)), Answer::Granted(Token(1)));
        assert_eq!(locks.apply(&acquire(ONE)), Answer::Granted(Token(1)), "it owns it already");
        assert_eq!(locks.apply(&acquire(TWO)), Answer::Taken(Token(1)));
        assert_eq!(locks.notices(), [(ONE, revoke(1))]);
        assert_eq!(locks.apply(&release(ONE, 1)), Answer::Released);
        assert_eq!(locks.notices(), [(TWO, Answer::Retry { lock: "a".into() })]);
        assert_eq!(locks.apply(&acquire(TWO)), Answer::Granted(Token(2)));
    }

    #[test]
    fn only_the_owner_can_give_a_lock_back_and_only_once() {
        let mut locks = Locks::default();
        locks.apply(&acquire(ONE));
        assert_eq!(locks.apply(&release(TWO, 1)), Answer::NotOwner);
        assert_eq!(locks.apply(&release(ONE, 1)), Answer::Released);
        locks.apply(&acquire(ONE));
        assert_eq!(locks.apply(&release(ONE, 1)), Answer::NotOwner, "a late copy frees nothing");
        assert_eq!(locks.owner("a"), Some((ONE, Token(2))));
    }

    #[test]
    fn a_lock_is_taken_over_from_the_owner_that_was_seen_and_from_no_later_one() {
        let mut locks = Locks::default();
        locks.apply(&acquire(ONE));
        assert_eq!(locks.apply(&take_over(TWO, 1)), Answer::Granted(Token(2)));
        assert_eq!(locks.apply(&release(ONE, 1)), Answer::NotOwner);
        assert_eq!(locks.apply(&take_over(ONE, 1)), Answer::Taken(Token(2)));
    }

    #[test]
    fn a_free_lock_takes_no_memory() {
        let mut locks = Locks::default();
        locks.apply(&acquire(ONE));
        locks.apply(&release(ONE, 1));
        assert_eq!(locks, Locks { last: Token(1), notices: Vec::new(), ..Locks::default() });
    }
}
