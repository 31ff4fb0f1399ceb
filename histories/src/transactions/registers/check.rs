//! Checks transactions on registers, weakest level first.

use crate::transactions::budget::Budget;
use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::history::{Clock, TxnId};
use crate::transactions::judgement::Judgement;
use crate::transactions::level::Level;
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::transactions::registers::accesses::Registers;
use crate::transactions::registers::commit_order::CommitOrder;
use crate::transactions::registers::guess::{Guess, LevelResult};
use crate::transactions::registers::weak_levels::{Refutation, Visibility, ordered};
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::VersionOrder;

/// Above this many transactions times sessions, causal consistency costs more than the stronger levels that imply it.
const CAUSAL_WORK_MAX: usize = 100_000_000;

/// Judges the transactions on `registers`, as far as `wanted` needs it.
pub(crate) fn judge(registers: &Registers<'_>, wanted: Level, budget: &Budget<'_>) -> Judgement {
    let sessions = Sessions::of(registers.history);
    let mut checker = RegisterChecker::new(registers, &sessions, budget);
    let is_causal_costly = CAUSAL_WORK_MAX < registers.history.len().saturating_mul(sessions.count());
    match wanted {
        Level::ReadUncommitted | Level::ReadCommitted => checker.below_causal(Level::ReadCommitted),
        Level::ReadAtomic => checker.below_causal(Level::ReadAtomic),
        _ if is_causal_costly => {
            checker.causal_last(wanted);
            return checker.judgement;
        }
        Level::Causal => checker.weak_levels(),
        _ => {
            checker.weak_levels();
            if checker.judgement.keeps(Level::ReadAtomic) {
                checker.strong_levels(wanted);
            }
            return checker.judgement;
        }
    }
    let mut judgement = checker.judgement;
    let is_open = |level: &Level| !wanted.implies(*level) && judgement.keeps(*level);
    judgement.undecided = Level::ALL.into_iter().filter(is_open).chain(judgement.undecided.clone()).collect();
    judgement.undecided.sort_unstable();
    judgement.undecided.dedup();
    judgement
}

/// The transactions that took effect, in a commit order that satisfies the weak `level`.
pub(crate) fn commits(registers: &Registers<'_>, level: Level, budget: &Budget<'_>) -> Option<Vec<TxnId>> {
    let history = registers.history;
    let sessions = Sessions::of(history);
    let session_order = (history.clock() == Clock::Sessions).then_some(&sessions);
    let (known, visibility) = match level {
        // Reads may contradict each other, and any order of the writes is possible.
        Level::ReadUncommitted => {
            return Some(history.ids().filter(|txn| registers.took_effect(*txn)).collect());
        }
        Level::ReadCommitted => (session_order, session_order.map(|_| Visibility::EarlierReads)),
        Level::ReadAtomic => (session_order, Some(Visibility::AllReads)),
        _ => (Some(&sessions), Some(Visibility::CausalPast)),
    };
    let mut commit_order = CommitOrder::new(registers, known, &sessions.likely_order(history)).ok()?;
    if let Some(visibility) = visibility {
        commit_order = ordered(commit_order, &sessions, visibility, budget).ok()?;
    }
    let txns = commit_order.txns().iter().map(|txn| TxnId(*txn));
    Some(txns.filter(|txn| registers.took_effect(*txn)).collect())
}

/// A version order without a cycle of this class.
pub(crate) fn versions(
    registers: &Registers<'_>,
    class: CycleClass,
    reach: Reach,
    budget: &Budget<'_>,
) -> Option<VersionOrder> {
    let sessions = Sessions::of(registers.history);
    let mut checker = RegisterChecker::new(registers, &sessions, budget);
    if CAUSAL_WORK_MAX < registers.history.len().saturating_mul(sessions.count()) {
        checker.sort_by_causality();
    } else {
        checker.weak_levels();
    }
    let mut guess = Guess::new(registers, &checker.order, budget);
    matches!(guess.decide(class, reach), LevelResult::Kept).then(|| guess.order())
}

struct RegisterChecker<'a> {
    registers: &'a Registers<'a>,
    sessions: &'a Sessions,
    budget: &'a Budget<'a>,
    judgement: Judgement,
    /// The best commit order found so far.
    order: Vec<u32>,
}

impl<'a> RegisterChecker<'a> {
    fn new(registers: &'a Registers<'a>, sessions: &'a Sessions, budget: &'a Budget<'a>) -> Self {
        let findings = registers.findings.all.clone();
        let judgement = Judgement { findings, order: None, undecided: Vec::new() };
        Self { registers, sessions, budget, judgement, order: sessions.likely_order(registers.history) }
    }

    fn add(&mut self, phenomenon: Phenomenon, reach: Reach, steps: Vec<Step>) {
        self.judgement.findings.push(Finding { phenomenon, reach, proof: Proof::Cycle(steps) });
    }

    fn weak_levels(&mut self) {
        let causal = if self.judgement.keeps(Level::ReadAtomic) { Some(self.causal()) } else { None };
        // Causal consistency includes the weaker levels.
        if let Some(Ok(())) = causal {
            return;
        }
        self.below_causal(Level::ReadAtomic);
        if let Some(Err(refuted)) = causal
            && self.judgement.keeps(Level::ReadAtomic)
        {
            self.note_causal(refuted);
        }
    }

