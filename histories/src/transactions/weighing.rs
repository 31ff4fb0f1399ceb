//! Judges transactions on registers, the weakest level first.

use crate::transactions::budget::Budget;
use crate::transactions::finding::{Because, Finding, Proof, Step};
use crate::transactions::guess::{Answered, Guess};
use crate::transactions::history::{Clock, TxnId};
use crate::transactions::judge::{Judgement, left_open, level};
use crate::transactions::knot::Rule;
use crate::transactions::level::Level;
use crate::transactions::order::Order;
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::transactions::registers::Registers;
use crate::transactions::seen::{Knows, Refuted, ordered};
use crate::transactions::sessions::Sessions;
use crate::transactions::succession::Succession;

/// With more transactions times sessions, causal consistency costs more than the stronger levels, which include it.
const CAUSAL_WORK_MAX: usize = 100_000_000;

/// Judges the transactions on `registers`, as far as `wanted` needs it.
pub(crate) fn judge(registers: &Registers<'_>, wanted: Level, budget: &Budget<'_>) -> Judgement {
    let sessions = Sessions::of(registers.history);
    let mut weighing = Weighing::new(registers, &sessions, budget);
    let is_causal_costly = CAUSAL_WORK_MAX < registers.history.len().saturating_mul(sessions.count());
    match wanted {
        Level::ReadUncommitted | Level::ReadCommitted => weighing.weaker_levels(Level::ReadCommitted),
        Level::ReadAtomic => weighing.weaker_levels(Level::ReadAtomic),
        _ if is_causal_costly => {
            weighing.causal_last(wanted);
            return weighing.judgement;
        }
        Level::Causal => weighing.weak_levels(),
        _ => {
            weighing.weak_levels();
            if weighing.judgement.keeps(Level::ReadAtomic) {
                weighing.strong_levels(wanted);
            }
            return weighing.judgement;
        }
    }
    let mut judgement = weighing.judgement;
    let is_open = |level: &Level| !wanted.implies(*level) && judgement.keeps(*level);
    judgement.undecided = Level::ALL.into_iter().filter(is_open).chain(judgement.undecided.clone()).collect();
    judgement.undecided.sort_unstable();
    judgement.undecided.dedup();
    judgement
}

/// The transactions that took effect, in an order that keeps `level`, one of the weak ones.
pub(crate) fn commits(registers: &Registers<'_>, level: Level, budget: &Budget<'_>) -> Option<Vec<TxnId>> {
    let history = registers.history;
    let sessions = Sessions::of(history);
    let always = (history.clock() == Clock::Sessions).then_some(&sessions);
    let (known, knows) = match level {
        // Reads may contradict each other, and any order of the writes is possible.
        Level::ReadUncommitted => {
            return Some(history.ids().filter(|txn| registers.took_effect(*txn)).collect());
        }
        Level::ReadCommitted => (always, always.map(|_| Knows::ReadBefore)),
        Level::ReadAtomic => (always, Some(Knows::Read)),
        _ => (Some(&sessions), Some(Knows::Past)),
    };
    let mut succession = Succession::new(registers, known, &sessions.likely_order(history)).ok()?;
    if let Some(knows) = knows {
        succession = ordered(succession, &sessions, knows, budget).ok()?;
    }
    let txns = succession.txns().iter().map(|txn| TxnId(*txn));
    Some(txns.filter(|txn| registers.took_effect(*txn)).collect())
}

/// An order of all versions that leaves no cycle that breaks `rule`.
pub(crate) fn versions(
    registers: &Registers<'_>,
    rule: Rule,
    reach: Reach,
    budget: &Budget<'_>,
) -> Option<Order> {
    let sessions = Sessions::of(registers.history);
    let mut weighing = Weighing::new(registers, &sessions, budget);
    if CAUSAL_WORK_MAX < registers.history.len().saturating_mul(sessions.count()) {
        weighing.follow_reads();
    } else {
        weighing.weak_levels();
    }
    let mut guess = Guess::new(registers, &weighing.order, budget);
    matches!(guess.decide(rule, reach), Answered::Kept).then(|| guess.order())
}

struct Weighing<'a> {
    registers: &'a Registers<'a>,
    sessions: &'a Sessions,
    budget: &'a Budget<'a>,
    judgement: Judgement,
    /// All transactions in an order that keeps to what is known.
    order: Vec<u32>,
}

