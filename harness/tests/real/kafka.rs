//! Kafka-style logs, on Redis streams and in a program for Maelstrom.

use std::process::Command;

use crate::foreign::block;
use crate::program::Workdir;
use crate::runner::Test;

pub(crate) const TESTS: &[Test] = &[("redis_with_fsync_keeps_its_logs_when_it_is_killed", || {
    let Some(workdir) = with_redis(&manifest()) else { return };
    workdir.run(&format!("{UNDER_KILLS} --workload kafka-txn")).finds_nothing();
})];

pub(crate) const SIMULATED: &[Test] = &[
    ("simulated_redis_with_fsync_keeps_its_logs", || {
        let Some(workdir) = with_redis(&manifest()) else { return };
        workdir.run(&format!("{UNDER_KILLS} --world sim --workload kafka-txn")).exits(0);
    }),
    ("redis_without_persistence_loses_messages", || {
        let Some(workdir) = with_redis(&manifest().replace("--appendonly yes", "--appendonly no")) else {
            return;
        };
        workdir
            .run(&format!("{UNDER_KILLS} --world sim --workload kafka-assign"))
            .exits(1)
            .says(&["inconsistent-offsets: "]);
        let results = workdir.json("store/latest/results.json");
        assert_eq!(results["checkers"][0]["named_anomalies"][0]["name"], "inconsistent-offsets");
        workdir.call("check store/latest").exits(1).says(&["inconsistent-offsets: "]);
    }),
    ("a_program_for_maelstrom_may_return_few_messages_in_each_poll", || {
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
    block(include_str!("../../../docs/how-to/kafka.md"), "`tribunal try kv.toml")
}

/// A working directory with this `manifest`. `None` without Redis 7, whose `XADD` can number entries consecutively.
fn with_redis(manifest: &str) -> Option<Workdir> {
    let printed =
        Command::new("redis-server").arg("--version").output().map(|it| it.stdout).unwrap_or_default();
    let printed = String::from_utf8_lossy(&printed);
    let major = printed.split_once(" v=").and_then(|(_, version)| version.split('.').next()?.parse().ok());
    if skipped::unless(Some(7) <= major, "servers", "Redis 7 is not installed") {
        return None;
    }
    let workdir = Workdir::new();
    workdir.write("redis.toml", manifest);
    Some(workdir)
}
