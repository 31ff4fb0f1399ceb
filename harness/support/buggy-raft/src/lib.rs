//! A small Raft server with bugs from the literature, and its client. It measures how soon tribunal finds a bug in a system that it knows
//! only through a manifest.
//!
//! It shares no code with tribunal. It has no snapshots. A bug never makes it panic or log anything, so only clients can notice one.
#![expect(clippy::disallowed_methods, reason = "it is a real server, with threads, sockets and a clock")]

mod admin;
mod bug;
mod client;
mod disk;
mod identity;
mod message;
mod network;
mod node;
mod server;
mod store;
mod version;

use std::io;
use std::path::Path;
use std::process::ExitCode;

pub use bug::Bug;

use message::{ADD, REMOVE};
use version::Version;

/// The first arguments that select the server and the client.
const SERVER: &str = "raft-server";
const CLIENT: &str = "raft-client";

/// Those that select a server whose members and version can change, and the commands of its operator.
const MEMBER: &str = "raft-member";
const ADMIN: &str = "raft-admin";

/// The number of nodes that can join.
const RESERVE: usize = 2;

/// With this environment variable, a server opens a TCP connection for each message.
const DIALS: &str = "RAFT_DIALS";

/// The word for a server without a bug.
const CORRECT: &str = "correct";

/// Runs the server, the client or a command of the operator, if the arguments of this process ask for one.
pub fn entry() -> Option<ExitCode> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let ended = match args[..] {
        [SERVER, bug, name, ref names @ ..] => {
            parse(bug).and_then(|bug| server::run_founder(Version::Old, bug, name, names))
        }
        [MEMBER, version, bug, name, ref names @ ..] => parse(bug).and_then(|bug| {
            server::run_member(version.parse().map_err(|_| unknown("version", version))?, bug, name, names)
        }),
        [ADMIN, "init", bug, name] => parse(bug).and_then(|bug| identity::create(name, bug)),
        [ADMIN, f @ (ADD | REMOVE), name, ref names @ ..] => admin::change(f, name, names),
        [ADMIN, "list", ref names @ ..] => admin::list(names),
        [CLIENT, ref names @ ..] => client::run(names),
        _ => return None,
    };
    Some(ended.map_or_else(
        |error| {
            eprintln!("{error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    ))
}

/// The manifest of a cluster with `bug`, with an operator only if the bug needs one. The `main` of `program` begins with [`entry`].
pub fn manifest(program: &Path, bug: Option<Bug>) -> String {
    if bug.is_some_and(Bug::needs_operator) {
        operated_manifest(program, bug)
    } else {
        base_manifest(program, SERVER, bug)
    }
}

/// The same without an operator, for servers that open a TCP connection for each message.
pub fn dialling_manifest(program: &Path, bug: Option<Bug>) -> String {
    base_manifest(program, SERVER, bug).replacen("run = \"", &format!("run = \"{DIALS}=1 "), 1)
}

/// The same as [`manifest`], with changes of members and upgrades.
pub fn operated_manifest(program: &Path, bug: Option<Bug>) -> String {
    let base = base_manifest(program, &format!("{MEMBER} {}", Version::Old), bug);
    let program = program.display();
    let bug = bug.map_or(CORRECT, Into::into);
    let new = Version::New;
    format!(
        r#"{base}membership.join = "exec '{program}' {ADMIN} init {bug} {{name}}"
membership.admit = "exec '{program}' {ADMIN} {ADD} {{name}} {{names}}"
membership.leave = "exec '{program}' {ADMIN} {REMOVE} {{name}} {{names}}"
membership.list = "exec '{program}' {ADMIN} list {{names}}"
membership.reserve = {RESERVE}
upgrade.run = "exec '{program}' {MEMBER} {new} {bug} {{name}} {{names}}"
upgrade.downgrade = true
"#
    )
}

/// `server` has the first arguments of a node.
fn base_manifest(program: &Path, server: &str, bug: Option<Bug>) -> String {
    // Nodes have these directories to themselves, so they would not find a program that was built there.
    let is_hidden = ["/tmp", "/var/tmp", "/run"].iter().any(|private| program.starts_with(private));
    let readable = match program.parent() {
        Some(directory) if is_hidden => format!("readable = ['{}']\n", directory.display()),
        Some(_) | None => String::new(),
    };
    let program = program.display();
    // Without the key, a search also tries other sizes.
    let nodes = match bug.map(Bug::nodes) {
        None | Some(3) => String::new(),
        Some(nodes) => format!("nodes = {nodes}\n"),
    };
    let bug = bug.map_or(CORRECT, Into::into);
    format!(
        r#"{nodes}run = "exec '{program}' {server} {bug} {{name}} {{names}}"
client = "exec '{program}' {CLIENT} {{names}}"
primary = {{ gained = "became leader", lost = "became follower" }}
election = "became candidate"
offers = ["read", "write", "cas", "append"]
{readable}"#
    )
}

fn parse(bug: &str) -> io::Result<Option<Bug>> {
    if bug == CORRECT {
        return Ok(None);
    }
    bug.parse().map(Some).map_err(|_| unknown("bug", bug))
}

fn unknown(what: &str, word: &str) -> io::Error {
    io::Error::other(format!("there is no {what} {word:?}"))
}
