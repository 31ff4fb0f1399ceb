//! Protocol tests as text: a script of commands, each with its output, to be read in a review.
//!
//! The scripts are in `testdata/`. A block of commands is followed by `---` and its output; `UPDATE_GOLDENFILES=1` rewrites the output.
//! Every script has its own world, and all invariants are checked at its end. To add scripts for a system, implement [`Scripted`]; the
//! commands are the same for all systems. `systems/docs/protocol-testing.md` lists them.

use std::fs;
use std::path::{Path, PathBuf};

use goldenscript::Runner;

mod commands;
mod kinds;
mod printer;
mod stage;
mod words;

pub(crate) use printer::shown_as;
pub(crate) use stage::{Scripted, Stage};
pub(crate) use words::Words;

/// Runs every script of `testdata/<folder>`, each with a runner of its own.
pub(crate) fn run_all<R: Runner>(directory: &str, runner: impl Fn() -> R) {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(directory);
    let files = fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path());
    let mut scripts: Vec<PathBuf> = files.filter(|path| path.is_file()).collect();
    scripts.sort();
    assert!(!scripts.is_empty(), "no script in {}", directory.display());
    for script in scripts {
        println!("{}", script.display());
        if let Err(error) = goldenscript::run(&mut runner(), &script) {
            panic!("{}: {error}", script.display());
        }
    }
}
