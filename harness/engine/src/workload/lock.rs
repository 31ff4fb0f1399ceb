//! Locks: clients acquire one, hold it for a critical section, and release it.
//!
//! A critical section lasts from the answer to `acquire` to the call of `release`. Some last longer than the time after which clients
//! repeat their requests. A client that is refused a lock usually asks for the same one again, so that clients queue up.
//!
//! While a client has a lock it increments a counter that the lock protects ([`Counter`]). Its release contains the value that it wrote.
//!
//! With a *lease* it asks until it gets the lock. If the same holder has had the lock for longer than the lease, the client takes it over.
//! Then two clients can be in their critical sections at the same time, and only their fencing tokens show which of them was replaced.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::Object;
use histories::history::PRECONDITION_FAILED;
use histories::promise::Consistency;
use histories::{Completion, Function, Invocation, Key, ModelName, Outcome, Process, ProtectedCounter};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use super::Keys;
use super::definition::{Definition, Recovered, of_model};
use super::protected::Counter;
use super::register::REGISTER;
use crate::generator::{Generator, Next, Op};
use crate::workload::Params;
use crate::workload::coverage::Situation;

pub(super) const LOCK: Definition = Definition {
    description: "critical sections of clients that acquire and release locks; judged for mutual exclusion, increasing fencing tokens, lost updates, and free locks that no client gets",
    object: Object::Lock,
    model: ModelName::FencedLock,
    functions: &[Function::Acquire, Function::Release],
    situations: &[Situation::ContendedLock, Situation::Fences],
    can_show: |consistency| consistency == Consistency::Linearizable,
    checkers: |criteria| of_model(criteria, Some(Box::new(ProtectedCounter))),
    generator: |settings, rng| Box::new(LockGenerator::new(&settings.params(), rng)),
    // Locks are taken and released then.
    last_write: None,
    recovered: Recovered::Answers(Function::Acquire),
    ..REGISTER
};

/// How long critical sections usually last.
const SHORT_MS: std::ops::Range<u64> = 1..20;

/// Time between a release and the next acquire of a client. Operations at the same time would count as concurrent.
const BREAK: Duration = Duration::from_millis(1);

/// Share of long critical sections, in percent.
const LONG_PERCENT: u32 = 5;

/// Length of a long critical section.
const LONG_MS: std::ops::Range<u64> = 400..1_500;

/// How often a client that was refused a lock asks for the same one again, in percent.
const ASKS_AGAIN_PERCENT: u32 = 75;

/// Time between two checks of the clients that still have a lock after the time limit.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Draws critical sections.
struct LockGenerator {
    keys: Keys,
    rng: ChaCha12Rng,
    /// The clients that have a lock.
    sections: BTreeMap<Process, Section>,
    /// The clients that have just released a lock, and the end of their break. It is unknown until the client draws its next operation.
    breaks: BTreeMap<Process, Option<Duration>>,
    /// The clients that were refused a lock.
    waiting: BTreeMap<Process, Wait>,
    lease: Option<Duration>,
    /// Critical sections last for this time, plus up to 50 %.
    hold: Option<Duration>,
    /// What each lock protects.
    counters: BTreeMap<Key, Counter>,
    /// Until a client has asked for a lock that another one holds, clients choose such a lock on purpose.
    seeks_contention: bool,
}

#[derive(Debug)]
struct Wait {
    lock: Key,
    /// The fencing token of the client that has it, if that is known.
    holder: Value,
    /// When the client learned of this holder. Unknown until the client draws its next operation.
    since: Option<Duration>,
}

/// A critical section.
#[derive(Debug)]
struct Section {
    lock: Key,
    fence: Value,
    /// What the client has read from the counter; none once it has written.
    read: Option<u64>,
    lasts: Duration,
    /// Unknown until the client draws its next operation.
    ends: Option<Duration>,
}

impl LockGenerator {
    fn new(params: &Params, rng: ChaCha12Rng) -> Self {
        let Params { lease, hold, .. } = *params;
        let seeks_contention = 1 < params.clients;
        Self {
            keys: Keys::of(params),
            rng,
            sections: Default::default(),
            breaks: Default::default(),
            waiting: Default::default(),
            lease,
            hold,
            counters: Default::default(),
            seeks_contention,
        }
    }

