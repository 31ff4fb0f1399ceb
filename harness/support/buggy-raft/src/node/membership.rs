//! Changes of members, one node at a time (the thesis, chapter 4). A change counts as soon as it is in the log.

use std::sync::mpsc::Sender;

use serde_json::json;

use super::{Node, Role};
use crate::Bug;
use crate::message::{ADD, Entry, MEMBERS, REMOVE, Reply, Request};

impl Node {
    /// The latest members. A node that has joined knows none until its log has a change.
    pub(super) fn members(&self) -> &[usize] {
        self.members_at(self.log.len())
    }

    /// The members according to the first `length` entries.
    pub(super) fn members_at(&self, length: usize) -> &[usize] {
        let mut changes = self.changes.iter().rev().filter(|index| **index < length);
        changes.find_map(|index| self.log.get(*index)?.members.as_deref()).unwrap_or(&self.founders)
    }

    /// A node that its own log removes is needed until that is committed: no other may have the entry (4.2.2).
    pub(super) fn may_lead(&self) -> bool {
        let before_last_change = self.changes.last().copied().filter(|index| self.committed <= *index);
        self.members().contains(&self.id)
            || before_last_change.is_some_and(|length| self.members_at(length).contains(&self.id))
    }

    /// Whether `candidate` would only disturb a working group, which has removed it (4.2.3).
    pub(super) fn is_disruptive(&self, candidate: usize) -> bool {
        let has_leader = matches!(self.role, Role::Leader(_) | Role::Follower { leader: Some(_) });
        has_leader && !self.members().contains(&candidate)
    }

    /// Handles a request to a leader. One that changes nothing is also committed, which shows that it still leads.
    pub(super) fn change_members(&mut self, request: Request, client: Sender<Reply>) {
        let overlaps = self.has(Bug::OverlappingChanges);
        let is_settled = self.term_at(self.committed) == self.term
            && self.changes.last().is_none_or(|index| *index < self.committed);
        if !is_settled && !overlaps {
            return self.output.replies.push((client, Reply::NotLeader(Some(self.id))));
        }
        let Some(members) = self.members_after(&request) else {
            return self.output.replies.push((client, Reply::Done(json!({"fail": "refused"}))));
        };
        if overlaps {
            self.output.replies.push((client, Reply::Done(json!({"ok": null}))));
        } else {
            self.writers.insert((self.log.len(), self.term), client);
        }
        self.push(Entry { request: Some(request), members: Some(members), ..Entry::no_op(self.term) });
        self.track_members();
    }

    /// `None` if the request must be refused.
    fn members_after(&self, request: &Request) -> Option<Vec<usize>> {
        let id = usize::try_from(request.value.as_u64()?).ok()?;
        let mut members: Vec<usize> = self.members().iter().copied().filter(|member| *member != id).collect();
        // A request that was delayed must not undo a later removal.
        let may_join = !self.was_removed(id) || self.has(Bug::VoteAfterWipe);
        match request.f.as_str() {
            ADD if may_join => members.push(id),
            REMOVE if !members.is_empty() => {}
            _ => return None,
        }
        Some(members)
    }

    fn was_removed(&self, id: usize) -> bool {
        let mut requests = self.changes.iter().filter_map(|index| self.log.get(*index)?.request.as_ref());
        requests.any(|request| request.object == MEMBERS && request.f == REMOVE && request.value == id)
    }
}
