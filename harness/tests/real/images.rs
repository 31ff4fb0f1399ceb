//! Nodes that run images, in both worlds.

use std::fs;
use std::io::Write;

use flate2::write::GzEncoder;
use serde_json::{Value, json};

use super::image_builder::{ImageBuilder, MODIFIED, installed};
use super::needs;
use super::program::{Ended, Workdir};
use super::runner::{Test, is_root};

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_real_node_runs_in_its_image_as_a_container_would", || container(&Workdir::new(), "real")),
    Test::long("a_musl_image_without_a_shell_changes_its_user", musl),
    Test::long("a_real_power_loss_reaches_the_volumes_of_an_image_but_not_its_layer", || power_loss("real")),
    Test::long("nodes_with_images_share_a_volume", shared_volume),
    Test::long("an_image_is_found_by_its_name_or_the_message_says_how_to_export_it", names),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_simulated_node_runs_in_its_image_as_a_container_would", || {
        container(&Workdir::new(), "sim")
    }),
    Test::long("a_simulated_power_loss_reaches_the_volumes_of_an_image_but_not_its_layer", || {
        power_loss("sim")
    }),
    Test::long("a_packed_run_in_images_replays_exactly_for_another_user", pack),
    Test::long("a_snapshot_of_an_image_continues_exactly_as_a_run_from_the_start", snapshots),
];

/// Prints what differs between two unpacked copies of an image, and between users.
const DESCRIBE: &str =
    "ls -laiU --full-time / /etc /usr/bin /tmp /tmp/new /dev/null; stat /tmp /etc/passwd; id";

/// A client of the machine that is always right.
const CLIENT: &str = r#"client = '''while read -r line; do echo '{"ok": 1}'; done'''"#;

/// Runs the manifest with these `keys` under a light load.
fn run(workdir: &Workdir, keys: &str, options: &str) -> Ended {
    workdir.call(&format!("run {} {options}", app(workdir, keys)))
}

/// Writes the manifest with these `keys`. Returns the options that run it under a light load.
fn app(workdir: &Workdir, keys: &str) -> &'static str {
    workdir.write("app.toml", format!("{CLIENT}\n{keys}"));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    "--system app.toml --workload echo.toml -c 1 -r 20 --seed 1"
}

/// The entrypoint changes the user as those of Redis and PostgreSQL do, and the server then describes its surroundings.
fn container(workdir: &Workdir, world: &str) {
    let entrypoint = r#"#!/bin/sh
        if [ "$(id -u)" = 0 ]; then
            echo "root owns $(stat -c %u /data)"
            chown -R app /data && exec setpriv --reuid app --regid app --init-groups "$0" "$@"
            exit 1
        fi
        exec "$@""#;
    let server = r#"#!/bin/sh
        echo "$(id -u) $(id -G) owns $(stat -c %u:%g .)"
        echo "$1 $PWD $FROM_IMAGE $OVERRIDDEN $HOSTNAME $(cat /etc/hostname) $(ulimit -n)"
        echo "$(cat seed /etc/app.conf /var/state/file /tribunal/data/generated) $(stat -c %Y /etc/passwd)"
        echo changed > /var/state/file
        (echo changed > /etc/app.conf) 2> /dev/null || echo read-only
        [ -e /usr/bin/ls ] || echo "none of the machine"
        echo > /dev/shm/ready
        exec sleep 1000"#;
    let config = json!({
        "Entrypoint": ["entrypoint"], "Cmd": ["false"], "Env": ["FROM_IMAGE=a", "OVERRIDDEN=b"], "WorkingDir": "/data",
        "Volumes": { "/data": {} }, "Healthcheck": { "Test": ["CMD-SHELL", "test -e /dev/shm/ready"] },
    });
    let image = ImageBuilder::with(&["sh", "cat", "chown", "id", "setpriv", "sleep", "stat"])
        .file("/usr/local/bin/entrypoint", entrypoint)
        .file("/usr/local/bin/server", server)
        .file("/data/seed", "seed ");
    workdir.write("saved.tar", image.config(config).archive("docker.io/library/app:1"));
    workdir.write("app.conf", "conf ");
    workdir.write("state/file", "state ");
    let keys = "nodes = 1\nimage = 'app:1'\nrun = ['server', '{name}']\nenv.OVERRIDDEN = 'c'\nfiles.generated = '{ip}'\n\
        ulimits.nofile = { soft = 100, hard = 200 }\n\
        volumes = [{ target = '/etc/app.conf', source = './app.conf', read-only = true }, { target = '/var/state', source = 'state' }]";
    run(workdir, keys, &format!("--world {world} --time-limit 300ms")).passes_in(world);
    let expected = format!(
        "root owns 0\n999 999 50 owns 999:999\nn1 /data a c n1 n1 100\nseed conf state 10.0.0.1 {MODIFIED}\nread-only\nnone of the machine\n"
    );
    assert_eq!(
        workdir.read("store/latest/n1/stdout.log"),
        expected,
        "{}",
        workdir.read("store/latest/n1/stderr.log")
    );
    assert_eq!(workdir.read("state/file"), "state ");
}

