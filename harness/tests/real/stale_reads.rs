//! Stale reads that are possible only for a moment, in simulated runs.

use super::branches::planted;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_simulated_client_that_never_pauses_must_see_its_own_write", own_write),
    Test::long("a_deposed_primary_is_asked_for_the_first_write_of_its_successor", deposed_primary),
];

const RUN: &str = "run --world sim --workload register --seed 1";

fn own_write() {
    let run =
        format!("{RUN} --system planted.toml --concurrency 1 --keys 1 --rate 100000 --time-limit 200ms");
    planted("lags").call(&run).exits(1);
    planted("none").call(&run).exits(0);
}

fn deposed_primary() {
    let workdir = planted("none");
    workdir.write("handover.py", include_str!("handover.py"));
    let run = format!("{RUN} --system handover.toml --keys 30 --rate 10 --time-limit 8s");
    for (when, code) in [("late", 1), ("early", 0)] {
        workdir.write("handover.toml", include_str!("handover.toml").replace("late", when));
        workdir.call(&run).exits(code);
    }
}
