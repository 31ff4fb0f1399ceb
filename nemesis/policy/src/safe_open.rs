//! Safely opens files that a program under test can replace: symbolic links are not followed, and neither a FIFO nor a device can block the
//! caller.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Opens the file at `path` with these `options`.
pub fn open_with(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    let file = options.custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK).open(path)?;
    if file.metadata()?.is_file() {
        return Ok(file);
    }
    Err(io::Error::other(format!("{} is not a file", path.display())))
}

/// The first bytes of the file at `path`, at most `bytes_max`.
pub fn read_begin(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut begin = Vec::new();
    open_with(path, OpenOptions::new().read(true))?.take(bytes_max).read_to_end(&mut begin)?;
    Ok(begin)
}

/// The last bytes of the file at `path`, at most `bytes_max`.
pub fn read_end(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut file = open_with(path, OpenOptions::new().read(true))?;
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(bytes_max)))?;
    let mut end = Vec::new();
    file.take(bytes_max).read_to_end(&mut end)?;
    Ok(end)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::process::Command;

    use super::*;

    #[test]
    fn links_and_pipes_are_refused_at_once() {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let [plain, link, pipe] = ["plain", "link", "pipe"].map(|name| directory.path().join(name));
        fs::write(&plain, "0123456789").expect("the directory can be written");
        symlink(&plain, &link).expect("the directory can be written");
        assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo is installed").success());
        assert_eq!(read_end(&plain, 4).expect("it is a file"), b"6789");
        assert_eq!(read_begin(&plain, 4).expect("it is a file"), b"0123");
        assert!(read_end(&link, 4).is_err());
        assert!(read_end(&pipe, 4).is_err());
        assert!(open_with(&link, OpenOptions::new().append(true)).is_err());
    }
}
