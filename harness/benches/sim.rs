//! Measures the speed of simulated runs: `cargo bench -p tribunal --bench sim` prints simulated seconds per second and runs per minute,
//! judging included.
//!
//! The goal is at least 1,000 runs a minute on one core, each of 10 simulated seconds of primary/backup with 5 clients.
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

use std::time::{Duration, Instant};

use contract::Recording;
use engine::Test;
use engine::config::swarm::Randomized;
use engine::config::template::CaseTemplate;
use engine::config::test::WorldKind;
use engine::runner::progress::NoProgress;
use engine::runner::sim::SimRunOptions;
use engine::workload::Workload;
use nemesis_policy::Selection;
use record::text::quantity::{Count, Rate};

const RUN_FOR: Duration = Duration::from_secs(5);
const TIME_LIMIT: Duration = Duration::from_secs(10);

fn main() {
    for workload in Workload::WITH_READS {
        for rate in [100.0, 500.0] {
            measure(workload, rate, None);
        }
    }
    measure(Workload::Append, 500.0, Some(Randomized::ALL));
}

fn measure(workload: Workload, rate: f64, randomized: Option<Randomized>) {
    let test = Test::new(
        trials::Registry::builtin().look_up(&"pb".into()).expect("pb is a system"),
        workload,
        WorldKind::Sim,
    );
    let test = Test { concurrency: Count::new(5), rate: Rate::new(rate), time_limit: TIME_LIMIT, ..test };
    let families = test.execution().promised_families(&*test.system);
    let nemeses = Selection::within("all", &families).expect("all is a selection");
    let template =
        CaseTemplate { choices: Default::default(), test, nemeses, free: randomized, schedule: None };
    let options = SimRunOptions::recording(Recording::Nothing);
    let begin = Instant::now();
    let mut runs = 0_u32;
    let mut operations = 0;
    let mut simulated_s = 0.0;
    while begin.elapsed() < RUN_FOR {
        let run =
            template.run(u64::from(runs), &options, &mut NoProgress).expect("the template makes a case");
        let results = run.trial.judgement.results;
        runs += 1;
        operations += results.ops.invoked;
        simulated_s += results.duration().as_secs_f64();
    }
    let took_s = begin.elapsed().as_secs_f64();
    println!(
        "{:<9} {}  {:>6.0} runs a minute  {:>6.0} simulated seconds a second  {:>8.0} operations a second",
        workload.name(),
        randomized
            .map_or_else(|| format!("{rate:>4} ops/s, 5 clients"), |_| "swarm                ".to_owned()),
        f64::from(runs) * 60.0 / took_s,
        simulated_s / took_s,
        operations as f64 / took_s,
    );
}
