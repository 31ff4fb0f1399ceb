//! Follows up a failing power loss: tries the similar ones that ext4 can produce, counts each for its cause, and confirms and reduces a new
//! cause.
//!
//! A hang costs two full timeouts: one to notice it, and one to confirm the reduced example. All checks between them have a short one.

use std::sync::Mutex;
use std::time::Instant;

use nemesis_policy::disk::FileSystem;
use record::crash_test::FailureKind;

use crate::checker::{Checker, Outcome, Timeout, lock};
use crate::error::Abort;
use crate::findings::{Attribution, Example, Findings, Profile};
use crate::point::PowerCut;
use crate::reduction::{Reduced, reduce};
use crate::sandbox::Sandbox;

/// A reduction may take this many times the timeout of the check.
const REDUCTION_TIMEOUTS: u32 = 2;

/// What one thread needs to follow up failures.
#[derive(Debug)]
pub(crate) struct Investigation<'a, 'b> {
    pub(crate) checker: &'a Checker<'a>,
    pub(crate) sandbox: &'a mut Sandbox<'b>,
    pub(crate) findings: &'a Mutex<Findings>,
}

impl Investigation<'_, '_> {
    /// Adds the failure of `cut` to the findings.
    pub(crate) fn run(&mut self, cut: &PowerCut, kind: FailureKind) -> Result<(), Abort> {
        let killed = cut.without_loss();
        let needs_no_loss = self.failure_near(&killed, kind)? == Some(kind);
        if needs_no_loss {
            return self.attribute(&killed, cut, kind);
        }
        let tested = self.checker.settings.file_system;
        if !cut.is_possible_on(FileSystem::Ext4) {
            for nearest in
                cut.nearest_on(FileSystem::Ext4).into_iter().filter(|nearest| nearest.is_possible_on(tested))
            {
                if let Some(its_kind) = self.failure_near(&nearest, kind)? {
                    self.attribute(&nearest, &nearest, its_kind)?;
                }
            }
        }
        self.attribute(cut, cut, kind)
    }

    /// Counts the failure of `cut` for its cause, or adds a new one. `original` is the power loss that the search has tested.
    fn attribute(&mut self, cut: &PowerCut, original: &PowerCut, kind: FailureKind) -> Result<(), Abort> {
        let attribution = lock(self.findings).attribute(&Profile::of(cut, kind));
        if attribution == Attribution::Counted {
            return Ok(());
        }
        let example = if kind == FailureKind::CheckHung {
            self.confirm_hang(cut, original)?
        } else {
            self.confirm(cut)?
        };
        if let Some(example) = example {
            lock(self.findings).add(example);
        }
        Ok(())
    }

    /// The reduced failure. `None` if it does not repeat.
    fn confirm(&mut self, cut: &PowerCut) -> Result<Option<Example>, Abort> {
        let Some(counterexample) = self.checker.repeat(self.sandbox, cut)? else {
            lock(self.findings).flaky += 1;
            return Ok(None);
        };
        let reduced = self.reduce(cut, counterexample.kind).and_then(|reduced| self.example(reduced));
        match reduced {
            Ok(Some(example)) => Ok(Some(example)),
            Ok(None) | Err(Abort::Interrupted) => {
                Ok(Some(Example { counterexample, essential: cut.clone(), is_minimal: false }))
            }
            Err(abort) => Err(abort),
        }
    }

    /// The reduced hang. `None` if it does not repeat: the machine had stalled.
    fn confirm_hang(&mut self, cut: &PowerCut, original: &PowerCut) -> Result<Option<Example>, Abort> {
        let reduced = self.reduce(cut, FailureKind::CheckHung)?;
        let is_unchanged = reduced.cut.choice == original.choice;
        let example = self.example(reduced)?;
        if example.is_some() || is_unchanged {
            return Ok(example);
        }
        self.example(Reduced { cut: original.clone(), essential: original.clone(), is_minimal: false })
    }

    fn reduce(&mut self, cut: &PowerCut, kind: FailureKind) -> Result<Reduced, Abort> {
        let deadline = Instant::now() + REDUCTION_TIMEOUTS * self.checker.baseline.timeout;
        reduce(cut.clone(), self.checker.settings.file_system, deadline, |smaller| {
            Ok(self.failure_near(smaller, kind)? == Some(kind))
        })
    }

    fn example(&mut self, Reduced { cut, essential, is_minimal }: Reduced) -> Result<Option<Example>, Abort> {
        let counterexample = self.checker.repeat(self.sandbox, &cut)?;
        Ok(counterexample.map(|counterexample| Example { counterexample, essential, is_minimal }))
    }

    /// How `cut` fails, which is similar to a power loss with a failure of this `kind`. Near a hang, a slow check is taken for one.
    fn failure_near(&mut self, cut: &PowerCut, kind: FailureKind) -> Result<Option<FailureKind>, Abort> {
        let timeout = if self.checker.cost().timeouts.is_zero() { Timeout::Full } else { Timeout::Short };
        Ok(match self.checker.judge(self.sandbox, cut, timeout)? {
            Outcome::Failed(kind) => Some(kind),
            Outcome::Abandoned if kind == FailureKind::CheckHung => Some(kind),
            Outcome::Abandoned | Outcome::Passed => None,
        })
    }
}
