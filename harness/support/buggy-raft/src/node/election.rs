//! Elections.

use super::{Node, Role, election_deadline};
use crate::Bug;
use crate::message::Body;

impl Node {
    pub(super) fn stand_for_election(&mut self) {
        if !self.may_lead() {
            self.follow(None);
            self.deadline = election_deadline();
            return;
        }
        self.set_term(self.term + 1, Some(self.id));
        println!("became candidate in term {}", self.term);
        self.role = Role::Candidate { votes: Vec::new() };
        self.deadline = election_deadline();
        for peer in self.peers() {
            self.send(peer, Body::RequestVote { last_term: self.last_term(), length: self.log.len() });
        }
        self.count_vote(self.id);
    }

    pub(super) fn consider_vote(&mut self, candidate: usize, last_term: u64, length: usize) {
        let is_up_to_date = match self.bug {
            Some(Bug::VoteByLength) => self.log.len() <= length,
            Some(Bug::VoteByTerm) => self.last_term() <= last_term,
            _ => (self.last_term(), self.log.len()) <= (last_term, length),
        };
        if is_up_to_date && self.vote.is_none_or(|vote| vote == candidate) {
            self.set_term(self.term, Some(candidate));
            self.deadline = election_deadline();
            self.send(candidate, Body::Vote);
        }
    }

    pub(super) fn count_vote(&mut self, voter: usize) {
        if !self.members().contains(&voter) {
            return;
        }
        let majority = self.majority();
        let counts_twice = self.has(Bug::DuplicateVote);
        let Role::Candidate { votes } = &mut self.role else { return };
        if counts_twice || !votes.contains(&voter) {
            votes.push(voter);
        }
        if majority <= votes.len() {
            self.lead();
        }
    }
}
