//! Third-party systems that can be tested by name. `tribunal init --from NAME` copies their files.

use crate::package::Shipped;

/// A shipped system: the name of its manifest, its directory if that has another name, and its other files.
macro_rules! shipped {
    ($name:literal, $files:tt) => {
        shipped!($name in $name, $files)
    };
    ($name:literal in $folder:literal, [$($file:literal),*]) => {
        Shipped {
            name: $name,
            manifest: include_str!(concat!("../shipped/", $folder, "/", $name, ".toml")),
            files: &[$(($file, include_str!(concat!("../shipped/", $folder, "/", $file)))),*],
        }
    };
}

/// All shipped systems.
pub const ALL: [Shipped; 15] = [
    shipped!("etcd", []),
    shipped!("etcd-lease" in "etcd", []),
    shipped!("redis-sentinel", []),
    shipped!("postgres", []),
    shipped!("postgres-sync" in "postgres", []),
    shipped!("patroni", []),
    shipped!("mariadb-galera", ["mariadb.py"]),
    shipped!("sqlite", ["client.py", "server.py"]),
    shipped!("sqlite-unsynced" in "sqlite", ["client.py", "server.py"]),
    shipped!("nats-jetstream", ["nats.py"]),
    shipped!("zookeeper", ["zk.py"]),
    shipped!("ovsdb", ["ovsdb.py"]),
    shipped!("rabbitmq", ["rabbit.py"]),
    shipped!("pysyncobj", ["server.py"]),
    Shipped {
        name: "register",
        manifest: include_str!("../shipped/register/register.toml"),
        files: &[
            ("client.py", include_str!("../shipped/clients/client.py")),
            ("server.py", include_str!("../shipped/register/server.py")),
        ],
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ExternalSystem, Package};
    use contract::System;

    #[test]
    fn every_shipped_system_has_all_its_files() {
        for shipped in &ALL {
            let directory = tempfile::tempdir().expect("a directory");
            let saved = Package::shipped(shipped).save(directory.path()).expect("it is written");
            let package = Package::load(&saved).expect("it is whole");
            let named: Vec<String> = package.files().map(|file| file.display().to_string()).collect();
            let files: Vec<&str> = shipped.files.iter().map(|(name, _)| *name).collect();
            assert_eq!(named, files, "the commands of {} name its files", shipped.name);
            assert!(!ExternalSystem::new(package).summary().is_empty());
        }
    }
}
