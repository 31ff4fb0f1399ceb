//! Judges the last elements of a list or a set.

use std::collections::BTreeMap;

use super::changes::Changes;
use super::{Content, Found, LastRead, Object};
use crate::history::OperationId;
use crate::op::Function;
use crate::shared_sort::SharedSort;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind};

/// Maximum number of lost elements that are named for an object.
const NAMED_MAX: usize = 3;

/// What became of an element.
#[derive(Debug, Clone, Copy, Default)]
struct ElementStatus {
    added: Changes,
    removed: Changes,
    /// How often the last read has it.
    copies: usize,
}

impl ElementStatus {
    /// How many copies the last read lacks.
    fn missing(&self, content: Content) -> usize {
        match content {
            Content::Set => {
                let is_lost = self.added.last_sure().is_some() && !self.removed.can_follow(&self.added);
                usize::from(self.copies == 0 && is_lost)
            }
            _ => self.added.sure.saturating_sub(self.removed.possible + self.copies),
        }
    }

    /// How many copies the last read has for which there is no addition.
    fn surplus(&self, content: Content) -> usize {
        match content {
            Content::Set => usize::from(self.copies > 0 && !self.added.can_follow(&self.removed)),
            _ => self.copies.saturating_sub(self.added.possible),
        }
    }
}

/// The elements of the last read, and those that were added.
struct Elements<'a> {
    object: &'a Object<'a>,
    read: LastRead<'a>,
    content: Content,
    fates: BTreeMap<Symbol, ElementStatus>,
    /// The operations whose element is unknown. Each explains one copy.
    unnamed: ElementStatus,
}

pub(super) fn judge<'a>(
    object: &'a Object<'a>,
    read: LastRead<'a>,
    (content, elements): (Content, &[Symbol]),
) -> Found {
    let mut fates: BTreeMap<Symbol, ElementStatus> = BTreeMap::new();
    for &element in object.deadline.limit(elements) {
        fates.entry(element).or_default().copies += 1;
        object.limits.allow::<[(Symbol, ElementStatus); 2]>(fates.len())?;
    }
    for (change, operation) in object.changes(read) {
        let Datum::One(element) = operation.value else { continue };
        match operation.f {
            Function::Append | Function::Add => fates.entry(element).or_default().added.add(change),
            Function::Remove => fates.entry(element).or_default().removed.add(change),
            _ => {}
        }
        object.limits.allow::<[(Symbol, ElementStatus); 2]>(fates.len())?;
    }
    let unnamed = fates.remove(&Symbol::UNKNOWN).unwrap_or_default();
    let elements = Elements { object, read, content, fates, unnamed };
    Ok(elements.lost().into_iter().chain(elements.repeated()).chain(elements.unexplained()).collect())
}

impl Elements<'_> {
    /// The elements for which `count` is not zero, if there are more than `explained`.
    fn with(
        &self,
        count: fn(&ElementStatus, Content) -> usize,
        explained: usize,
    ) -> Vec<(Symbol, ElementStatus)> {
        let all = || self.fates.iter().filter(|(_, fate)| count(fate, self.content) > 0);
        let total: usize = all().map(|(_, fate)| count(fate, self.content)).sum();
        if explained < total { all().map(|(&element, &fate)| (element, fate)).collect() } else { Vec::new() }
    }

    /// One anomaly for all elements that the last read lacks.
    fn lost(&self) -> Option<Anomaly> {
        let mut lost = self.with(ElementStatus::missing, self.unnamed.removed.possible);
        lost.shared_sort_by_key(|(_, fate)| fate.added.last_sure());
        let named = || lost.iter().take(NAMED_MAX);
        let adds: Vec<OperationId> = named().filter_map(|(_, fate)| fate.added.last_sure()).collect();
        let is_list = self.content == Content::List;
        let kind = if is_list { AnomalyKind::LostAppend } else { AnomalyKind::LostElement };
        let names: Vec<String> = named().map(|(element, _)| self.object.value(*element)).collect();
        let what = match lost.len() {
            0 => return None,
            1 => "1 acknowledged element is".to_owned(),
            count => format!("{count} acknowledged elements are"),
        };
        let more = if lost.len() > NAMED_MAX { ", ..." } else { "" };
        let mut sentence =
            format!("{what} missing from {}: {}{more}", self.object.name(self.read), names.join(", "));
        if self.unnamed.removed.possible > 0 {
            sentence += &format!("; removals of unknown elements explain {}", self.unnamed.removed.possible);
        }
        let first = lost.first().and_then(|(element, fate)| self.first_without(*element, fate));
        let shown = first.map_or(self.read.id, |first| first.id);
        if let Some(first) = first {
            let acknowledged = self.fates.values().map(|fate| fate.added.sure).sum::<usize>();
            sentence += &format!(
                " (of {acknowledged}); {} is missing since the read called at {}",
                names[0],
                self.object.called(first.id)
            );
        }
        Some(self.object.anomaly(kind, &[adds, vec![shown]].concat(), sentence))
    }

    /// The first read without `element` after which no read has it, unless that is the last one.
    fn first_without(&self, element: Symbol, fate: &ElementStatus) -> Option<LastRead<'_>> {
        let added = self.object.history.operation(fate.added.last_sure()?).order.ret;
        let has = |read: &LastRead<'_>| match read.answer {
            Datum::One(value) => value == element,
            Datum::Many(values) => values.contains(&element),
        };
        let mut without: Option<LastRead<'_>> = None;
        for read in self.object.reads().filter(|read| added < read.call && read.call <= self.read.call) {
            without = if has(&read) { None } else { without.or(Some(read)) };
        }
        without.filter(|read| read.id != self.read.id)
    }

    /// A set never contains an element twice.
    fn repeated(&self) -> Option<Anomaly> {
        let is_repeated =
            |(_, fate): &(&Symbol, &ElementStatus)| self.content == Content::Set && fate.copies > 1;
        let (&element, fate) = self.fates.iter().find(is_repeated)?;
        let sentence = format!(
            "{} has {} {} times",
            self.object.name(self.read),
            self.object.value(element),
            fate.copies
        );
        Some(self.object.anomaly(AnomalyKind::DuplicateAppend, &[self.read.id], sentence))
    }

    /// An element that was added too rarely.
    fn unexplained(&self) -> Option<Anomaly> {
        let (element, fate) = *self.with(ElementStatus::surplus, self.unnamed.added.possible).first()?;
        let (kind, why) = match (fate.added.possible, self.content) {
            (0, _) => (AnomalyKind::Phantom, "which was never added".to_owned()),
            (_, Content::Set) => (AnomalyKind::Resurrected, "which had been removed".to_owned()),
            (added, _) => (
                AnomalyKind::DuplicateAppend,
                format!("{} times, but it was added {added} times at most", fate.copies),
            ),
        };
        let comma = if kind == AnomalyKind::DuplicateAppend { "" } else { "," };
        let sentence =
            format!("{} has {}{comma} {why}", self.object.name(self.read), self.object.value(element));
        let ops: Vec<OperationId> =
            [fate.added.last_possible(), fate.removed.last_sure(), Some(self.read.id)]
                .into_iter()
                .flatten()
                .collect();
        Some(self.object.anomaly(kind, &ops, sentence))
    }
}
