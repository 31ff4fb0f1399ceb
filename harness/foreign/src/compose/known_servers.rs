//! The servers that have a built-in client, and how a Compose file gives them their passwords.

use toml::{Table, Value};

use super::draft::{ServiceDraft, read_text};

/// A server that is recognised by the name of its image.
pub(super) struct Known {
    images: &'static [&'static str],
    pub(super) protocol: &'static str,
    /// Lines of a manifest.
    keys: &'static str,
}

const KNOWN: [Known; 3] = [
    Known {
        images: &["etcd"],
        protocol: "etcd",
        keys: "primary = { gained = \"became leader at term\", lost = \"became (follower|candidate) at term\" }\n\
               election = \"is starting a new election at term\"\n",
    },
    Known {
        images: &["redis", "valkey", "keydb"],
        protocol: "redis",
        keys: "primary = { tcp = \"{ip}:6379\", send = \"role\\r\\nquit\\r\\n\", pattern = \"master\" }\n",
    },
    Known {
        images: &[
            "postgres",
            "postgresql",
            "postgis",
            "pgvector",
            "patroni",
            "spilo",
            "citus",
            "timescaledb",
        ],
        protocol: "postgres",
        keys: "",
    },
];

/// Words that may follow the name of a server. Any other suggests a program that only uses it, as in `redis-commander`.
const VARIANTS: [&str; 9] =
    ["server", "node", "cluster", "stack", "ha", "repmgr", "alpine", "master", "primary"];

impl Known {
    /// The lines of a manifest for `server`. The probe for the primary of Redis does not log in, so it needs a server without a password.
    pub(super) fn keys_for(&self, server: &ServiceDraft) -> &'static str {
        if self.protocol == "redis" && redis_password(server).is_some() { "" } else { self.keys }
    }
}

/// The server that `service` runs.
pub(super) fn of(service: &ServiceDraft) -> Option<&'static Known> {
    let name = image_words(service).into_iter().rfind(|word| !VARIANTS.contains(&word.as_str()))?;
    KNOWN.iter().find(|known| known.images.contains(&name.as_str()))
}

/// The words in the name of its image, without registry and tag.
pub(super) fn image_words(service: &ServiceDraft) -> Vec<String> {
    let reference = service.keys.text("image").unwrap_or_default();
    let name =
        reference.rsplit('/').next().and_then(|last| last.split([':', '@']).next()).unwrap_or_default();
    words(name.trim_end_matches(".tar"))
}

/// The runs of letters in `name`.
pub(super) fn words(name: &str) -> Vec<String> {
    let words = name.split(|char: char| !char.is_ascii_alphabetic());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// Gives a built-in `client` that has no credentials those of its `server`. So no file of the user's needs a second copy of a password.
pub(super) fn add_credentials(client: &mut Table, server: &ServiceDraft) {
    if client.contains_key("user") || client.contains_key("password") {
        return;
    }
    let found = match client.get("protocol").and_then(Value::as_str) {
        Some("postgres") => {
            [("user", "POSTGRES_USER"), ("password", "POSTGRES_PASSWORD"), ("database", "POSTGRES_DB")]
                .map(|(key, name)| (key, variable_or_file(server, name)))
                .to_vec()
        }
        Some("redis") => vec![("password", redis_password(server))],
        Some(_) | None => Vec::new(),
    };
    for (key, value) in found {
        if let Some(value) = value {
            client.entry(key).or_insert(value.into());
        }
    }
}

/// The official image has no variable for it.
fn redis_password(server: &ServiceDraft) -> Option<String> {
    let command = server.keys.items("run").iter().filter_map(Value::as_str);
    let mut words = command.flat_map(str::split_whitespace).skip_while(|word| *word != "--requirepass");
    match words.nth(1).map(|word| word.trim_matches(['"', '\''])) {
        Some(word) if word.starts_with('$') => variable_or_file(server, word.trim_matches(['$', '{', '}'])),
        Some(word) => Some(word.to_owned()),
        None if server.keys.text("image")?.contains("bitnami") => variable_or_file(server, "REDIS_PASSWORD"),
        None => None,
    }
}

/// The variable `name`, or the mounted file whose path is in `name_FILE`.
fn variable_or_file(server: &ServiceDraft, name: &str) -> Option<String> {
    let variable = |name: &str| server.keys.get("env")?.get(name)?.as_str();
    if let Some(value) = variable(name) {
        return Some(value.to_owned());
    }
    let path = variable(&format!("{name}_FILE"))?;
    let volume =
        server.keys.items("volumes").iter().find(|volume| volume.get("target") == Some(&path.into()))?;
    let text = match volume.get("content") {
        Some(content) => content.as_str()?.to_owned(),
        None => read_text(&server.origin.directory.join(volume.get("source")?.as_str()?)).ok()?,
    };
    Some(text.trim_end_matches('\n').to_owned())
}
