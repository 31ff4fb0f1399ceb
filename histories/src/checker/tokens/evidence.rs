//! Describes reads and additions that contradict each other in time.

use std::collections::BTreeSet;

use super::sweep::{OutOfOrder, Step};
use super::{Added, AppendIndex, Kind, Read};
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind};

impl<'a> AppendIndex<'a> {
    /// The first step returned before the second was called, although the second must have come first.
    pub(in crate::checker) fn out_of_order(&self, (later, earlier): OutOfOrder<'a>) -> Anomaly {
        match (later, earlier) {
            (Step::Add(add), Step::Read(read)) => self.missing(add, read),
            (Step::Read(before), Step::Read(read)) => {
                let present: BTreeSet<&Symbol> = read.tokens.iter().collect();
                let token = before.tokens.iter().find(|token| !present.contains(token));
                self.vanished(*token.expect("the earlier read is longer, and has no duplicate"), before, read)
            }
            (Step::Read(read), Step::Add(add)) => self.foreseen(read, add),
            (Step::Add(add), Step::Add(other)) => self.overtaken(add, other),
        }
    }

    /// A read that was called after the addition was acknowledged lacks it.
    pub(in crate::checker) fn missing(&self, add: Added, read: Read<'a>) -> Anomaly {
        let read = self.first_lacking(add.token, add.ret, read);
        let [acknowledged, called] = self.narrator.returned_called(add.id, read.id);
        let seen_after = self.seen_after(add, read);
        let sentence = format!(
            "{} was acknowledged at {acknowledged}; the read called at {called} does not contain it{}",
            self.narrator.describe_call(add.id),
            if seen_after.is_some() { ", though a later one does" } else { "" }
        );
        let ops = [Some(add.id), Some(read.id), seen_after.map(|read| read.id)];
        self.anomaly(self.lost_or_stale(seen_after), &ops, sentence)
    }

    /// A read lacks a token that an earlier one contained.
    pub(in crate::checker) fn vanished(&self, token: Symbol, before: Read<'a>, read: Read<'a>) -> Anomaly {
        let read = self.first_lacking(token, before.ret, read);
        let add = self.add(token);
        let [returned, called] = self.narrator.returned_called(before.id, read.id);
        let seen_after = add.and_then(|add| self.seen_after(add, read));
        let sentence = format!(
            "the read that returned at {returned} contains {}; the read called at {called} does not{}",
            self.narrator.value(token),
            if seen_after.is_some() { ", though a later one does" } else { "" }
        );
        let ops = [add.map(|add| add.id), Some(before.id), Some(read.id), seen_after.map(|read| read.id)];
        self.anomaly(self.lost_or_stale(seen_after), &ops, sentence)
    }

    /// A read contains a token whose addition was called after the read had returned.
    pub(in crate::checker) fn foreseen(&self, read: Read<'_>, add: Added) -> Anomaly {
        let [returned, called] = self.narrator.returned_called(read.id, add.id);
        let sentence = format!(
            "the read that returned at {returned} contains {}, whose {} was called only at {called}",
            self.narrator.value(add.token),
            self.narrator.operation(add.id).f
        );
        self.anomaly(AnomalyKind::Phantom, &[Some(read.id), Some(add.id)], sentence)
    }

    /// `add` was acknowledged before `other` was called, but comes after it, or is missing.
    pub(in crate::checker) fn overtaken(&self, add: Added, other: Added) -> Anomaly {
        let [acknowledged, called] = self.narrator.returned_called(add.id, other.id);
        let token = self.narrator.value(add.token);
        let other_token = self.narrator.value(other.token);
        let began = format!(
            "{} was acknowledged at {acknowledged} before {} was called at {called}",
            self.narrator.describe_call(add.id),
            self.narrator.describe_call(other.id)
        );
        if self.kind == Kind::List && self.token(add.token).position.is_some() {
            let position = |read: &Read<'_>, token| read.tokens.iter().position(|other| *other == token);
            let is_reordered = |read: &Read<'_>| {
                position(read, other.token)
                    .zip(position(read, add.token))
                    .is_some_and(|(other, own)| other < own)
            };
            let read = self.reference.map(|index| self.first_read(self.reads[index], is_reordered).id);
            let ops = [Some(add.id), Some(other.id), read];
            let sentence = format!("{began}, yet {other_token} comes before {token}");
            return self.anomaly(AnomalyKind::Reordered, &ops, sentence);
        }
        let lacks_it = |read: &&Read<'_>| add.ret < read.call && !read.tokens.contains(&add.token);
        if let Some(read) = self.reads.iter().find(lacks_it) {
            return self.missing(add, *read);
        }
        let has_other =
            |read: &&Read<'_>| read.tokens.contains(&other.token) && !read.tokens.contains(&add.token);
        let parted = self.reads.iter().find(has_other).map(|read| read.id);
        let sentence = format!("{began}, but a read contains {other_token} and not {token}");
        self.anomaly(self.lost_or_stale(None), &[Some(add.id), Some(other.id), parted], sentence)
    }

    /// A read that was called after `read` returned and contains the addition.
    fn seen_after(&self, add: Added, read: Read<'_>) -> Option<Read<'_>> {
        self.reads.iter().copied().find(|later| later.call > read.ret && later.tokens.contains(&add.token))
    }

    /// A read that lacks an addition is stale if a later one contains it.
    const fn lost_or_stale(&self, seen_after: Option<Read<'_>>) -> AnomalyKind {
        match (seen_after, self.kind) {
            (Some(_), _) => AnomalyKind::StaleRead,
            (None, Kind::List) => AnomalyKind::LostAppend,
            (None, Kind::Set) => AnomalyKind::LostElement,
        }
    }
}
