//! Decides which isolation levels a history satisfies, by passing it to the checker for lists or for registers.

use crate::transactions::budget::Budget;
use crate::transactions::history::{Access, History, Version};
use crate::transactions::index::NIL;
use crate::transactions::judgement::Judgement;
use crate::transactions::level::Level;
use crate::transactions::lists::versions::Lists;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::{lists, registers};

/// Why a history cannot be judged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unjudgeable {
    /// A read of this value would not identify its writer.
    #[error("{value} was written to {key} twice; each value has to be written once")]
    WrittenTwice { key: String, value: String },
    #[error("the history has lists as well as registers")]
    Mixed,
}

/// Judges a history of lists, or one of registers.
///
/// # Errors
/// When values are not unique, or the history has both.
pub fn judge(history: &History) -> Result<Judgement, Unjudgeable> {
    judge_to(history, Level::StrictSerializable)
}

/// Judges a history up to `level`, which is faster for a weak level. Levels that it does not imply may be left undecided.
///
/// # Errors
/// As [`judge`].
pub fn judge_to(history: &History, level: Level) -> Result<Judgement, Unjudgeable> {
    judge_while(history, level, &|| true)
}

/// Like [`judge_to`], but stops searching once `should_continue` returns false. Levels that need a search are then undecided.
///
/// # Errors
/// As [`judge`].
pub fn judge_while(
    history: &History,
    level: Level,
    should_continue: &dyn Fn() -> bool,
) -> Result<Judgement, Unjudgeable> {
    judge_within(history, level, &Budget::until(should_continue))
}

pub(crate) fn judge_within(
    history: &History,
    level: Level,
    budget: &Budget<'_>,
) -> Result<Judgement, Unjudgeable> {
    let twice = |version: Version| Unjudgeable::WrittenTwice {
        key: history.key_name(history.key_of(version)).to_owned(),
        value: history.value(version).to_owned(),
    };
    if let Some(deletion) = ambiguous_deletion(history) {
        return Err(twice(deletion));
    }
    let has_registers = history.accesses.iter().any(|access| match access {
        Access::Write(..) => true,
        Access::Read(_, version) => *version != Version::INITIAL,
        Access::Append(..) | Access::List(..) => false,
    });
    match (history.has_lists(), has_registers) {
        (true, true) => Err(Unjudgeable::Mixed),
        (true, false) => {
            let Lists { order, findings, .. } = Lists::of(history).map_err(twice)?;
            Ok(lists::check::judge(history, &order, findings.all, budget))
        }
        (false, _) => {
            let accesses = Registers::of(history).map_err(twice)?;
            Ok(registers::check::judge(&accesses, level, budget))
        }
    }
}

/// A write of nil to a key that was also read as nil: that read may have seen the deletion or the initial state.
fn ambiguous_deletion(history: &History) -> Option<Version> {
    if !history.has_deletions {
        return None;
    }
    let mut is_read_empty = vec![false; history.key_count()];
    for access in &history.accesses {
        if let Access::Read(key, Version::INITIAL) = access {
            is_read_empty[key.0 as usize] = true;
        }
    }
    history.accesses.iter().find_map(|access| match *access {
        Access::Write(key, version) if is_read_empty[key.0 as usize] && history.value(version) == NIL => {
            Some(version)
        }
        _ => None,
    })
}
