//! Finds the [`Fork`] of two builds, from what their programs send and store.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use contract::World;
use engine::Case;
use histories::plain;
use nemesis_policy::schedule::Branch;
use processes::runner::{Difference, Fork, SideEffect, create_beside_others};
use procsim::{Effect, HostId, MONOTONIC_AT_START, Output};
use record::store::Store;
use replication::NodeId;

use crate::branches::discard;
use crate::run::{SimulationProgress, Simulator};
use crate::stored_cases::StoredCases;
use crate::world::{Brancher, TracedWorld};

/// What one build has done.
#[derive(Debug)]
pub(crate) struct OutputLog {
    outputs: Vec<Output>,
    looks: Vec<Look>,
    /// When the load began, since the start of the simulation.
    load_began: Duration,
    /// The nodes, and then the host of the clients.
    hosts: Vec<NodeId>,
}

/// A moment at which the run could branch.
#[derive(Debug, Clone, Copy)]
struct Look {
    /// Since the load began.
    at: Duration,
    outputs_so_far: usize,
}

/// Takes no branch, and ends the run at `until`.
struct LookRecorder {
    looks: RefCell<Vec<Look>>,
    until: Duration,
}

impl Brancher for LookRecorder {
    fn wants(&self, _kind: &str) -> bool {
        true
    }

    fn branch(&self, world: &mut TracedWorld, _offer: Option<Branch>) -> io::Result<Option<Branch>> {
        if self.until < world.now() {
            return Err(io::Error::other("the comparison is over"));
        }
        let look = Look { at: world.now(), outputs_so_far: world.simulation().outputs().len() };
        self.looks.borrow_mut().push(look);
        Ok(None)
    }
}

impl OutputLog {
    /// Simulates `case` up to the time `until` of its load.
    pub(crate) fn record(
        cases: &StoredCases,
        case: &Case,
        until: Duration,
        scratch: &Store,
    ) -> io::Result<Self> {
        // Every run uses a stored copy of the system, and so must this one.
        let directory = create_beside_others(case, scratch)?;
        let case = &cases.load(&directory)?;
        let recorder = Rc::new(LookRecorder { looks: RefCell::default(), until });
        let mut simulator = Simulator::new(case, SimulationProgress::silent())?;
        simulator.world.simulation().log_outputs();
        simulator.world.branch_with(Rc::clone(&recorder) as _);
        let was_interrupted = simulator.simulate(case)?.was_interrupted();
        discard(&directory)?;
        if was_interrupted {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let roster = case.test.roster();
        Ok(Self {
            outputs: simulator.world.simulation().outputs().to_vec(),
            looks: recorder.looks.take(),
            load_began: simulator.world.began().saturating_sub(MONOTONIC_AT_START),
            hosts: roster.all_nodes().into_iter().chain([roster.clients]).collect(),
        })
    }

    /// Where the `new` build leaves this one.
    pub(crate) fn fork_with(&self, new: &Self) -> Fork {
        let common = self.outputs.iter().zip(&new.outputs).take_while(|(old, new)| old == new).count();
        let old_rest = &self.outputs[common..];
        let new_rest = &new.outputs[common..];
        let added = new_rest.first().filter(|output| !occurs_in(output, old_rest));
        let omitted = old_rest.first().filter(|output| !occurs_in(output, new_rest));
        let earliest = old_rest.first().into_iter().chain(new_rest.first()).min_by_key(|output| output.time);
        let Some(earliest) = earliest else { return Fork::None };
        let (output, difference) = match (added, omitted) {
            // After an omission, the next output may come much later, and be only its consequence.
            (Some(added), Some(omitted)) if added.host != omitted.host && omitted.time < added.time => {
                (omitted, Difference::Omits(self.side_effect(&omitted.effect)))
            }
            (Some(added), _) => (added, Difference::Does(new.side_effect(&added.effect))),
            (None, Some(omitted)) => (omitted, Difference::Omits(self.side_effect(&omitted.effect))),
            (None, None) => (earliest, Difference::Timing),
        };
        let node = self.name(output.host);
        match self.looks.iter().rev().find(|look| look.outputs_so_far <= common) {
            Some(look) if self.hosts == new.hosts => Fork::InLoad {
                at: earliest.time.saturating_sub(self.load_began),
                branch_at: look.at,
                node,
                difference,
            },
            Some(_) | None => Fork::InStart { node },
        }
    }

    /// The files that only this build writes, each with the one file that only the `new` build writes, and that begins with the same write.
    pub(crate) fn files_renamed_in(&self, new: &Self) -> BTreeMap<String, String> {
        let [old_files, new_files] = [self, new].map(Self::first_writes);
        let mut renamed = BTreeMap::new();
        for (old_name, old_writes) in old_files.iter().filter(|(name, _)| !new_files.contains_key(*name)) {
            let mut successors = new_files
                .iter()
                .filter(|(name, writes)| !old_files.contains_key(*name) && !writes.is_disjoint(old_writes));
            if let (Some((new_name, _)), None) = (successors.next(), successors.next()) {
                renamed.insert((*old_name).to_owned(), (*new_name).to_owned());
            }
        }
        renamed
    }

    /// For each file, the digests of the first write that each host makes to it.
    fn first_writes(&self) -> BTreeMap<&str, BTreeSet<u64>> {
        let mut written = BTreeSet::new();
        let mut files: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
        for Output { host, effect, .. } in &self.outputs {
            if let Effect::Write { file, digest } = effect
                && written.insert((host, file))
            {
                files.entry(file).or_default().insert(*digest);
            }
        }
        files
    }

    fn name(&self, host: HostId) -> NodeId {
        *self.hosts.get(usize::from(host.0)).or(self.hosts.last()).expect("there is a host for the clients")
    }

    fn side_effect(&self, effect: &Effect) -> SideEffect {
        match effect {
            Effect::Send { to, .. } => SideEffect::Send { to: self.name(*to) },
            Effect::Write { file, .. } => SideEffect::Write { file: plain(file) },
            Effect::Sync { file } => SideEffect::Sync { file: plain(file) },
        }
    }
}

fn occurs_in(output: &Output, others: &[Output]) -> bool {
    others.iter().any(|other| other.has_effect_of(output))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str) -> NodeId {
        name.parse().expect("it is the name of a node")
    }

