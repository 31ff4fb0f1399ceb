//! The languages in which the reader is written, and how it is built.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::READER;

/// A way to build a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Language {
    C,
    StaticC,
    Musl,
    StaticMusl,
    Go,
    Java,
    Python,
    Rust,
}

impl Language {
    pub(crate) const ALL: [Self; 8] = [
        Self::C,
        Self::StaticC,
        Self::Musl,
        Self::StaticMusl,
        Self::Go,
        Self::Java,
        Self::Python,
        Self::Rust,
    ];

    /// The program that is needed and not installed.
    pub(crate) fn missing(self) -> Option<&'static str> {
        let needed = match self {
            Self::C | Self::StaticC => "cc",
            Self::Musl | Self::StaticMusl => "musl-gcc",
            Self::Go => "go",
            Self::Java => "javac",
            Self::Python => "python3",
            Self::Rust => return None,
        };
        let directories = std::env::var_os("PATH").unwrap_or_default();
        let is_installed =
            std::env::split_paths(&directories).any(|directory| directory.join(needed).is_file());
        (!is_installed).then_some(needed)
    }

    /// Builds the reader in this directory, and returns the command that runs it.
    pub(crate) fn reader(self, directory: &Path) -> Command {
        let program = directory.join("reader");
        let source = |name| sources().join(name);
        let by = |compiler: &str, options: &[&str]| {
            let mut command = Command::new(compiler);
            compile(command.args(options).arg("-o").arg(&program).arg(source("reader.c")));
            Command::new(&program)
        };
        match self {
            Self::C => by("cc", &[]),
            Self::StaticC => by("cc", &["-static"]),
            Self::Musl => by("musl-gcc", &[]),
            Self::StaticMusl => by("musl-gcc", &["-static"]),
            Self::Go => {
                let mut command = Command::new("go");
                command.args(["build", "-o"]).arg(&program).arg(source("reader.go"));
                let cache = Path::new(env!("CARGO_TARGET_TMPDIR")).join("go");
                compile(command.env("CGO_ENABLED", "0").env("GOCACHE", cache));
                Command::new(program)
            }
            Self::Java => {
                compile(Command::new("javac").arg("-d").arg(directory).arg(source("Reader.java")));
                let mut command = Command::new("java");
                command.arg("-cp").arg(directory).arg("Reader");
                command
            }
            Self::Python => {
                let copy = directory.join("reader.py");
                fs::copy(source("reader.py"), &copy).unwrap();
                // On many machines `python3` is a script in a directory that others may not read.
                let path = "import sys; print(sys.executable)";
                let path = Command::new("python3").args(["-c", path]).output().unwrap().stdout;
                let python = String::from_utf8(path).unwrap();
                let system = Path::new("/usr/bin/python3");
                let python = if system.is_file() { system } else { Path::new(python.trim()) };
                let mut command = Command::new(python);
                command.arg(copy);
                command
            }
            Self::Rust => {
                fs::copy("/proc/self/exe", &program).unwrap();
                let mut command = Command::new(program);
                command.arg(READER);
                command
            }
        }
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::C => "c",
            Self::StaticC => "static_c",
            Self::Musl => "musl",
            Self::StaticMusl => "static_musl",
            Self::Go => "static_go",
            Self::Java => "java",
            Self::Python => "python",
            Self::Rust => "rust",
        })
    }
}

/// The directory with the sources of the programs under test.
pub(crate) fn sources() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs")
}

/// Runs a compiler.
pub(crate) fn compile(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
}
