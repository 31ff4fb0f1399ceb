//! Chooses the Python of servers and clients. The tests start it hundreds of times, and the `python3` of a version manager is a shell
//! script that takes several times as long to start as the interpreter.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::{env, fs, io};

const OF_THE_SYSTEM: &str = "/usr/bin/python3";

/// The `PATH` of this process, in which the system's Python comes first if there is one.
pub(crate) fn search_path() -> String {
    let path = env::var("PATH").expect("there is a path");
    if !Path::new(OF_THE_SYSTEM).is_file() {
        return path;
    }
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("python");
    let linked =
        fs::create_dir_all(&directory).and_then(|()| symlink(OF_THE_SYSTEM, directory.join("python3")));
    if let Err(error) = linked {
        assert_eq!(error.kind(), io::ErrorKind::AlreadyExists, "{}: {error}", directory.display());
    }
    format!("{}:{path}", directory.display())
}
