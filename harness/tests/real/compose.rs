//! Compose files, from `init` to a verdict.

use std::fs;
use std::os::unix::fs::symlink;

use serde_json::json;

use super::foreign::{block, tutorial_of};
use super::image_builder::ImageBuilder;
use super::needs;
use super::program::{Ended, Workdir};
use super::runner::Test;
use super::tutorials::{SIMULATION, commands};

pub(crate) const TESTS: &[Test] = &[
    Test::long("the_compose_file_of_the_tutorial_is_valid_and_loses_writes_without_fsync", tutorial),
    Test::long("a_node_with_a_host_name_can_be_tried_twice", tried_twice),
    Test::short("a_compose_file_with_a_job_and_a_shared_volume_runs_real", || job_and_volume("real")),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("a_compose_file_with_a_job_and_a_shared_volume_runs_simulated", || job_and_volume("sim")),
    Test::long("the_restart_policy_of_a_compose_file_hides_no_crash", restart_policy),
    Test::long("a_service_of_a_compose_file_starts_as_in_docker", as_in_docker),
    Test::long("a_name_of_several_nodes_spreads_its_connections", spread_connections),
    Test::long("a_campaign_in_a_mounted_directory_does_not_mount_its_own_files", mounted_store),
    Test::short("tests_that_contact_no_server_are_not_valid_under_faults", no_contact),
    Test::long("a_service_that_keeps_exiting_is_quoted", crash_loop),
];

/// Does what `docs/tutorial/compose-file.md` says, with less load, and with an image of this machine's etcd.
fn tutorial() {
    needs::program("servers", "etcd");
    needs::program("servers", "etcdctl");
    let page = tutorial_of(include_str!("../../../docs/tutorial/compose-file.md"));
    let [init, try_once, run_correct, run_broken, pack, _try_shop, _run_shop] = commands(page);
    let compose = block(page, "Save this as");
    let workdir = Workdir::new();
    workdir.write("compose.yaml", &compose);
    workdir.write(".env", "ETCD_IMAGE=etcd:local");
    workdir.write("etcd.tar", ImageBuilder::with(&["etcd", "etcdctl"]).archive("etcd:local"));
    workdir.call(&init).exits(0).says(&["compose.toml"]);
    workdir.call(&try_once).exits(0).says(&["3 nodes are ready", "primary"]);
    workdir.call(&format!("{run_correct} {SIMULATION} --rate 20")).exits(0);

    workdir
        .write("power.toml", "[[fault]]\nfrom = '1s'\nuntil = '1500ms'\nfault = 'power'\ntarget = 'all'\n");
    let run = "run --system compose.yaml --workload append --schedule power.toml --time-limit 4s --rate 20 --concurrency 3 \
               --world sim --seed 1 --progress none";
    workdir.call(run).exits(0);
    workdir.write(
        "compose.yaml",
        compose.replace("  environment:\n", "  environment:\n    ETCD_UNSAFE_NO_FSYNC: \"true\"\n"),
    );
    workdir.call(&format!("{run_broken} --seed 1 --fail-fast")).exits(1);
    workdir.call(run).exits(1);
    workdir.call(&format!("{pack} --output packed")).exits(0);
    workdir.write("compose.yaml", "no longer needed");
    workdir.call("replay packed").exits(1).says(&["exact"]);
}

fn job_and_volume(world: &str) {
    needs::program("servers", "redis-server");
    let compose = r#"
x-tribunal: { client: { protocol: redis, port: 7001 } }
services:
  configure:
    image: app
    command: sh -c 'echo "port $$PORT" >/conf/redis.conf; echo "bind $$(cat /address)" >>/conf/redis.conf; echo {name}'
    environment: { PORT: 7001 }
    volumes: ["conf:/conf", "./address.txt:/address:ro"]
  cache:
    image: app
    command: [redis-server, /conf/redis.conf, --protected-mode, "no"]
    volumes: ["conf:/conf:ro"]
    networks: { default: { ipv4_address: 192.168.9.9 } }
    depends_on: { configure: { condition: service_completed_successfully } }
volumes: { conf: }
"#;
    let workdir = Workdir::new();
    workdir.write("compose.yaml", compose);
    workdir.write("address.txt", "192.168.9.9");
    workdir.write("app.tar", ImageBuilder::with(&["sh", "cat", "redis-server"]).archive("app:latest"));
    let run = format!(
        "run --system compose.yaml --workload append --time-limit 1s --rate 20 --world {world} --seed 1 --progress none"
    );
    workdir.call(&run).passes_in(world);
    assert_eq!(workdir.read("store/latest/configu1/stdout.log"), "{name}\n");
    workdir.call(&format!("{run} --nodes 3")).exits(254).says(&["cannot run with 3"]);
}

fn restart_policy() {
    let workdir = Workdir::new();
    workdir.write("app.tar", ImageBuilder::with(&["sh", "sleep"]).archive("app:latest"));
    let run = |extension: &str, script: &str| {
        let compose = format!(
            "x-tribunal: {{ ready: test -e /tmp/up, tests: {{ a: sleep 0.1 }}, {extension} }}\n\
             services:\n  app: {{ image: app, restart: always, command: [sh, -c, '{script}'] }}\n"
        );
        workdir.write("compose.yaml", compose);
        workdir.call("run --system compose.yaml --time-limit 3s --world sim --seed 1 --progress none")
    };
    let fails_to_start = "test -e /tmp/failed || { : >/tmp/failed; exit 3; }; : >/tmp/up; exec sleep 1000";
    let crashes = "test -e /tmp/up && exec sleep 1000; : >/tmp/up; sleep 2; exit 3";
    run("", fails_to_start).exits(0).says(&["was restarted"]);
    run("", crashes).exits(1).says(&["exit status: 3", "restart = "]);
    run("restart: always", crashes).exits(0).says(&["was restarted"]);
}

