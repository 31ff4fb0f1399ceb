//! Gives each client of a mix the operations of its workload.

use std::ops::Range;
use std::time::Duration;

use histories::{Completion, Invocation, Process};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha12Rng;

use super::Mix;
use crate::generator::{Generator, Next, Op};
use crate::workload::{Params, WorkloadChoice};

/// Time between two checks whether the other workloads have finished what they began.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(crate) struct MixGenerator {
    /// The number of clients of all workloads.
    clients: u64,
    groups: Vec<Group>,
}

/// The clients of one workload.
struct Group {
    client_indexes: Range<u64>,
    generator: Box<dyn Generator>,
    /// Whether the time is up, and none of its clients has anything left to do.
    has_ended: bool,
}

/// The operations of a built-in workload, on keys that begin with `prefix`.
struct PrefixedKeys {
    inner: Box<dyn Generator>,
    prefix: String,
}

impl MixGenerator {
    pub(crate) fn new(mix: &Mix, params: &Params, mut rng: ChaCha12Rng) -> Self {
        let groups = mix.with_clients(params.clients).map(|(part, client_indexes)| {
            let workload = part.workload();
            let definition = workload.kind().definition();
            let params = Params { custom: workload.own().cloned(), ..params.clone() };
            let mut generator = (definition.generator)(&params, ChaCha12Rng::seed_from_u64(rng.random()));
            if let WorkloadChoice::Known(_) = workload {
                generator =
                    Box::new(PrefixedKeys { inner: generator, prefix: definition.object.mixed_key_prefix() });
            }
            Group { client_indexes, generator, has_ended: false }
        });
        Self { clients: params.clients, groups: groups.collect() }
    }

    /// `None` in the final phase, if the workload of `process` has no operations of its own there.
    fn group_of(&mut self, process: Process) -> Option<&mut Group> {
        let client_index = process.0 % self.clients;
        self.groups.iter_mut().find(|group| group.client_indexes.contains(&client_index))
    }

    /// The generators of a later phase, for the same clients. `None` if no workload has one.
    fn followed_by(
        &self,
        successor: impl Fn(&dyn Generator) -> Option<Box<dyn Generator>>,
    ) -> Option<Box<dyn Generator>> {
        let groups = Vec::from_iter(self.groups.iter().filter_map(|group| {
            let generator = successor(&*group.generator)?;
            Some(Group { client_indexes: group.client_indexes.clone(), generator, has_ended: false })
        }));
        if groups.is_empty() { None } else { Some(Box::new(Self { clients: self.clients, groups })) }
    }
}

impl Generator for MixGenerator {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        match self.group_of(process).map(|group| group.generator.next(now, process)) {
            // The clients of other workloads need not wait.
            Some(Next::Pending(until)) => Next::Rest(until),
            Some(next) => next,
            None => Next::Done,
        }
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        if let Some(group) = self.group_of(invocation.process) {
            group.generator.learn(invocation, completion);
            // The client may have got a lock, which it has to release.
            group.has_ended = false;
        }
    }

    fn end(&mut self, now: Duration, process: Process) -> Next {
        if let Some(group) = self.group_of(process) {
            match group.generator.end(now, process) {
                Next::Done => group.has_ended = true,
                next => return next,
            }
        }
        if self.groups.iter().all(|group| group.has_ended) {
            Next::Done
        } else {
            Next::Rest(now + POLL_INTERVAL)
        }
    }

    fn final_generator(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        self.followed_by(|generator| generator.final_generator(recovery))
    }

    fn session_check(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        self.followed_by(|generator| generator.session_check(recovery))
    }

    fn failure(&self) -> Option<String> {
        self.groups.iter().find_map(|group| group.generator.failure())
    }
}

impl PrefixedKeys {
    fn prefixed(&self, next: Next) -> Next {
        let Next::Op(op) = next else { return next };
        Next::Op(Op { key: format!("{}{}", self.prefix, op.key.0).as_str().into(), ..op })
    }
}

impl Generator for PrefixedKeys {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        let next = self.inner.next(now, process);
        self.prefixed(next)
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        if let Some(key) = invocation.key.0.strip_prefix(&self.prefix) {
            self.inner.learn(&Invocation { key: key.into(), ..invocation.clone() }, completion);
        }
    }

    fn end(&mut self, now: Duration, process: Process) -> Next {
        let next = self.inner.end(now, process);
        self.prefixed(next)
    }
}

#[cfg(test)]
mod tests {
    use histories::{Function, Outcome};
    use record::text::quantity::Count;
    use serde_json::json;

    use super::*;
    use crate::workload::WorkloadSettings;
    use crate::{Test, fixtures};

    /// The clients 0 and 1 use sets, and the clients 2 and 3 use locks.
    fn sets_and_locks() -> MixGenerator {
        let params = Test { concurrency: Count::new(4), ..fixtures::test("rsm") }.params();
        MixGenerator::new(
            &Mix::of_names(["set", "lock"]).expect("they can be mixed"),
            &params,
            ChaCha12Rng::seed_from_u64(1),
        )
    }

    fn op(next: Next) -> Op {
        let Next::Op(op) = next else { panic!("{next:?} is no operation") };
        op
    }

    #[test]
    fn a_client_and_its_successors_use_only_the_keys_of_their_workload() {
        let mut generator = sets_and_locks();
        for process in 0..40 {
            let prefix = if process % 4 < 2 { "set-k" } else { "lock-k" };
            let op = op(generator.next(Duration::ZERO, Process(process)));
            assert!(op.key.0.starts_with(prefix), "{op:?} by {process}");
        }
    }

    #[test]
    fn the_load_ends_only_when_a_lock_that_was_acquired_late_has_been_released() {
        let mut generator = sets_and_locks();
        let [of_sets, holder, other] = [0, 2, 3].map(Process);
        let now = Duration::from_secs(1);
        let acquire = op(generator.next(now, holder)).by(holder);
        assert_eq!(generator.end(now, of_sets), Next::Rest(now + POLL_INTERVAL));
        assert_eq!(generator.end(now, other), Next::Done);

        generator
            .learn(&acquire, &Completion { process: holder, outcome: Outcome::Ok(json!(7)), node: None });
        assert_eq!(generator.end(now, of_sets), Next::Rest(now + POLL_INTERVAL));
        assert_eq!(op(generator.end(now, holder)).f, Function::Release);
        assert_eq!(generator.end(now, holder), Next::Done);
    }
}
