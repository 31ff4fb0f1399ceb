//! Kafka-style logs, on Redis streams and in a program for Maelstrom.

use std::process::Command;

use super::foreign::block;
use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[Test::short("redis_with_fsync_keeps_its_logs_when_it_is_killed", || {
    let workdir = with_redis(&manifest());
    workdir.run(&format!("{UNDER_KILLS} --workload kafka-txn")).finds_nothing();
})];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("simulated_redis_with_fsync_keeps_its_logs", || {
        let workdir = with_redis(&manifest());
        workdir.run(&format!("{UNDER_KILLS} --world sim --workload kafka-txn")).exits(0);
    }),
    Test::long("redis_without_persistence_loses_messages", || {
        let workdir = with_redis(&manifest().replace("--appendonly yes", "--appendonly no"));
        workdir
            .run(&format!("{UNDER_KILLS} --world sim --workload kafka-assign"))
            .exits(1)
            .says(&["inconsistent-offsets: "]);
        let results = workdir.json("store/latest/results.json");
        assert_eq!(results["checkers"][0]["named_anomalies"][0]["name"], "inconsistent-offsets");
        workdir.call("check store/latest").exits(1).says(&["inconsistent-offsets: "]);
    }),
    Test::long("a_program_for_maelstrom_may_return_few_messages_in_each_poll", || {
        let workdir = Workdir::new();
        let program = workdir.write("bin/node.py", include_str!("maelstrom_kafka.py"));
        workdir.set_mode("bin/node.py", 0o755);
        let options = "--world sim -w kafka --node-count 1 --concurrency 3 --time-limit 3 --rate 100 --max-writes-per-key 8";
        workdir.start("maelstrom test", &format!("{options} --seed 1 --bin {program:?}")).end().exits(0);
    }),
];

const UNDER_KILLS: &str =
    "--system redis.toml --nemesis kill --nemesis-interval 1s --time-limit 3s --rate 200 --seed 1";

fn manifest() -> String {
    block(include_str!("../../../docs/reference/workloads.md"), "`tribunal try kv.toml")
}

/// A working directory with this `manifest`. It needs Redis 7, whose `XADD` can number entries consecutively.
fn with_redis(manifest: &str) -> Workdir {
    let printed =
        Command::new("redis-server").arg("--version").output().map(|it| it.stdout).unwrap_or_default();
    let printed = String::from_utf8_lossy(&printed);
    let major = printed.split_once(" v=").and_then(|(_, version)| version.split('.').next()?.parse().ok());
    if major < Some(7) {
        skipped::stop("servers", "Redis 7 is not installed");
    }
    let workdir = Workdir::new();
    workdir.write("redis.toml", manifest);
    workdir
}
