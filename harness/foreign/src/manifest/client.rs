//! The key `client`: a program, or the settings of a built-in client.

mod http;
mod text;

use std::fmt;
use std::num::NonZeroU16;

use histories::Function;
use replication::NodeId;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

pub use self::http::HttpSettings;
pub(crate) use self::http::{HttpOperation, LOCAL_READ, Matcher};
pub(crate) use self::text::Encoding;
use super::{Manifest, Time};

/// The operations on one key of any kind of object.
const SINGLE_KEY: [Function; 12] = [
    Function::Read,
    Function::Write,
    Function::Cas,
    Function::Append,
    Function::Add,
    Function::Inc,
    Function::Enqueue,
    Function::Dequeue,
    Function::Acquire,
    Function::Release,
    Function::Get,
    Function::Put,
];

const OF_POSTGRES: [Function; 9] = [
    Function::Read,
    Function::Write,
    Function::Cas,
    Function::Append,
    Function::Add,
    Function::Inc,
    Function::Get,
    Function::Put,
    Function::Txn,
];

/// What forwards operations to a system.
#[derive(Debug, Clone)]
pub enum Client {
    /// A shell command that runs a client program.
    Command(String),
    Builtin(Builtin),
}

/// A client that is part of this program.
#[derive(Debug, Clone, Deserialize)]
#[serde(tag = "protocol", rename_all = "kebab-case")]
pub enum Builtin {
    Etcd(EtcdSettings),
    Redis(RedisSettings),
    Postgres(PostgresSettings),
    Http(HttpSettings),
}

/// How to reach etcd's API v3.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct EtcdSettings {
    #[serde(default = "port::<2379>")]
    pub(crate) port: NonZeroU16,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    /// How long a lock outlives the last sign of life of its holder. By default forever.
    pub(crate) lease: Option<Time>,
}

/// How to reach Redis, or another server with its protocol.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RedisSettings {
    #[serde(default = "port::<6379>")]
    pub(crate) port: NonZeroU16,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    pub(crate) sentinel: Option<SentinelSettings>,
}

/// How to reach the sentinels that know the master.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct SentinelSettings {
    #[serde(default = "port::<26379>")]
    pub(crate) port: NonZeroU16,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    /// The name of the master. By default the only one that they monitor.
    pub(crate) master: Option<String>,
}

/// How to reach PostgreSQL, or another server with its protocol.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct PostgresSettings {
    #[serde(default = "port::<5432>")]
    pub(crate) port: NonZeroU16,
    #[serde(default = "postgres")]
    pub(crate) user: String,
    pub(crate) password: Option<String>,
    /// By default the name of the user.
    pub(crate) database: Option<String>,
    /// The node that is asked before every operation whether it has been promoted.
    pub(crate) standby: Option<NodeId>,
}

struct EitherForm;

impl Manifest {
    /// The operations that the client offers, if the manifest or a built-in client names them.
    pub fn offered(&self) -> Option<Vec<Function>> {
        self.offers.clone().or_else(|| self.builtin_client().map(Builtin::functions))
    }

    /// The shipped workload files that the client runs: the `workloads` of the manifest, or else those that a built-in client surely can.
    pub(crate) fn offered_workload_files(&self) -> Vec<&str> {
        match (&self.workloads, self.builtin_client(), &self.offers) {
            (Some(named), ..) => named.iter().map(String::as_str).collect(),
            (None, Some(Builtin::Etcd(_)), None) => vec!["watch", "lease"],
            (None, Some(Builtin::Http(http)), None) => http.workload_files(),
            (None, ..) => Vec::new(),
        }
    }

    /// Whether clients can read one replica by itself.
    pub fn has_replicas(&self) -> bool {
        // Behind a proxy, the replicas may listen on another port.
        let is_reachable = |builtin: &Builtin| self.via.is_none() || matches!(builtin, Builtin::Redis(_));
        self.replicas
            .unwrap_or_else(|| self.builtin_client().is_some_and(|it| it.has_replicas() && is_reachable(it)))
    }

