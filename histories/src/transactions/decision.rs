//! Decides one isolation level of a history, also if values repeat or the registers did not start empty.

use std::sync::Arc;

use crate::transactions::budget::Budget;
use crate::transactions::history::History;
use crate::transactions::initial_values::InitialValues;
use crate::transactions::judge::{Unjudgeable, judge_within};
use crate::transactions::judgement::Judgement;
use crate::transactions::level::Level;
use crate::transactions::sources::{Choices, Sources};

/// All choices of sources are tried if that means to judge at most this many accesses.
const ACCESSES_TRIED_MAX: usize = 5_000_000;

/// Judging a short history takes as long as judging this many further accesses.
const ACCESSES_OVERHEAD: usize = 50;

/// A judgement, and the history that its findings are about.
#[derive(Debug, Clone)]
pub(crate) struct Decision {
    pub(crate) history: Arc<History>,
    pub(crate) judgement: Judgement,
    pub(crate) basis: Basis,
}

/// How the history that was judged relates to the recorded one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Basis {
    /// Every read has one possible source.
    Certain,
    /// It keeps the level with these sources. With others it may keep more.
    Chosen(Choices),
    /// It breaks the level without the reads that have several possible sources. With them it may break more.
    CertainReads,
    /// It breaks the level with every choice of sources, and the findings are those of the likeliest.
    EveryChoice,
}

/// Decides whether `recorded` keeps `level`.
pub(crate) fn decide(
    recorded: &Arc<History>,
    starts: &InitialValues,
    level: Level,
    budget: &Budget<'_>,
) -> Result<Decision, Unjudgeable> {
    let judge = |history: Arc<History>, basis| {
        Ok(Decision { judgement: judge_within(&history, level, budget)?, history, basis })
    };
    let Some(sources) = Sources::of(recorded, starts) else {
        return judge(Arc::clone(recorded), Basis::Certain);
    };
    let chosen = |choices: &Choices| Arc::new(sources.chosen(choices).expect("they are among the options"));
    let options = sources.options();
    if options.is_empty() {
        return judge(chosen(&Choices::default()), Basis::Certain);
    }
    let with = |choices: Choices| judge(chosen(&choices), Basis::Chosen(choices));
    let likeliest = with(sources.latest_before(|span| span.end))?;
    if likeliest.judgement.surely_keeps(level) {
        return Ok(likeliest);
    }
    let from_snapshots = with(sources.latest_before(|span| span.call))?;
    if from_snapshots.judgement.surely_keeps(level) {
        return Ok(from_snapshots);
    }
    let mut certain = judge(Arc::new(sources.without_ambiguous_reads()), Basis::CertainReads)?;
    if !certain.judgement.keeps(level) {
        return Ok(certain);
    }
    certain.judgement.undecided = vec![level];
    let size = recorded.access_count() + ACCESSES_OVERHEAD;
    if ACCESSES_TRIED_MAX < options.iter().fold(size, |work, options| work.saturating_mul(*options as usize))
    {
        return Ok(certain);
    }
    let mut choices = Choices(vec![0; options.len()]);
    loop {
        let decision = with(choices.clone())?;
        if decision.judgement.surely_keeps(level) {
            return Ok(decision);
        }
        if decision.judgement.keeps(level) || !budget.has_time() {
            return Ok(certain);
        }
        if !choices.advance(&options) {
            return Ok(Decision { basis: Basis::EveryChoice, ..likeliest });
        }
    }
}
