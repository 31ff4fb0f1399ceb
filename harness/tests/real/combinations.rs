//! Broken systems and their correct twins, combined with every way to run them. A broken one never exits with 0, and a correct one never
//! with 1. Every new way to run belongs in [`WAYS`].
//!
//! The tests take a fixed sample. With `TRIBUNAL_COMBINATIONS=all`, the long one takes all combinations, in both worlds.

use std::fs;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::json;

use super::image_builder::ImageBuilder;
use super::program::{Ended, Workdir};
use super::runner::Test;
use super::wait::await_that;
use super::{list_server, stalls, watches};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_broken_system_does_not_pass_in_a_few_ways_to_run", || {
        check(sample(&FLAWS).take(SHORT_SAMPLE))
    }),
    Test::long("a_server_that_never_syncs_fails_with_every_seed", never_syncs),
    Test::long("a_partition_of_nodes_that_never_talk_is_not_valid", || idle_partition("sim")),
    Test::short("a_real_partition_of_nodes_that_never_talk_is_not_valid", || idle_partition("real")),
    Test::long("no_way_to_run_passes_a_broken_system_or_fails_a_correct_one", many),
    Test::long("no_way_to_run_passes_a_system_that_its_operator_breaks", || {
        check(sample(&OPERATOR_FLAWS).take(OPERATOR_SAMPLE))
    }),
    Test::long("a_search_fails_each_broken_system_and_no_correct_twin", searches),
];

const SHORT_SAMPLE: usize = 2;
const LONG_SAMPLE: usize = 28;
const OPERATOR_SAMPLE: usize = 8;

/// The distance between two combinations of the sample. It is a prime, so the sample goes through all ways and all flaws.
const STRIDE: usize = 97;

const FLAWS: [Flaw; 4] = [Flaw::Forgets, Flaw::NeverReady, Flaw::FinalCheckFails, Flaw::NeverSyncs];
const OPERATOR_FLAWS: [Flaw; 4] =
    [Flaw::ActionDestroysData, Flaw::UpgradeForgets, Flaw::UpgradeNeverReady, Flaw::NewVersionNeverSyncs];
const SHAPES: [Shape; 5] = [Shape::Plain, Shape::Roles, Shape::TestCommands, Shape::Image, Shape::Compose];

const COMPOSE_FILE: &str = "services:
  db: { image: server, volumes: [data:/data] }
  cache: { image: server, command: sleep 100000 }
volumes: { data: }";

#[expect(clippy::type_complexity, reason = "it is a table of names and functions")]
const WAYS: &[(&str, fn(&Trial) -> Ended)] = &[
    ("single run", |trial| trial.run("")),
    ("series", |trial| trial.run("--runs 2 --jobs 2")),
    ("series with --fail-fast", |trial| trial.run("--runs 2 --fail-fast")),
    ("series without snapshots", without_snapshots),
    ("interrupted series", |trial| trial.interrupt(&trial.run_line("--runs 100000"), "store/latest")),
    ("campaign", |trial| trial.campaign("", "runs = 2", "")),
    ("campaign with a budget", |trial| trial.campaign("budget = '1s'", "", "")),
    ("search", |trial| trial.campaign("budget = '4s'", "search = true", "")),
    ("resumed campaign", resumed),
    ("shards", shards),
    ("regression", regression),
    ("known", |trial| trial.with_alarm().campaign("fail-fast = 1", KNOWN, "")),
    ("base", |trial| trial.with_alarm().campaign("fail-fast = 1", FAIL_FAST, "--base base/kv.toml")),
    ("base at the merge", base_at_merge),
];

const FAIL_FAST: &str = "runs = 2\nfail-fast = true";
const KNOWN: &str = "runs = 2\nfail-fast = true\n[[known]]\nsignature = 'kv/alarm'\nuntil = '2999-01-01'";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Flaw {
    Forgets,
    NeverReady,
    FinalCheckFails,
    NeverSyncs,
    ActionDestroysData,
    UpgradeForgets,
    UpgradeNeverReady,
    NewVersionNeverSyncs,
}

/// What the manifest has besides the server.
#[derive(Debug, Clone, Copy)]
enum Shape {
    Plain,
    Roles,
    TestCommands,
    Image,
    /// The server is a service of a Compose file, beside another one.
    Compose,
}

#[derive(Debug, Clone, Copy)]
struct Combination {
    way: &'static str,
    execute: fn(&Trial) -> Ended,
    flaw: Flaw,
    /// Otherwise it is the twin without the flaw.
    is_broken: bool,
    shape: Shape,
    world: &'static str,
    seed: usize,
}

