//! Compares the reader with Docker's, and tests what it adds and refuses.
//!
//! Each `NAME.json` in `testdata/compose` is Docker's canonical form of `NAME.yaml`, with `.` for the directory:
//!
//!     env -i docker compose -f NAME.yaml config --format json
//!
//! `merged/compose.json` is written without `-f`, so that it has the override file.
//!
//! To compare other files, put both forms in a directory tree, and name that in `COMPOSE_EXAMPLES`.

use std::fs;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use toml::{Table, Value};

use super::*;
use crate::Package;

const TESTDATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata/compose");

const TWO_PEERS: &str = "services:\n  kv1: { image: kv }\n  kv2: { image: kv }\n";

/// The services that the file at `path` has before they get roles.
fn services(path: &Path) -> Result<Value, ManifestError> {
    let (project, _) = Files::alone(path).project(&BTreeMap::new())?;
    let (text, _) = project.draft.render();
    Ok(text.parse::<Table>().unwrap().remove("services").unwrap())
}

/// The files below `directory` that have a canonical form.
fn examples(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let found = |path: PathBuf| match path.is_dir() {
        true => examples(&path),
        false if contract::user_file::is_compose_file(&path) && path.with_extension("json").exists() => {
            vec![path]
        }
        false => Vec::new(),
    };
    paths.flat_map(found).collect()
}

/// Converts `compose`, with the manifest `beside` it. Errors name files without their directory.
fn convert(compose: impl AsRef<[u8]>, beside: Option<&str>) -> Result<Converted, String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("compose.yaml");
    fs::write(&path, compose).unwrap();
    if let Some(text) = beside {
        fs::write(path.with_extension("toml"), format!("compose = 'compose.yaml'\n{text}")).unwrap();
    }
    let converted = Files::of_compose_file(&path).convert_with(&BTreeMap::new());
    converted.map_err(|error| error.to_string().replace(&format!("{}/", directory.path().display()), ""))
}

fn check_refusal(compose: &str, beside: Option<&str>, expected: &str) {
    let message = convert(compose, beside).expect_err(expected);
    assert!(message.starts_with(expected), "{message}");
}

fn names(nodes: &[replication::NodeId]) -> String {
    Vec::from_iter(nodes.iter().map(ToString::to_string)).join(" ")
}

#[test]
fn files_mean_the_same_as_their_canonical_form() {
    let own = examples(Path::new(TESTDATA));
    assert_eq!(own.len(), 3);
    for path in &own {
        assert_eq!(services(path).unwrap(), services(&path.with_extension("json")).unwrap(), "{path:?}");
    }
    let Some(directory) = std::env::var_os("COMPOSE_EXAMPLES") else { return };
    let others = examples(directory.as_ref());
    assert!(!others.is_empty(), "COMPOSE_EXAMPLES has no Compose file with a canonical form");
    for path in others {
        match services(&path) {
            Ok(read) => assert_eq!(read, services(&path.with_extension("json")).unwrap(), "{path:?}"),
            Err(refusal) => println!("refused: {refusal}"),
        }
    }
}

/// The value of `key` for the service `kv`, which has these further `keys`. `rest` follows it in the file.
fn check_key(keys: &str, rest: &str, key: &str, expected: &str) {
    let text =
        convert(format!("name: shop\nservices:\n  kv: {{ image: kv, {keys} }}\n{rest}"), None).unwrap().text;
    let table: Table = text.parse().unwrap();
    assert_eq!(
        table["services"]["kv"].get(key).map(ToString::to_string).unwrap_or_default(),
        expected,
        "{keys}"
    );
}

/// `expected` is the main role, and then the other roles, with `!` before those without faults.
#[track_caller]
fn check_roles(compose: &str, expected: &str) {
    let manifest = convert(compose, None).unwrap().manifest;
    let mut roles = vec![manifest.main_role().to_owned()];
    for service in &manifest.services {
        let role = format!("{}{}", if service.gets_faults() { "" } else { "!" }, service.role());
        if !roles.contains(&role) {
            roles.push(role);
        }
    }
    assert_eq!(roles.join(" "), expected, "{compose}");
}

