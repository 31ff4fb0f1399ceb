//! The rules `kafka` and `watch`, which the checker of logs judges.

use histories::kafka::{self, Extent, Interface, Judgement, Options};
use histories::{History, Limits};

use crate::workload::custom::file::{File, LogRule, WatchRule};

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

pub(super) fn check_watches(rule: &WatchRule, history: &History, limits: &Limits<'_>) -> Judgement {
    let mut options = Options::default();
    options.allow.clone_from(&rule.allow);
    options.forbid.clone_from(&rule.forbid);
    options.interface = Interface::Watches;
    kafka::check(history, &options, limits)
}
