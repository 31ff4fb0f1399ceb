//! Defects of one read of a list, and contradictions between two reads.

use super::{Added, AppendIndex, Kind, Read};
use crate::checker::narrator::{Narrator, Proof};
use crate::history::OperationId;
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind};

/// Why two reads cannot both be prefixes of one list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::checker) enum Divergence {
    /// Both contain both tokens, in different orders.
    Order(Symbol, Symbol),
    /// One read contains the token where the other one continues without it.
    Hole {
        token: Symbol,
        /// The token in its index.
        instead: Symbol,
        lacking: Lacking,
    },
    /// One of the tokens is itself wrong.
    Defect,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::checker) enum Lacking {
    First,
    Second,
}

impl<'a> AppendIndex<'a> {
    /// The first token of `read` that is wrong in itself, as an anomaly.
    pub(in crate::checker) fn first_defect(&self, read: Read<'a>) -> Option<Anomaly> {
        self.defective_tokens(read).first().map(|&token| self.defect(read, token))
    }

    /// The tokens of `read` that appear twice, were never appended, appended only in part, or refused.
    pub(in crate::checker) fn defective_tokens(&self, read: Read<'_>) -> Vec<Symbol> {
        let mut sorted: Vec<(Symbol, usize)> = read.tokens.iter().copied().zip(0..).collect();
        sorted.sort_unstable();
        let mut defects: Vec<(usize, Symbol)> = Vec::new();
        for same in sorted.chunk_by(|a, b| a.0 == b.0) {
            let (token, position) = same[0];
            if self.add(token).is_none() || same.len() > 1 {
                defects.push((position, token));
            }
        }
        defects.sort_unstable();
        defects.into_iter().map(|(_, token)| token).collect()
    }

    /// What is wrong with one of these tokens of `read`, as the first read shows it. This looks at all reads.
    pub(in crate::checker) fn defect(&self, read: Read<'a>, token: Symbol) -> Anomaly {
        match self.add(token) {
            Some(append) => self.duplicate(self.first_read(read, |read| 1 < count(read, token)), append),
            None => self.origin(self.first_read(read, |read| read.tokens.contains(&token)), token),
        }
    }

    fn duplicate(&self, read: Read<'_>, append: Added) -> Anomaly {
        let was_refused = self.token(append.token).refused.is_some();
        let sentence = format!(
            "{} was called once{}; {} contains it {} times",
            self.narrator.describe_call(append.id),
            if was_refused { " without being refused" } else { "" },
            self.describe_at(read, append.token),
            count(&read, append.token)
        );
        self.anomaly(AnomalyKind::DuplicateAppend, &[Some(append.id), Some(read.id)], sentence)
    }

    /// The `read`, with the part of its list that has `token`.
    fn describe_at(&self, read: Read<'_>, token: Symbol) -> String {
        self.narrator.focused(read.tokens.iter().rposition(|other| *other == token)).describe(read.id)
    }

    /// Where a token comes from that no append may have added.
    fn origin(&self, read: Read<'_>, token: Symbol) -> Anomaly {
        let known = self.token(token);
        let reader = self.describe_at(read, token);
        let name = self.narrator.value(token);
        if let Some(refused) = known.refused {
            let sentence = format!(
                "{} must not take effect, but {reader} contains {name}",
                self.narrator.describe(refused)
            );
            return self.anomaly(AnomalyKind::Resurrected, &[Some(refused), Some(read.id)], sentence);
        }
        if let Some(whole) = self.whole_of(token) {
            let append = self.add(whole).map(|add| add.id);
            let whole = self.narrator.value(whole);
            let sentence = format!("{reader} contains {name}, which is only a part of append {whole}");
            return self.anomaly(AnomalyKind::PartlyApplied, &[append, Some(read.id)], sentence);
        }
        let added = if self.kind == Kind::List { "appended" } else { "added" };
        let sentence = format!("{reader} contains {name}, which was never {added}");
        self.anomaly(AnomalyKind::Phantom, &[Some(read.id)], sentence)
    }

    /// The shortest appended token that begins or ends with `part`.
    fn whole_of(&self, part: Symbol) -> Option<Symbol> {
        let text = |symbol: Symbol| self.narrator.text(symbol);
        let part = text(part).filter(|part| !part.is_empty())?;
        let holds = |whole: &str| whole != part && (whole.starts_with(part) || whole.ends_with(part));
        let candidates = self.adds.iter().filter(|append| text(append.token).is_some_and(holds));
        candidates.map(|append| append.token).min_by_key(|&token| text(token).map(str::len))
    }