/// A combination in its directory.
struct Trial {
    combination: Combination,
    workdir: Workdir,
}

fn many() {
    if std::env::var_os("TRIBUNAL_COMBINATIONS").is_some_and(|value| value == "all") {
        let flaws = [&FLAWS[..], &OPERATOR_FLAWS].concat();
        check(all("sim", &flaws).into_iter().chain(all("real", &flaws)));
    } else {
        check(sample(&FLAWS).skip(SHORT_SAMPLE).take(LONG_SAMPLE));
    }
}

/// A search of a broken system ends at its first failure, so its budget does not matter.
fn searches() {
    let compare = |system: &dyn Fn(bool) -> Workdir, options: &str| {
        let cell = format!(
            "shrink = '1ms'\nfail-fast = 1\n[[cells]]\nsearch = true\nsystem = 'kv.toml'\ntime-limit = '4s'\n{options}"
        );
        for (is_broken, budget, codes) in [(true, "10m", &[1][..]), (false, "3s", &[0, 2])] {
            let workdir = system(is_broken);
            workdir.write("ci.toml", &cell);
            let Ended { code, said, .. } =
                workdir.call(&format!("campaign ci.toml --budget {budget} --jobs 1 --seed 1"));
            assert!(code.is_some_and(|code| codes.contains(&code)), "{options}:\n{said}");
        }
    };
    for flaw in [Flaw::UpgradeForgets, Flaw::NewVersionNeverSyncs] {
        compare(&|is_broken| Trial::new(Combination { is_broken, ..all("sim", &[flaw])[0] }).workdir, "");
    }
    for (workload, flaw) in [("watch", "goes-silent"), ("lease", "one-never-expires"), ("lease", "returns")] {
        compare(
            &|is_broken| watches::store(if is_broken { flaw } else { "none" }),
            &format!("workload = '{workload}'\nnemesis = 'pause'"),
        );
    }
    let race = |is_broken: bool| {
        let workdir = stalls::in_c("-g");
        if !is_broken {
            workdir.write("kv.toml", workdir.read("kv.toml").replace("'./race'", "'./race', 'fixed'"));
        }
        workdir
    };
    compare(&race, "nemesis = 'stall'");
}

/// With some of these seeds, every power loss would keep all unsynced data if the nemesis left that to chance.
fn never_syncs() {
    let is_wanted = |it: &Combination| it.is_broken && it.flaw == Flaw::NeverSyncs;
    let trial = Trial::new(all("sim", &FLAWS).into_iter().find(is_wanted).expect("there is one"));
    let settings = "--system kv.toml --world sim --workload append --rate 20 --time-limit 2s";
    for seed in 1..=skipped::by_size(3, 12) {
        trial.workdir.call(&format!("run {settings} --nemesis power --seed {seed}")).exits(1);
    }
}

/// The probes that verify the partition are the only packets between these nodes.
fn idle_partition(world: &str) {
    let workdir = Workdir::new();
    workdir.write("two.toml", "nodes = 2\nrun = 'exec sleep 1000'\ntests.a = 'true'");
    workdir.write("cut.toml", "[[fault]]\nfrom = '0s'\nuntil = '1s'\nfault = 'one'\ntarget = ['n1']");
    workdir
        .call(&format!("run --system two.toml --schedule cut.toml --world {world} --time-limit 1200ms"))
        .exits(2);
    let fault = &workdir.json("store/latest/results.json")["faults"][0];
    assert!(fault["no_effect"] == "no-traffic" || world == "real" && fault["skipped"].is_string(), "{fault}");

    if world == "sim" {
        let drawn = "run --system two.toml --nemesis partition --world sim --time-limit 3s --seed 1";
        workdir.call(drawn).exits(0).says(&["not exercised: a fault that touches the system"]);
        workdir.write("two.toml", "nodes = 2\nrun = 'exec sleep 1000'\nready = 'true'\ntests.a = 'true'");
        workdir.call(drawn).exits(2);
    }
}

fn all(world: &'static str, flaws: &[Flaw]) -> Vec<Combination> {
    let mut all = Vec::new();
    for shape in SHAPES {
        for is_broken in [true, false] {
            for &flaw in flaws {
                for &(way, execute) in WAYS {
                    all.push(Combination { way, execute, flaw, is_broken, shape, world, seed: all.len() });
                }
            }
        }
    }
    all
}

fn sample(flaws: &[Flaw]) -> impl Iterator<Item = Combination> {
    let all = all("sim", flaws);
    (0..).map(move |number| all[number * STRIDE % all.len()])
}

