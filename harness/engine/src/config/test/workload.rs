//! What a test passes to its workload: the parameters of the generator, and the criteria for the history.

use std::fmt::Display;
use std::ops::Range;

use contract::rng::{Purpose, stream};
use histories::Function;
use histories::promise::Consistency;
use nemesis_policy::FaultPattern;
use record::text::quantity::{Count, Rate};

use super::Test;
use crate::generator::{self, Load, Pacing, Until};
use crate::workload::criteria::Criteria;
use crate::workload::custom::WorkloadChoice;
use crate::workload::mix::Mix;
use crate::workload::{Params, Workload, WorkloadSettings};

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

    /// The same test with only the workload of its mix that is called `name`, and with that workload's share of the clients and the rate.
    pub(crate) fn with_only(&self, name: &str) -> Option<Self> {
        let parts = self.workloads();
        let (workload, clients) = parts.iter().find(|(workload, _)| workload.to_string() == name)?;
        Some(Self {
            workload: workload.kind(),
            own: workload.own().cloned(),
            concurrency: Count::new(clients.end - clients.start),
            rate: Rate::new(self.rate.get() / parts.len() as f64),
            ..self.clone()
        })
    }

    /// Says which operation of a workload the system does not offer.
    pub(super) fn missing_operation(&self) -> Option<String> {
        let system = &self.system;
        self.workloads().iter().find_map(|(workload, _)| {
            let f = workload.kind().definition().functions.iter().find(|f| !system.offers(**f))?;
            Some(format!("{system} does not offer `{f}`, which the workload {workload} needs"))
        })
    }

    /// Why its mix cannot run with these settings, and the option that has to change.
    pub(super) fn mix_refusal(&self) -> Option<(&'static str, String)> {
        let mix = self.mix()?;
        let system = &self.system;
        let parts = mix.parts().len() as u64;
        if !system.is_external() || system.is_embedded() {
            Some(("workload", format!("{system} has no manifest, which a mix of workloads needs")))
        } else if self.consistency != Consistency::Linearizable {
            Some(("consistency", "a mix of workloads can be judged only for linearizability".to_owned()))
        } else if system.consistency_for(Workload::Own).is_none() {
            Some((
                "workload",
                format!("a mix is judged for linearizability, which {system} does not promise"),
            ))
        } else if self.concurrency.get() < parts {
            Some(("concurrency", format!("a mix of {parts} workloads needs at least {parts} clients")))
        } else {
            None
        }
    }
}

impl<S: Display> Test<S> {
    /// Whether clients send operations. Otherwise the workload are test commands, or the programs of the nodes.
    pub fn has_clients(&self) -> bool {
        self.own.as_ref().is_none_or(|custom| custom.file().has_clients())
    }

    /// Its workloads, if it has several.
    pub fn mix(&self) -> Option<&Mix> {
        self.own.as_ref()?.file().mix()
    }

    /// Its workload or those of its mix, each with the indexes of its clients.
    pub(crate) fn workloads(&self) -> Vec<(WorkloadChoice, Range<u64>)> {
        let clients = self.concurrency.get();
        match self.mix() {
            Some(mix) => {
                mix.with_clients(clients).map(|(part, indexes)| (part.workload(), indexes)).collect()
            }
            None => vec![(
                self.own.clone().map_or(WorkloadChoice::Known(self.workload), WorkloadChoice::Own),
                0..clients,
            )],
        }
    }

    /// Whether it has one long fault.
    pub fn has_outage(&self) -> bool {
        self.choices.faults == FaultPattern::Outage
    }

    /// Whether its primary is removed again and again.
    pub fn has_churn(&self) -> bool {
        self.choices.faults == FaultPattern::Churn
    }

    /// The criteria by which its history is judged.
    pub fn criteria(&self) -> Criteria {
        Criteria {
            workload: self.workload,
            own: self.own.clone(),
            consistency: self.consistency,
            delivery: self.delivery,
            needs_coverage: !self.shrunk,
        }
    }
}

impl WorkloadSettings for Test {
    fn params(&self) -> Params {
        Params {
            seed: self.seed,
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