/// A directory with this Compose file, and with the image `app`.
fn project(compose: &str) -> Workdir {
    let workdir = Workdir::new();
    let image =
        ImageBuilder::with(&["sh", "bash", "sleep", "cat", "rm", "getent"]).file("/etc/conf.d/default", "");
    let config = json!({ "Cmd": ["sleep", "1000"], "Env": ["MODE=alone"], "Shell": ["/bin/bash", "-c"] });
    workdir.write("app.tar", image.config(config).archive("app:latest"));
    workdir.write("compose.yaml", compose);
    workdir
}

fn simulate(workdir: &Workdir) -> Ended {
    workdir.call("run --system compose.yaml --time-limit 1s --world sim --seed 1 --progress none")
}

/// `db` looks healthy for a moment while it initialises, and its check is slow and needs the shell of the image.
fn as_in_docker() {
    let workdir = project(
        r#"
name: shop
services:
  db:
    image: app
    command: [sh, -c, ": >/run/db/up; sleep 1; rm /run/db/up; sleep 1; : >/run/db/up; : >/run/db/done; exec cat"]
    stdin_open: true
    healthcheck: { test: "[[ -e /run/db/up ]] && sleep 6", interval: 3s }
    volumes: [socket:/run/db]
  tests:
    image: app
    command: sh -ex check
    working_dir: /app
    environment: [MODE]
    depends_on: { db: { condition: service_healthy } }
    volumes: [.:/app, socket:/run/db, ./empty:/etc/conf.d]
    secrets: [token]
volumes: { socket: }
secrets: { token: { environment: TOKEN } }
"#,
    );
    workdir.write(".env", "TOKEN=hunter2");
    workdir.write(
        "check",
        "test -e /run/db/done\ntest -z \"$MODE\"\ntest ! -e /etc/conf.d/default\ntest -d logs\ntest ! -e key\ntest ! -e store\n\
         test $(cat /run/secrets/token) = hunter2\ngetent hosts shop-db-1\n",
    );
    let outside = Workdir::new();
    symlink(outside.write("key", "secret"), workdir.path("key")).expect("it is ours");
    fs::create_dir(workdir.path("logs")).expect("it is ours");
    simulate(&workdir).exits(0).says(&[
        "tests: the workload",
        "db: under test",
        "not exercised: a request to db1",
    ]);
    let packed = workdir.call("pack latest --output packed --json").exits(0).says(&[
        ".env",
        "/run/secrets/token",
        "secrets",
    ]);
    assert!(packed.json()["files"].as_array().is_some_and(|files| files.contains(&".env".into())));
    assert!(workdir.path("packed/system/key").is_symlink());
    simulate(&workdir).exits(0);
}

fn spread_connections() {
    let workdir = project(
        "services:
  api: { image: app, deploy: { replicas: 3 } }
  tests: { image: app, depends_on: [api], command: sh -c 'getent hosts api >>/tribunal/data/found; cat /tribunal/data/found' }",
    );
    simulate(&workdir).exits(0);
    let found = workdir.read("store/latest/tests1/tests/tests.log");
    assert!(["10.0.0.1 ", "10.0.0.2 ", "10.0.0.3 "].iter().all(|address| found.contains(address)), "{found}");
}

fn mounted_store() {
    let workdir = project(
        "services:
  db: { image: app }
  tests: { image: app, depends_on: [db], volumes: [.:/app], command: sh -c 'sleep 0.5; test ! -e /app/runs' }",
    );
    let options =
        "--system compose.yaml --world sim --nemesis none --time-limit 2s --runs 2 --seed 1 --store runs";
    workdir.call(&format!("campaign {options}")).exits(0);
    workdir.call(&format!("run {options}")).exits(0).says(&["last run    db: under test"]);
}

fn no_contact() {
    let workdir = project(
        "services: { db: { image: app }, tests: { image: app, links: [db], command: sh -c 'sleep 0.3' } }",
    );
    workdir
        .call("run --system compose.yaml --world sim --nemesis kill --time-limit 3s --seed 1")
        .exits(2)
        .says(&["a request to db1 (the test commands contacted no server"]);
}

fn crash_loop() {
    let workdir = project(
        "x-tribunal: { starts-within: 2s, tests: { a: 'true' } }
services:
  api: { image: app, restart: always, healthcheck: { test: 'false' }, command: sh -c 'echo no such module; exit 3' }",
    );
    simulate(&workdir)
        .exits(2)
        .says(&["api1 is not ready, and last exited with code 3; its last log line: no such module"]);
}

fn tried_twice() {
    let workdir = project(
        "services: { db: { image: app }, tests: { image: app, hostname: shop-tests, command: sh -c true, links: [db] } }",
    );
    for _ in 0..2 {
        workdir
            .call("try compose.yaml")
            .exits(0)
            .says(&["tests on tests1 succeeded", "db: under test, gets faults"]);
    }
}
