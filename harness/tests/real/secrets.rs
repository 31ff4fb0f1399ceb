//! Made-up secrets enter a system by every route. Its server prints, stores and sends them, and no output may have one.

use std::fs;
use std::path::Path;

use rustix::process::Signal;

use super::image_builder::ImageBuilder;
use super::list_server;
use super::program::Workdir;
use super::runner::Test;
use super::wait::{LIMIT, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("no_secret_leaves_a_real_run", || from_manifest("real")),
    Test::long("no_secret_leaves_a_killed_run", from_killed_run),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("no_secret_leaves_a_simulated_run", || from_manifest("sim")),
    Test::long("no_secret_leaves_a_compose_project", from_compose),
    Test::long("no_secret_leaves_a_workload", from_workload),
    Test::long("an_invariant_tells_two_secrets_apart", two_secrets),
    Test::long("a_failure_with_a_made_up_secret_is_unknown", made_up_secret),
];

/// Every secret has this in its middle, and so has nothing else.
const MARK: &str = "qzx7vk";

/// Prints them without any name, which only their values give away. The last one is generated, and has a name.
const PRINT: &str = r#"
all="$DB_PASSWORD ${DB_URL#*app:} $FROM_JOB $PARTNER $1 $UNRELATED"
echo "$all" | tee stored
echo "generated password=$(echo qzx)7vk-at-start" >&2
[ -e started ] && echo "ALARM corrupt $all"
touch started
"#;

fn secret(route: &str) -> String {
    format!("{route}4{MARK}9{route}")
}

/// The files below `directory` that have a secret, except the user's `inputs`.
fn leaks(directory: &Path, inputs: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).expect("it is ours").map(|entry| entry.expect("it is ours")) {
        let kind = entry.file_type().expect("it exists");
        let has_secret = || {
            let bytes = fs::read(entry.path()).expect("it is ours");
            memchr::memmem::find(&bytes, MARK.as_bytes()).is_some()
        };
        if kind.is_dir() {
            found.extend(leaks(&entry.path(), &[]));
        } else if kind.is_file() && !inputs.iter().any(|name| entry.file_name() == *name) && has_secret() {
            found.push(entry.path().display().to_string());
        }
    }
    found
}

fn from_manifest(world: &str) {
    let mut workdir = list_server::built(&[]);
    workdir.write("print.sh", PRINT);
    workdir.write(".env", format!("PARTNER={}\n", secret("file")));
    let manifest = format!(
        "nodes = 1\nready = {{ tcp = '{{ip}}:8000' }}\nalarms = ['ALARM']\npass-env = ['FROM_JOB']\n\
         run = 'set -a; . ./.env; set -- --password {flag}; sh print.sh $2; exec ./server none'\n\
         env.DB_PASSWORD = '{literal}'\nenv.DB_URL = 'postgres://app:{url}@db/app'\n\
         [client]\nprotocol = 'http'\nport = 8000\nheaders.X-Api-Key = '{header}'\n\
         operations.read.path = '/{{key}}'\n\
         operations.append = {{ method = 'POST', path = '/{{key}}/{{value|text}}' }}",
        flag = secret("flag"),
        literal = secret("literal"),
        url = secret("url"),
        header = secret("header"),
    );
    workdir.write("kv.toml", manifest);
    workdir.write("faults.toml", "fault = [{ fault = 'kill', from = '0.3s', until = '0.4s' }]");
    workdir.variables.extend([("FROM_JOB", secret("job")), ("UNRELATED", secret("unrelated"))]);
    workdir.variables.push(("GITHUB_STEP_SUMMARY", "summary.md".to_owned()));

    workdir.call("try kv.toml").exits(0);
    let load = format!("kv.toml --world {world} --workload append --time-limit 1s --rate 20 -c 1 --seed 1");
    let ended = workdir.call(&format!("run {load} --schedule faults.toml --junit run.xml --pcap"));
    ended.exits(1).says(&["ALARM corrupt <hidden> <hidden>@db/app <hidden> <hidden> <hidden>"]);
    assert!(workdir.so_far("n1/stderr.log").contains("generated password=<hidden>"));
    assert!(workdir.so_far("n1/data/stored").starts_with("*****"));
    workdir.call("pack latest --output pack").exits(0).says(&[
        "DB_PASSWORD",
        "FROM_JOB",
        "PARTNER",
        "not in the pack",
    ]);
    for line in ["inspect latest", "inspect latest --node n1", "inspect latest --json", "check store/latest"]
    {
        workdir.call(line);
    }
    if world == "sim" {
        workdir.call("replay latest --pcap --calls 0s..1s").exits(1).says(&["exact"]);
        workdir
            .call("search kv.toml --nemesis kill --budget 1m --fail-fast --seed 1 --junit search.xml")
            .exits(1);
        let findings = workdir.call("findings --json").exits(0).json();
        let name = findings[0]["finding"]["name"].as_str().expect("the search has a finding");
        workdir.call(&format!("keep {name} --budget 5s")).says(&["written"]);
        workdir.call(&format!("findings {name} --markdown")).exits(0).says(&["hidden"]);
        workdir.call("retest --json").exits(1);
    }
    assert_eq!(leaks(&workdir.path(""), &["kv.toml", ".env"]), [""; 0]);

    // On the maintainer's machine, made-up values take the place of the secrets.
    workdir.call("replay pack --recorded").exits(1).says(&["made-up values", "reproduced  1 of 1"]);
}

