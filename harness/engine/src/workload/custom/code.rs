//! A custom workload that is written in Rust instead of in a file.

use std::fmt::Debug;

use histories::promise::Consistency;
use histories::{Checker, History, Limits, Report, Verdict};
use rand_chacha::ChaCha12Rng;
use record::results::RULES;

use super::CustomWorkload;
use crate::generator::Generator;

/// Generates and judges the operations of a custom workload.
pub trait WorkloadCode: Debug + Send + Sync {
    /// The operations of one run.
    fn generator(&self, rng: ChaCha12Rng) -> Box<dyn Generator>;

    /// Whether the answers in `history` are right, for one of [`CODE_CONSISTENCIES`].
    fn judge(&self, history: &History, consistency: Consistency, limits: &Limits<'_>) -> Verdict;
}

/// What a workload that is written in Rust can be judged for.
pub const CODE_CONSISTENCIES: [Consistency; 2] = [Consistency::Linearizable, Consistency::Sequential];

/// Judges a history by the code of a workload.
pub(super) struct CodeChecker {
    pub(super) workload: CustomWorkload,
    pub(super) consistency: Consistency,
}

impl Checker for CodeChecker {
    fn name(&self) -> &'static str {
        RULES
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let code = self.workload.code().expect("this checker is made for a workload with code");
        let verdict = code.judge(history, self.consistency, limits);
        Report { name: self.name(), verdict, checked_keys: 0, certificates: Vec::new() }
    }
}
