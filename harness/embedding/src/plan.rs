//! A test with typed options.

use std::time::Duration;
use std::{env, thread};

use engine::Test;
use engine::config::swarm::{Choice, Randomized};
use engine::config::template::CaseTemplate;
use engine::config::test::{SystemUnderTest, WorldKind};
use histories::promise::Consistency;
use nemesis_policy::trigger::RANDOM;
use nemesis_policy::{Event, FaultFamily, Schedule, Selection, StatedChoices};
use record::aggregate::tally::{Conclusion, Thresholds};
use record::message::RESPONSE;
use record::text::quantity::Count;
use replication::service::kv::Op;
use simulator::builtin::Simulated;

use crate::explanation::explain;
use crate::io::Io;
use crate::operation::Operation;
use crate::protocol::Protocol;
use crate::series::{Series, in_threads};
use crate::setup::Setup;
use crate::system::Embedded;
use crate::variants;
use crate::workload::Workload;

/// The environment variable that names the only seed to run.
const SEED: &str = "TRIBUNAL_SEED";

/// The families of [`Faults::Usual`].
const USUAL: [FaultFamily; 5] = [
    FaultFamily::Partition,
    FaultFamily::Pause,
    FaultFamily::Kill,
    FaultFamily::Packet,
    FaultFamily::Membership,
];

/// The runs of a test. Each draws its own cluster size, faults, load, network and timeouts from its seed.
///
/// Start from [`TestPlan::new`], and change fields with the struct update syntax.
#[derive(Debug, Clone)]
pub struct TestPlan<O = Op> {
    pub workload: Workload<O>,
    /// What the answers must satisfy. A model can be judged for linearizability or sequential consistency, and a workload file has its own
    /// rules.
    pub consistency: Consistency,
    pub faults: Faults,
    /// Number of nodes. By default each run draws it, and a scenario has three.
    pub nodes: Option<u64>,
    pub runs: u64,
    /// The seed of the first run; each of the others has the next one.
    pub first_seed: u64,
    /// How long clients send operations, in simulated time.
    pub time_limit: Duration,
}

/// The faults of a test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Faults {
    /// Partitions, pauses, kills and disturbed messages, and changes of members if the protocol has them.
    Usual,
    /// Faults of these families. The list may be empty.
    Families(Vec<FaultFamily>),
    /// Nemeses by name, as `tribunal run --nemesis` takes them: `"bridge,kill-primaries"`.
    Named(String),
    /// The same faults in every run: the text of a schedule file.
    ///
    /// ```toml
    /// [[fault]]
    /// from = "1s"
    /// until = "3s"
    /// fault = "kill"
    /// target = ["n1"]
    /// ```
    Scenario(String),
}

impl<O: Operation> TestPlan<O> {
    /// 200 runs of 10 simulated seconds under the usual faults, which must be linearizable.
    #[must_use]
    pub const fn new(workload: Workload<O>) -> Self {
        Self {
            workload,
            consistency: Consistency::Linearizable,
            faults: Faults::Usual,
            nodes: None,
            runs: 200,
            first_seed: 1,
            time_limit: Duration::from_secs(10),
        }
    }

    /// Runs clusters of `P`. If the environment variable `TRIBUNAL_SEED` is set, only that seed runs.
    ///
    /// # Panics
    /// When a run is invalid, with the story of the smallest run that fails in the same way. Also when the runs show too little: they
    /// cannot be judged, no operation succeeds under a fault, or one of [`Protocol::SOMETIMES`] is never reached.
    #[track_caller]
    pub fn check<P: Protocol<O>>(&self) {
        self.check_with(P::start);
    }