/// An image with a shell, `sleep` and further `programs`, as `app.tar`.
fn shell_image(workdir: &Workdir, programs: &[&str]) {
    workdir.write("app.tar", ImageBuilder::with(&[&["sh", "sleep"], programs].concat()).archive("app"));
}

fn musl() {
    needs::program("musl-gcc", "musl-gcc");
    let workdir = Workdir::new();
    workdir.write("server.c", include_str!("image_server.c"));
    workdir.spawn(workdir.command("musl-gcc").args(["server.c", "-o", "server"])).end().exits(0);
    let loader = format!("/lib/ld-musl-{}.so.1", std::env::consts::ARCH);
    let image =
        ImageBuilder::with(&[]).copy(&workdir.path("server"), "/server").copy(loader.as_ref(), &loader);
    workdir.write("app.tar", image.config(json!({ "Entrypoint": ["/server"] })).archive("app"));
    let keys = "nodes = 1\nimage = 'app.tar'\nready = { command = ['/server', 'probe'] }";
    for world in ["real", "sim"] {
        run(&workdir, keys, &format!("--world {world} --time-limit 300ms")).passes_in(world);
        assert_eq!(workdir.read("store/latest/n1/stdout.log"), "70:71 owns 70:71, root refused\n");
    }
    run(&workdir, "image = 'app.tar'\nrun = 'true'", "--world sim")
        .exits(2)
        .says(&["cannot start \"/bin/sh\""]);
    run(&workdir, "image = 'app.tar'\nuser = 'db'", "--world sim").exits(254).says(&["has no user \"db\""]);
}

/// Each start lists the files that have survived, and writes them again.
fn power_loss(world: &str) {
    if world == "real" {
        needs::fuse();
    }
    let workdir = Workdir::new();
    shell_image(&workdir, &["sync", "rm"]);
    let script = "for file in /data/synced /data/unsynced /layer /scratch/file /etc/group; do [ -s $file ] && echo $file; done; echo listed
        rm -f /etc/group; echo > /layer; echo > /scratch/file
        while :; do echo >> /data/synced; rm -f /data/unsynced; sync /data/synced /data; echo > /data/unsynced
            echo > /dev/shm/ready; sleep 0.1; done";
    let keys = format!(
        "nodes = 1\nimage = 'app'\nrun = '''{script}'''\nready = 'test -s /data/synced -a -e /dev/shm/ready'\ntmpfs = ['/scratch']"
    );
    // With this seed, all that was not synced is lost.
    workdir.write(
        "power.toml",
        "[[fault]]\nfrom = '1s'\nuntil = '1.5s'\nfault = 'power'\ntarget = 'all'\nseed = 5\n",
    );
    let keys = format!("{keys}\nvolumes = [{{ target = '/data' }}]");
    let simulated = "--world sim --schedule power.toml --time-limit 3s";
    let ended = if world == "sim" {
        run(&workdir, &keys, simulated).exits(0)
    } else {
        let options = format!("{} --schedule power.toml", app(&workdir, &keys));
        workdir.run_until(&options, || workdir.so_far("n1/stdout.log").matches("listed").count() == 2)
    };
    ended.omits(&["only volumes"]);
    assert_eq!(
        workdir.read("store/latest/n1/stdout.log"),
        "/etc/group\nlisted\n/data/synced\n/layer\nlisted\n"
    );
    if world == "sim" {
        run(&workdir, "nodes = 1\nimage = 'app'\nrun = ['sleep', '99']", simulated)
            .exits(0)
            .says(&["there is no volume on n1"]);
    }
}

