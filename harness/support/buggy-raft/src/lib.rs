//! A small Raft server with bugs from the literature, and its client. It measures how soon tribunal finds a bug in a system that it knows
//! only through a manifest.
//!
//! It shares no code with tribunal. It has no snapshots and no changes of members. A bug never makes it panic or log anything, so only
//! clients can notice one.
#![expect(clippy::disallowed_methods, reason = "it is a real server, with threads, sockets and a clock")]

mod bug;
mod client;
mod disk;
mod message;
mod network;
mod node;
mod server;
mod store;

use std::io;
use std::path::Path;
use std::process::ExitCode;

pub use bug::Bug;

/// The first arguments that select the server and the client.
const SERVER: &str = "raft-server";
const CLIENT: &str = "raft-client";

/// The word for a server without a bug.
const CORRECT: &str = "correct";

/// Runs the server or the client, if the arguments of this process ask for one.
pub fn entry() -> Option<ExitCode> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let ended = match args[..] {
        [SERVER, bug, name, ref names @ ..] => parse(bug).and_then(|bug| server::run(bug, name, names)),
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

/// The manifest of a cluster with `bug`. The `main` of `program` begins with [`entry`].
pub fn manifest(program: &Path, bug: Option<Bug>) -> String {
    // Nodes have these directories to themselves, so they would not find a program that was built there.
    let is_hidden = ["/tmp", "/var/tmp", "/run"].iter().any(|private| program.starts_with(private));
    let readable = match program.parent() {
        Some(directory) if is_hidden => format!("readable = ['{}']\n", directory.display()),
        Some(_) | None => String::new(),
    };
    let program = program.display();
    let nodes = bug.map_or(3, Bug::nodes);
    let bug = bug.map_or(CORRECT, Into::into);
    format!(
        r#"nodes = {nodes}
run = "exec '{program}' {SERVER} {bug} {{name}} {{names}}"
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
    bug.parse().map(Some).map_err(|_| io::Error::other(format!("there is no bug {bug:?}")))
}
