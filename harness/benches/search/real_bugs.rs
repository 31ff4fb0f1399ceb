//! Bugs of real systems. A case names a system, a workload and families of faults, but never a schedule.

use std::path::{Path, PathBuf};

use crate::table::Section;

/// A rule of the nemesis or of the search was written for each of these.
const TUNED: [&str; 12] = [
    "etcd-11613",
    "etcd-13766",
    "etcd-14370",
    "etcd-15247",
    "memcached-incr",
    "nats-4196",
    "ovsdb-join",
    "redis-10924",
    "redis-12685",
    "redis-12761",
    "zookeeper-2332",
    "zookeeper-4643",
];

const BY_DESIGN: [&str; 3] = ["postgres-async", "redis-sentinel", "sqlite-unsynced"];

/// Words of the reports of lost writes.
const LOSS: &[&str] = &["lost", "old value", "missing", "gone"];

/// Words of the reports of a node that cannot start again.
const EXIT: &[&str] = &["exited by itself", "logged an alarm"];

#[derive(Debug)]
pub(crate) struct RealBug {
    pub(crate) name: &'static str,
    pub(crate) system: System,
    pub(crate) options: &'static str,
    /// The report of a failure that counts has one of these. With none, any failure counts.
    pub(crate) symptoms: &'static [&'static str],
    pub(crate) affected: Version,
    /// The control, in which nothing must be found.
    pub(crate) fixed: Option<Version>,
}