fn from_compose() {
    let mut workdir = Workdir::new();
    let image = ImageBuilder::with(&["sh", "cat", "sleep"]);
    workdir.write("app.tar", image.archive("app:1"));
    workdir.write(".env", format!("PARTNER={}\nLEVEL=debug\n", secret("dotenv")));
    workdir.write("app.env", format!("LICENCE={}\n", secret("envfile")));
    workdir.write("key.txt", format!("{}\n", secret("file")));
    let compose = r#"
services:
  app:
    image: app:1
    command: sh -c 'echo ALARM $$A $$B $$LICENCE $$(cat /run/secrets/*) $$LEVEL $$(cat /src/.env); exec sleep 1000'
    environment: { A: "${PAYMENT}", B: "${PARTNER}", LEVEL: "${LEVEL}" }
    env_file: app.env
    secrets: [of_file, of_variable]
    volumes: [".:/src:ro"]
    x-tribunal: { alarms: [ALARM], tests: { ok: "true" } }
secrets:
  of_file: { file: key.txt }
  of_variable: { environment: SIGNING }
"#;
    workdir.write("compose.yaml", compose);
    workdir.variables.extend([("PAYMENT", secret("payment")), ("SIGNING", secret("signing"))]);
    let run = "run compose.yaml --world sim --nemesis none -c 1 -r 5 --time-limit 500ms --seed 1";
    workdir.call(&format!("{run} --runs 1 --budget 1m --junit junit.xml")).exits(1).says(&["<hidden> debug"]);
    workdir.call(run).exits(1);
    assert!(workdir.so_far("system/compose.toml").contains("{secret.PAYMENT}"));
    workdir.call("replay latest").exits(1).says(&["exact"]);
    workdir.call("pack latest --output pack").exits(0).says(&["PARTNER, PAYMENT, SIGNING"]);
    assert_eq!(leaks(&workdir.path(""), &[".env", "app.env", "key.txt"]), [""; 0]);
    workdir.call("replay pack --recorded").exits(1).says(&["LICENCE, OF_FILE, PARTNER, so made-up values"]);
}

/// The options of a short simulation without faults.
const CALM: &str = "--world sim --nemesis none -c 1 -r 5 --time-limit 500ms --seed 1";

/// Writes the manifest of a server that runs `script` when it starts, with these further `keys`.
fn describe(workdir: &Workdir, script: &str, keys: &str) {
    let run = toml::Value::from(format!("{script}; echo up; exec sleep 100000"));
    workdir.write("kv.toml", format!("run = {run}\nready = 'grep -q up {{log}}'\ntests.ok = 'true'\n{keys}"));
}

