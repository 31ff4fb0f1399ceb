//! Guesses from a Compose file what each service is for.

use toml::Value;

use super::draft::ServiceDraft;
use super::known_servers::{self, image_words, words};

/// Words in the names of services that set others up or drive them.
const DRIVERS: [&str; 21] = [
    "client",
    "clients",
    "cli",
    "driver",
    "workload",
    "load",
    "loadgen",
    "bench",
    "benchmark",
    "test",
    "tests",
    "checker",
    "job",
    "init",
    "setup",
    "bootstrap",
    "migrate",
    "migration",
    "migrations",
    "seed",
    "seeder",
];

/// Words in the names of services and images that only coordinate others.
const COORDINATORS: [&str; 11] = [
    "etcd",
    "zookeeper",
    "zk",
    "zoo",
    "consul",
    "sentinel",
    "keeper",
    "pd",
    "controller",
    "configsvr",
    "coordinator",
];

/// Words in the names of the images of common databases, brokers and proxies, besides the servers with a built-in client.
const STOCK_IMAGES: &[&str] = &[
    "mysql",
    "mariadb",
    "mssql",
    "mongo",
    "mongodb",
    "cassandra",
    "clickhouse",
    "elasticsearch",
    "opensearch",
    "memcached",
    "minio",
    "rabbitmq",
    "kafka",
    "redpanda",
    "nats",
    "zookeeper",
    "nginx",
    "haproxy",
    "traefik",
    "caddy",
    "envoy",
    "pgbouncer",
    "adminer",
];

const PRIMARIES: [&str; 3] = ["primary", "master", "leader"];
const BACKUPS: [&str; 5] = ["replica", "slave", "secondary", "standby", "follower"];

/// What puts load on a system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Load {
    Clients,
    /// Its own programs, or test commands.
    Services,
}

/// Whether `service` keeps state or serves others among `all`.
pub(super) fn is_server(service: &ServiceDraft, all: &[ServiceDraft], load: Load) -> bool {
    let keys = &service.keys;
    if must_end(service) {
        return false;
    }
    let runs_known_server =
        known_servers::of(service).is_some() && !keys.has("run") && !keys.has("entrypoint");
    if keys.has("ports") || runs_known_server {
        return true;
    }
    let has_health_check = keys.get("healthcheck").is_some_and(Value::is_table) || keys.has("ready");
    let is_used = all.iter().any(|other| other.role() != service.role() && uses(other, service));
    if is_called(service, &DRIVERS) {
        return has_health_check && is_used;
    }
    let has_peers = all
        .iter()
        .any(|other| other.name != service.name && other.role() == service.role() && uses(other, service));
    if is_used || has_peers || has_health_check || keeps_state(service) {
        return true;
    }
    let has_tests = |service: &ServiceDraft| service.keys.has("tests") || service.keys.has("templates");
    let has_other_driver = load == Load::Clients
        || all.iter().any(|other| has_tests(other) || other.keys.text("lifetime") == Some("test"));
    let uses_others = all.iter().any(|other| other.role() != service.role() && uses(service, other));
    !has_tests(service) && (has_other_driver || !uses_others)
}

/// Whether it runs the software of others.
pub(super) fn is_stock(service: &ServiceDraft) -> bool {
    let has_stock_image = image_words(service)
        .iter()
        .rfind(|word| *word != "server")
        .is_some_and(|word| STOCK_IMAGES.contains(&word.as_str()));
    service
        .keys
        .get("stock")
        .and_then(Value::as_bool)
        .unwrap_or(has_stock_image || known_servers::of(service).is_some())
}

/// Whether it is a job or a test suite.
pub(super) fn must_end(service: &ServiceDraft) -> bool {
    matches!(service.keys.text("lifetime"), Some("job" | "test"))
}

/// Whether it has a volume of its own to write to, or runs a known database.
pub(super) fn keeps_state(service: &ServiceDraft) -> bool {
    let is_for_data =
        |volume: &Value| ["source", "shared", "read-only"].iter().all(|key| volume.get(key).is_none());
    known_servers::of(service).is_some() || service.keys.items("volumes").iter().any(is_for_data)
}

pub(super) fn is_coordinator(service: &ServiceDraft) -> bool {
    is_called(service, &COORDINATORS)
        || image_words(service).last().is_some_and(|word| COORDINATORS.contains(&word.as_str()))
}

pub(super) fn is_called_primary(service: &ServiceDraft) -> bool {
    is_called(service, &PRIMARIES)
}

pub(super) fn is_called_backup(service: &ServiceDraft) -> bool {
    is_called(service, &BACKUPS)
}

/// Whether `user` starts after `service`, or has one of its host names in a command or a variable.
pub(super) fn uses(user: &ServiceDraft, service: &ServiceDraft) -> bool {
    let aliases = service.keys.items("aliases").iter().filter_map(Value::as_str);
    let mut names = aliases.chain(service.keys.text("hostname")).chain([service.name.as_str()]);
    let values = ["env", "run", "entrypoint", "tests"].map(|key| user.keys.get(key));
    user.dependencies().contains(&service.name.as_str())
        || names.any(|name| values.iter().flatten().any(|value| mentions(value, name)))
}

fn mentions(value: &Value, host: &str) -> bool {
    let is_separator = |char: char| !char.is_ascii_alphanumeric() && !"-_.".contains(char);
    match value {
        Value::String(text) => text.split(is_separator).any(|word| word == host),
        Value::Array(items) => items.iter().any(|item| mentions(item, host)),
        Value::Table(table) => table.values().any(|item| mentions(item, host)),
        _ => false,
    }
}

fn is_called(service: &ServiceDraft, names: &[&str]) -> bool {
    words(&service.name).iter().any(|word| names.contains(&word.as_str()))
}