/// Each node counts up five times under a lock.
fn shared_volume() {
    let workdir = Workdir::new();
    let image = ImageBuilder::with(&["sh", "sleep", "flock", "ls", "mv"]).file("/shared/count", "0\n");
    workdir.write("app.tar", image.archive("app"));
    let keys = r#"image = 'app'
        nodes = 2
        volumes = [{ target = '/shared', shared = 'counter' }]
        workdir = '/shared'
        run = """for round in 1 2 3 4 5; do
            flock lock sh -c 'read count < count; sleep 0.01; echo $((count + 1)) > new; mv new count; ls -liU --full-time'
          done; exec sleep 1000"""
        ready = 'read count < count; test $count = 10'"#;
    for world in ["real", "sim"] {
        run(&workdir, keys, &format!("--world {world} --time-limit 300ms")).passes_in(world);
    }
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
}

/// No real container tool is in the `PATH`.
fn names() {
    let mut workdir = Workdir::new();
    fs::create_dir(workdir.path("bin")).expect("the directory can be written");
    for program in ["sh", "cp"] {
        std::os::unix::fs::symlink(installed(program), workdir.path("bin").join(program)).expect("it is new");
    }
    workdir.variables.push(("PATH", workdir.path("bin").display().to_string()));
    let tool = |name: &str, script: &str| {
        workdir.write(name, format!("#!/bin/sh\n{script}"));
        workdir.set_mode(name, 0o755);
    };
    let start = || {
        run(
            &workdir,
            &format!(
                "nodes = 1\nimage = 'team/app:2'\nrun = ['sleep', '99']\nreadable = [{:?}]",
                workdir.path("bin")
            ),
            "--world real --time-limit 300ms",
        )
    };
    tool("bin/docker", "echo no daemon >&2; exit 1");
    start().exits(254).says(&["(docker: no daemon)", "docker save -o app.tar team/app:2"]);

    let archive = ImageBuilder::with(&["sleep"]).archive("team/app:2");
    workdir.write("exported", &archive);
    tool("bin/podman", "case $1 in image) echo 1;; save) cp exported $3; echo $4 >> saved;; esac");
    start().finds_nothing();
    start().finds_nothing();
    assert_eq!(workdir.read("saved"), "team/app:2\n");

    fs::remove_file(workdir.path("bin/podman")).expect("it was written");
    let mut compressed = GzEncoder::new(Vec::new(), flate2::Compression::none());
    compressed.write_all(&archive).expect("it is in memory");
    workdir.write("any.tar.gz", compressed.finish().expect("it is in memory"));
    start().finds_nothing();
    workdir.write("other.tar", ImageBuilder::with(&[]).archive("team/app:2"));
    start().exits(254).says(&["is ambiguous"]);
}

