//! Writes through shared mappings, in a process of their own. This one serves the disk: while one of its threads waits for a page of the
//! disk, the others could wait for that thread.

use std::fs::File;
use std::io;
use std::path::Path;
use std::process::{Command, ExitCode};

use nix::sys::mman::{MapFlags, MsFlags, ProtFlags, mmap, msync, munmap};

/// Lets this program write instead of testing.
const WORD: &str = "write-through-a-mapping";

/// What follows the write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum After {
    Nothing,
    Sync,
}

/// Fills a part of a file with `byte`, as far as the file goes.
pub(crate) fn write(path: &Path, from: usize, length: usize, byte: u8, after: After) {
    let mut program = Command::new(std::env::current_exe().unwrap());
    program.arg(WORD).arg(path).args([from, length, usize::from(byte)].map(|number| number.to_string()));
    assert!(program.arg(format!("{after:?}")).status().unwrap().success());
}

/// Does what [`write()`] asks for, if this process is there for it.
pub(crate) fn run() -> Option<ExitCode> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [word, path, from, length, byte, after] = words.as_slice() else { return None };
    let number = |word: &String| word.parse::<usize>().unwrap();
    (word == WORD).then(|| {
        let after = if *after == format!("{:?}", After::Sync) { After::Sync } else { After::Nothing };
        fill(Path::new(path), number(from), number(length), number(byte) as u8, after).unwrap();
        ExitCode::SUCCESS
    })
}

fn fill(path: &Path, from: usize, length: usize, byte: u8, after: After) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(path)?;
    let end = usize::try_from(file.metadata()?.len()).unwrap().min(from + length);
    if end <= from {
        return Ok(());
    }
    let room = std::num::NonZero::new(end).expect("it is above `from`");
    let access = ProtFlags::PROT_READ | ProtFlags::PROT_WRITE;
    // SAFETY: the file has these bytes, nobody else uses it, and the mapping ends here.
    unsafe {
        let map = mmap(None, room, access, MapFlags::MAP_SHARED, &file, 0)?;
        map.cast::<u8>().add(from).write_bytes(byte, end - from);
        if after == After::Sync {
            msync(map, end, MsFlags::MS_SYNC)?;
        }
        munmap(map, end)?;
    }
    Ok(())
}
