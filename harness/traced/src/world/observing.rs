//! Observes the programs of the nodes for the report of a failure, or for the comparison with other runs.

use std::ops::Range;
use std::time::Duration;

use contract::system::EVENT_LOG;
use processes::clues::{Action, Entered, Focus, Observed, ObservedCall};
use processes::cluster::OUTPUTS;
use procsim::{EnteredFunction, Entries, SourceFrame, ValueFinder, WatchConfig, WatchedCall};
use record::Moment;
use record::clues::{Frame, Removal};
use record::text::duration::nanos;
use traffic::Needle;

use super::TracedWorld;

/// A function of Rust with one of these in its name is derived, or is of the standard library.
const BOILERPLATE: [&str; 9] = [
    "serde",
    " as core::",
    " as std::",
    "impl core::",
    "<core::",
    "<alloc::",
    "<std::",
    "<[",
    "drop_in_place",
];

/// What a run observes from the beginning of its load.
#[derive(Debug, Clone, Default)]
pub(crate) enum Observing {
    #[default]
    Nothing,
    /// Which functions are entered at all.
    Features,
    /// What an earlier run of the same case has shown to matter.
    Focus(Focus),
}

struct InDataFiles(Needle);

impl TracedWorld {
    /// The load must be about to begin.
    pub(crate) fn begin_observing(&mut self) {
        let hosts = Vec::from_iter(self.cluster.hosts.nodes().map(|(host, _)| host));
        let simulation = &mut self.cluster.simulation;
        match &self.observing {
            Observing::Nothing => {}
            Observing::Features => simulation.log_functions(hosts, Entries::First),
            Observing::Focus(focus) => {
                let since_start = |at: Moment| self.start + Duration::from_nanos(at.0.max(0).unsigned_abs());
                let sends = Vec::from_iter(
                    focus.periods.iter().map(|period| since_start(period.start)..since_start(period.end)),
                );
                let value =
                    focus.write.as_ref().map(|write| Box::new(InDataFiles(write.needle.clone())) as _);
                simulation.log_functions(hosts.clone(), Entries::AfterArrivals(sends.clone()));
                simulation.watch_calls(WatchConfig { hosts, value, sends });
            }
        }
    }

    /// `None` unless it has had a focus.
    pub(crate) fn observed(&self) -> Option<Observed> {
        let Observing::Focus(focus) = &self.observing else { return None };
        let calls =
            self.cluster.simulation.watched_calls().iter().map(|call| self.observed_call(call)).collect();
        let entered = self.entered(|function| frame(function.source()));
        Some(Observed { focus: focus.clone(), calls, entered })
    }

    /// Without the lines of the source code, which take time to look up.
    pub(crate) fn entered_functions(&self) -> Vec<Entered> {
        self.entered(|function| frame(SourceFrame { function: function.name(), line: None }))
    }

    /// The moment of the run at this time of the simulation.
    pub(super) fn moment(&self, at: Duration) -> Moment {
        Moment::after_begin(nanos(at)).minus(nanos(self.start).cast_signed())
    }

    fn entered(&self, describe: fn(&EnteredFunction) -> Option<Frame>) -> Vec<Entered> {
        let entered = |function: &EnteredFunction| {
            let node = self.cluster.hosts.name(function.host);
            Some(Entered {
                at: self.moment(function.time),
                node,
                frame: describe(function)?,
                size: function.size(),
                is_own: function.is_own,
            })
        };
        self.cluster.simulation.entered_functions().iter().filter_map(entered).collect()
    }

    fn observed_call(&self, call: &WatchedCall) -> ObservedCall {
        let action = match &call.action {
            procsim::Action::Wrote { path } => Action::Wrote { file: short_path(path) },
            procsim::Action::Synced { path } => Action::Synced { file: short_path(path) },
            procsim::Action::Removed { path, how } => {
                Action::Removed { file: short_path(path), how: removal(*how) }
            }
            &procsim::Action::Sent { local_port, peer_port } => Action::Sent { local_port, peer_port },
            procsim::Action::CrashSignal => Action::CrashSignal,
        };
        let stack = call.stack.iter().cloned().filter_map(frame).collect();
        ObservedCall { at: self.moment(call.time), node: self.cluster.hosts.name(call.host), action, stack }
    }
}

impl ValueFinder for InDataFiles {
    fn find(&self, path: &str, bytes: &[u8]) -> Option<Range<usize>> {
        let Self(needle) = self;
        let name = path.rsplit('/').next().unwrap_or_default();
        if name == EVENT_LOG || OUTPUTS.contains(&name) {
            return None;
        }
        // A store may have a file for each key.
        let is_of_key = needle.key.as_ref().is_some_and(|key| Needle::of_word(key).is_in(name.as_bytes()));
        if is_of_key { Needle::of_word(&needle.value).find(bytes) } else { needle.find(bytes) }
    }
}

fn frame(SourceFrame { function, line }: SourceFrame) -> Option<Frame> {
    let source =
        line.map(|line| format!("{}:{}", line.file.rsplit('/').next().unwrap_or_default(), line.number));
    let function = function.filter(|name| !is_boilerplate(name))?;
    // A function of Go begins with its import path.
    let path_end = function.split(['(', '[', '<', ' ']).next()?.rfind('/').map_or(0, |slash| slash + 1);
    Some(Frame { function: without_impl(&function[path_end..]), source })
}

/// Shortens the name of a Rust method that is defined outside the module of its type, as in `a::b::<impl a::Node>::vote`.
fn without_impl(function: &str) -> String {
    let parts = function.split_once("::<impl ").and_then(|(_, rest)| rest.rsplit_once(">::"));
    match parts {
        Some((owner, method)) if !owner.contains(" for ") => format!("{owner}::{method}"),
        Some(_) | None => function.to_owned(),
    }
}

fn is_boilerplate(function: &str) -> bool {
    function == "_start" || BOILERPLATE.iter().any(|part| function.contains(part))
}

/// Relative to the data directory of its node, if it is in that.
fn short_path(path: &str) -> String {
    histories::plain(path.split_once("/data/").map_or(path, |(_, within)| within))
}

const fn removal(how: procsim::Removal) -> Removal {
    match how {
        procsim::Removal::Truncated => Removal::Truncated,
        procsim::Removal::Overwritten => Removal::Overwritten,
        procsim::Removal::Replaced => Removal::Replaced,
        procsim::Removal::Deleted => Removal::Deleted,
    }
}