    /// n1 sends these bytes to n2 at these milliseconds. The load begins after the first message, and can branch after each.
    fn log(messages: &[(u64, u64)]) -> OutputLog {
        let output = |&(ms, digest): &(u64, u64)| Output {
            time: Duration::from_millis(ms),
            host: HostId(0),
            effect: Effect::Send { to: HostId(1), digest },
        };
        let outputs = Vec::from_iter(messages.iter().map(output));
        let load_began = outputs[0].time;
        let look = |(index, output): (usize, &Output)| Look {
            at: output.time - load_began,
            outputs_so_far: index + 1,
        };
        let looks = outputs.iter().enumerate().map(look).collect();
        OutputLog { outputs, looks, load_began, hosts: vec![node("n1"), node("n2")] }
    }

    #[test]
    fn the_fork_is_the_first_output_that_differs() {
        let old = log(&[(100, 1), (200, 2), (300, 3), (400, 4)]);
        let at_third = |difference| Fork::InLoad {
            at: Duration::from_millis(200),
            branch_at: Duration::from_millis(100),
            node: node("n1"),
            difference,
        };
        let send = SideEffect::Send { to: node("n2") };
        let fork = |messages| old.fork_with(&log(messages));
        assert_eq!(old.fork_with(&old), Fork::None);
        assert_eq!(fork(&[(101, 1), (200, 2)]), Fork::InStart { node: node("n1") });
        assert_eq!(fork(&[(100, 1), (200, 2), (300, 9)]), at_third(Difference::Does(send.clone())));
        assert_eq!(fork(&[(100, 1), (200, 2), (400, 4)]), at_third(Difference::Omits(send)));
        assert_eq!(fork(&[(100, 1), (200, 2), (301, 3)]), at_third(Difference::Timing));
        assert_eq!(fork(&[(100, 1), (200, 2), (400, 4), (500, 3)]), at_third(Difference::Timing));
    }

    fn writes(files: &[(&str, u64)]) -> OutputLog {
        let output = |&(file, digest): &(&str, u64)| Output {
            time: Duration::ZERO,
            host: HostId(0),
            effect: Effect::Write { file: file.to_owned(), digest },
        };
        OutputLog { outputs: files.iter().map(output).collect(), ..log(&[(0, 0)]) }
    }

    #[test]
    fn a_file_is_renamed_only_if_exactly_one_new_file_begins_like_it() {
        let old = writes(&[("state", 1), ("log", 2), ("state", 3)]);
        let renamed = |files| Vec::from_iter(old.files_renamed_in(&writes(files)));
        assert_eq!(renamed(&[("db", 1), ("log", 2), ("db", 4)]), [("state".to_owned(), "db".to_owned())]);
        assert_eq!(renamed(&[("db", 1), ("state", 1), ("log", 2)]), []);
        assert_eq!(renamed(&[("db", 1), ("copy", 1), ("log", 2)]), []);
        assert_eq!(renamed(&[("db", 9), ("db", 1), ("log", 2)]), []);
    }
}
