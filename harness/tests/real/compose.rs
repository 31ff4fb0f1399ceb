//! Compose files, from `init` to a verdict.

use nemesis::programs::is_installed;

use crate::foreign::block;
use crate::image_builder::ImageBuilder;
use crate::program::Workdir;
use crate::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    ("the_compose_file_of_the_tutorial_is_valid_and_loses_writes_without_fsync", tutorial),
    ("a_compose_file_with_a_job_and_a_shared_volume_runs_real", || job_and_volume("real")),
];

pub(crate) const SIMULATED: &[Test] = &[
    ("a_compose_file_with_a_job_and_a_shared_volume_runs_simulated", || job_and_volume("sim")),
    ("the_restart_policy_of_a_compose_file_hides_no_crash", restart_policy),
];

/// Does what `docs/tutorial/compose-file.md` says, with less load, and with an image of this machine's etcd.
fn tutorial() {
    if skipped::unless(is_installed("etcd") && is_installed("etcdctl"), "servers", "the tutorial on Compose")
    {
        return;
    }
    let compose = block(include_str!("../../../docs/tutorial/compose-file.md"), "Save this as");
    let workdir = Workdir::new();
    workdir.write("compose.yaml", &compose);
    workdir.write(".env", "ETCD_IMAGE=etcd:local");
    workdir.write("etcd.tar", ImageBuilder::with(&["etcd", "etcdctl"]).archive("etcd:local"));
    workdir.call("init compose.yaml").exits(0).says(&["compose.toml"]);
    workdir.call("try compose.yaml").exits(0).says(&["3 nodes serve", "primary"]);

    workdir
        .write("power.toml", "[[fault]]\nfrom = '1s'\nuntil = '1500ms'\nfault = 'power'\ntarget = 'all'\n");
    let run = "run --system compose.yaml --workload append --schedule power.toml --time-limit 4s --rate 20 --concurrency 3 \
               --world sim --seed 1 --progress none";
    workdir.call(run).exits(0);
    workdir.write(
        "compose.yaml",
        compose.replace("  environment:\n", "  environment:\n    ETCD_UNSAFE_NO_FSYNC: \"true\"\n"),
    );
    workdir.call(run).exits(1);
    workdir.call("pack latest --output packed").exits(0);
    workdir.write("compose.yaml", "no longer needed");
    workdir.call("replay packed").exits(1).says(&["exact"]);
}

fn job_and_volume(world: &str) {
    if skipped::unless(is_installed("redis-server"), "servers", "Redis from a Compose file") {
        return;
    }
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
    run("", crashes).exits(1).says(&["exit code 3", "restart = "]);
    run("restart: always", crashes).exits(0).says(&["was restarted"]);
}
