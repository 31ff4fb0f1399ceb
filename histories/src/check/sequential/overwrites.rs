//! Which calls read and write each state of a partition that is only read and overwritten, such as a register.

use std::collections::BTreeMap;

use super::clients::{ClientCall, Clients};
use super::cycle;
use crate::check::interned::Numbered;
use crate::checker::Limits;
use crate::model::searchable::{Effect, Searchable};

/// Each read is tried in each state, so larger partitions are left out.
const STEPS_MAX: usize = 2_000_000;

/// For each such partition, its states.
#[derive(Default)]
pub(super) struct Overwrites(BTreeMap<usize, BTreeMap<u32, Uses>>);

/// The calls that concern a state.
#[derive(Default)]
pub(super) struct Uses {
    pub(super) writers: Vec<ClientCall>,
    /// The reads that it accepts.
    pub(super) readers: Vec<ClientCall>,
    /// Those of them that no other state accepts.
    pub(super) dependents: Vec<ClientCall>,
}

impl Overwrites {
    pub(super) fn of(model: &mut Numbered<'_>, clients: &Clients, limits: &Limits<'_>) -> Self {
        let mut partitions = vec![Vec::new(); clients.partitions];
        for call in clients.calls() {
            partitions[call.partition].push(*call);
        }
        let mut known = BTreeMap::new();
        for (partition, calls) in partitions.iter().enumerate() {
            if let Some(states) = states(model, calls, limits) {
                known.insert(partition, states);
            }
        }
        Self(known)
    }

    /// The indices of calls that disagree about the order of the states of a partition.
    pub(super) fn cycle(&self, initial: u32) -> Option<Vec<usize>> {
        self.0.values().find_map(|states| {
            let others = states.iter().filter(|(state, _)| **state != initial);
            cycle::find(&states[&initial], others.map(|(_, uses)| uses))
        })
    }

    /// `None` if the partition has other calls than reads and overwrites.
    pub(super) fn uses(&self, partition: usize, state: u32) -> Option<&Uses> {
        self.0.get(&partition)?.get(&state)
    }
}

fn states(
    model: &mut Numbered<'_>,
    calls: &[ClientCall],
    limits: &Limits<'_>,
) -> Option<BTreeMap<u32, Uses>> {
    let mut states = BTreeMap::from([(model.init(), Uses::default())]);
    let mut reads = Vec::new();
    for call in calls {
        match call.effect {
            Effect::ReadOnly => reads.push(*call),
            Effect::Overwrite => {
                states.entry(model.step(model.init(), call.op)?).or_default().writers.push(*call)
            }
            Effect::Always | Effect::Conditional => return None,
        }
    }
    if reads.len().saturating_mul(states.len()) > STEPS_MAX || !(limits.may_go_on)() {
        return None;
    }
    for read in reads {
        if model.memory_bytes() > limits.memory_bytes_max {
            return None;
        }
        let accepting = states.iter_mut().filter(|(state, _)| model.step(**state, read.op).is_some());
        let accepting: Vec<&mut Uses> = accepting.map(|(_, uses)| uses).collect();
        let is_dependent = accepting.len() == 1;
        for uses in accepting {
            uses.readers.push(read);
            if is_dependent {
                uses.dependents.push(read);
            }
        }
    }
    Some(states)
}
