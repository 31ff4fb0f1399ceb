//! The registry of workloads. Each has a file with its [`Definition`], which says where it differs from that of registers.

mod append;
pub mod checkers;
mod counter;
pub mod coverage;
pub mod criteria;
pub mod custom;
mod definition;
mod elements;
mod keys;
pub mod lock;
mod log;
pub mod mix;
mod params;
mod protected;
mod queue;
mod readers;
pub(crate) mod register;
mod set;
mod text;
mod txn;

use std::str::FromStr;

use contract::{Delivery, FlawNote, Object, System};
use histories::ModelName;
use nemesis_policy::UnknownName;
use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr, VariantArray};

use custom::WorkloadChoice;
pub use definition::{Attempt, Defaults, Definition, Recovered};
use keys::Keys;
pub use params::{Params, WorkloadSettings};

macro_rules! workloads {
    ($($name:ident: $definition:path,)*) => {
        /// The name of a [`Definition`].
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Display, IntoStaticStr, VariantArray)]
        #[serde(rename_all = "kebab-case")]
        #[strum(serialize_all = "kebab-case")]
        pub enum Workload { $($name,)* }

        const DEFINITIONS: &[Definition] = &[$($definition,)*];
    };
}

workloads! {
    Register: register::REGISTER,
    Append: append::APPEND,
    Set: set::SET,
    Queue: queue::QUEUE,
    Counter: counter::COUNTER,
    Lock: lock::LOCK,
    Kv: text::KV,
    Log: log::LOG,
    LogLow: log::LOG_LOW,
    LogHigh: log::LOG_HIGH,
    Txn: txn::TXN,
    TxnShort: txn::TXN_SHORT,
    TxnRegister: txn::TXN_REGISTER,
    // The last one, because users choose it by a file and not by its name.
    Own: crate::workload::custom::CUSTOM,
}

impl Workload {
    /// All workloads of this program.
    pub const ALL: &[Self] = Self::VARIANTS.split_at(Self::VARIANTS.len() - 1).0;

    /// The workloads whose clients read during the whole run, and so see errors early.
    pub const WITH_READS: [Self; 2] = [Self::Register, Self::Append];

    /// The workloads in which clients notice soon that a system has `flaw`, or another one if there is none.
    pub fn that_show(flaw: Option<&FlawNote>) -> &'static [Self] {
        let needs_locks =
            flaw.and_then(|flaw| flaw.settings).is_some_and(|run| run.workload == Self::Lock.name());
        if needs_locks { &[Self::Lock] } else { &Self::WITH_READS }
    }

    /// The workloads whose operations `system` offers.
    pub fn offered_by(system: &dyn System) -> impl Iterator<Item = Self> {
        Self::ALL
            .iter()
            .copied()
            .filter(|workload| workload.definition().functions.iter().all(|f| system.offers(*f)))
    }

    /// What it is.
    pub const fn definition(self) -> &'static Definition {
        &DEFINITIONS[self as usize]
    }

    /// The model of its objects. That of a queue depends on the promised `delivery`.
    pub const fn model(self, delivery: Delivery) -> ModelName {
        match self.definition().object {
            Object::Queue => delivery.model(),
            _ => self.definition().model,
        }
    }

    /// Its name in files and options.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl FromStr for Workload {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Self, UnknownName> {
        let names = || Self::ALL.iter().map(|workload| workload.name());
        let found = Self::ALL.iter().copied().find(|workload| workload.name() == name);
        found.ok_or_else(|| UnknownName::new("workload", name, names()))
    }
}