    /// Like [`Self::check`], but nodes are started by `start` instead of [`Protocol::start`]. That is how they get a configuration.
    ///
    /// # Panics
    /// As [`Self::check`] does.
    #[track_caller]
    pub fn check_with<P: Protocol<O>>(
        &self,
        start: impl Fn(Vec<P::Record>, &mut Io<'_, P, O>) -> P + Send + Sync + 'static,
    ) {
        if let Err(failure) = self.run(&Setup::new(start)) {
            panic!("{failure}");
        }
    }

    fn run<P: Protocol<O>>(&self, setup: &Setup<P, O>) -> Result<(), String> {
        let template = self.template(self.test(setup))?;
        if let Some(schedule) = &template.schedule {
            check_message_kinds(schedule, variants::names::<P::Message>().unwrap_or_default())?;
        }
        let only_seed = env::var(SEED).ok().map(|seed| seed.parse::<u64>());
        let only_seed = only_seed.transpose().map_err(|_| format!("{SEED} is not a number"))?;
        let runs = if only_seed.is_some() { 1 } else { self.runs };
        let Series { tally, failed, undecided } =
            Series::run(&template, only_seed.unwrap_or(self.first_seed), runs);
        match tally.conclusion(runs, Thresholds::LIBRARY) {
            Conclusion::Valid => match &setup.unreached()[..] {
                unreached @ [_, ..] if only_seed.is_none() => {
                    Err(format!("none of {runs} runs reached {unreached:?}"))
                }
                _ => Ok(()),
            },
            Conclusion::Invalid => {
                let failed = failed.expect("a run was invalid");
                let test = thread::current().name().unwrap_or_default().to_owned();
                let repeat = format!("{SEED}={} cargo test {test}", failed.case.test.seed);
                Err(in_threads(1, || explain(setup, &failed, &repeat)).concat())
            }
            Conclusion::Incomplete => Err(format!("only {} of {runs} runs were made", tally.runs)),
            Conclusion::HarnessFailed | Conclusion::Aborted | Conclusion::TooManyUnknown => {
                let (seed, reason) = undecided.first_key_value().expect("a run was unknown");
                Err(format!(
                    "{} of {runs} runs could not be judged, such as {SEED}={seed}: {reason}",
                    undecided.len()
                ))
            }
            Conclusion::NothingTested => Err(format!(
                "none of {runs} runs showed anything: no operation succeeded under a fault, or something essential was not exercised"
            )),
        }
    }

    /// The settings of a run of `P`, before a seed has drawn any. For benchmarks, which need every run to do the same work.
    #[doc(hidden)]
    #[must_use]
    pub fn undrawn_test<P: Protocol<O>>(&self) -> Test {
        self.test(&Setup::new(P::start))
    }

    fn test<P: Protocol<O>>(&self, setup: &Setup<P, O>) -> Test {
        let system = SystemUnderTest::of(Simulated(Embedded(setup.clone())));
        Test {
            own: self.workload.choice.own().cloned(),
            consistency: self.consistency,
            time_limit: self.time_limit,
            commit: build_info::COMMIT.to_owned(),
            ..Test::new(system, self.workload.choice.kind(), WorldKind::Sim)
        }
    }

    fn template(&self, mut test: Test) -> Result<CaseTemplate, String> {
        let nodes = self.nodes.map(|nodes| Count::try_from(i64::try_from(nodes).unwrap_or(i64::MAX)));
        let nodes = nodes.transpose().map_err(|error| format!("nodes: {error}"))?;
        test.nodes = nodes.unwrap_or(test.nodes);
        test.check().map_err(|error| error.to_string())?;
        let possible = test.execution().fault_families(&*test.system);
        let select = |names: &str| Selection::within(names, &possible).map_err(|error| error.to_string());
        let nemeses = match &self.faults {
            Faults::Usual => {
                let usual = Vec::from_iter(USUAL.into_iter().filter(|family| possible.contains(family)));
                Selection::within(Selection::ALL, &usual).map_err(|error| error.to_string())?
            }
            Faults::Families(families) if families.is_empty() => Selection::default(),
            Faults::Families(families) => {
                select(&Vec::from_iter(families.iter().map(|family| family.name())).join(","))?
            }
            Faults::Named(names) => select(names)?,
            Faults::Scenario(_) => Selection::default(),
        };
        let mut randomized = Randomized::ALL;
        let mut schedule = None;
        let mut choices = StatedChoices::default();
        if let Faults::Scenario(text) = &self.faults {
            let file = test.adopt_schedule("the scenario", text).map_err(|error| error.to_string())?;
            schedule = Some(file.schedule);
            choices = file.choices;
            randomized.nemeses = Choice::Given;
        }
        if nodes.is_some() || schedule.is_some() {
            randomized.nodes = Choice::Given;
        }
        let template = CaseTemplate { choices, test, nemeses, free: Some(randomized), schedule };
        template.case(self.first_seed, 0).map_err(|error| error.to_string())?;
        Ok(template)
    }
}

/// Refuses a scenario that waits for a message that no node can send.
fn check_message_kinds(schedule: &Schedule, variants: &[&str]) -> Result<(), String> {
    let triggers =
        schedule.episodes().iter().flat_map(|episode| [&episode.triggers.on, &episode.triggers.off]);
    for trigger in triggers.flatten() {
        let is_message = matches!(trigger.event, Event::BeforeSend | Event::AfterSend);
        let kind = trigger.detail.as_str();
        if is_message && !variants.contains(&kind) && !["", RANDOM, RESPONSE].contains(&kind) {
            return Err(format!(
                "the scenario waits for `{trigger}`, but the variants of the protocol's messages are {variants:?}"
            ));
        }
    }
    Ok(())
}
