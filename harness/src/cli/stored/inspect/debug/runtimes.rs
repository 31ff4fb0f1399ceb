//! Runtimes whose native stacks do not show the functions of the program, and the commands that do.
//!
//! None of these needs the process to run, so they also work at its fatal signal or its call of `exit`.

use std::path::Path;

use record::text::quoting::shell;
use traced::world::debug::ProcessInfo;

/// Defines `js-stack` for gdb. It calls `Isolate::PrintStack` of V8 with a stream in memory, because system calls fail under gdb.
pub(super) const JS_STACK_ALIAS: &str = "alias js-stack = printf \"%s\", (\
    $text = (char *) calloc(1, 1048576), \
    $stream = (void *) fmemopen($text, 1048575, \"w\"), \
    (void) _ZN2v88internal7Isolate10PrintStackEP8_IO_FILENS1_14PrintStackModeE(\
        (void *) _ZN2v87Isolate10GetCurrentEv(), $stream, 0), \
    (int) fflush($stream), \
    $text)";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Runtime {
    Java,
    Python,
    Node,
}

impl Runtime {
    /// By the name of its program, because a process may rename itself.
    pub(super) fn of(process: &ProcessInfo) -> Option<Self> {
        let program = std::fs::read_link(process.directory.join("exe")).ok()?;
        let name = program.file_name()?.to_str()?;
        match name.trim_end_matches(|char: char| char.is_ascii_digit() || char == '.') {
            "java" => Some(Self::Java),
            "python" => Some(Self::Python),
            "node" | "nodejs" => Some(Self::Node),
            _ => None,
        }
    }

    /// A line for `--stacks`. `inspect` is the command that selects the process and the moment.
    pub(super) fn advice(self, inspect: &str) -> String {
        match self {
            Self::Java => {
                format!("for its Java frames, run the jhsdb command that this prints: {inspect} --core")
            }
            Self::Python => {
                format!("for its Python frames, run the py-spy command that this prints: {inspect} --core")
            }
            Self::Node => format!("for its JavaScript frames, run: echo js-stack | {inspect} --gdb"),
        }
    }

    /// The command that reads the program's frames from a core file.
    pub(super) fn core_command(self, program: &Path, core: &Path) -> Option<String> {
        match self {
            Self::Java => Some(format!("jhsdb jstack --exe {} --core {}", shell(program), shell(core))),
            Self::Python => Some(format!("py-spy dump --core {}", shell(core))),
            Self::Node => None,
        }
    }
}
