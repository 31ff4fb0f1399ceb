//! What a simulation records for reports. None of it changes a run.

use super::Simulation;
use crate::code::entries::FunctionLog;
use crate::net::Capture;
use crate::watch::CallWatch;
use crate::{CapturedPacket, EnteredFunction, Entries, HostId, Output, WatchConfig, WatchedCall};

impl Simulation {
    /// From now on, packets between hosts are kept. Those of connections that are open already are left out.
    pub fn capture_packets(&mut self) {
        self.capture.get_or_insert_with(Capture::default);
    }

    /// `None` if they are not captured.
    pub fn packets(&self) -> Option<impl Iterator<Item = &CapturedPacket>> {
        self.capture.as_ref().map(|capture| capture.packets.iter())
    }

    pub fn log_outputs(&mut self) {
        self.shared.outputs.get_or_insert_with(Vec::new);
    }

    /// All since [`Self::log_outputs`].
    pub fn outputs(&self) -> &[Output] {
        self.shared.outputs.as_deref().unwrap_or_default()
    }

    /// From now on, these `entries` into the own functions of the programs under test on these `hosts` are logged.
    pub fn log_functions(&mut self, hosts: impl IntoIterator<Item = HostId>, entries: Entries) {
        self.shared.function_log = Some(FunctionLog::new(hosts, entries));
    }

    pub fn entered_functions(&self) -> &[EnteredFunction] {
        self.shared.function_log.as_ref().map_or(&[], |log| &log.entered)
    }

    pub fn watch_calls(&mut self, config: WatchConfig) {
        self.shared.call_watch = Some(CallWatch::new(config));
    }

    pub fn watched_calls(&self) -> &[WatchedCall] {
        self.shared.call_watch.as_ref().map_or(&[], |watch| &watch.calls)
    }
}
