//! The files that `tribunal init` writes: a manifest, and a client in the user's language. They work immediately, with an example server if
//! the user names none.

use nemesis_policy::Crashes;

/// File names with contents.
pub type Files = Vec<(String, String)>;

/// A language that a client can be written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    Python,
    Node,
    Shell,
    Go,
    Rust,
}

/// The user's answers to the questions of `tribunal init`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answers {
    pub name: String,
    /// Shell command that runs one node. `None` for the example server.
    pub run: Option<String>,
    pub nodes: usize,
    pub language: Language,
    pub storage: Storage,
    pub crashes: Crashes,
}

/// Where a node keeps its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Storage {
    Disk,
    Memory,
}

impl Storage {
    pub const ALL: [Self; 2] = [Self::Disk, Self::Memory];

    /// Its name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Memory => "memory",
        }
    }

    /// What most protocols with such a storage survive.
    pub const fn usual_crashes(self) -> Crashes {
        match self {
            Self::Disk => Crashes::Any,
            Self::Memory => Crashes::Minority,
        }
    }
}

/// The server of the tutorial.
const SERVER: &str = include_str!("../shipped/register/server.py");

/// What a manifest says about the user's own server.
const OWN_SERVER: &str = r#"# {name}, {names}, {ip}, {data} and {n1.ip} are replaced. This repeats a string for every node:
# lists.peers = "{name}=http://{ip}:7000,"
run = COMMAND
# Succeeds when a node can serve:
# ready = { http = "http://{ip}:8000/health" }
# Succeeds on the primary:
# primary = { http = "http://{ip}:8000/role", pattern = "leader" }
# How long a failover takes, if that is more than a second:
# detects-within = "3s"
# HTTP and the protocols of etcd, Redis and PostgreSQL need no client program: tribunal help clients"#;

impl Language {
    /// All languages, in the order in which they are offered.
    pub const ALL: [Self; 5] = [Self::Python, Self::Node, Self::Shell, Self::Go, Self::Rust];

    /// Its name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Python => "python",
            Self::Node => "node",
            Self::Shell => "shell",
            Self::Go => "go",
            Self::Rust => "rust",
        }
    }

    /// The client's file and its text.
    pub const fn client(self) -> (&'static str, &'static str) {
        match self {
            Self::Python => ("client.py", include_str!("../shipped/clients/client.py")),
            Self::Node => ("client.js", include_str!("../shipped/clients/client.js")),
            Self::Shell => ("client.sh", include_str!("../shipped/clients/client.sh")),
            Self::Go => ("client.go", include_str!("../shipped/clients/client.go")),
            Self::Rust => ("client.rs", include_str!("../shipped/clients/client.rs")),
        }
    }

    /// The command that runs the client.
    pub const fn command(self) -> &'static str {
        match self {
            Self::Python => "exec python3 client.py {name}",
            Self::Node => "exec node client.js {name}",
            Self::Shell => "exec sh client.sh {name}",
            Self::Go => {
                "flock client.go sh -c '[ -x client ] || go build -o client client.go'; exec ./client {name}"
            }
            Self::Rust => {
                "flock client.rs sh -c '[ -x client ] || rustc -O -o client client.rs'; exec ./client {name}"
            }
        }
    }
}

/// The files for the system that `answers` describe.
pub fn files(answers: &Answers) -> Files {
    let (client, text) = answers.language.client();
    let mut files =
        vec![(format!("{}.toml", answers.name), manifest(answers)), (client.to_owned(), text.to_owned())];
    if answers.run.is_none() {
        files.push(("server.py".to_owned(), SERVER.to_owned()));
    }
    files
}

fn manifest(Answers { name, run, nodes, language, storage, crashes }: &Answers) -> String {
    let mut server = match run {
        Some(run) => OWN_SERVER.replace("COMMAND", &toml::Value::from(run.as_str()).to_string()),
        None => "run = \"exec python3 server.py {names}\"\nready = \"grep -q serving {log}\"".to_owned(),
    };
    if run.is_some() || *storage != Storage::Disk || *crashes != Crashes::Any {
        server += &format!(
            "\n# Whether a node has its data after a crash:\ndurable = {}\n\
             # The crashes that the protocol survives: any, minority (at a time), permanent (no restart) or none\n\
             crashes = \"{crashes}\"",
            *storage == Storage::Disk
        );
    }
    let client = toml::Value::from(language.command());
    format!(
        "# Describes {name} to tribunal. All keys: tribunal help manifest\nnodes = {nodes}\n{server}\n\
         client = {client}\noffers = [\"read\", \"write\"]\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Manifest;

    #[test]
    fn every_starter_is_a_manifest_with_its_files() {
        for language in Language::ALL {
            for run in [None, Some("./server --name \"{name}\"".to_owned())] {
                let answers = Answers {
                    name: "kv".to_owned(),
                    run: run.clone(),
                    nodes: 5,
                    language,
                    storage: Storage::Memory,
                    crashes: Crashes::Permanent,
                };
                let files = files(&answers);
                let manifest = Manifest::parse("kv.toml", &files[0].1).expect("it is whole");
                assert_eq!(manifest.replica_count(), 5);
                assert_eq!(
                    (manifest.services[0].durable, manifest.services[0].crashes),
                    (false, answers.crashes)
                );
                assert!(run.is_none_or(|run| manifest.services[0].run.as_ref().unwrap().texts() == [run]));
                assert!(manifest.client_command().unwrap().contains(language.client().0));
            }
        }
    }
}