    /// Decides causal consistency only if the strong levels leave it open.
    fn causal_last(&mut self, wanted: Level) {
        self.below_causal(Level::ReadAtomic);
        if !self.judgement.keeps(Level::ReadAtomic) {
            return;
        }
        self.sort_by_causality();
        self.strong_levels(wanted);
        if self.judgement.surely_keeps(Level::StrongSessionSnapshotIsolation) {
            return;
        }
        if !wanted.implies(Level::Causal) {
            self.judgement.undecided.push(Level::Causal);
            return;
        }
        let causal = self.causal();
        if let Err(refuted) = causal {
            self.note_causal(refuted);
        }
    }

    /// Sorts the order topologically by wr and session edges, if they are acyclic.
    fn sort_by_causality(&mut self) {
        if let Ok(commit_order) = CommitOrder::new(self.registers, Some(self.sessions), &self.order) {
            self.order = commit_order.txns().to_vec();
        }
    }

    fn note_causal(&mut self, refuted: Refutation) {
        match refuted {
            Refutation::TooLarge => self.judgement.undecided.push(Level::Causal),
            Refutation::Cycle(steps) if steps.iter().all(is_causal_edge) => {
                self.add(Phenomenon::G1c, Reach::Sessions, steps);
            }
            Refutation::Cycle(steps) => self.add_cycle(Phenomenon::Causal, steps),
        }
    }

    /// Finds a causally consistent commit order.
    fn causal(&mut self) -> Result<(), Refutation> {
        let commit_order = CommitOrder::new(self.registers, Some(self.sessions), &self.order);
        let commit_order = commit_order.map_err(Refutation::Cycle)?;
        self.order = commit_order.txns().to_vec();
        self.order =
            ordered(commit_order, self.sessions, Visibility::CausalPast, self.budget)?.txns().to_vec();
        Ok(())
    }

    /// Checks read committed, and also read atomic if that is `strongest`.
    fn below_causal(&mut self, strongest: Level) {
        // Without times, every level keeps the order of each session.
        let session_order = self.has_only_sessions().then_some(self.sessions);
        if let Err(steps) = CommitOrder::new(self.registers, session_order, &self.order) {
            self.add(Phenomenon::G1c, Reach::Data, steps);
            return;
        }
        let fractured = if strongest == Level::ReadAtomic {
            self.contradiction(session_order, Visibility::AllReads)
        } else {
            None
        };
        let is_atomic =
            strongest == Level::ReadAtomic && fractured.is_none() && self.judgement.keeps(strongest);
        if self.has_only_sessions()
            && !is_atomic
            && let Some(steps) = self.contradiction(session_order, Visibility::EarlierReads)
        {
            self.add_cycle(Phenomenon::Nonmonotonic, steps);
        }
        if let Some(steps) = fractured
            && self.judgement.keeps(Level::ReadCommitted)
        {
            self.add_cycle(Phenomenon::Fractured, steps);
        }
    }

    fn has_only_sessions(&self) -> bool {
        self.registers.history.clock() == Clock::Sessions
    }

    /// A cycle that shows a read missing a write that must be visible to it.
    fn contradiction(&self, sessions: Option<&'a Sessions>, visibility: Visibility) -> Option<Vec<Step>> {
        if !self.judgement.keeps(Level::ReadCommitted) {
            return None;
        }
        let commit_order = CommitOrder::new(self.registers, sessions, &self.order).ok()?;
        match ordered(commit_order, self.sessions, visibility, self.budget) {
            Err(Refutation::Cycle(steps)) => Some(steps),
            Err(Refutation::TooLarge) | Ok(_) => None,
        }
    }

    fn add_cycle(&mut self, phenomenon: Phenomenon, steps: Vec<Step>) {
        let needs_sessions = steps.iter().any(|step| step.because == Dependency::Session);
        let reach = if !self.has_only_sessions() && needs_sessions { Reach::Sessions } else { Reach::Data };
        self.add(phenomenon, reach, steps);
    }

    fn strong_levels(&mut self, wanted: Level) {
        let mut guess = Guess::new(self.registers, &self.order, self.budget);
        let reaches: &[Reach] = match self.registers.history.clock() {
            Clock::Time => &[Reach::Data, Reach::Sessions, Reach::Time],
            Clock::Sessions => &[Reach::Sessions],
        };
        let strongest = reaches[reaches.len() - 1];
        // Without predicates, repeatable read is serializability.
        let needed = if wanted == Level::RepeatableRead { Level::Serializable } else { wanted };
        let mut first = Some(guess.decide(CycleClass::G2, strongest));
        if let Some(LevelResult::Kept) = first {
            self.judgement.order = self.judgement.findings.is_empty().then(|| guess.serial_order(strongest));
            self.judgement.undecided.clear();
            return;
        }
        for reach in reaches {
            for class in [CycleClass::GNonadjacent, CycleClass::G2] {
                // Without times, the order of the sessions belongs to every level.
                let named = if reaches.len() == 1 { Reach::Data } else { *reach };
                let level = class.level(named);
                if !self.judgement.keeps(level) {
                    continue;
                }
                if !needed.implies(level) {
                    self.judgement.undecided.extend(class.undecided_levels(named));
                    continue;
                }
                let is_first = class == CycleClass::G2 && *reach == strongest;
                let known = if is_first { first.take() } else { None };
                match known.unwrap_or_else(|| guess.decide(class, *reach)) {
                    LevelResult::Kept => {}
                    LevelResult::Undecided => self.judgement.undecided.extend(class.undecided_levels(named)),
                    LevelResult::Broken(finding) => {
                        self.judgement.findings.push(Finding { reach: named, ..finding });
                    }
                }
            }
        }
    }
}

/// Whether the step is a wr or session edge.
const fn is_causal_edge(step: &Step) -> bool {
    matches!(step.because, Dependency::ReadFrom(..) | Dependency::Session)
}
