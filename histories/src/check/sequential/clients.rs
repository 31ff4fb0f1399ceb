//! The calls of each client, in the numbers of the search.

use std::collections::BTreeMap;

use crate::check::interned::{Interned, Steps};
use crate::check::partition::Partition;
use crate::check::{Call, Model};
use crate::model::searchable::Effect;

pub(super) struct Clients {
    /// The answered calls of each client, in the order of their starts.
    pub(super) answered: Vec<Vec<ClientCall>>,
    /// The others that can change the state, in the order of their starts.
    pub(super) unanswered: Vec<ClientCall>,
    pub(super) partitions: usize,
}

#[derive(Clone, Copy)]
pub(super) struct ClientCall {
    /// Its index among the caller's calls.
    pub(super) index: usize,
    pub(super) op: u32,
    pub(super) effect: Effect,
    pub(super) partition: usize,
    pub(super) client: usize,
    /// The number of answered calls of its client before it.
    pub(super) position: u32,
    pub(super) start: u64,
    /// `None` without an output.
    pub(super) end: Option<u64>,
}

impl Clients {
    pub(super) fn of<'a, M: Model>(
        searched: &mut Interned<'a, M>,
        calls: &'a [Call<M::Input, M::Output>],
        clients: &[u64],
        partitions: &[Partition],
    ) -> Self {
        let mut numbers = BTreeMap::new();
        let mut all = Vec::with_capacity(calls.len());
        for (partition, Partition { calls: indices }) in partitions.iter().enumerate() {
            for &index in indices {
                let Call { input, output, start, end } = &calls[index];
                let op = searched.call(input, output.as_ref());
                let next_number = numbers.len();
                let client = *numbers.entry(clients[index]).or_insert(next_number);
                let end = output.as_ref().map(|_| *end.max(start));
                let effect = searched.effect(op);
                all.push(ClientCall {
                    index,
                    op,
                    effect,
                    partition,
                    client,
                    position: 0,
                    start: *start,
                    end,
                });
            }
        }
        Self::arranged(all, numbers.len(), partitions.len())
    }

    /// The calls of one partition.
    pub(super) fn only(&self, partition: usize) -> Self {
        let calls = self.calls().filter(|call| call.partition == partition);
        Self::arranged(
            calls.map(|call| ClientCall { partition: 0, ..*call }).collect(),
            self.answered.len(),
            1,
        )
    }

    pub(super) fn calls(&self) -> impl Iterator<Item = &ClientCall> {
        self.answered.iter().flatten().chain(&self.unanswered)
    }

    pub(super) fn len(&self) -> usize {
        self.calls().count()
    }

    fn arranged(mut calls: Vec<ClientCall>, clients: usize, partitions: usize) -> Self {
        calls.sort_unstable_by_key(|call| (call.start, call.index));
        let mut answered = vec![Vec::new(); clients];
        let mut unanswered = Vec::new();
        for call in calls {
            let call = ClientCall { position: answered[call.client].len() as u32, ..call };
            if call.end.is_some() {
                answered[call.client].push(call);
            } else if call.effect != Effect::ReadOnly {
                unanswered.push(call);
            }
        }
        Self { answered, unanswered, partitions }
    }
}
