//! `vr` and `paxos` as black boxes: a manifest starts their servers, and this program is their client.

use std::collections::BTreeMap;
use std::io;
use std::net::ToSocketAddrs;
use std::path::Path;
use std::process::ExitCode;

use contract::client::ObjectSet;
use contract::{Addresses, ClientsConfig, Locks, Object, System};
use histories::{Function, Invocation, Outcome, Process};
use serde::Deserialize;
use serde_json::{Value, json};

/// The first argument that selects the client.
const CLIENT: &str = "built-in-client";

/// The event log of a node. It is not on the disk that loses power, and only its lines about roles are printed.
const EVENTS: &str = "/dev/shm/events";

const PORT: u16 = 7000;
const NODES: usize = 5;

/// A flaw of a built-in system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Flaw {
    system: &'static str,
    pub(crate) name: &'static str,
}

#[derive(Deserialize)]
struct Question {
    f: Function,
    key: String,
    value: Value,
}

/// All but the one that needs a membership change, which a manifest cannot ask for.
pub(crate) fn flaws() -> Vec<Flaw> {
    let of = |system| {
        let flaws = built_in(system).flaws().into_iter().filter(|flaw| flaw.variant_of.is_none());
        flaws.map(move |flaw| Flaw { system, name: flaw.name })
    };
    ["vr", "paxos"].into_iter().flat_map(of).filter(|flaw| flaw.name != "vr-epoch-without-transfer").collect()
}

pub(crate) fn manifest(benchmark: &Path, tribunal: &Path, Flaw { system, name }: Flaw) -> String {
    let benchmark = benchmark.display();
    let tribunal = tribunal.display();
    let (gained, lost, election) = match system {
        "vr" => ("normal.*primary", "view-entered|normal.*backup", "view-entered"),
        _ => ("took-over", "stepped-down", "preparing"),
    };
    let built_in = built_in(system);
    format!(
        r#"nodes = {NODES}
lists.peers = "--peer {{name}}={{ip}}:{PORT} "
run = """
: > {EVENTS}
tail -n +1 -f {EVENTS} | grep --line-buffered -E '{gained}|{lost}|{election}' &
exec '{tribunal}' node own {system} --flaw {name} --name {{name}} {{peers}} --seed {{number}} --data {{data}} --events {EVENTS}
"""
client = "exec '{benchmark}' {CLIENT} {system}"
primary = {{ gained = "{gained}", lost = "{lost}" }}
election = "{election}"
detects-within = "{:?}"
timeout = "10s"
offers = ["read", "append"]
"#,
        built_in.detector()
    )
}

/// Runs the client, if the arguments of this process ask for it.
pub(crate) fn entry() -> Option<ExitCode> {
    let mut args = std::env::args().skip(1);
    args.next().filter(|role| role == CLIENT)?;
    let system = built_in(&args.next()?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let ended = runtime.and_then(|runtime| runtime.block_on(answer_questions(&*system)));
    Some(ended.inspect_err(|error| eprintln!("{error}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS))
}

fn built_in(name: &str) -> engine::config::test::SystemUnderTest {
    tribunal::registry().look_up(&name.into()).expect("it is built in")
}

async fn answer_questions(system: &dyn System) -> io::Result<()> {
    let roster = system.roster(NODES);
    let mut addresses = Addresses(BTreeMap::new());
    for node in &roster.replicas {
        addresses.0.extend((node.as_str(), PORT).to_socket_addrs()?.next().map(|address| (*node, address)));
    }
    let config = ClientsConfig {
        concurrency: 1,
        object: Object::List,
        flaw: None,
        isolation: None,
        locks: Locks::Returned,
        maelstrom_schema: None,
        hung_after: None,
        mixed_objects: ObjectSet::EMPTY,
    };
    let clients = system.as_processes().expect("it runs as processes").clients(&roster, &addresses, config);
    // Servers tell clients apart by their process, so no two programs may use the same.
    let mut process = Process(u64::from(std::process::id()) * 100_003);
    let mut client = clients.open(process);
    for line in io::stdin().lines() {
        let Question { f, key, value } = serde_json::from_str(&line?)?;
        let outcome = client.invoke(&Invocation { process, f, key: key.as_str().into(), value }).await;
        let answer = match outcome {
            Outcome::Ok(value) => json!({"ok": value}),
            Outcome::Fail { error, .. } => json!({"fail": error}),
            Outcome::Info { error } => {
                process.0 += 1;
                client = clients.open(process);
                json!({"info": error})
            }
        };
        println!("{answer}");
    }
    Ok(())
}