    /// How two reads differ if neither is a prefix of the other.
    pub(in crate::checker) fn divergence(&self, first: Read<'_>, second: Read<'_>) -> Option<Divergence> {
        let parting = first.tokens.iter().zip(second.tokens).position(|(mine, theirs)| mine != theirs)?;
        let mine = first.tokens[parting];
        let theirs = second.tokens[parting];
        let stands_before = |read: Read<'_>, token| read.tokens[..parting].contains(&token);
        let is_sound = |read, token| self.add(token).is_some() && !stands_before(read, token);
        if !is_sound(first, mine) || !is_sound(second, theirs) {
            return Some(Divergence::Defect);
        }
        let in_second = second.tokens[parting..].contains(&mine);
        let in_first = first.tokens[parting..].contains(&theirs);
        Some(match (in_second, in_first) {
            (true, true) => Divergence::Order(mine, theirs),
            (false, _) => Divergence::Hole { token: mine, instead: theirs, lacking: Lacking::Second },
            (true, false) => Divergence::Hole { token: theirs, instead: mine, lacking: Lacking::First },
        })
    }

    /// The sentence for two such reads. If the `longest` is the later one, it is replaced with the first read that differs from the other one in the same way.
    pub(in crate::checker) fn diverged(&self, first: Read<'a>, longest: Read<'a>) -> Option<Anomaly> {
        let value = |token| self.narrator.value(token);
        let parting = first.tokens.iter().zip(longest.tokens).position(|(mine, theirs)| mine != theirs)?;
        let narrator = self.narrator.focused(Some(parting));
        let divergence = self.divergence(first, longest)?;
        let order = |read: &Read<'_>| [read.ret < first.call, first.ret < read.call];
        let second = self.first_read(longest, |read| {
            first.ret < longest.ret
                && order(read) == order(&longest)
                && read.tokens.get(parting) == longest.tokens.get(parting)
                && self.divergence(first, *read) == Some(divergence)
        });
        match divergence {
            Divergence::Defect => self.first_defect(second).or_else(|| self.first_defect(first)),
            Divergence::Order(mine, theirs) => {
                let sentence = format!(
                    "{} has {} before {}, and {} has them in the other order",
                    narrator.describe(first.id),
                    value(mine),
                    value(theirs),
                    narrator.describe(second.id)
                );
                let appends = [mine, theirs].map(|token| self.add(token).map(|add| add.id));
                let ops = [appends[0], appends[1], Some(first.id), Some(second.id)];
                Some(self.anomaly(AnomalyKind::Reordered, &ops, sentence))
            }
            Divergence::Hole { token, instead, lacking } => {
                let (having, lacking) = match lacking {
                    Lacking::First => (second, first),
                    Lacking::Second => (first, second),
                };
                Some(self.hole(narrator, [token, instead], having, lacking))
            }
        }
    }

    fn hole(
        &self,
        narrator: Narrator<'_>,
        [token, instead]: [Symbol; 2],
        having: Read<'_>,
        lacking: Read<'_>,
    ) -> Anomaly {
        let name = self.narrator.value(token);
        let instead_name = self.narrator.value(instead);
        let has = narrator.describe(having.id);
        let lacks = narrator.describe(lacking.id);
        let appends = [token, instead].map(|token| self.add(token).map(|add| add.id));
        let ops = [appends[0], appends[1], Some(having.id), Some(lacking.id)];
        if having.ret < lacking.call {
            let sentence =
                format!("{has} contains {name}, but later {lacks} has {instead_name} in its place");
            return self.anomaly(AnomalyKind::LostAppend, &ops, sentence);
        }
        if lacking.ret < having.call {
            let sentence = format!(
                "{lacks} has {instead_name} and not {name}, but later {has} has {name} in that place"
            );
            return self.anomaly(AnomalyKind::Resurrected, &ops, sentence);
        }
        let sentence =
            format!("{lacks} has {instead_name} where {has} has {name}: neither is a prefix of the other");
        self.anomaly(AnomalyKind::Reordered, &ops, sentence)
    }

    pub(in crate::checker) fn anomaly(
        &self,
        kind: AnomalyKind,
        ops: &[Option<OperationId>],
        sentence: String,
    ) -> Anomaly {
        let ops: Vec<OperationId> = ops.iter().copied().flatten().collect();
        self.narrator.anomaly(Proof { kind, ops: &ops }, sentence)
    }
}

fn count(read: &Read<'_>, token: Symbol) -> usize {
    read.tokens.iter().filter(|other| **other == token).count()
}