fn check(combinations: impl Iterator<Item = Combination>) {
    let mut wrong = Vec::new();
    let mut verdicts = Vec::new();
    for combination in combinations {
        let Combination { way, execute, flaw, is_broken, shape, world, seed } = combination;
        let Ended { code, said, .. } = execute(&Trial::new(combination));
        verdicts.push(code);
        // A system that does not start would be unknown in every combination.
        if !matches!((is_broken, code), (true, Some(1 | 2)) | (false, Some(0 | 2)))
            || said.contains("broken-program")
        {
            let system = if is_broken { "the system" } else { "the correct twin of" };
            wrong.push(format!(
                "{way}, {world}, seed {seed}: {system} {flaw:?}, {shape:?}, exits with {code:?}\n{said}"
            ));
        }
    }
    assert!(wrong.is_empty(), "{} combinations are wrong:\n{}", wrong.len(), wrong.join("\n"));
    let unknown = verdicts.iter().filter(|code| **code == Some(2)).count();
    assert!(unknown * 2 <= verdicts.len(), "UNKNOWN is the usual answer: {verdicts:?}");
}

fn without_snapshots(trial: &Trial) -> Ended {
    let mut command = trial.workdir.command(env!("CARGO_BIN_EXE_tribunal"));
    command.args(trial.run_line("--runs 2").split_whitespace()).env("TRIBUNAL_SNAPSHOTS", "off");
    trial.workdir.spawn(&mut command).end()
}

fn resumed(trial: &Trial) -> Ended {
    let line = trial.campaign_line("", "runs = 2", "");
    trial.interrupt(&line, "store/campaigns/latest/shard-0/runs/latest");
    trial.workdir.call(&line)
}

/// The first shard is a finished one of another night, on which the system was correct.
fn shards(trial: &Trial) -> Ended {
    let workdir = &trial.workdir;
    let plan = |directory| {
        workdir.call(&format!("campaign plan ci.toml --shards 2 --directory {directory}")).exits(0)
    };
    trial.campaign_line("", "runs = 2", "");
    let manifest = workdir.read("kv.toml");
    workdir.write("kv.toml", workdir.read("base/kv.toml"));
    plan("yesterday");
    workdir.call("campaign work yesterday --shard 0").exits(0);
    workdir.write("kv.toml", manifest);
    plan("today");
    for number in 0..2 {
        workdir
            .write(&format!("today/shard-{number}/shard.json"), workdir.read("yesterday/shard-0/shard.json"));
    }
    workdir.call("campaign merge today").exits(2).says(&["of another plan"]);
    (0..2).for_each(|number| drop(workdir.call(&format!("campaign work today --shard {number}")).exits(0)));
    workdir.call("campaign merge today")
}

fn regression(trial: &Trial) -> Ended {
    trial.run("");
    fs::create_dir(trial.workdir.path("regressions")).expect("it is ours");
    fs::rename(trial.workdir.latest(), trial.workdir.path("regressions/case")).expect("it is ours");
    trial.workdir.write("ci.toml", "regressions = 'regressions'");
    trial.workdir.call("campaign ci.toml")
}

fn base_at_merge(trial: &Trial) -> Ended {
    trial.with_alarm().campaign("fail-fast = 1", FAIL_FAST, "").exits(1);
    trial.workdir.call("campaign merge store/campaigns/latest --base base/kv.toml")
}

impl Trial {
    fn new(combination: Combination) -> Self {
        let workdir = list_server::built(&[]);
        let program = match combination.shape {
            Shape::Image | Shape::Compose => {
                let image = ImageBuilder::with(&["sh", "sleep"]).program(&workdir.path("server"));
                workdir.write("server.tar", image.config(json!({ "WorkingDir": "/data" })).archive("server"));
                "server.tar"
            }
            Shape::Plain | Shape::Roles | Shape::TestCommands => "server",
        };
        fs::create_dir(workdir.path("base")).expect("it is ours");
        fs::hard_link(workdir.path(program), workdir.path("base").join(program)).expect("it is ours");
        for (directory, is_broken) in [(".", combination.is_broken), ("base", false)] {
            workdir
                .write(&format!("{directory}/kv.toml"), Combination { is_broken, ..combination }.manifest());
            workdir.write(&format!("{directory}/compose.yaml"), COMPOSE_FILE);
        }
        Self { combination, workdir }
    }

    /// Makes both the system and its base raise an alarm at their start.
    fn with_alarm(&self) -> &Self {
        for manifest in ["kv.toml", "base/kv.toml"] {
            self.workdir.write(manifest, self.workdir.read(manifest).replace("never logged", "slow disk"));
        }
        self
    }