fn pack() {
    needs::program("servers", "redis-server");
    let workdir = Workdir::new();
    shell_image(&workdir, &["redis-server", "ls", "stat", "id", "mkdir"]);
    workdir.write("conf/redis.conf", "protected-mode no\n");
    let manifest = format!(
        "nodes = 1\nimage = 'app.tar'\nclient = {{ protocol = 'redis' }}\nready = {{ tcp = '{{ip}}:6379' }}\n\
         volumes = [{{ target = '/etc/redis', source = 'conf', read-only = true }}]\n\
         run = 'mkdir -p /tmp/new; {DESCRIBE}; exec redis-server /etc/redis/redis.conf'"
    );
    workdir.write("app.toml", manifest);
    workdir.write("kill.toml", "[[fault]]\nfrom = '0.5s'\nuntil = '0.6s'\nfault = 'kill'\ntarget = 'all'\n");
    workdir
        .call("run --world sim -s app.toml -w append -r 30 --schedule kill.toml --time-limit 1.5s --seed 1")
        .exits(1);
    workdir.call("inspect latest --at 0.2s --stacks").exits(0).says(&["epoll_wait", "aeMain"]);
    workdir.call("inspect latest --node n1 --at 0.2s --exec 'ls /etc/redis'").exits(0).says(&["redis.conf"]);

    let mut other = if is_root() { Workdir::unprivileged() } else { Workdir::new() };
    let no_tools = ("PATH", other.path("bin").display().to_string());
    other.variables.extend([no_tools, ("TZ", "Asia/Tokyo".to_owned()), ("HOME", "/".to_owned())]);
    fs::create_dir(other.path("bin")).expect("the directory can be written");
    std::os::unix::fs::symlink(installed("sh"), other.path("bin/sh")).expect("it is new");
    workdir.call(&format!("pack latest --output {:?}", other.path("whole"))).exits(0);
    workdir.call(&format!("pack latest --no-images --output {:?}", other.path("digests"))).exits(0);
    let archive = fs::read(workdir.path("app.tar")).expect("it was written");
    drop(workdir);
    other.call("replay digests").exits(254).says(&["with the id sha256:", "was not found"]);
    let replay = |pack: &str| {
        other
            .call(&format!("replay {pack}"))
            .exits(1)
            .says(&["exact       1 of 1"])
            .omits(&["changed", "variables"]);
        fs::remove_dir_all(other.path("image-cache")).expect("the image was unpacked");
    };
    replay("whole");
    other.write("received.tar", archive);
    replay("digests");
}

/// Only a branch kills the server while its state is empty. The run that is kept is made from the start, and compared with the branch.
fn snapshots() {
    let workdir = Workdir::new();
    shell_image(&workdir, &["ls", "stat", "id", "mkdir", "mv", "rm", "sync"]);
    let script = format!(
        "[ -e /data/state -a ! -s /data/state ] && echo the state is lost
        mkdir -p /tmp/new; rm -f /etc/group; exec 3>> /tmp/new/log 4< /etc/passwd 5< /etc; cd /tmp/new; {DESCRIBE}
        while :; do echo 1 > /data/state; echo >&3; read line <&4; echo $line > a; mv a b; ls -liU . /etc; sleep 0.5; done"
    );
    let keys = format!(
        "nodes = 1\nimage = 'app'\nuser = 'app'\nvolumes = [{{ target = '/data' }}]\nalarms = ['state is lost']\nrun = '''{script}'''\n\
         ready = 'test -s /data/state'\ndetects-within = '200ms'"
    );
    let options = "--world sim --nemesis kill --time-limit 3s";
    run(&workdir, &keys, options).exits(0);
    let series = run(&workdir, &keys, &format!("{options} --runs 2 --json")).exits(1).omits(&["cannot copy"]);
    let summary: Value = serde_json::from_str(&series.printed).expect("the summary is JSON");
    let kept = summary["not_valid"][0]["record"].as_str().expect("a failing run is kept");
    assert_eq!(workdir.json(&format!("{kept}/results.json"))["repetition"]["result"], "exact");
}
