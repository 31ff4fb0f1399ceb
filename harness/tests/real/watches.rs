//! The workloads `watch` and `lease`, with the built-in client for etcd and with a client program.

use super::needs;
use super::program::Workdir;
use super::runner::Test;

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("simulated_etcd_keeps_its_watches_and_leases", || {
        needs::program("servers", "etcd");
        let options =
            "--world sim --seed 1 --system etcd --nemesis kill --nemesis-interval 2s --time-limit 6s";
        for workload in ["watch", "lease"] {
            Workdir::new().run(&format!("{options} --workload {workload}")).exits(0);
        }
    }),
    Test::long("a_server_that_skips_an_event_or_forgets_a_renewal_is_found", || {
        check("watch", "none", 0, "VALID");
        check("watch", "skips-first-event", 1, "poll-skip: ");
        check("lease", "none", 0, "VALID");
        check("lease", "forgets-renewals", 1, "a lease of 2 s expired early");
    }),
];

fn check(workload: &str, flaw: &str, code: i32, expected: &str) {
    let workdir = Workdir::new();
    workdir.write("watch_store.py", include_str!("watch_store.py"));
    let manifest = format!(
        "nodes = 1\nspares = 0\nready = {{ tcp = '{{ip}}:7000' }}\nrun = 'exec python3 -S watch_store.py serve {flaw}'\n\
         client = 'exec python3 -S watch_store.py client {{ip}}'\n"
    );
    workdir.write("store.toml", manifest);
    let options = "--world sim --seed 1 --system store.toml --time-limit 3s --rate 50";
    workdir.run(&format!("{options} --workload {workload}")).exits(code).says(&[expected]);
}