#[test]
fn names_and_ports_are_those_of_docker() {
    check_key("", "", "aliases", r#"["shop-kv-{number}"]"#);
    check_key("container_name: a", "  web: { image: web, links: ['kv:db'] }", "aliases", r#"["a", "db"]"#);
    check_key("links: ['web:db']", "  web: { image: web }", "after", r#"{ web = "started" }"#);
    check_key(
        "ports: ['127.0.0.1:8080:80', '53:53/udp', { target: 443 }], expose: [80, 9000-9009]",
        "",
        "ports",
        "[80, 443, 9000]",
    );
    check_key("deploy: { replicas: 3 }", "", "nodes", "3");
    let manifest = convert("services: { app: { image: a }, peer: { image: a, hostname: app1 } }", None)
        .unwrap()
        .manifest;
    let roster = manifest.roster(1);
    let owners =
        roster.all_nodes().into_iter().filter(|node| roster.layout.names(*node).contains(&"app1".to_owned()));
    assert_eq!(names(&Vec::from_iter(owners)), "peer1");
}

#[test]
fn a_health_check_keeps_the_interval_that_protects_other_services() {
    let awaited = "  web: { image: web, depends_on: { kv: { condition: service_healthy } } }";
    let check = |times: &str, rest, expected| {
        check_key(&format!("healthcheck: {{ {times} }}"), rest, "healthcheck", expected)
    };
    check("interval: 1m30s, timeout: 0.5s", awaited, r#"{ interval = "90s", timeout = "500ms" }"#);
    check("interval: 1m30s", "", r#"{ interval = "5s" }"#);
    check("interval: 30s, start_period: 1m, start_interval: 1s", awaited, r#"{ interval = "1s" }"#);
    check("", awaited, r#"{ interval = "5s" }"#);
    check("test: ping", "", r#"{ test = ["CMD-SHELL", "ping"] }"#);
    check("test: [NONE]", awaited, "false");
    check(
        "test: ping",
        &awaited.replace("healthy", "completed_successfully").replace("web: {", "web: { ports: [1],"),
        "",
    );
}

#[test]
fn variables_and_volumes_begin_as_in_docker() {
    check_key("environment: [MODE]", "", "unset-env", r#"["MODE"]"#);
    check_key("volumes: ['./conf.d:/c']", "", "volumes", r#"[{ empty = true, target = "/c" }]"#);
    check_key("volumes: ['.:/app']", "", "volumes", r#"[{ source = "./", target = "/app" }]"#);
    check_key(
        "scale: 2, volumes: ['a:/a']",
        "volumes: { a: }",
        "volumes",
        r#"[{ shared = "a", target = "/a" }]"#,
    );
    let expected = r#"[{ content = "b", read-only = true, target = "/a" }]"#;
    check_key("configs: [a]", "configs: { a: { content: b } }", "volumes", expected);
}

#[test]
fn servers_get_faults_and_drivers_do_not() {
    check_roles(
        "services:
           proxy: { image: nginx, ports: ['80:80'], depends_on: [web] }
           web: { image: shop, environment: [DB=postgres://db/shop], depends_on: [migrate] }
           db: { image: 'postgres:17' }
           cache: { image: memcached }
           migrate: { image: shop, depends_on: [db] }
           shopper: { image: shop, command: [browse, proxy] }",
        "web proxy db cache !migrate !shopper",
    );
    check_roles(
        "services: { player-1: { image: p, depends_on: [arena] }, player-2: { image: p, depends_on: [arena] }, arena: { image: a } }",
        "arena !player",
    );
    check_roles(
        "services: { db-test: { image: postgres }, db-init: { image: postgres, command: psql } }",
        "db-test !db-init",
    );
}

#[test]
fn a_worker_is_under_test_and_its_database_is_stock() {
    let compose = "services:
      db: { image: 'mysql:9', restart: always }
      worker: { image: shop, depends_on: [db], restart: always }
      tests: { image: shop, command: pytest, depends_on: [db] }";
    check_roles(compose, "worker db !tests");
    let manifest = convert(compose, None).unwrap().manifest;
    assert_eq!(names(&manifest.roster(1).layout.stock), "db1");
    assert_eq!(
        [0, 1].map(|index| format!("{:?}", manifest.services[index].restart)),
        ["BeforeLoad", "BeforeLoad"]
    );
}

#[test]
fn the_role_under_test_is_no_coordinator_and_has_all_peers() {
    let compose = |extension: &str, services: &str| {
        let service = |name: &str| {
            format!("  {name}: {{ image: {}, expose: [1] }}\n", name.split_once('=').map_or("x", |it| it.1))
        };
        let services = String::from_iter(services.split(' ').map(service));
        format!(
            "x-tribunal: {{ {extension} }}\nservices:\n{}",
            services.replace("=zookeeper", "").replace("=redis", "")
        )
    };
    check_roles(&compose("", "a1=zookeeper a2=zookeeper a3=zookeeper kafka1 kafka2"), "kafka a");
    check_roles(&compose("", "etcd1 etcd2 etcd3 ui"), "etcd ui");
    check_roles(&compose("client: x", "node1-db node2-db worker1a worker2a worker2b"), "worker node-db");
    check_roles(&compose("client: x, main: node1-db", "node1-db node2-db"), "node1-db node2-db");
    check_roles(&compose("client: x", "mysql_slave1 mysql_slave2 mysql_master"), "mysql_master mysql_slave");
    check_roles(&compose("client: { protocol: redis }", "web cache=redis"), "cache web");
    check_refusal(
        &compose("client: x", "alpha beta"),
        None,
        "compose.yaml, line 4: \"alpha\" and \"beta\" run the same image",
    );
}

#[test]
fn a_service_that_runs_tests_is_the_workload() {
    let check = |extension: &str, service: &str, expected: bool| {
        let compose = format!(
            "x-tribunal: {{ {extension} }}\nservices:\n  db: {{ image: db, profiles: [] }}\n  {service}\n"
        );
        let manifest = convert(compose, None).unwrap().manifest;
        assert_eq!(manifest.services.iter().any(|service| !service.tests.is_empty()), expected, "{service}");
    };
    check("", "check: { image: a, command: python -m pytest -x, profiles: [ci] }", true);
    check("", "check: { image: a, command: [sh, -c, 'cd /src && go test ./...'] }", true);
    check("", "e2e: { build: ., depends_on: [db], scale: 0 }", true);
    check("", "tests: { image: a, depends_on: [db], command: sh -c 'sleep 5 && ./check' }", true);
    check("test-service: check", "check: { image: a }", true);
    check("", "check: { image: a }", false);
    check("", "api: { image: a, command: go run . --env test, expose: [80] }", false);
    check("", "test-api: { image: a, depends_on: [db], ports: ['80:80'] }", false);
    check("", "test: { image: a, depends_on: [db], command: sleep infinity }", false);
    check("client: x", "check: { image: a, command: pytest }", false);
    check("test-service: []", "check: { image: a, command: pytest }", false);
    check_refusal(TWO_PEERS, Some("test-service = 'kv'"), "compose.toml, line 2: unknown service \"kv\"");
}

#[test]
fn each_key_becomes_that_of_a_manifest() {
    let expected = toml::toml! {
        image = "db:7.2"
        placeholders = false
        hostname = "first.db"
        aliases = ["cluster-db-1", "primary"]
        address = "172.28.0.11"
        workdir = "/srv"
        user = "1000:1000"
        groups = ["staff", "20"]
        stop-signal = "SIGINT"
        ports = [5432]
        restart = "always"
        after = { coordinator = "ready", migrate = "ready" }
        volumes = [
            { target = "/data" },
            { target = "/run/db", shared = "socket" },
            { target = "/etc/server.conf", source = "./conf/server.conf", read-only = true },
            { target = "/var/log/db", empty = true },
            { target = "/cache" },
        ]
    };
    let services = services(&Path::new(TESTDATA).join("cluster.yaml")).unwrap();
    assert_eq!(services["db-1"], Value::Table(expected));
    assert_eq!(
        services["coordinator"]["healthcheck"]["test"],
        Value::from(vec!["CMD-SHELL", "ping -c1 localhost"])
    );
    assert_eq!(services["migrate"]["image"].as_str(), Some("cluster-migrate"));
    assert!(services.get("debugger").is_none());
}

#[test]
fn peers_and_what_they_need_get_faults_and_other_services_do_not() {
    let files = Files::of_compose_file(&Path::new(TESTDATA).join("cluster.yaml"));
    let Converted { manifest, notes, .. } = files.convert_with(&BTreeMap::new()).unwrap();
    let roster = manifest.roster(2);
    assert_eq!(names(&roster.replicas), "db1 db2");
    assert_eq!(names(&roster.services), "coordin1");
    assert_eq!(names(&roster.layout.excluded), "migrate1 driver1");
    assert_eq!(
        roster.layout.names(roster.replicas[0]),
        ["first.db", "db-1", "cluster-db-1", "primary", "db1"]
    );
    let expected =
        "the role under test is db; faults also go to coordinator; no faults go to driver, migrate";
    assert!(notes.iter().any(|note| note.starts_with(expected)), "{notes:?}");
}

#[test]
fn additions_stand_in_the_compose_file_or_beside_it() {
    let compose =
        "x-tribunal: { client: a, timeout: 3s, alarms: [main], services: { cache: { faults: true } } }
services:
  leader: { image: kv, x-tribunal: { role: kv, alarms: [own] } }
  follower: { image: kv }
  cache: { image: kv }";
    let manifest = convert(compose, Some("timeout = '4s'\nservices.follower.role = 'kv'")).unwrap().manifest;
    assert_eq!(manifest.timeout.0.as_secs(), 4);
    assert_eq!(names(&manifest.roster(2).members()), "leader1 followe1 cache1");
    let alarms = manifest.services.iter().map(|service| service.alarms.first().map(|alarm| alarm.0.as_str()));
    assert_eq!(Vec::from_iter(alarms), [Some("own"), Some("main"), None]);
}

#[test]
fn what_init_writes_names_the_client_of_a_known_server() {
    for (image, expected) in [
        ("quay.io/coreos/etcd:v3.5", "\nclient = { protocol = \"etcd\" }"),
        ("redis:7-alpine", "\nclient = { protocol = \"redis\" }\nprimary ="),
        ("redis, command: --requirepass secret", "\nclient = { protocol = \"redis\" }\n\n"),
        ("postgres, environment: [POSTGRES_PASSWORD=secret]", "\nclient = { protocol = \"postgres\" }"),
        ("flask-redis-web", "\n# client ="),
        ("redis-commander", "\n# client ="),
        ("kv", "\n# client ="),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("compose.yaml");
        fs::write(&path, TWO_PEERS.replace("image: kv", &format!("image: {image}"))).unwrap();
        let text = starter(&path).unwrap();
        assert!(text.contains(expected), "{text}");
        fs::write(path.with_extension("toml"), text).unwrap();
        for path in [path.with_extension("toml"), path] {
            assert_eq!(Package::load(&path).unwrap().manifest.replica_count(), 2);
        }
    }
}

#[test]
fn a_note_names_what_a_test_service_does_not_get() {
    let compose = "services: { db: { image: a }, tests: { image: a, command: pytest, scale: 2, post_start: [{ command: a }] } }";
    let notes = convert(compose, None).unwrap().notes.join("\n");
    assert!(notes.contains("no effect here: the post_start of tests, the replicas of tests"), "{notes}");
}

#[test]
fn a_client_gets_the_password_of_its_server() {
    let check = |protocol: &str, keys: &str, expected: &str| {
        let compose =
            format!("services: {{ db: {{ image: db, {keys} }} }}\nsecrets: {{ a: {{ content: \"b\\n\" }} }}");
        let text = convert(compose, Some(&format!("client.protocol = '{protocol}'"))).unwrap().text;
        assert_eq!(
            text.parse::<Table>().unwrap()["client"]
                .get("password")
                .and_then(Value::as_str)
                .unwrap_or_default(),
            expected
        );
    };
    check("postgres", "environment: [POSTGRES_PASSWORD=a]", "a");
    check("postgres", "environment: [POSTGRES_PASSWORD_FILE=/run/secrets/a], secrets: [a]", "b");
    check("redis", "command: redis-server --requirepass c", "c");
    check("redis", "environment: [REDIS_PASSWORD=unused]", "");
}

#[test]
fn one_message_names_everything_that_cannot_work() {
    let compose = "services:\n  a:\n    image: a\n    privileged: true\n    pid: host\n  b:\n    image: b\n    volumes: [x:/x]\n";
    let message = convert(compose, None).unwrap_err();
    for part in ["line 4: the key \"privileged\"", "line 5: the key \"pid\"", "line 8: unknown volume"] {
        assert!(message.contains(part), "{message}");
    }
}

#[test]
fn a_key_that_is_not_supported_is_refused_by_name_and_line() {
    for (line, expected) in [
        ("privileged: true", "the key \"privileged\" is not supported"),
        ("network_mode: none", "the `network_mode` \"none\" is not supported"),
        ("cap_add: [SYS_ADMIN]", "a node cannot have the capability SYS_ADMIN"),
        ("secrets: [key]", "unknown secret \"key\""),
        ("extends: kv", "this leads back to itself"),
        ("extends: { file: compose.yaml, service: db }", "unknown service \"db\""),
        ("healthcheck: { interval: 5 }", "\"5\" is not a duration"),
        ("enviroment: {}", "the key \"enviroment\" is not supported; did you mean \"environment\"?"),
        ("networks: { a: { ipv6_address: '::2' } }", "the key \"ipv6_address\" is not supported"),
        ("networks: { a: { ipv4_address: 10.1.1 } }", "invalid IPv4 address"),
        ("volumes: [/var/run/docker.sock:/s]", "/var/run/docker.sock is a socket of the machine"),
        ("volumes: [/etc:/e]", "/etc is outside the directory"),
        ("volumes: [data:/d]", "unknown volume \"data\""),
        ("depends_on: [db]", "unknown service \"db\""),
        ("depends_on: [kv]", "\"kv\" would wait for itself"),
        ("image: other", "the key \"image\" appears twice"),
        ("command: !other []", "the tag !other is not supported"),
        ("command: sh -c 'a", "the command cannot be split into words"),
        ("command: ${A:?the port}", "the variable A needs a value: the port"),
        ("command: ${A/b/c}", "${A/b/c} is not a variable of Compose"),
        ("env_file: x.env", "there is no file x.env"),
        ("working_dir: [a]", "expected a string, but found a list"),
        ("x-tribunal: { fualts: false }", "unknown key \"fualts\", did you mean \"faults\"?"),
        ("\tuser: a", "this is not valid YAML"),
    ] {
        let compose = format!("services:\n  kv:\n    image: kv\n    {line}\n");
        check_refusal(&compose, None, &format!("compose.yaml, line 4: {expected}"));
    }
    check_refusal(&format!("{TWO_PEERS}models: {{}}"), None, "compose.yaml, line 4: the key \"models\"");
    check_refusal("include: [compose.yaml]", None, "compose.yaml, line 1: this leads back to itself");
    check_refusal(TWO_PEERS, Some("\ntimeout = 'x'"), "compose.toml, line 3: \"x\" is not a time");
    check_refusal(TWO_PEERS, Some("[services.db]"), "compose.toml, line 2: unknown service or role \"db\"");
    check_refusal("", None, "compose.yaml: it has no `services`");
}

#[test]
fn a_file_from_windows_gives_the_same_manifest_or_says_what_is_wrong() {
    let clean = "name: a\nservices:\n  kv:\n    image: kv\n    command:\n      - |\n        a\n        b\n";
    let saved = format!("\u{feff}{}", clean.replace('\n', "\r\n"));
    assert_eq!(convert(&saved, None).unwrap().text, convert(clean, None).unwrap().text);
    let utf16: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(convert(utf16, None).unwrap_err().contains("save it again as UTF-8"));
}

#[test]
fn what_docker_does_without_an_error_gets_a_note() {
    let notes =
        convert("services:\n  kv: { image: kv, command: a $B && c, tty: true, cap_add: [IPC_LOCK] }", None)
            .unwrap()
            .notes;
    assert!(
        notes[0].ends_with("line 2: as in Docker, no shell runs this command, and it ends before `&`"),
        "{notes:?}"
    );
    assert!(notes[1].ends_with("no effect here: the capability IPC_LOCK, tty"), "{notes:?}");
    assert!(notes[2].ends_with("not set, and count as empty: B"), "{notes:?}");
}

#[test]
fn aliases_and_nesting_have_limits() {
    let level = |level: usize| format!("x-{}: &a{0} [*a{level}, *a{level}, *a{level}]\n", level + 1);
    let laughs = format!("x-0: &a0 {}\n{}", "a".repeat(10_000), String::from_iter((0..40).map(level)));
    assert!(convert(laughs, None).unwrap_err().contains("exceeds the limit"));
    assert!(
        convert(format!("x-0: {}{}", "[".repeat(100), "]".repeat(100)), None).unwrap_err().contains("limit")
    );
}

#[test]
#[ignore = "long"]
fn no_damaged_file_causes_a_panic() {
    const PIECES: [&str; 16] =
        ["$", "${", "}", "'", "\"", "\\", ":", "\n", " ", "- ", "[", "*db", "<<: ", "é", "#", "~"];
    let originals = ["values.yaml", "cluster.yaml", "service.env"]
        .map(|name| fs::read_to_string(Path::new(TESTDATA).join(name)).unwrap());
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("compose.yaml");
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut damaged = |text: &str| {
        let mut chars: Vec<String> = text.chars().map(String::from).collect();
        for _ in 0..rng.random_range(0..3) {
            let at = rng.random_range(0..chars.len());
            PIECES[rng.random_range(0..PIECES.len())].clone_into(&mut chars[at]);
        }
        chars.concat()
    };
    let mut accepted = 0;
    for round in 0..200 {
        fs::write(&path, damaged(&originals[round % 2])).unwrap();
        fs::write(path.with_file_name("service.env"), damaged(&originals[2])).unwrap();
        let environment =
            BTreeMap::from(["TAG", "REGION", "EMPTY"].map(|name| (name.to_owned(), "a".to_owned())));
        accepted += usize::from(Files::of_compose_file(&path).convert_with(&environment).is_ok());
    }
    assert!((20..180).contains(&accepted), "{accepted}");
}

/// The service `kv` with these `keys`, after an override with the text `changes`.
fn overridden(keys: &str, changes: &str) -> Value {
    let directory = tempfile::tempdir().unwrap();
    let db = "db: { image: db, networks: { default: { ipv4_address: 10.1.0.2 } } }";
    let compose = format!("name: shop\nservices: {{ kv: {{ image: kv, {keys} }}, {db} }}");
    for (name, text) in
        [("compose.yaml", compose.as_str()), ("compose.override.yaml", changes), ("a", "X=a"), ("b", "X=b")]
    {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let (project, _) =
        Files::of_compose_file(&directory.path().join("compose.yaml")).project(&BTreeMap::new()).unwrap();
    project.draft.render().0.parse::<Table>().unwrap().remove("services").unwrap()
}

#[test]
fn an_override_is_merged_as_by_compose() {
    let check = |keys, changes: &str, merged| {
        assert_eq!(
            overridden(keys, &format!("services: {{ kv: {{ {changes} }} }}")),
            overridden(merged, "# Only a comment.")
        );
    };
    check("volumes: ['./a:/conf/']", "volumes: ['./b:/conf']", "volumes: ['./b:/conf']");
    check("env_file: [a, b]", "env_file: ./a", "env_file: b");
    check(
        "extra_hosts: ['one:10.1.0.2']",
        "extra_hosts: { two: 10.1.0.2 }",
        "extra_hosts: ['one:10.1.0.2', 'two:10.1.0.2']",
    );
}

#[test]
fn an_optional_dependency_does_not_enable_its_profile() {
    let compose = "services:
  tests: { image: t, depends_on: { kv: {}, extra: { required: false } } }
  kv: { image: kv, ports: [80] }
  extra: { image: extra, profiles: [debug] }";
    assert_eq!(convert(compose, None).unwrap().manifest.services.len(), 2);
}

#[test]
fn a_secret_keeps_its_mode() {
    let compose = "services: { kv: { image: kv, secrets: [{ source: s, mode: 0400 }] } }\nsecrets: { s: { content: x } }";
    assert_eq!(convert(compose, None).unwrap().manifest.services[0].volumes[0].mode, Some(0o400));
}

#[test]
fn a_secret_replaces_an_inherited_one_at_the_same_target() {
    let compose = "services:
  base: { image: kv, profiles: [never], secrets: [key] }
  kv: { extends: base, profiles: !reset [], secrets: [{ source: other, target: /run/secrets/key }] }
secrets: { key: { content: old }, other: { content: new } }";
    let manifest = convert(compose, None).unwrap().manifest;
    let contents = Vec::from_iter(manifest.services[0].volumes.iter().map(|volume| &volume.contents));
    assert_eq!(contents, [&crate::manifest::VolumeContents::Text("new".to_owned())]);
}

#[test]
fn the_mode_of_a_config_makes_it_executable() {
    for (mode, is_executable) in [("0555", true), ("'0o700'", true), ("365", true), ("0444", false)] {
        let compose = format!(
            "services: {{ kv: {{ image: kv, configs: [{{ source: c, mode: {mode} }}] }} }}\nconfigs: {{ c: {{ content: x }} }}"
        );
        assert_eq!(
            convert(compose, None).unwrap().manifest.services[0].volumes[0].is_executable,
            is_executable,
            "{mode}"
        );
    }
}
