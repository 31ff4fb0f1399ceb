//! Runs the commands of a reactive nemesis.

use std::io;
use std::time::Duration;

use histories::Function;
use nemesis_policy::reactive::{Access, Command, LastCopy, ReactiveConfig, Snapshot};
use nemesis_policy::{Action, CHURN, FaultFamily, FaultId, OUTAGE, Reactive, Selection, Verification};
use record::fault::FaultRecord;
use record::text::duration::nanos;

use super::{Active, FaultContext, Faults};
use crate::Case;
use crate::generator::is_read;

/// Why a reactive nemesis has no fault in a run.
const NO_TARGET: &str = "the nemesis found nothing to affect before the load was over";

impl Faults {
    /// Begins and ends the faults that a reactive nemesis asks for now.
    pub(super) fn run_reactive_commands(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        if self.reactive.as_ref().and_then(Reactive::next_due).is_none_or(|due| context.world.now() < due) {
            return Ok(());
        }
        if self.is_quiet(context.world.now()) {
            return Ok(());
        }
        // The nemesis takes a repaired fault for ended and a held one for begun, so it must not go on before that is true.
        while self.repaired.is_empty() && !self.awaits_reads() {
            let snapshot = self.snapshot(context)?;
            let state = snapshot.cluster_state.clone();
            match self.reactive.as_mut().and_then(|reactive| reactive.step(snapshot)) {
                Some(Command::Begin { episode, that_node }) => {
                    self.last_id = episode.id;
                    // Otherwise the test of a disk could be blocked for an event that nobody waits for any more.
                    self.watch(context);
                    if self.must_hold(&episode, that_node, context) {
                        self.hold(episode, that_node);
                    } else {
                        self.begin_in(&episode, &state, that_node, context)?;
                    }
                }
                Some(Command::End(id)) => self.end(id, context)?,
                None => break,
            }
        }
        self.watch(context);
        Ok(())
    }

    /// Records how long a successful operation took.
    pub(crate) fn note_latency(&mut self, f: Function, took: Duration) {
        if let Some(reactive) = &mut self.reactive {
            reactive.note_latency(if is_read(f) { Access::Read } else { Access::Write }, took);
        }
    }

    fn snapshot(&mut self, context: &mut FaultContext<'_>) -> io::Result<Snapshot> {
        let cluster = context.world.cluster();
        let is_pending = |(id, fault): &(&FaultId, &Active)| {
            (matches!(fault.action, Action::Stop(_)) || fault.family.is_of_operator())
                && matches!(cluster.verify(**id, &fault.action), Verification::NotYet(_))
        };
        let pending = self.active.iter().filter(is_pending).map(|(id, _)| *id).collect();
        let mut nemeses = self.reactive.iter().flat_map(|reactive| reactive.nemeses().nemeses());
        let has_stalls = nemeses.any(|nemesis| nemesis.family == FaultFamily::Stall);
        let has_outage = self.reactive.as_ref().is_some_and(|reactive| reactive.nemeses().has(OUTAGE));
        let timers = if has_outage { cluster.timers() } else { Vec::new() };
        let cluster_state = self.cluster_state(context);
        let cluster = context.world.cluster();
        Ok(Snapshot {
            timers,
            cluster_state,
            pending,
            uses_datagrams: cluster.uses_datagrams(),
            dials_per_request: cluster.dials_per_request(),
            nodes_to_stall: if has_stalls { cluster.nodes_to_stall()? } else { Vec::new() },
            now: context.world.now(),
        })
    }

    /// Records a skipped fault for each of `nemeses`, none of which has drawn one. Otherwise the run would pass for one without a nemesis.
    pub(super) fn skip_nemeses(&mut self, nemeses: &Selection, now: Duration) {
        for nemesis in nemeses.nemeses() {
            self.last_id.0 += 1;
            self.records.push(FaultRecord {
                id: self.last_id.0,
                family: nemesis.family.name().to_owned(),
                fault: nemesis.name.to_owned(),
                begin_ns: nanos(now),
                end_ns: nanos(now),
                skipped: Some(NO_TARGET.to_owned()),
                ..FaultRecord::default()
            });
        }
    }
}

pub(super) fn nemesis_of(case: &Case, nemeses: &Selection) -> Reactive {
    let test = &case.test;
    let choices = test.choices;
    let config = ReactiveConfig {
        nemeses: nemeses.clone(),
        roster: test.roster(),
        seed: test.seed,
        time_limit: test.time_limit,
        interval: test.nemesis_interval,
        detector: test.system.detector(),
        recovery: test.recovery,
        // A manifest with `durable = false` is promised that.
        last_copy: if test.system.manifest().is_some() { LastCopy::Spared } else { LastCopy::Risked },
        has_clients: test.has_clients(),
    };
    let nemesis = Reactive::new(config, choices)
        .expect("the nemeses of a reactive schedule can affect the system of its test");
    let has_scenarios = !nemeses.has(OUTAGE) && !nemeses.has(CHURN);
    match choices.focus {
        Some(focus) if test.execution().has_snapshots() && has_scenarios => nemesis.with_focus(focus),
        Some(_) | None => nemesis,
    }
}
