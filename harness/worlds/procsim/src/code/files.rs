//! The files that processes have mapped as code, and which of them belong to the system under test.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::rc::Rc;

use binaries::Binary;
use nix::unistd::Pid;
use rustix::fs::{MemfdFlags, Mode, OFlags, ResolveFlags, memfd_create, openat2};

use crate::procfs::Mapping;

/// The longest name of a file in a [`Site`](crate::Site).
const NAME_BYTES_MAX: usize = 24;

/// Programs are listed by their names without a version. The native code of these is in the libraries that they load.
const INTERPRETERS: [&str; 6] = ["python", "pypy", "ruby", "perl", "php", "lua"];

/// Virtual machines, shells, and tools that only start a server or wait.
const OTHER_PROGRAMS: [&str; 20] = [
    "java",
    "node",
    "nodejs",
    "beam.smp",
    "erl_child_setup",
    "epmd",
    "inet_gethost",
    "dotnet",
    "sh",
    "dash",
    "bash",
    "busybox",
    "coreutils",
    "sleep",
    "tail",
    "cat",
    "tee",
    "tini",
    "dumb-init",
    "gosu",
];

/// How the names of libraries begin that are part of a language's runtime, or have no state that threads share.
const RUNTIME_LIBRARIES: [&str; 30] = [
    "ld-",
    "libc.",
    "libc-",
    "libm.",
    "libm-",
    "libpthread",
    "libdl",
    "librt",
    "libutil",
    "libresolv",
    "libnss_",
    "libgcc_s",
    "libstdc++",
    "libc++",
    "libatomic",
    "libssl",
    "libcrypt",
    "libz.",
    "libbz2",
    "liblzma",
    "libexpat",
    "libffi",
    "libuuid",
    "libtinfo",
    "libreadline",
    "libselinux",
    "libpcre",
    "libpython",
    "libruby",
    "libperl",
];

/// The directory with the modules of Python's standard library.
const PYTHON_MODULES: &str = "/lib-dynload/";

/// The files that have been opened, by their ids. Hosts have copies of the same programs.
#[derive(Debug, Default)]
pub struct Binaries(BTreeMap<String, Rc<Binary>>);

/// Where a process has the machine code of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Language {
    /// In its program and its libraries.
    Native,
    /// Only in its libraries.
    Interpreted,
    Other,
}

impl Binaries {
    pub(crate) const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// The file of a mapping of the thread `tid`. `None` if it is gone, or is no ELF file.
    pub(crate) fn of(&mut self, tid: Pid, mapping: &Mapping) -> io::Result<Option<Rc<Binary>>> {
        let Some(file) = open_mapped(tid, mapping) else { return Ok(None) };
        let status = file.metadata()?;
        let Some(mapped) = Binary::open(file) else { return Ok(None) };
        let id = mapped.id()?;
        if let Some(known) = self.0.get(&id) {
            return Ok(Some(Rc::clone(known)));
        }
        // An open file would keep a file system of the host mounted.
        let is_same = |other: std::fs::Metadata| (other.dev(), other.ino()) == (status.dev(), status.ino());
        let file = if std::fs::symlink_metadata(&mapping.path).is_ok_and(is_same) {
            File::open(&mapping.path)?
        } else {
            let mut copy = File::from(memfd_create("program", MemfdFlags::CLOEXEC)?);
            mapped.copy_to(&mut copy)?;
            copy
        };
        Ok(Binary::open(file).map(|binary| Rc::clone(self.0.entry(id).or_insert(binary.into()))))
    }
}

impl Language {
    pub(super) fn of(program: &Path) -> Self {
        let name = program.file_name().unwrap_or_default().to_string_lossy();
        let name = name.trim_end_matches(|char: char| char.is_ascii_digit() || char == '.');
        if INTERPRETERS.contains(&name) {
            Self::Interpreted
        } else if OTHER_PROGRAMS.contains(&name) {
            Self::Other
        } else {
            Self::Native
        }
    }

    /// Whether the library at `path` counts as code of the system.
    pub(super) fn uses(self, path: &str) -> bool {
        let name = file_name(path);
        let is_of_runtime =
            path.contains(PYTHON_MODULES) || RUNTIME_LIBRARIES.iter().any(|prefix| name.starts_with(prefix));
        self != Self::Other && !is_of_runtime
    }
}

/// The file of a mapping of the thread `tid`.
pub(crate) fn open_mapped(tid: Pid, mapping: &Mapping) -> Option<File> {
    // The host may hide the path of the program, for example behind its own `/tmp`.
    let program = format!("/proc/{tid}/exe");
    if std::fs::read_link(&program).is_ok_and(|path| path == Path::new(&mapping.path)) {
        return File::open(program).ok();
    }
    open_in_view(tid, mapping)
}

/// The regular file that is at the path of a mapping, as the process sees it. No link is followed.
fn open_in_view(tid: Pid, mapping: &Mapping) -> Option<File> {
    let root = File::open(format!("/proc/{tid}/root")).ok()?;
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let resolve = ResolveFlags::IN_ROOT | ResolveFlags::NO_SYMLINKS;
    // The path of a mapping begins outside the root directory of an image.
    let root_path = std::fs::read_link(format!("/proc/{tid}/root")).ok()?;
    let path = Path::new(&mapping.path).strip_prefix(root_path).ok()?;
    let file = File::from(openat2(root, path, flags, Mode::empty(), resolve).ok()?);
    file.metadata().ok()?.is_file().then_some(file)
}

/// How much higher the code of `binary` is in `mapping` than it was linked. `None` unless all of it is there.
pub(super) fn bias(binary: &Binary, mapping: &Mapping) -> Option<u64> {
    let text = binary.text();
    let start =
        mapping.addresses.start.checked_add(binary.offset_of(text.start)?.checked_sub(mapping.offset)?)?;
    (start.checked_add(text.end - text.start)? <= mapping.addresses.end)
        .then_some(start.wrapping_sub(text.start))
}

/// The name of a file in a form that needs no quotes.
pub(super) fn short_name(path: &str) -> String {
    let plain = |char: char| if char.is_ascii_alphanumeric() || ".-".contains(char) { char } else { '_' };
    file_name(path).chars().take(NAME_BYTES_MAX).map(plain).collect()
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}
