//! What a history must contain for its workload's promise to be tested.
//!
//! Checkers find contradictions, and a history in which nothing happened has none. So each workload names the situations that it needs,
//! and a run that lacks an essential one is unknown. `harness/design.md` lists them.

mod outcomes;
mod situation;

use std::collections::BTreeMap;

use histories::{Checker, Function, History, Limits, Operation, Report, Verdict};
use record::results::Gap;

use self::outcomes::Outcomes;
pub use self::situation::Situation;
use crate::interpreter::LAST_KEY;
use crate::judge::malformed;
use crate::workload::Workload;
use crate::workload::criteria::Criteria;
use crate::workload::custom::{CustomWorkload, Rules};

/// Judges whether a recorded history has tested its workload. A malformed reply makes it invalid, and an essential gap unknown.
#[derive(Debug, Clone)]
pub struct Coverage(pub Criteria);

impl Checker for Coverage {
    fn name(&self) -> &'static str {
        "coverage"
    }

    fn check(&self, history: &History, _: &Limits<'_>) -> Report {
        let malformed = malformed::replies(history);
        let verdict = if !malformed.is_empty() {
            Verdict::Invalid(malformed)
        } else if self.0.needs_coverage {
            Gap::reason(&self.0.gaps(history)).map_or(Verdict::Valid, Verdict::Unknown)
        } else {
            Verdict::Valid
        };
        Report { name: self.name(), verdict, checked_keys: 0, certificates: Vec::new() }
    }
}

/// What `history` did not exercise of `workload`. `custom` is the file of a custom workload.
pub(crate) fn gaps(workload: Workload, custom: Option<&CustomWorkload>, history: &History) -> Vec<Gap> {
    match custom {
        Some(custom) => of_file(custom, history),
        None => of_built_in(workload, history),
    }
}

fn of_built_in(workload: Workload, history: &History) -> Vec<Gap> {
    let definition = workload.definition();
    let mut gaps = Vec::new();
    for &f in definition.functions {
        gaps.extend(Situation::Success(f).gap_in(history));
    }
    gaps.extend(definition.situations.iter().filter_map(|situation| situation.gap_in(history)));
    gaps
}

fn of_file(custom: &CustomWorkload, history: &History) -> Vec<Gap> {
    let file = custom.file();
    let mut by_name: BTreeMap<&str, Outcomes<'_>> =
        file.names().map(|name| (name.as_str(), Outcomes::default())).collect();
    for operation in history.operations() {
        by_name.entry(operation.key.map_or("", |name| &name.0)).or_default().count(&operation);
    }
    let mut gaps = Vec::new();
    for (name, outcomes) in by_name {
        if let Some(gap) = outcomes.without_success(name) {
            gaps.push(Gap { essential: gap.essential && !file.is_optional(name), ..gap });
        }
    }
    gaps.extend(Rules(custom.clone()).gaps(history));
    gaps
}

/// The operations that the generator drew and the final reads, without the write that only shows whether the system has recovered.
fn operations(history: &History) -> impl Iterator<Item = Operation<'_>> + Clone {
    history.operations().iter().filter(|operation| operation.key.is_none_or(|key| !key.0.ends_with(LAST_KEY)))
}

/// The same, of one function.
fn operations_of(history: &History, f: Function) -> impl Iterator<Item = Operation<'_>> + Clone {
    operations(history).filter(move |operation| operation.f == f)
}
