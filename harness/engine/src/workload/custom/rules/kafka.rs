//! The rule `kafka`: the operations are those of Kafka-style logs.

use histories::kafka::{self, Extent, Judgement, Options};
use histories::{History, Limits};

use crate::workload::custom::file::{File, LogRule};

pub(super) fn check(rule: &LogRule, file: &File, history: &History, limits: &Limits<'_>) -> Judgement {
    let mut options = Options::default();
    options.allow.clone_from(&rule.allow);
    options.forbid.clone_from(&rule.forbid);
    options.settle = file.settle;
    // A poll that is drawn from a template cannot continue where another has ended.
    if file.operations.contains_key("poll") {
        options.extent = Extent::Samples;
    }
    kafka::check(history, &options, limits)
}