    fn section(&mut self, lock: Key, fence: Value) -> Section {
        let is_long = self.rng.random_range(0..100) < LONG_PERCENT || self.seeks_contention;
        let ms = self.rng.random_range(if is_long { LONG_MS } else { SHORT_MS });
        let lasts =
            self.hold.map_or(Duration::from_millis(ms), |hold| hold.mul_f64(self.rng.random_range(1.0..1.5)));
        let read = self.counters.entry(lock.clone()).or_default().read(&fence);
        Section { lock, fence, read, lasts, ends: None }
    }

    fn release(&mut self, process: Process) -> Option<Next> {
        let Section { lock, fence, read, .. } = self.sections.remove(&process)?;
        let counter = self.counters.entry(lock.clone()).or_default();
        let written = read.and_then(|read| counter.write(&fence, read + 1));
        let mut release = release(lock, process, &fence);
        if let Some(written) = written {
            release.value["counter"] = json!(written);
        }
        Some(Next::Op(release))
    }

    /// Asks once more for a lock that was refused, unless the client turns to another one.
    fn ask_again(&mut self, now: Duration, process: Process) -> Option<Op> {
        if self.lease.is_none() && ASKS_AGAIN_PERCENT <= self.rng.random_range(0..100) {
            self.waiting.remove(&process);
        }
        let Wait { lock, holder, since } = self.waiting.get_mut(&process)?;
        let waited = now - *since.get_or_insert(now);
        let mut again = acquire(lock.clone(), process);
        if !holder.is_null() && self.lease.is_some_and(|lease| lease <= waited) {
            again.value = json!({"client": again.value, "instead-of": holder});
        }
        Some(again)
    }

    fn choose_lock(&mut self) -> Key {
        if let Some(held) = self.sections.values().next()
            && self.seeks_contention
        {
            self.seeks_contention = false;
            return held.lock.clone();
        }
        self.keys.draw(&mut self.rng)
    }

    fn refused(&mut self, process: Process, lock: &Key, holder: Value) {
        let is_same = |wait: &Wait| wait.lock == *lock && wait.holder == holder;
        if !self.waiting.get(&process).is_some_and(is_same) {
            self.waiting.insert(process, Wait { lock: lock.clone(), holder, since: None });
        }
    }
}

impl Generator for LockGenerator {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        if let Some(section) = self.sections.get_mut(&process) {
            let ends = *section.ends.get_or_insert(now + section.lasts);
            if now < ends {
                return Next::Rest(ends);
            }
        }
        if let Some(release) = self.release(process) {
            return release;
        }
        if let Some(until) = self.breaks.get_mut(&process) {
            let until = *until.get_or_insert(now + BREAK);
            if now < until {
                return Next::Rest(until);
            }
            self.breaks.remove(&process);
        }
        let again = self.ask_again(now, process);
        Next::Op(again.unwrap_or_else(|| acquire(self.choose_lock(), process)))
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        let process = invocation.process;
        let lock = invocation.key.clone();
        match (invocation.f, &completion.outcome) {
            (Function::Acquire, Outcome::Ok(fence)) => {
                self.waiting.remove(&process);
                let section = self.section(lock, fence.clone());
                self.sections.insert(process, section);
            }
            (Function::Acquire, Outcome::Fail { error, saw }) if error == PRECONDITION_FAILED => {
                self.refused(process, &lock, saw.clone().unwrap_or_default());
            }
            (Function::Release, Outcome::Ok(_)) => drop(self.breaks.insert(process, None)),
            (_, Outcome::Info { .. }) => drop(self.waiting.remove(&process)),
            // It was never sent, so the client still has the lock.
            (Function::Release, Outcome::Fail { error, .. }) if error != PRECONDITION_FAILED => {
                let fence = invocation.value["fence"].clone();
                let section = Section { lock, fence, read: None, lasts: Duration::ZERO, ends: None };
                self.sections.insert(process, section);
            }
            _ => {}
        }
    }

    /// A client that has a lock releases it.
    fn end(&mut self, now: Duration, process: Process) -> Next {
        match self.release(process) {
            Some(release) => release,
            None if self.sections.is_empty() => Next::Done,
            None => Next::Rest(now + POLL_INTERVAL),
        }
    }
}

