//! How many locks a second the lock service gives out: `cargo bench -p tribunal --bench locks`.
//!
//! Three real nodes in the lab and ten clients. Each client takes a lock and releases it, again and again: a lock of its own or the one
//! that all want, with clients that keep their locks until another one wants them, or that give every lock back at once. Memory and disk
//! are those of the largest node: they do not grow with the number of requests.
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]
#![expect(clippy::unwrap_used, reason = "what fails ends the benchmark")]

use std::process::ExitCode;
use std::time::{Duration, Instant};

use contract::Object;
use engine::workload::lock;
use histories::Outcome;
use replica_server::Client as Connection;
use replication::group::{LeaderFinder, LockCall, LockClient, LockReturn};
use replication::service::kv::KeyValue;
use replication::session::{ClientTimeouts, RetryPolicy};
use replication::{ClientId, Conclusion};
use systems::rsm::Node;

mod group;

use group::Group;

const NODES: usize = 3;
const CLIENTS: u64 = 10;
/// Nothing is counted before: views begin, connections are made.
const WARM_UP: Duration = Duration::from_secs(2);
const MEASURED: Duration = Duration::from_secs(5);

/// Which lock a client takes.
#[derive(Debug, Clone, Copy)]
enum Locks {
    Own,
    Common,
}

fn main() -> ExitCode {
    group::confined(|_| compare())
}

fn compare() {
    println!(
        "{:<8}{:<10}{:<16}{:>10}{:>12}{:>12}",
        "system", "lock", "after use", "pairs/s", "memory", "disk"
    );
    for locks in [Locks::Own, Locks::Common] {
        for system in ["rsm", "vr", "paxos"] {
            measure(system, locks, "given back", give_back);
        }
        measure("rsm", locks, "kept", keep);
    }
}

fn measure(system: &str, locks: Locks, after_use: &str, use_locks: fn(&Group, Locks, Count) -> Vec<Count>) {
    let group = Group::open(system, NODES, None);
    let counts = use_locks(&group, locks, Count { begin: Instant::now() + WARM_UP, pairs: 0 });
    let per_second = counts.iter().map(|count| f64::from(count.pairs)).sum::<f64>() / MEASURED.as_secs_f64();
    let locks = format!("{locks:?}").to_lowercase();
    let memory = group.memory_mib();
    let disk = group.disk_mib();
    println!("{system:<8}{locks:<10}{after_use:<16}{per_second:>10.0}{memory:>8.1} MiB{disk:>8.1} MiB");
}

impl Locks {
    fn name(self, process: u64) -> String {
        match self {
            Self::Own => format!("lock-{process}"),
            Self::Common => "lock".to_owned(),
        }
    }
}

/// Counts what a client does after the warm-up, until the time is up.
#[derive(Debug, Clone, Copy)]
struct Count {
    begin: Instant,
    pairs: u32,
}

impl Count {
    fn goes_on(&self) -> bool {
        Instant::now() < self.begin + MEASURED
    }

    fn add(&mut self) {
        self.pairs += u32::from(self.begin <= Instant::now());
    }
}

/// Clients that give every lock back at once, as those of the workload.
fn give_back(group: &Group, locks: Locks, mut count: Count) -> Vec<Count> {
    group::all(group.clients(CLIENTS, Object::Lock).map(|(process, mut client)| async move {
        let name = locks.name(process.0);
        while count.goes_on() {
            let acquire = lock::acquire(name.as_str().into(), process).by(process);
            let Outcome::Ok(fence) = client.invoke(&acquire).await else { continue };
            let release = lock::release(name.as_str().into(), process, &fence).by(process);
            while !matches!(client.invoke(&release).await, Outcome::Ok(_)) {}
            count.add();
        }
        count
    }))
}

/// Clients that keep a lock until another one wants it.
fn keep(group: &Group, locks: Locks, mut count: Count) -> Vec<Count> {
    let timeout = ClientTimeouts {
        resend_after: Duration::from_millis(400),
        give_up_after: Duration::from_secs(60),
        persistence: RetryPolicy::Retry,
    };
    group::all((0..CLIENTS).map(|process| {
        let me = ClientId(process);
        let lock = locks.name(process);
        let finder: LeaderFinder<Node<KeyValue>> = LeaderFinder::new(group.roster.replicas.clone());
        let session = LockClient::new(me, finder, timeout, Duration::from_millis(100));
        let mut client = Connection::new(session, me, group.addresses.0.clone());
        async move {
            while count.goes_on() {
                let acquired = client.invoke(LockCall::Acquire(lock.clone())).await;
                if matches!(acquired, Conclusion::Answered(LockReturn::Acquired(_))) {
                    client.invoke(LockCall::Release(lock.clone())).await;
                    count.add();
                }
                // A lock that is kept takes no time, so others would never run.
                tokio::task::yield_now().await;
            }
            count
        }
    }))
}
