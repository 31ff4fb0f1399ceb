//! Chooses the [moments](super::windows) at which a run offers a branch, and those at which that branch offers a second one.
//!
//! A run uses each kind of moment once. It makes at most one branch per 1.5 s of its time limit, and as many
//! again for values, assertions, tasks and unusual writes. The renames of a task are offered beyond that limit. Some seeds skip
//! [minor](BranchClass::Minor) moments, to reach the end of a long recovery.
//!
//! A second branch crashes a node at a rare moment: before a file operation of a kind that the run had not
//! shown before the first branch, although a node had restarted, or before any file operation once a value has
//! changed or an assertion has passed for the first time. A branch has at most three, and those do not branch
//! again. A search makes none in its first 16 runs, because nearly every moment is rare then.

use std::time::Duration;

use super::branch_class::BranchClass;
use super::script::Script;
use super::windows::{Activity, Focus, Moment, Seen};
use super::{ReactiveConfig, interruptions};
use crate::schedule::Interruption;

/// A run offers one branch for so much of its time limit.
const TIME_PER_BRANCH: Duration = Duration::from_millis(1_500);

/// With [`Focus::Any`], the offers begin with one of so many parts of the first half of the run.
const FIRST_HALF_PARTS: u32 = 4;

/// By turns, a run offers one in so many moments of a restart.
const STRIDES: [u64; 3] = [1, 2, 5];

/// The most offers of one branch.
const SECOND_BRANCHES_MAX: u32 = 3;

/// What a run or a branch has offered so far.
#[derive(Debug)]
pub(super) enum Offers {
    OfTrunk(TrunkOffers),
    OfBranch(BranchOffers),
}

#[derive(Debug, Default)]
pub(super) struct TrunkOffers {
    ordinary: u64,
    /// A new state may come late, and only once. So it has a share of its own.
    in_new_states: u64,
}

#[derive(Debug)]
pub(super) struct BranchOffers {
    seen_before: Seen,
    count: u32,
}

impl Offers {
    /// The offers of a branch that begins now.
    pub(super) fn of_branch(script: &Script) -> Self {
        Self::OfBranch(BranchOffers { seen_before: script.windows().seen().clone(), count: 0 })
    }

    /// See [`super::Reactive::offer_if`].
    pub(super) fn at(
        &mut self,
        script: &Script,
        moment: &Moment,
        now: Duration,
        is_wanted: impl FnOnce(&str) -> bool,
    ) -> Option<Interruption> {
        let time_needed = (2 * script.failover_time().typical()).min(script.config().time_limit / 4);
        if script.window().end <= now + time_needed {
            return None;
        }
        match self {
            Self::OfTrunk(offers) => offers.at(script, moment, now, is_wanted),
            Self::OfBranch(offers) => offers.at(script, moment, is_wanted),
        }
    }
}

impl TrunkOffers {
    fn at(
        &mut self,
        script: &Script,
        moment: &Moment,
        now: Duration,
        is_wanted: impl FnOnce(&str) -> bool,
    ) -> Option<Interruption> {
        let ReactiveConfig { seed, time_limit, .. } = *script.config();
        let turn = script.choices().turn;
        let others_down = script.down_nodes().iter().filter(|node| **node != moment.node).count();
        let is_in_focus = match script.focus()? {
            Focus::BareQuorum => 0 < others_down && moment.activity == Activity::Restarting,
            Focus::Any => {
                let part = (turn % u64::from(FIRST_HALF_PARTS)) as u32;
                // The first task of each kind comes early, and only once.
                matches!(moment.activity, Activity::Undisturbed | Activity::InTask(_))
                    || moment.is_unusual_write()
                    || time_limit / 2 * part / FIRST_HALF_PARTS <= now
            }
        };
        let offers_max = time_limit.as_millis() / TIME_PER_BRANCH.as_millis();
        let is_new_state = moment.is_unusual_write()
            || matches!(moment.activity, Activity::InNewState(_) | Activity::InTask(_));
        let offers = if is_new_state { &mut self.in_new_states } else { &mut self.ordinary };
        let has_room = u128::from(*offers) < offers_max || moment.is_rename_of_task();
        if !is_in_focus || !has_room {
            return None;
        }
        let interruption = interruptions::choose(script, moment, seed.wrapping_add(*offers))?;
        let is_new = script.windows().offer(moment, others_down);
        if !is_new {
            return None;
        }
        // Otherwise no run would get beyond the first moments of a long recovery.
        let stride = STRIDES[(turn % STRIDES.len() as u64) as usize];
        let is_left_to_others = !(script.windows().offered_count() + turn).is_multiple_of(stride);
        let class = BranchClass::at(moment, interruption, &script.windows());
        if class == BranchClass::Minor && moment.activity == Activity::Restarting && is_left_to_others {
            return None;
        }
        if !is_wanted(&format!("{class} {interruption} {:?}", moment.likeness(others_down))) {
            return None;
        }
        *offers += 1;
        Some(interruption)
    }
}

impl BranchOffers {
    /// Code that runs only after a badly timed crash, such as the repair of a file, is rarely tested against another crash.
    fn at(
        &mut self,
        script: &Script,
        moment: &Moment,
        is_wanted: impl FnOnce(&str) -> bool,
    ) -> Option<Interruption> {
        if SECOND_BRANCHES_MAX <= self.count || !moment.is_rare_after(&self.seen_before) {
            return None;
        }
        let crash = interruptions::kind_of_crash(script)?;
        if !is_wanted(&format!("second {crash} {:?}", moment.likeness(0))) {
            return None;
        }
        self.count += 1;
        Some(crash)
    }
}
