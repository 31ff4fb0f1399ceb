//! Which functions of a server some runs have entered. All processes that make these runs share one directory.
//!
//! For each program, `ID.entered` has a byte for each of its functions. If it has been a server, `ID.server` has a copy of it.

mod lcov;
mod unreached;

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::{Binary, Origin};

pub use unreached::{Part, SourceFunction, Unreached};

/// A program with more code is not measured. Each of its processes would get a private copy of that code, and so would each snapshot.
pub const CODE_BYTES_MAX: u64 = 32 << 20;

const ENTERED: &str = "entered";
const SERVER: &str = "server";

/// The functions of one program that have been entered.
#[derive(Debug)]
pub struct Entered {
    path: PathBuf,
    file: File,
}

impl Entered {
    /// Those of `program` in `directory`. `None` if it is not measured.
    pub fn open(directory: &Path, program: &Binary) -> io::Result<Option<Self>> {
        let text = program.text();
        let has_name = |function: &crate::Function| program.symbol(function.code.start).is_some();
        if CODE_BYTES_MAX < text.end - text.start || !program.functions().iter().any(has_name) {
            return Ok(None);
        }
        let path = directory.join(program.id()?).with_extension(ENTERED);
        let file = File::options().read(true).write(true).create(true).truncate(false).open(&path)?;
        file.set_len(program.functions().len() as u64)?;
        Ok(Some(Self { path, file }))
    }

    /// The first addresses of the program's own functions that no run has entered so far, in order.
    pub fn missing(&self, program: &Binary) -> io::Result<Vec<u64>> {
        let functions = program.functions().iter().zip(self.read(program)?);
        let missing =
            functions.filter(|(function, is_entered)| function.origin == Origin::Own && !is_entered);
        Ok(missing.map(|(function, _)| function.code.start).collect())
    }

    /// Adds the function at this position among [`Binary::functions`].
    pub fn add(&self, function: usize) -> io::Result<()> {
        self.file.write_all_at(&[1], function as u64)
    }

    /// Notes that the program is a server with this file `name`, and no tool that only helps to start one.
    pub fn note_server(&self, program: &Binary, name: &str) -> io::Result<()> {
        let directory = self.path.with_extension(SERVER);
        match fs::create_dir(&directory) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            created => created.and_then(|()| program.copy_to(&mut File::create_new(directory.join(name))?)),
        }
    }

    fn read(&self, program: &Binary) -> io::Result<Vec<bool>> {
        let mut bytes = vec![0; program.functions().len()];
        self.file.read_exact_at(&mut bytes, 0)?;
        Ok(bytes.into_iter().map(|byte| byte != 0).collect())
    }
}

/// What no run has entered in each server of `directory`, by their names.
pub fn unreached(directory: &Path) -> io::Result<Vec<Unreached>> {
    let mut servers = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension().is_none_or(|extension| extension != SERVER) {
            continue;
        }
        for copy in fs::read_dir(path)? {
            let copy = copy?;
            let Some(program) = Binary::open(File::open(copy.path())?) else { continue };
            // A run that was killed may have left a part of the copy, which has another id.
            let is_whole = directory.join(program.id()?).with_extension(ENTERED).exists();
            if is_whole && let Some(entered) = Entered::open(directory, &program)? {
                let name = crate::printable(copy.file_name().as_encoded_bytes());
                servers.push(Unreached::of(name, &program, &entered.read(&program)?));
            }
        }
    }
    servers.retain(|server| !server.parts.is_empty());
    servers.sort_by(|one, other| one.program.cmp(&other.program));
    Ok(servers)
}
