//! Compares the reader with Docker's, and tests what it adds and refuses.
//!
//! Each `NAME.json` in `testdata/compose` is Docker's canonical form of `NAME.yaml`, with `.` for the directory:
//!
//!     env -i docker compose -f NAME.yaml config --format json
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
    let (text, _) = Project::read(path, &BTreeMap::new())?.draft.render();
    Ok(text.parse::<Table>().unwrap().remove("services").unwrap())
}

/// The files below `directory` that have a canonical form.
fn examples(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let found = |path: PathBuf| match path.is_dir() {
        true => examples(&path),
        false if is_compose_file(&path) && path.with_extension("json").exists() => vec![path],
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
    assert_eq!(own.len(), 2);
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

#[test]
fn a_link_orders_the_starts_and_has_no_alias() {
    let compose = |link: &str| {
        format!("x-tribunal: {{ client: x }}\n{TWO_PEERS}  web: {{ image: web, links: [{link}] }}\n")
    };
    let converted = convert(compose("kv2"), None).unwrap();
    assert!(converted.text.contains("after = { kv2 = \"started\" }"), "{}", converted.text);
    check_refusal(&compose("'kv2:db'"), None, "compose.yaml, line 5: a link with an alias");
    check_refusal(&compose("kv3"), None, "compose.yaml, line 5: unknown service");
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
        restart = "always"
        after = { coordinator = "ready", migrate = "ready" }
        volumes = [
            { target = "/data" },
            { target = "/run/db", shared = "socket" },
            { target = "/etc/server.conf", source = "./conf/server.conf", read-only = true },
            { target = "/var/log/db" },
            { target = "/cache" },
        ]
    };
    let services = services(&Path::new(TESTDATA).join("cluster.yaml")).unwrap();
    assert_eq!(services["db-1"], Value::Table(expected));
    assert_eq!(
        services["coordinator"]["ready"]["command"],
        Value::from(vec!["/bin/sh", "-c", "ping -c1 localhost"])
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
    assert_eq!(notes, ["the role under test is \"db\"; `main` names another"]);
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
        ("redis:7-alpine", "\nclient = { protocol = \"redis\" }"),
        (
            "postgres, environment: [POSTGRES_PASSWORD=a\"b]",
            "\nclient = { protocol = \"postgres\", password = 'a\"b' }",
        ),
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
fn a_key_that_is_not_supported_is_refused_by_name_and_line() {
    for (line, expected) in [
        ("privileged: true", "the key \"privileged\" is not supported"),
        ("network_mode: host", "the key \"network_mode\" is not supported"),
        ("enviroment: {}", "the key \"enviroment\" is not supported; did you mean \"environment\"?"),
        ("networks: { a: { ipv6_address: '::2' } }", "the key \"ipv6_address\" is not supported"),
        ("networks: { a: { ipv4_address: 10.1.1 } }", "invalid IPv4 address"),
        ("volumes: [/var/run/docker.sock:/s]", "/var/run/docker.sock is a socket of the machine"),
        ("volumes: [/etc:/e]", "/etc is outside the directory"),
        ("volumes: [data:/d]", "unknown volume \"data\""),
        ("depends_on: [db]", "unknown service \"db\""),
        ("depends_on: [kv]", "\"kv\" would wait for itself"),
        ("image: other", "the key \"image\" appears twice"),
        ("command: !reset []", "the tag !reset is not supported"),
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
    check_refusal(&format!("{TWO_PEERS}secrets: {{}}"), None, "compose.yaml, line 4: the key \"secrets\"");
    check_refusal(
        &format!("{TWO_PEERS}volumes: {{ a: {{ external: true }} }}"),
        None,
        "compose.yaml, line 4: the key \"external\"",
    );
    check_refusal(TWO_PEERS, Some("\ntimeout = 'x'"), "compose.toml, line 3: \"x\" is not a time");
    check_refusal(TWO_PEERS, Some("[services.db]"), "compose.toml, line 2: unknown service or role \"db\"");
    check_refusal("", None, "compose.yaml: it is empty");
}

#[test]
fn a_file_from_windows_gives_the_same_manifest_or_says_what_is_wrong() {
    let clean = "services:\n  kv:\n    image: kv\n    command:\n      - |\n        a\n        b\n";
    let saved = format!("\u{feff}{}", clean.replace('\n', "\r\n"));
    assert_eq!(convert(&saved, None).unwrap().text, convert(clean, None).unwrap().text);
    let utf16: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(convert(utf16, None).unwrap_err().contains("save it again as UTF-8"));
}

#[test]
fn what_docker_does_without_an_error_gets_a_note() {
    let notes = convert("services:\n  kv: { image: kv, command: a $B && c }", None).unwrap().notes;
    assert!(
        notes[0].ends_with("line 2: as in Docker, no shell runs this command, and it ends before `&`"),
        "{notes:?}"
    );
    assert!(notes[1].ends_with("not set, and count as empty: B"), "{notes:?}");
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