impl<'a> Weighing<'a> {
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
        self.weaker_levels(Level::ReadAtomic);
        if let Some(Err(refuted)) = causal
            && self.judgement.keeps(Level::ReadAtomic)
        {
            self.note_causal(refuted);
        }
    }

    /// Decides causal consistency only if the strong levels leave it open.
    fn causal_last(&mut self, wanted: Level) {
        self.weaker_levels(Level::ReadAtomic);
        if !self.judgement.keeps(Level::ReadAtomic) {
            return;
        }
        self.follow_reads();
        self.strong_levels(wanted);
        if self.judgement.surely_keeps(Level::StrongSessionSnapshotIsolation) {
            return;
        }
        if !wanted.implies(Level::Causal) {
            self.judgement.undecided.push(Level::Causal);
        } else if let Err(refuted) = self.causal() {
            self.note_causal(refuted);
        }
    }

    /// Puts each transaction after those that it read from and those of its session, if that is possible.
    fn follow_reads(&mut self) {
        if let Ok(succession) = Succession::new(self.registers, Some(self.sessions), &self.order) {
            self.order = succession.txns().to_vec();
        }
    }

    fn note_causal(&mut self, refuted: Refuted) {
        match refuted {
            Refuted::TooLarge => self.judgement.undecided.push(Level::Causal),
            Refuted::Cycle(steps) if steps.iter().all(is_cause) => {
                self.add(Phenomenon::G1c, Reach::Sessions, steps);
            }
            Refuted::Cycle(steps) => self.add_cycle(Phenomenon::Causal, steps),
        }
    }

    /// Finds an order that explains causal consistency.
    fn causal(&mut self) -> Result<(), Refuted> {
        let succession = Succession::new(self.registers, Some(self.sessions), &self.order);
        let succession = succession.map_err(Refuted::Cycle)?;
        self.order = succession.txns().to_vec();
        self.order = ordered(succession, self.sessions, Knows::Past, self.budget)?.txns().to_vec();
        Ok(())
    }

    /// Read committed, and also read atomic if that is the `strongest` one that matters.
    fn weaker_levels(&mut self, strongest: Level) {
        // Without times, every level keeps the order of each session.
        let always = self.is_timeless().then_some(self.sessions);
        if let Err(steps) = Succession::new(self.registers, always, &self.order) {
            self.add(Phenomenon::G1c, Reach::Data, steps);
            return;
        }
        let fractured =
            if strongest == Level::ReadAtomic { self.contradiction(always, Knows::Read) } else { None };
        let is_atomic =
            strongest == Level::ReadAtomic && fractured.is_none() && self.judgement.keeps(strongest);
        if self.is_timeless()
            && !is_atomic
            && let Some(steps) = self.contradiction(always, Knows::ReadBefore)
        {
            self.add_cycle(Phenomenon::Nonmonotonic, steps);
        }
        if let Some(steps) = fractured.filter(|_| self.judgement.keeps(Level::ReadCommitted)) {
            self.add_cycle(Phenomenon::Fractured, steps);
        }
    }

    fn is_timeless(&self) -> bool {
        self.registers.history.clock() == Clock::Sessions
    }

    /// Why not every transaction saw what it must know.
    fn contradiction(&self, sessions: Option<&'a Sessions>, knows: Knows) -> Option<Vec<Step>> {
        if !self.judgement.keeps(Level::ReadCommitted) {
            return None;
        }
        let succession = Succession::new(self.registers, sessions, &self.order).ok()?;
        match ordered(succession, self.sessions, knows, self.budget) {
            Err(Refuted::Cycle(steps)) => Some(steps),
            Err(Refuted::TooLarge) | Ok(_) => None,
        }
    }

    fn add_cycle(&mut self, phenomenon: Phenomenon, steps: Vec<Step>) {
        let needs_sessions = steps.iter().any(|step| step.because == Because::Session);
        let reach = if !self.is_timeless() && needs_sessions { Reach::Sessions } else { Reach::Data };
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
        let mut first = Some(guess.decide(Rule::Any, strongest));
        if let Some(Answered::Kept) = first {
            self.judgement.order = self.judgement.findings.is_empty().then(|| guess.serial_order(strongest));
            self.judgement.undecided.clear();
            return;
        }
        for reach in reaches {
            for rule in [Rule::NoneAdjacent, Rule::Any] {
                // Without times, the order of the sessions belongs to every level.
                let named = if reaches.len() == 1 { Reach::Data } else { *reach };
                let level = level(rule, named);
                if !self.judgement.keeps(level) {
                    continue;
                }
                if !needed.implies(level) {
                    self.judgement.undecided.extend(left_open(rule, named));
                    continue;
                }
                let is_first = rule == Rule::Any && *reach == strongest;
                let known = if is_first { first.take() } else { None };
                match known.unwrap_or_else(|| guess.decide(rule, *reach)) {
                    Answered::Kept => {}
                    Answered::Undecided => self.judgement.undecided.extend(left_open(rule, named)),
                    Answered::Broken(finding) => {
                        self.judgement.findings.push(Finding { reach: named, ..finding });
                    }
                }
            }
        }
    }
}

/// Whether a read or a session shows it.
const fn is_cause(step: &Step) -> bool {
    matches!(step.because, Because::ReadFrom(..) | Because::Session)
}
