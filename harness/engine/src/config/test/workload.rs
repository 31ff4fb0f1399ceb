//! What a test passes to its workload: the parameters of the generator, and the criteria for the history.

use std::fmt::Display;

use contract::rng::{Purpose, stream};
use histories::Function;
use record::text::quantity::Count;

use super::Test;
use crate::generator::{self, Load, Pacing, Until};
use crate::workload::criteria::Criteria;
use crate::workload::{Params, WorkloadSettings};

impl Test {
    /// The operations of its workload, at its rate, until its time limit.
    pub fn operations(&self) -> Until {
        let Self { load, rate, time_limit, recovery, seed, .. } = *self;
        if load == Load::Idle || !self.has_clients() {
            return generator::idle(time_limit);
        }
        let operations = (self.workload.definition().generator)(self, stream(seed, Purpose::Operations));
        generator::paced(operations, Pacing { load, rate, time_limit, grace: recovery, seed })
    }
}

impl<S: Display> Test<S> {
    /// Whether clients send operations. Otherwise the workload are test commands, or the programs of the nodes.
    #[must_use]
    pub fn has_clients(&self) -> bool {
        self.own.as_ref().is_none_or(|custom| custom.file().has_clients())
    }

    /// Whether its nemesis is `outage`. Its load is then sparse, and no final kill cures what the outage has done.
    #[must_use]
    pub fn has_outage(&self) -> bool {
        self.nemesis.iter().any(|name| name == nemesis_policy::OUTAGE)
    }

    /// The criteria by which its history is judged.
    #[must_use]
    pub fn criteria(&self) -> Criteria {
        Criteria {
            workload: self.workload,
            own: self.own.clone(),
            consistency: self.consistency,
            delivery: self.delivery,
            needs_coverage: self.needs_coverage(),
        }
    }
}

impl WorkloadSettings for Test {
    fn params(&self) -> Params {
        Params {
            seed: self.seed,
            version: self.generator,
            is_simulated: !self.execution().has_processes(),
            clients: self.concurrency.get(),
            keys: self.keys.get(),
            ops_per_key: self.ops_per_key.get(),
            max_txn_length: self.max_txn_length.map(Count::size),
            lease: self.lease,
            hold: self.hold,
            offers_cas: self.system.offers(Function::Cas),
            custom: self.own.clone(),
        }
    }
}
