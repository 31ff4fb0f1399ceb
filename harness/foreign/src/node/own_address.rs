//! Keeps `{ip}` up to date in the manifest's `files`. A server may have rewritten such a file, so only the address is replaced.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use nemesis_policy::safe_open;

/// The file in a node's home with the addresses that it has had, one in each line. It has all of them, because a fault of the disk may
/// bring back an older state of a file.
const ADDRESSES: &str = "addresses";

/// A longer file is left as it is.
const BYTES_MAX: u64 = 16 << 20;

/// Replaces the former addresses of the node whose home is `records` by `address`, in the files at `paths`.
pub(super) fn update(paths: &[PathBuf], address: &str, records: &Path) -> io::Result<()> {
    if paths.is_empty() {
        return Ok(());
    }
    let list = records.join(ADDRESSES);
    let known = fs::read_to_string(&list).unwrap_or_default();
    if known.lines().all(|line| line != address) {
        File::options().create(true).append(true).open(list)?.write_all(format!("{address}\n").as_bytes())?;
    }
    let former = Vec::from_iter(known.lines().filter(|line| *line != address));
    if former.is_empty() {
        return Ok(());
    }
    for path in paths {
        let bytes =
            safe_open::read_begin(path, BYTES_MAX).ok().filter(|bytes| (bytes.len() as u64) < BYTES_MAX);
        let Some(text) = bytes.and_then(|bytes| String::from_utf8(bytes).ok()) else { continue };
        let updated = replaced(&text, &former, address);
        if updated != text {
            write_durably(path, &updated)?;
        }
    }
    Ok(())
}

fn replaced(text: &str, former: &[&str], address: &str) -> String {
    let is_separator = |char: char| !char.is_ascii_digit() && char != '.';
    let mut updated = String::new();
    for part in text.split_inclusive(is_separator) {
        let number = part.trim_end_matches(|char: char| !char.is_ascii_digit());
        updated += if former.contains(&number) { address } else { number };
        updated += &part[number.len()..];
    }
    updated
}

/// No power loss may leave half of the file.
fn write_durably(path: &Path, text: &str) -> io::Result<()> {
    let directory = path.parent().unwrap_or(path);
    let partial = directory.join(".new-address");
    let mut file = File::create(&partial)?;
    file.write_all(text.as_bytes())?;
    file.set_permissions(fs::metadata(path)?.permissions())?;
    file.sync_all()?;
    fs::rename(partial, path)?;
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_gets_the_new_address_and_keeps_what_its_server_has_added() {
        let home = tempfile::tempdir().unwrap();
        let paths = [home.path().join("kv.conf")];
        let text = |own| format!("bind {own}\npeer 10.0.0.12 110.0.0.1\nurl http://{own}:80 {own}");
        fs::write(&paths[0], text("10.0.0.1")).unwrap();
        for address in ["10.0.0.1", "10.0.0.4", "10.0.0.4", "10.0.0.5"] {
            update(&paths, address, home.path()).unwrap();
            assert_eq!(fs::read_to_string(&paths[0]).unwrap(), text(address));
        }
    }
}
