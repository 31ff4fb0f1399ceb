//! One attempt of a restarted replica to find out which view the others are in.

use std::collections::BTreeMap;

use replication::node_id::NodeId;

use crate::vr::View;
use crate::vr::message::{Nonce, Role};

/// The data of an attempt.
#[derive(Debug, Clone)]
pub(super) struct Recovering {
    nonce: Nonce,
    /// The answers so far; `None` when it knows the view of the others, and fetches missing entries of it.
    answers: Option<BTreeMap<NodeId, Answer>>,
    /// Number of heartbeats without progress.
    silent: u32,
}

/// The view of another replica, and its role in it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Answer {
    pub(super) view: View,
    pub(super) role: Role,
}

impl Recovering {
    pub(super) const fn new(nonce: Nonce) -> Self {
        Self { nonce, answers: Some(BTreeMap::new()), silent: 0 }
    }

    pub(super) const fn nonce(&self) -> Nonce {
        self.nonce
    }

    pub(super) const fn is_fetching(&self) -> bool {
        self.answers.is_none()
    }

    /// Counts a heartbeat. Returns how many have passed without progress.
    pub(super) const fn tick(&mut self) -> u32 {
        self.silent += 1;
        self.silent
    }

    pub(super) const fn note_progress(&mut self) {
        self.silent = 0;
    }

    /// Counts an answer. Returns the newest view, once: when `quorum` replicas and its primary have answered, and it is not before `own`.
    pub(super) fn note(&mut self, from: NodeId, answer: Answer, own: View, quorum: usize) -> Option<View> {
        let answers = self.answers.as_mut()?;
        answers.insert(from, answer);
        let newest = answers.values().map(|answer| answer.view).max()?;
        let has_primary =
            answers.values().any(|answer| answer.view == newest && answer.role == Role::Primary);
        let is_complete = has_primary && quorum <= answers.len() && own <= newest;
        if !is_complete {
            return None;
        }
        self.answers = None;
        self.note_progress();
        Some(newest)
    }
}