    /// The shell command of the client program, if there is one.
    pub const fn client_command(&self) -> Option<&String> {
        match &self.client {
            Some(Client::Command(command)) => Some(command),
            Some(Client::Builtin(_)) | None => None,
        }
    }

    pub(crate) const fn builtin_client(&self) -> Option<&Builtin> {
        match &self.client {
            Some(Client::Builtin(builtin)) => Some(builtin),
            Some(Client::Command(_)) | None => None,
        }
    }

    /// The first key that asks for more than the built-in client can do, and a sentence that says why.
    pub(super) fn first_beyond_client(&self) -> Option<(&'static str, String)> {
        let builtin = self.builtin_client()?;
        let functions = builtin.functions();
        if let Some(f) = self.offers.iter().flatten().find(|f| !functions.contains(f)) {
            return Some(("offers", format!("this client for {} does not offer `{f}`", builtin.protocol())));
        }
        let lacks_request = matches!(builtin, Builtin::Http(_)) && !builtin.has_replicas();
        (self.replicas == Some(true) && lacks_request)
            .then(|| ("replicas", format!("`replicas` needs the operation `{LOCAL_READ}` in `client`")))
    }
}

impl Builtin {
    /// The value of `protocol`.
    pub const fn protocol(&self) -> &'static str {
        match self {
            Self::Etcd(_) => "etcd",
            Self::Redis(_) => "redis",
            Self::Postgres(_) => "postgres",
            Self::Http(_) => "http",
        }
    }

    /// The port on which the servers accept clients.
    pub const fn port(&self) -> u16 {
        match self {
            Self::Etcd(EtcdSettings { port, .. })
            | Self::Redis(RedisSettings { port, .. })
            | Self::Postgres(PostgresSettings { port, .. })
            | Self::Http(HttpSettings { port, .. }) => port.get(),
        }
    }

    /// The operations that it can perform.
    fn functions(&self) -> Vec<Function> {
        match self {
            Self::Etcd(_) | Self::Redis(_) => SINGLE_KEY.to_vec(),
            Self::Postgres(_) => OF_POSTGRES.to_vec(),
            Self::Http(http) => {
                SINGLE_KEY.into_iter().chain([Function::Txn]).filter(|f| http.has(*f)).collect()
            }
        }
    }

    /// Whether every node is known to have a copy of all data, which can be read by itself.
    fn has_replicas(&self) -> bool {
        match self {
            Self::Etcd(_) => true,
            Self::Redis(redis) => redis.sentinel.is_some(),
            Self::Postgres(_) => false,
            Self::Http(http) => http.operations.keys().any(|name| name.ends_with(LOCAL_READ)),
        }
    }

    /// The first setting that is not allowed, in a sentence.
    fn first_error(&self) -> Option<&'static str> {
        const WHOLE_SECONDS: &str = "`lease` is a whole number of seconds, such as \"2s\"";
        const BOTH: &str = "`user` and `password` belong together";
        const PASSWORD: &str = "a `user` needs a `password`";
        match self {
            Self::Etcd(EtcdSettings { lease: Some(Time(lease)), .. })
                if lease.is_zero() || lease.subsec_nanos() != 0 =>
            {
                Some(WHOLE_SECONDS)
            }
            Self::Etcd(EtcdSettings { user, password, .. }) => {
                (user.is_some() != password.is_some()).then_some(BOTH)
            }
            Self::Redis(
                RedisSettings { user: Some(_), password: None, .. }
                | RedisSettings {
                    sentinel: Some(SentinelSettings { user: Some(_), password: None, .. }), ..
                },
            ) => Some(PASSWORD),
            Self::Redis(_) => None,
            Self::Postgres(PostgresSettings { user, password, database, .. }) => {
                let has_nul =
                    [user].into_iter().chain(password).chain(database).any(|text| text.contains('\0'));
                has_nul.then_some("PostgreSQL's protocol cannot carry the character NUL")
            }
            Self::Http(http) => http.first_error(),
        }
    }
}

