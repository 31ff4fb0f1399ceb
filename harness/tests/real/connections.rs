//! What programs see of TCP during partitions and pauses. The simulation must show what the real kernel shows.

use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_real_partition_loses_a_reset_and_abandoned_data", || check(&PARTITION, "real")),
    Test::long("a_real_one_way_cut_fills_the_congestion_window", || check(&ONE_WAY, "real")),
    Test::long("a_real_pause_interrupts_epoll_and_closes_the_window", || check(&PAUSE, "real")),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_simulated_partition_loses_a_reset_and_abandoned_data", || check(&PARTITION, "sim")),
    Test::short("a_simulated_one_way_cut_fills_the_congestion_window", || check(&ONE_WAY, "sim")),
    Test::short("a_simulated_pause_interrupts_epoll_and_closes_the_window", || check(&PAUSE, "sim")),
    Test::short("a_long_simulated_partition_loses_a_close", || check(&LONG_PARTITION, "sim")),
];

/// A scenario of `connections.py`.
struct Scenario {
    name: &'static str,
    /// The keys of its fault in a schedule.
    fault: &'static str,
    /// What n1 and then n2 report.
    expected: &'static [&'static str],
}

const PARTITION: Scenario = Scenario {
    name: "partition",
    fault: "fault = 'partition.one'\ntarget = ['n1']\nlasts = '10s'",
    expected: &[
        "data: b'x'",
        "reset: EAGAIN",
        "data after its timeout: EAGAIN",
        "aborted data: EAGAIN",
        "half-open connection: ECONNRESET",
        "sender with a timeout: ETIMEDOUT",
    ],
};

/// Linux gives up on a closed socket after about 100 s.
const LONG_PARTITION: Scenario = Scenario {
    name: "long-partition",
    fault: "fault = 'partition.one'\ntarget = ['n1']\nlasts = '150s'",
    expected: &["close: EAGAIN"],
};

const ONE_WAY: Scenario = Scenario {
    name: "one-way",
    fault: "fault = 'single-link'\ntarget = ['n1', 'n2']\nlasts = '1m'",
    expected: &["window: full"],
};

const PAUSE: Scenario = Scenario {
    name: "pause",
    fault: "fault = 'pause.one'\ntarget = ['n1']\nlasts = '10s'",
    expected: &["epoll_wait: EINTR", "blocked write: short", "closed window: ETIMEDOUT"],
};

fn check(Scenario { name, fault, expected }: &Scenario, world: &str) {
    let workdir = Workdir::new();
    workdir.write("connections.py", include_str!("connections.py"));
    workdir.write(
        "kv.toml",
        format!(
            "nodes = 2\nrun = 'exec python3 connections.py {{name}} {name}'\nready = {{ tcp = '{{ip}}:8000' }}\n\
             timeout = '1m'\n[client]\nprotocol = 'http'\nport = 8000\noperations.read.path = '/{{key}}'\n\
             operations.write = {{ method = 'PUT', path = '/{{key}}' }}"
        ),
    );
    workdir.write("fault.toml", format!("[[fault]]\nfrom = '0s'\nuntil = '2m'\non = 'log armed'\n{fault}"));
    let options =
        format!("kv.toml --world {world} --workload register --load idle --schedule fault.toml --seed 1");
    if world == "real" {
        workdir.run_until(&options, || observations(&workdir).len() == expected.len());
    } else {
        // The server stores nothing, so the verdict does not matter.
        workdir.run(&format!("{options} --time-limit 5m"));
    }
    assert_eq!(observations(&workdir), *expected);
}

fn observations(workdir: &Workdir) -> Vec<String> {
    let printed = workdir.so_far("n1/stdout.log") + &workdir.so_far("n2/stdout.log");
    printed.lines().filter_map(|line| line.strip_prefix("seen ")).map(str::to_owned).collect()
}
