//! Defects of one read of a list, and contradictions between two reads.

use super::{AppendIndex, Kind, Read};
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
        /// The token in its place.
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

impl AppendIndex<'_> {
    /// The tokens of `read` that appear twice, were never appended, appended only in part, or refused; each with its sentence.
    pub(in crate::checker) fn defects(&self, read: Read<'_>) -> impl Iterator<Item = (Symbol, Anomaly)> {
        let mut sorted: Vec<(Symbol, usize)> = read.tokens.iter().copied().zip(0..).collect();
        sorted.sort_unstable();
        let mut defects: Vec<(usize, Symbol, usize)> = Vec::new();
        for same in sorted.chunk_by(|a, b| a.0 == b.0) {
            let (token, position) = same[0];
            if self.add(token).is_none() || same.len() > 1 {
                defects.push((position, token, same.len()));
            }
        }
        defects.sort_unstable();
        // There may be many, and finding the reason for one can take a while.
        defects.into_iter().filter_map(move |(_, token, times)| {
            let defect = match self.add(token) {
                None => self.origin(read, token)?,
                Some(_) => self.duplicate(read, token, times),
            };
            Some((token, defect))
        })
    }

    fn duplicate(&self, read: Read<'_>, token: Symbol, times: usize) -> Anomaly {
        let append = self.add(token).map(|add| add.id);
        let sentence = format!(
            "append {} was called once; {} contains it {times} times",
            self.narrator.value(token),
            self.narrator.describe(read.id)
        );
        self.anomaly(AnomalyKind::DuplicateAppend, &[append, Some(read.id)], sentence)
    }

    /// The defect in the origin of a token, if there is one.
    fn origin(&self, read: Read<'_>, token: Symbol) -> Option<Anomaly> {
        let known = self.token(token);
        if known.add.is_some() {
            return None;
        }
        let reader = self.narrator.describe(read.id);
        let name = self.narrator.value(token);
        if let Some(refused) = known.refused {
            let sentence = format!(
                "{} must not take effect, but {reader} contains {name}",
                self.narrator.describe(refused)
            );
            return Some(self.anomaly(AnomalyKind::Resurrected, &[Some(refused), Some(read.id)], sentence));
        }
        if let Some(whole) = self.whole_of(token) {
            let append = self.add(whole).map(|add| add.id);
            let whole = self.narrator.value(whole);
            let sentence = format!("{reader} contains {name}, which is only a part of append {whole}");
            return Some(self.anomaly(AnomalyKind::PartlyApplied, &[append, Some(read.id)], sentence));
        }
        let added = if self.kind == Kind::List { "appended" } else { "added" };
        let sentence = format!("{reader} contains {name}, which was never {added}");
        Some(self.anomaly(AnomalyKind::Phantom, &[Some(read.id)], sentence))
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

    /// The sentence for two such reads.
    pub(in crate::checker) fn diverged(&self, first: Read<'_>, second: Read<'_>) -> Option<Anomaly> {
        let value = |token| self.narrator.value(token);
        let parting = first.tokens.iter().zip(second.tokens).position(|(mine, theirs)| mine != theirs);
        let narrator = self.narrator.focused(parting);
        match self.divergence(first, second)? {
            Divergence::Defect => self.defects(second).chain(self.defects(first)).map(|(_, it)| it).next(),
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