/// `process` asks for `lock`.
pub fn acquire(lock: Key, process: Process) -> Op {
    Op { f: Function::Acquire, key: lock, value: json!(holder(process)) }
}

/// `process` gives `lock` back, which it got with `fence`.
pub fn release(lock: Key, process: Process, fence: &Value) -> Op {
    Op { f: Function::Release, key: lock, value: json!({"client": holder(process), "fence": fence}) }
}

fn holder(process: Process) -> String {
    format!("p{process}")
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use record::text::quantity::Count;

    use super::*;
    use crate::Test;
    use crate::fixtures;
    use crate::workload::WorkloadSettings;

    const ONE: Process = Process(1);
    const SECOND: Duration = Duration::from_secs(1);

    fn load(lease: Option<Duration>, hold: Option<Duration>) -> LockGenerator {
        let test = Test { keys: Count::new(1), lease, hold, ..fixtures::test("rsm") };
        LockGenerator::new(&test.params(), ChaCha12Rng::seed_from_u64(1))
    }

    /// The function and the argument of the `next` operation, which ends with `outcome`.
    fn answer(
        load: &mut LockGenerator,
        next: impl Fn(&mut LockGenerator) -> Next,
        outcome: Outcome,
    ) -> (Function, Value) {
        let Next::Op(op) = next(load) else { panic!("an operation is due") };
        load.learn(&op.clone().by(ONE), &Completion { process: ONE, outcome, node: None });
        (op.f, op.value)
    }

    /// The client gets a lock after a second. Returns the end of its critical section.
    fn enter(load: &mut LockGenerator) -> Duration {
        let asked = answer(load, |load| load.next(SECOND, ONE), Outcome::Ok(json!(7)));
        assert_eq!(asked, (Function::Acquire, json!("p1")));
        let Next::Rest(ends) = load.next(SECOND, ONE) else { panic!("it uses the lock") };
        ends
    }

    #[test]
    fn a_client_keeps_its_lock_for_a_while_and_gives_it_back_with_its_fence() {
        let mut load = load(None, None);
        let ends = enter(&mut load);
        assert!(SECOND < ends);
        let release = answer(&mut load, |load| load.next(ends, ONE), Outcome::Ok(Value::Null));
        assert_eq!(release, (Function::Release, json!({"client": "p1", "fence": 7, "counter": 1})));
        assert_eq!(load.next(ends, ONE), Next::Rest(ends + BREAK));
        assert!(matches!(load.next(ends + BREAK, ONE), Next::Op(Op { f: Function::Acquire, .. })));
    }

    #[test]
    fn a_lock_is_kept_for_as_long_as_the_user_says() {
        let ends = enter(&mut load(None, Some(2 * SECOND)));
        assert!((3 * SECOND..5 * SECOND).contains(&ends), "{ends:?}");
    }

    #[test]
    fn a_lock_is_taken_over_when_the_same_client_has_had_it_for_longer_than_the_lease() {
        let mut load = load(Some(SECOND), None);
        let mut refuse = |second: u32, holder: u64| {
            let refusal = Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw: Some(json!(holder)) };
            answer(&mut load, |load| load.next(second * SECOND, ONE), refusal).1
        };
        assert_eq!(refuse(1, 7), json!("p1"));
        assert_eq!(refuse(2, 7), json!("p1"), "it has known this holder from now on");
        assert_eq!(refuse(3, 8), json!({"client": "p1", "instead-of": 7}));
        assert_eq!(refuse(4, 8), json!("p1"), "this is another holder");
    }

    #[test]
    fn when_the_time_is_up_the_load_ends_after_the_last_release() {
        let mut load = load(None, None);
        enter(&mut load);
        assert_eq!(load.end(SECOND, Process(2)), Next::Rest(SECOND + POLL_INTERVAL));
        let end = |load: &mut LockGenerator| load.end(SECOND, ONE);
        let lost = fixtures::failure("never-sent");
        assert_eq!(answer(&mut load, end, lost).0, Function::Release);
        let again = answer(&mut load, end, Outcome::Ok(Value::Null)).1;
        assert_eq!(again, json!({"client": "p1", "fence": 7}), "it still has the lock, and has written");
        assert_eq!(end(&mut load), Next::Done);
    }
}
