//! The sandbox of every program on trial: nodes, client programs, and single commands such as those of `needs`.
//!
//! All of them get [`Variables`] and a view of [`Files`]. Mount namespaces enforce the view, and [`landlock`] does where there are none.
//! The simulation gives its hosts the same view with the same code.

pub(super) mod command;
pub(super) mod hidden;
pub(super) mod landlock;

use std::path::Path;
use std::process::Command;
use std::{env, io};

use nemesis_policy::node_files::Files;
use nix::sched::{CloneFlags, unshare};

use super::node::mounts::FileView;
use super::sandbox::capabilities;
use super::sandbox::isolation::Isolation;
use crate::programs::{CACHE_VARIABLE, SANDBOX_VARIABLE, Variables};

/// What a process of ours still needs when it is started with the variables of a program on trial.
const OWN_VARIABLES: [&str; 3] = ["LD_LIBRARY_PATH", SANDBOX_VARIABLE, hidden::SOCKETS_VARIABLE];

/// Confines the calling thread of the engine, and the programs that it starts from now on, to `files`. They need the returned variables
/// instead of their own. Without namespaces, `scratch` takes the place of their `/tmp`.
///
/// Outside a lab there is no run, and nothing happens.
pub fn confine_thread(files: &Files, scratch: &Path) -> io::Result<Variables> {
    match Isolation::of_engine() {
        None => Ok(Variables::default()),
        Some(Isolation::Separate) => {
            unshare(CloneFlags::CLONE_NEWNS)?;
            // The view may hide the working directory. This thread now has its own.
            env::set_current_dir("/")?;
            files.apply(&mut Command::new("sh"))?;
            capabilities::give_up()?;
            Ok(Variables::default())
        }
        Some(Isolation::Shared(_)) => landlock::restrict(files, scratch, landlock::Network::OfLab),
    }
}

/// Leaves `command`, which is a process of our own, none of the caller's variables, and lets it give `variables` to its program.
pub(super) fn carry_only(variables: &Variables, command: &mut Command) {
    command.env_clear().envs(OWN_VARIABLES.iter().filter_map(|name| Some((name, env::var_os(name)?))));
    variables.carry(command);
}

/// The variables that make programs use `directory` instead of `/tmp`.
fn temporary_files_in(directory: &Path) -> Variables {
    let cache = (CACHE_VARIABLE.0.to_owned(), directory.join("cache").into());
    Variables([("TMPDIR".to_owned(), directory.into()), cache].into())
}