const fn port<const NUMBER: u16>() -> NonZeroU16 {
    NonZeroU16::new(NUMBER).expect("no protocol has the port 0")
}

fn postgres() -> String {
    "postgres".to_owned()
}

impl<'de> Deserialize<'de> for Client {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(EitherForm)
    }
}

impl<'de> Visitor<'de> for EitherForm {
    type Value = Client;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a command, or a table such as { protocol = \"redis\", port = 6379 }")
    }

    fn visit_str<E: Error>(self, command: &str) -> Result<Client, E> {
        Ok(Client::Command(command.to_owned()))
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Client, A::Error> {
        let builtin = Builtin::deserialize(MapAccessDeserializer::new(table))?;
        builtin.first_error().map_or(Ok(Client::Builtin(builtin)), |error| Err(Error::custom(error)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(client: &str) -> Result<Manifest, String> {
        Manifest::parse("x.toml", &format!("run = 'a'\nclient = {client}")).map_err(|error| error.to_string())
    }

    #[test]
    fn each_protocol_has_its_own_defaults() {
        let check = |client: &str, port: u16, offered: usize, has_replicas: bool| {
            let manifest = parse(client).unwrap();
            assert_eq!(manifest.builtin_client().unwrap().port(), port, "{client}");
            assert_eq!(manifest.offered().unwrap().len(), offered, "{client}");
            assert_eq!(manifest.has_replicas(), has_replicas, "{client}");
        };
        check("{ protocol = 'etcd' }", 2379, 12, true);
        check("{ protocol = 'etcd', port = 1 }\nreplicas = false\noffers = ['read']", 1, 1, false);
        check("{ protocol = 'redis' }", 6379, 12, false);
        check("{ protocol = 'redis', sentinel = {} }", 6379, 12, true);
        check("{ protocol = 'postgres' }", 5432, 9, false);
        check(
            "{ protocol = 'http', operations.set-add.path = '/', operations.local-read.path = '/' }",
            80,
            1,
            true,
        );
    }

    #[test]
    fn a_wrong_setting_is_refused() {
        let http = |operation: &str| format!("{{ protocol = 'http', operations.read = {{ {operation} }} }}");
        for (client, expected) in [
            ("3".to_owned(), "expected a command, or a table"),
            ("{ port = 1 }".to_owned(), "the key \"protocol\" is missing"),
            ("{ protocol = 'mysql' }".to_owned(), "line 2: unknown variant `mysql`"),
            ("{ protocol = 'redis', database = 'a' }".to_owned(), "line 2: unknown field `database`"),
            ("{ protocol = 'redis', port = 0 }".to_owned(), "line 2: "),
            ("{ protocol = 'redis', user = 'a' }".to_owned(), "line 2: a `user` needs a `password`"),
            ("{ protocol = 'etcd', lease = '1500ms' }".to_owned(), "whole number of seconds"),
            (
                "{ protocol = 'etcd' }\noffers = ['txn']".to_owned(),
                "line 3: this client for etcd does not offer `txn`",
            ),
            ("{ protocol = 'http' }".to_owned(), "needs requests"),
            (http("path = '/'") + "\nreplicas = true", "line 3: `replicas` needs the operation `local-read`"),
            (http("method = 'GET'"), "the key \"path\" is missing"),
            (http("path = '{key}'"), "begins with a slash"),
            (http("path = '/{kee}'"), "unknown placeholder"),
            (http("path = '/', result = 'a.b'"), "JSON pointer"),
            (http("path = '/', pattern = 'a'"), "has one group"),
            (http("path = '/', absent = 'a'"), "expected a status"),
            (http("path = '/', headers.a = \"b\\nc\""), "is one line"),
        ] {
            let error = parse(&client).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