/// Where a manifest is.
#[derive(Debug, Clone, Copy)]
pub(crate) enum System {
    Shipped(&'static str),
    Checkout(&'static str),
    /// In the directory of `--systems`.
    Outside(&'static str),
}

/// Where a server is installed. All but `Machine` name a directory in that of `--versions`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Version {
    /// The package of Debian 12, unless the manifest names another.
    Machine,
    /// An environment of conda-forge.
    Programs(&'static str),
    /// The same, of which only the shared libraries are used.
    Libraries(&'static str),
    /// The `--target` of pip.
    Python(&'static str),
    /// Two environments of conda-forge. The manifest upgrades to the programs of the second, which follow in `PATH`.
    Upgrade(&'static str, &'static str),
}

impl RealBug {
    pub(crate) fn section(&self) -> Section {
        match self.system {
            System::Outside(_) => Section::Outside,
            _ if self.name.starts_with("planted-") => Section::Planted,
            _ if BY_DESIGN.contains(&self.name) => Section::ByDesign,
            _ if TUNED.contains(&self.name) => Section::Tuned,
            System::Shipped(_) | System::Checkout(_) => Section::Untuned,
        }
    }
}

impl System {
    /// The value of `--system`. `None` if it is outside the checkout, and there is no such `directory`.
    pub(crate) fn argument(self, directory: Option<&Path>) -> Option<PathBuf> {
        match self {
            Self::Shipped(name) => Some(name.into()),
            Self::Checkout(path) => Some(Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name(path)),
            Self::Outside(path) => Some(directory?.join(path)),
        }
    }
}

impl Version {
    /// A search path, and the directories in that of `--versions` with which it must begin.
    pub(crate) fn search_path(self) -> Option<(&'static str, Vec<PathBuf>)> {
        let programs = |name| Path::new(name).join("bin");
        match self {
            Self::Machine => None,
            Self::Programs(name) => Some(("PATH", vec![programs(name)])),
            Self::Libraries(name) => Some(("LD_LIBRARY_PATH", vec![Path::new(name).join("lib")])),
            Self::Python(name) => Some(("PYTHONPATH", vec![name.into()])),
            Self::Upgrade(old, new) => Some(("PATH", vec![programs(old), programs(new)])),
        }
    }
}

const fn bug(
    name: &'static str,
    system: System,
    options: &'static str,
    symptoms: &'static [&'static str],
) -> RealBug {
    RealBug { name, system, options, symptoms, affected: Version::Machine, fixed: None }
}

/// `harness/benches/search/README.md` describes them.
pub(crate) const ALL: &[RealBug] = &[
    bug(
        "zookeeper-4643",
        System::Shipped("zookeeper"),
        "--workload register --nemesis kill --rate 20 --time-limit 40s",
        LOSS,
    ),
    bug(
        "zookeeper-2332",
        System::Shipped("zookeeper"),
        "--workload register --nemesis kill --rate 20 --time-limit 15s",
        EXIT,
    ),
    bug(
        "redis-sentinel",
        System::Shipped("redis-sentinel"),
        "--workload append --nemesis partition --rate 20 --time-limit 20s",
        LOSS,
    ),
    bug(
        "postgres-async",
        System::Shipped("postgres"),
        "--workload append --nemesis partition --rate 20 --time-limit 30s",
        LOSS,
    ),
    bug(
        "sqlite-unsynced",
        System::Shipped("sqlite-unsynced"),
        "--workload txn-short --nemesis power --rate 20 --time-limit 10s",
        &[],
    ),
    bug(
        "nats-partition",
        System::Shipped("nats-jetstream"),
        "--workload set --nemesis partition --rate 20 --time-limit 20s",
        LOSS,
    ),
    bug(
        "ovsdb-duplicate",
        System::Shipped("ovsdb"),
        "--workload append --nemesis partition --rate 20 --time-limit 20s",
        &["twice"],
    ),
    RealBug {
        affected: Version::Python("pysyncobj-0.3.14"),
        fixed: Some(Version::Python("pysyncobj-0.3.17")),
        ..bug(
            "pysyncobj",
            System::Shipped("pysyncobj"),
            "--workload append --nemesis all --without power,disk,clock,resource,connection --rate 20 --time-limit 30s",
            LOSS,
        )
    },
    RealBug {
        affected: Version::Programs("redis-server-7.4.0"),
        fixed: Some(Version::Programs("redis-server-7.4.7")),
        ..bug(
            "redis-waitaof",
            System::Checkout("docs/how-to/redis-waitaof.toml"),
            "--workload set --nemesis power --rate 10 --time-limit 20s",
            LOSS,
        )
    },
    RealBug {
        fixed: Some(Version::Libraries("libsqlite-3.53.4")),
        ..bug(
            "sqlite-wal-reset",
            System::Checkout("harness/benches/search/systems/sqlite-wal.toml"),
            "--time-limit 5s",
            &[],
        )
    },
    RealBug {
        affected: Version::Programs("etcd-3.4.16"),
        fixed: Some(Version::Machine),
        ..bug(
            "etcd-14370",
            System::Shipped("etcd"),
            "--nodes 1 --workload append --nemesis kill,power,pause --rate 20 --time-limit 10s",
            LOSS,
        )
    },
    RealBug {
        affected: Version::Programs("redis-server-7.0.0"),
        fixed: Some(Version::Programs("redis-server-7.4.7")),
        ..bug(
            "redis-10737",
            System::Checkout("harness/benches/search/systems/redis-aof.toml"),
            "--workload append --nemesis power --rate 20 --time-limit 10s",
            &["lost", "logged an alarm"],
        )
    },
    RealBug {
        affected: Version::Programs("redis-server-7.0.0"),
        fixed: Some(Version::Programs("redis-server-7.4.7")),
        ..bug(
            "redis-10924",
            System::Checkout("harness/benches/search/systems/redis-cluster.toml"),
            "--workload append --nemesis power --rate 20 --time-limit 10s",
            &["corrupted cluster config"],
        )
    },
    bug(
        "nats-7564",
        System::Shipped("nats-jetstream"),
        "--workload set --consistency eventual --nemesis power --rate 20 --time-limit 10s",
        LOSS,
    ),
    bug(
        "nats-7549",
        System::Shipped("nats-jetstream"),
        "--workload set --consistency eventual --nemesis bit-rot,kill --rate 10 --concurrency 3 --time-limit 20s",
        LOSS,
    ),
    bug(
        "redis-6416",
        System::Checkout("harness/benches/search/systems/redis-replicas.toml"),
        "--workload append --nemesis clock --rate 10 --time-limit 15s",
        &["stopped answering"],
    ),
    bug(
        "etcd-20418",
        System::Shipped("etcd"),
        "--workload register --nemesis pause,partition,packet --time-limit 15s",
        &["stale", "old value"],
    ),
    bug(
        "etcd-15247",
        System::Shipped("etcd"),
        "--workload lease --nemesis stalled-sync --rate 5 --time-limit 20s",
        &["expired early"],
    ),
    bug(
        "nats-4196",
        System::Shipped("nats-jetstream"),
        "--workload set --nemesis action,kill --rate 20 --time-limit 15s",
        LOSS,
    ),
    bug(
        "etcd-17780",
        System::Checkout("harness/benches/search/systems/etcd-compaction.toml"),
        "--nodes 3 --workload lock --nemesis action,kill --rate 20 --time-limit 10s",
        // These versions have another bug: after a compaction, a watch misses a deletion.
        &["fencing token"],
    ),
    bug(
        "ovsdb-join",
        System::Shipped("ovsdb"),
        "--workload append --nemesis membership,partition,packet --rate 5 --concurrency 3 --time-limit 20s",
        &["join"],
    ),
    RealBug {
        affected: Version::Upgrade("redis-server-7.0.12", "redis-server-7.2.3"),
        fixed: Some(Version::Upgrade("redis-server-7.0.12", "redis-server-7.2.7")),
        ..bug(
            "redis-12761",
            System::Checkout("harness/benches/search/systems/redis-upgrade.toml"),
            "--workload append --nemesis upgrade,kill --rate 10 --time-limit 15s",
            EXIT,
        )
    },
    RealBug {
        affected: Version::Upgrade("redis-server-6.2.6", "redis-server-7.2.2"),
        ..bug(
            "redis-12685",
            System::Checkout("harness/benches/search/systems/redis-upgrade.toml"),
            "--workload append --nemesis upgrade --rate 10 --time-limit 15s",
            // This version also exits as in `redis-12761`.
            &["stopped answering"],
        )
    },
    bug(
        "etcd-22340",
        System::Shipped("etcd"),
        "--workload register --nemesis membership,power --rate 20 --time-limit 15s",
        &["snapshot file"],
    ),
    RealBug {
        affected: Version::Programs("etcd-3.4.3"),
        fixed: Some(Version::Machine),
        ..bug(
            "etcd-11613",
            System::Shipped("etcd"),
            "--nodes 3 --workload lock --nemesis action,kill --rate 20 --time-limit 15s",
            // In a mix, a deleted key that returns to one replica also shows in the queue and in the revisions.
            &["fencing token", "acquire", "was enqueued once", "inconsistent-offsets"],
        )
    },
    RealBug {
        affected: Version::Programs("etcd-3.5.1"),
        fixed: Some(Version::Machine),
        ..bug(
            "etcd-13766",
            System::Shipped("etcd"),
            // A single node loses writes as in `etcd-14370`.
            "--nodes 3 --workload append --nemesis stall,kill --time-limit 15s",
            &["does not contain", "old value"],
        )
    },
    RealBug {
        affected: Version::Programs("memcached-1.4.5"),
        fixed: Some(Version::Programs("memcached-1.5.14")),
        ..bug(
            "memcached-incr",
            System::Checkout("harness/benches/search/systems/memcached.toml"),
            "--workload counter --nemesis stall --time-limit 10s",
            &[],
        )
    },
    RealBug {
        affected: Version::Programs("memcached-1.5.12"),
        fixed: Some(Version::Programs("memcached-1.5.14")),
        ..bug(
            "memcached-469",
            System::Checkout("harness/benches/search/systems/memcached-delete.toml"),
            "--nemesis stall --time-limit 10s",
            &["deleted"],
        )
    },
    bug(
        "planted-compaction",
        System::Checkout("harness/tests/real/compacting.toml"),
        "--workload register --nemesis kill --rate 20 --keys 30 --concurrency 2 --time-limit 10s",
        LOSS,
    ),
    bug(
        "antietcd-stale-read",
        System::Outside("antietcd/antietcd.toml"),
        "--workload register --nemesis partition --rate 20 --time-limit 20s",
        LOSS,
    ),
    bug(
        "mnesia-empty-schema",
        System::Outside("mnesia/mnesia.toml"),
        "--workload append --nemesis power --rate 10 --concurrency 3 --time-limit 10s",
        EXIT,
    ),
    RealBug {
        affected: Version::Programs("valkey-server-9.1.0"),
        ..bug(
            "valkey-identity",
            System::Outside("valkey-cluster/valkey-cluster.toml"),
            "--workload append --nemesis power --rate 20 --time-limit 10s",
            &["mismatching sender ID"],
        )
    },
    RealBug {
        affected: Version::Programs("garage-2.2.0"),
        ..bug(
            "garage-peer-list",
            System::Outside("garage/garage.toml"),
            "--workload set --consistency eventual --nemesis power --recovery 10s --rate 10 --concurrency 3 --time-limit 10s",
            &["(unavailable)"],
        )
    },
];
