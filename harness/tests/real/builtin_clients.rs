//! The built-in clients, against the servers that they are made for.

use super::foreign::block;
use super::list_server;
use super::needs;
use super::program::{Ended, Workdir};
use super::runner::Test;

/// A client that returns the steps of each transaction as they are, and exits at a request for another level.
const ONLY_SNAPSHOT_ISOLATION: &str = r#"
while read -r request; do
    case $request in *'"isolation":"snapshot-isolation"'*) ;; *) exit 1 ;; esac
    echo "$request" | sed 's/.*"value":\(\[.*\]\).*/{"ok":\1}/'
done
"#;

pub(crate) const TESTS: &[Test] = &[
    Test::short("the_http_client_of_the_manual_needs_no_program", || {
        let workdir = Workdir::new();
        workdir.call("init").exits(0);
        let manifest = block(include_str!("../../../docs/reference/manifest.md"), "Give a request for each");
        workdir.write("kv.toml", format!("nodes = 1\n{LONGEST_TIMEOUT}\n{manifest}"));
        succeeds(workdir.call("try kv.toml"), &["write ", "read "]);
    }),
    Test::short("try_sends_transactions_with_the_isolation_level_of_the_manifest", || {
        let workdir = Workdir::new();
        workdir.write("client.sh", ONLY_SNAPSHOT_ISOLATION);
        workdir.write(
            "kv.toml",
            "nodes = 1\nrun = 'exec sleep 1000'\nready = 'true'\nclient = 'exec sh client.sh'\noffers = ['txn']\n\
             consistency = 'snapshot-isolation'",
        );
        succeeds(workdir.call("try kv.toml"), &["txn "]);
    }),
    Test::short("the_redis_client_logs_in_and_finds_the_master", || {
        let workdir = with("redis-server", REPLICATED);
        let tried = workdir.call("try kv.toml --json");
        assert!(tried.json()["workloads"].as_array().is_some_and(|names| names.contains(&"queue".into())));
        succeeds(tried, &["cas ", "dequeue ", "release ", "put "]);
    }),
    Test::long("a_wrong_password_or_port_is_named", || {
        let workdir = with("redis-server", &REPLICATED.replace("'secret'", "'guess'"));
        let expected = ["rejects the `user` or the `password`", "check `client` in the manifest"];
        workdir.call("try kv.toml").exits(254).says(&expected);
        workdir.write(
            "kv.toml",
            format!("starts-within = '8s'\n{}", REPLICATED.replace("password =", "port = 6380, password =")),
        );
        let expected = ["6380 refuses connections", "expects the protocol redis on port 6380"];
        workdir.run("--world sim --seed 1 --system kv.toml --workload register").exits(2).says(&expected);
    }),
    Test::long("the_etcd_client_logs_in", || {
        let workdir = with("etcd", ETCD);
        succeeds(
            workdir.call("try kv.toml"),
            &["cas ", "dequeue ", "release ", "put ", "poll", "delete", "renew"],
        );
    }),
    Test::long("the_postgres_client_logs_in_with_every_method", || {
        let workdir = with("pg_ctlcluster", POSTGRES);
        succeeds(workdir.call("try kv.toml"), &["cas ", "inc ", "put ", "txn "]);
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("the_redis_client_follows_the_slots_of_a_cluster", || {
        let workdir = with("redis-server", CLUSTER);
        workdir
            .run("--world sim --seed 1 --system kv.toml --workload append --time-limit 2s --rate 50")
            .exits(0)
            .says(&[" 0 fail, 0 info"]);
    }),
    Test::long("the_redis_client_is_correct_when_connections_break", || {
        survives_broken_connections(&with("redis-server", REPLICATED));
    }),
    Test::long("the_etcd_client_is_correct_when_connections_break", || {
        survives_broken_connections(&with("etcd", ETCD));
    }),
    Test::long("the_etcd_client_sends_its_appends_to_a_leader_that_is_cut_off", appends_without_quorum),
    Test::long("the_postgres_client_is_correct_when_connections_break", || {
        survives_broken_connections(&with("pg_ctlcluster", &format!("nodes = 1\n{POSTGRES}")));
    }),
    Test::long("the_postgres_client_runs_a_mix", || {
        with("pg_ctlcluster", &format!("nodes = 1\n{POSTGRES}"))
            .run("--world sim --seed 1 --system kv.toml --workload set+counter --time-limit 2s --rate 50")
            .exits(0);
    }),
    Test::long("the_http_client_is_correct_when_connections_break", || {
        survives_broken_connections(&list_server::built(&[]));
    }),
];

/// Without a quorum, etcd answers no linearizable read. An append that began with one would fail before it was sent.
fn appends_without_quorum() {
    needs::program("servers", "etcd");
    let workdir = Workdir::new();
    let cut = "[[fault]]\nfault = 'partition.one'\ntarget = 'primaries'\nfrom = '1s'\nuntil = '6s'";
    workdir.write("cut.toml", cut);
    let load = "--workload append --rate 20 --concurrency 9 --time-limit 8s";
    workdir.run(&format!("etcd --world sim --seed 1 --schedule cut.toml {load}")).exits(0);
    let journal = workdir.so_far("journal.jsonl");
    let timeouts = Vec::from_iter(
        journal.lines().filter(|line| line.contains(r#""f":"append""#) && line.contains("timeout")),
    );
    assert!(!timeouts.is_empty(), "{journal}");
    assert!(timeouts.iter().all(|line| line.contains(r#""type":"info""#)), "{timeouts:#?}");
}

/// Each kind of broken connection, three times on all nodes.
fn survives_broken_connections(workdir: &Workdir) {
    // A client that waits a minute for a silent connection would meet no other fault.
    workdir.write("kv.toml", workdir.read("kv.toml").replace(LONGEST_TIMEOUT, "timeout = '300ms'"));
    let mut schedule = String::new();
    for (index, fault) in ["reset", "partial-reply", "silence"].into_iter().enumerate() {
        let from = 1 + 3 * index;
        let until = from + 3;
        schedule += &format!(
            "[[fault]]\nfault = '{fault}'\ntarget = 'all'\nfrom = '{from}s'\nuntil = '{until}s'\nevery = '1s'\nlasts = '700ms'\n"
        );
    }
    workdir.write("faults.toml", schedule);
    workdir
        .run("kv.toml --world sim --seed 1 --workload append --schedule faults.toml --time-limit 11s --rate 100")
        .exits(0)
        .omits(&[" 0 info"]);
}

/// On a busy machine, an operation may take longer than the default timeout.
const LONGEST_TIMEOUT: &str = "timeout = '1m'";

/// The client of n2 has to find n1.
const REPLICATED: &str = r"
nodes = 2
run = '''[ {name} = n1 ] || replicaof='--replicaof n1 6379'
exec redis-server --requirepass secret --masterauth secret $replicaof'''
ready = { tcp = '{ip}:6379' }
client = { protocol = 'redis', password = 'secret' }
";

const CLUSTER: &str = r#"
spares = 0
run = "exec redis-server --protected-mode no --cluster-enabled yes --save ''"
setup = "redis-cli --cluster create {n1.ip}:6379 {n2.ip}:6379 {n3.ip}:6379 --cluster-yes"
ready = { tcp = "{ip}:6379", send = "cluster info\r\nquit\r\n", pattern = "cluster_state:ok" }
client = { protocol = "redis" }
"#;

const ETCD: &str = r#"
nodes = 1
run = "exec etcd --bcrypt-cost 4 --listen-client-urls http://{ip}:2379 --advertise-client-urls http://{ip}:2379"
setup = '''python3 -c '
from urllib.request import urlopen
for path, body in [
    ("user/add", """{"name": "root", "password": "secret"}"""),
    ("user/grant", """{"user": "root", "role": "root"}"""),
    ("enable", "{}"),
]: urlopen(f"http://{ip}:2379/v3/auth/" + path, body.encode())' '''
ready = { http = "http://{ip}:2379/version" }
client = { protocol = "etcd", user = "root", password = "secret" }
"#;

/// Each node is a server of its own, with another method.
const POSTGRES: &str = r#"
user = "nobody"
run = """
PATH=$(ls -d /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
method=$(echo password md5 scram-sha-256 | cut -d ' ' -f {number})
echo secret > password
initdb --no-sync -D db -U app -A $method --pwfile password && echo "host all all all $method" >> db/pg_hba.conf
exec postgres -D db -k /tmp -h '*'
"""
ready = { tcp = "{ip}:5432" }
client = { protocol = "postgres", user = "app", password = "secret", database = "postgres" }
"#;

/// A working directory with `manifest` as `kv.toml`, if this `program` of its server is installed.
fn with(program: &str, manifest: &str) -> Workdir {
    needs::program("servers", program);
    let workdir = Workdir::new();
    workdir.write("kv.toml", format!("{LONGEST_TIMEOUT}\n{manifest}"));
    workdir
}

fn succeeds(tried: Ended, operations: &[&str]) {
    tried.exits(0).says(operations).omits(&["failed", "no known outcome"]);
}