    fn run(&self, options: &str) -> Ended {
        self.workdir.call(&self.run_line(options))
    }

    fn run_line(&self, options: &str) -> String {
        let settings = self.combination.settings().map(|(name, value)| format!("--{name} {value}")).join(" ");
        format!("run {settings} --seed {} {options}", self.combination.seed)
    }

    /// A campaign with these keys at the `top` of its file and in its `cell`.
    fn campaign(&self, top: &str, cell: &str, options: &str) -> Ended {
        self.workdir.call(&self.campaign_line(top, cell, options))
    }

    fn campaign_line(&self, top: &str, cell: &str, options: &str) -> String {
        let settings =
            self.combination.settings().map(|(name, value)| format!("{name} = '{value}'")).join("\n");
        self.workdir.write("ci.toml", format!("shrink = '1ms'\n{top}\n[[cells]]\n{settings}\n{cell}\n"));
        format!("campaign ci.toml --jobs 1 --seed {} {options}", self.combination.seed)
    }

    /// Sends SIGINT to the command of `line` once it has made this `link`.
    fn interrupt(&self, line: &str, link: &str) -> Ended {
        let mut running = self.workdir.begin(line);
        await_that(Duration::from_mins(2), || self.workdir.path(link).is_symlink() || running.is_over());
        if !running.is_over() {
            running.signal(Signal::INT);
        }
        running.end()
    }
}

impl Combination {
    fn settings(self) -> [(&'static str, &'static str); 8] {
        let nemesis = match self.flaw {
            Flaw::Forgets | Flaw::NeverReady | Flaw::FinalCheckFails => "kill",
            Flaw::NewVersionNeverSyncs | Flaw::NeverSyncs => "power",
            Flaw::ActionDestroysData => "action,kill",
            Flaw::UpgradeForgets | Flaw::UpgradeNeverReady => "upgrade",
        };
        [
            ("system", "kv.toml"),
            ("world", self.world),
            ("workload", "append"),
            ("nemesis", nemesis),
            ("time-limit", "3s"),
            ("rate", "20"),
            ("concurrency", "2"),
            ("recovery", "3s"),
        ]
    }

    fn manifest(self) -> String {
        let flaw = match (self.is_broken, self.flaw) {
            (false, _) | (true, Flaw::FinalCheckFails | Flaw::ActionDestroysData) => "none",
            (true, Flaw::Forgets | Flaw::UpgradeForgets) => "forgets",
            (true, Flaw::NeverReady | Flaw::UpgradeNeverReady) => "never-ready",
            (true, Flaw::NeverSyncs | Flaw::NewVersionNeverSyncs) => "never-syncs",
        };
        let program = if matches!(self.shape, Shape::Image | Shape::Compose) { "server" } else { "./server" };
        let mut server = format!(
            "nodes = 1\nrun = ['{program}', '{flaw}']\nready = {{ tcp = '{{ip}}:8000' }}\nalarms = ['never logged']\n"
        );
        if self.flaw == Flaw::FinalCheckFails {
            server += &format!("tests.audit = {{ run = '{}', kind = 'eventually' }}\n", !self.is_broken);
        }
        let operator = match self.flaw {
            Flaw::ActionDestroysData => {
                format!("actions.compact = ': >{}'\n", if self.is_broken { "log" } else { "other" })
            }
            Flaw::UpgradeForgets | Flaw::UpgradeNeverReady | Flaw::NewVersionNeverSyncs => {
                format!("upgrade.from.run = ['{program}', 'old']\n")
            }
            Flaw::Forgets | Flaw::NeverReady | Flaw::FinalCheckFails | Flaw::NeverSyncs => String::new(),
        };
        let common = operator
            + "detects-within = '200ms'\n\
             client = { protocol = 'http', port = 8000, operations.read = { path = '/{key}' }, \
             operations.append = { method = 'POST', path = '/{key}/{value|text}' } }\n";
        match self.shape {
            Shape::Plain => format!("{common}{server}"),
            Shape::Roles => format!(
                "{common}main = 'db'\n[services.db]\n{server}[services.idle]\nnodes = 1\nrun = 'exec sleep 100000'\nfaults = false\n"
            ),
            Shape::Image => {
                format!("{common}{server}image = 'server.tar'\nvolumes = [{{ target = '/data' }}]\n")
            }
            Shape::Compose => format!("compose = 'compose.yaml'\n{common}main = 'db'\n{server}"),
            Shape::TestCommands => format!("{common}{server}tests.idle = 'sleep 0.5'\n"),
        }
    }
}