fn from_killed_run() {
    let mut workdir = Workdir::new();
    let keys = format!("nodes = 1\npass-env = ['FROM_JOB']\nenv.DB_PASSWORD = '{}'", secret("literal"));
    describe(&workdir, "echo $FROM_JOB $DB_PASSWORD", &keys);
    workdir.variables.push(("FROM_JOB", secret("job")));
    let running = workdir.start("run", "kv.toml --world real --nemesis none --time-limit 1h");
    assert!(await_that(LIMIT, || workdir.so_far("n1/stdout.log").contains("up")));
    running.signal(Signal::KILL);
    running.end();

    workdir.call("pack latest --output pack").exits(0);
    assert_eq!(leaks(&workdir.path("pack"), &[]), [""; 0]);
    workdir.variables.clear();
    workdir.call("pack latest --output other").exits(254).says(&["set FROM_JOB as in the run"]);
    let action = include_str!("../../../action.yml");
    let removal = action.lines().find(|line| line.contains("secrets-not-hidden")).expect("it is a step");
    assert!(workdir.command("bash").args(["-c", removal]).status().expect("bash is installed").success());
    assert_eq!(leaks(&workdir.path(""), &["kv.toml"]), [""; 0]);
}

fn from_workload() {
    let workdir = list_server::built(&[]);
    let manifest = format!(
        "nodes = 1\nready = {{ tcp = '{{ip}}:8000' }}\nrun = './server none'\nenv.DB_PASSWORD = '{}'\n\
         [client]\nprotocol = 'http'\nport = 8000\noperations.look.path = '/{{value|text}}'",
        secret("literal"),
    );
    workdir.write("kv.toml", manifest);
    workdir.write("rules.env", format!("PARTNER='{}'\n", secret("file")));
    // The history is valid only if the checker has both values.
    let check = r#". ./rules.env; valid=false
        [ $(echo $PARTNER 'LITERAL' | grep -o 4qzx | wc -l) = 2 ] && valid=true
        echo '{"valid": '$valid', "because": "no secrets"}'"#;
    workdir.write("check.sh", check.replace("LITERAL", &secret("literal")));
    let rules = "include = ['rules.env']\noperations.look.value = 1\nrules = [{ program = 'sh check.sh' }]";
    workdir.write("rules.toml", rules);
    let run = format!("run kv.toml --workload rules.toml {CALM}");
    workdir.call(&format!("{run} --runs 2 --budget 1m")).exits(0);
    workdir.call(&run).exits(0);
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
    workdir.call("check store/latest").exits(0);
    workdir.call("pack latest --output pack").exits(0);
    assert_eq!(leaks(&workdir.path(""), &["kv.toml", "rules.env", "check.sh"]), [""; 0]);
    workdir.call("replay pack").exits(2).says(&["<hidden> in the place of its secrets", "may be the cause"]);
}

fn two_secrets() {
    let workdir = Workdir::new();
    let keys = format!(
        "nodes = 2\nenv.OLD_PASSWORD = '{}'\nenv.NEW_PASSWORD = '{}'\n\
         values = ['epoch (?<epoch>\\d+) key (?<key>\\w+)']\ninvariants = [{{ equal = 'key', per = 'epoch' }}]",
        secret("old"),
        secret("new")
    );
    describe(
        &workdir,
        "[ {name} = n1 ] && echo epoch 1 key $OLD_PASSWORD || echo epoch 1 key $NEW_PASSWORD",
        &keys,
    );
    workdir
        .call(&format!("run kv.toml {CALM} --runs 1 --budget 1m --junit junit.xml"))
        .exits(1)
        .says(&["values-differ"]);
    workdir.call(&format!("run kv.toml {CALM}")).exits(1).says(&["<hidden> on n1"]);
    assert_eq!(leaks(&workdir.path(""), &["kv.toml"]), [""; 0]);
}

/// The server knows the length of its password, as a database knows its hash.
fn made_up_secret() {
    let mut workdir = Workdir::new();
    let password = secret("db");
    let script = format!("[ ${{#DB_PASSWORD}} = {} ] || echo ALARM wrong password", password.len());
    describe(&workdir, &script, &format!("nodes = 1\nalarms = ['ALARM']\nenv.DB_PASSWORD = '{password}'"));
    workdir.call(&format!("run kv.toml {CALM}")).exits(0);
    workdir.call("pack latest --output pack").exits(0);
    workdir.call("replay pack").exits(2).says(&["DB_PASSWORD, so made-up values", "may be the cause"]);
    workdir.variables.push(("DB_PASSWORD", password));
    workdir.call("replay pack").exits(0);
}
