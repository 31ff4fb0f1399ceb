//! The processes that only read. They never wait for a write, so they stay connected to a server that the others have already left, and
//! can see stale reads.

use histories::Process;

use crate::workload::Params;

/// One process in N only reads.
const READER_ONE_IN: u64 = 3;

/// Says which processes only read. A successor has the role of the process that it replaces, so some clients always write.
#[derive(Debug, Clone, Copy)]
pub(super) struct Readers {
    clients: u64,
}

impl Readers {
    pub(super) const fn of(params: &Params) -> Self {
        Self { clients: params.clients }
    }

    pub(super) const fn includes(self, Process(number): Process) -> bool {
        number % self.clients % READER_ONE_IN == READER_ONE_IN - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_do_not_turn_all_clients_into_readers() {
        for clients in 1..=10 {
            let mut successors_of_the_first = (0..20).map(|life| Process(life * clients));
            assert!(!successors_of_the_first.any(|process| Readers { clients }.includes(process)));
        }
    }
}
