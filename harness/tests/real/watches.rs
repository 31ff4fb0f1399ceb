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
    Test::short("a_watch_that_goes_silent_is_found_in_a_short_run", || {
        check("watch", "goes-silent", 1, "INVALID")
    }),
    Test::short("a_key_that_returns_is_found_in_a_short_run", || {
        check("lease", "returns", 1, "an expired key returned")
    }),
    Test::long("a_lease_that_never_expires_is_found_in_a_short_run", || {
        check("lease", "one-never-expires", 1, "never expired")
    }),
];

fn check(workload: &str, flaw: &str, code: i32, expected: &str) {
    let options = "--world sim --seed 1 --system kv.toml --time-limit 3s --rate 50";
    store(flaw).run(&format!("{options} --workload {workload}")).exits(code).says(&[expected]);
}

/// A directory in which `kv.toml` is a store with watches and leases, and with this `flaw`.
pub(crate) fn store(flaw: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("watch_store.py", include_str!("watch_store.py"));
    let manifest = format!(
        "nodes = 1\nspares = 0\nready = {{ tcp = '{{ip}}:7000' }}\nrun = 'exec python3 -S watch_store.py serve {flaw}'\n\
         client = 'exec python3 -S watch_store.py client {{ip}}'\n"
    );
    workdir.write("kv.toml", manifest);
    workdir
}
