//! Finds and reads the history in a file that is compressed with gzip, tar or zip.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read, Seek};

use flate2::bufread::MultiGzDecoder;
use tar::Archive;
use zip::ZipArchive;
use zip::result::ZipError;

use super::{Packed, Packing};
use crate::format::decompress::{DAMAGED, Unpacked};
use crate::format::selection::{Selected, select};
use crate::format::{BUFFER_BYTES, unreadable};
use crate::history::{HistoryError, Warning};
use crate::values::one_line;

/// A tar archive shows what it is in its first header, which has this length.
const TAR_HEAD_BYTES: u64 = 512;

/// The most files and directories in an archive.
const MEMBERS_MAX: usize = 100_000;

/// The longest path that Linux allows.
const NAME_BYTES_MAX: usize = 4096;

impl<T> Packed<'_, T> {
    pub(super) fn read_plain_tar(&self, file: impl BufRead + Seek) -> Result<T, HistoryError> {
        self.read_tar(file, &|file| Box::new(file))
    }

    pub(super) fn read_gzip(&self, mut file: impl BufRead + Seek) -> Result<T, HistoryError> {
        let mut text = self.gunzipped(&mut file);
        let mut head = Vec::new();
        let filled = text.by_ref().take(TAR_HEAD_BYTES).read_to_end(&mut head);
        filled.map_err(|error| unreadable(self.name, &error))?;
        if Packing::of(&head) == Packing::Tar {
            drop(text);
            return self.read_tar(file, &|file| self.gunzipped(file));
        }
        if self.member.is_some() {
            return Err(self.refuse("this is not an archive of several files"));
        }
        self.read_text(&mut Cursor::new(head).chain(text), self.name)
    }

    fn read_text(&self, text: &mut dyn BufRead, name: &str) -> Result<T, HistoryError> {
        (self.reader)(&mut *text, name).map_err(|error| {
            // Damage shows only in the checksum at the end, and may be the cause.
            io::copy(text, &mut io::sink()).map_or_else(|damage| unreadable(name, &damage), |_| error)
        })
    }

    /// Reads the archive that `unpack` makes of `file` twice: to find the history, and to read it.
    fn read_tar<F: BufRead + Seek>(
        &self,
        mut file: F,
        unpack: &dyn for<'f> Fn(&'f mut F) -> Box<dyn BufRead + 'f>,
    ) -> Result<T, HistoryError> {
        let failed = |error: io::Error| self.refuse(&reason(&error));
        let mut names: Vec<String> = Vec::new();
        let mut indexes: BTreeMap<String, usize> = BTreeMap::new();
        file.rewind().map_err(failed)?;
        let mut archive = Archive::new(unpack(&mut file));
        for entry in archive.entries().map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let name = plain(&String::from_utf8_lossy(&entry.path_bytes()));
            self.admit(names.len() + 1, &name)?;
            // Of several members with one name, tar decompresses the last.
            if let Some(replaced) = indexes.insert(name.clone(), names.len()) {
                names[replaced].clear();
            }
            let kind = entry.header().entry_type();
            let is_file = kind.is_file() || kind.is_contiguous() || kind.is_gnu_sparse();
            names.push(if is_file { name } else { String::new() });
        }
        // Damage shows only in the checksum at the end.
        io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(failed)?;
        let (index, selected) = self.select(&names)?;
        file.rewind().map_err(failed)?;
        let mut archive = Archive::new(unpack(&mut file));
        let entry = archive.entries().map_err(failed)?.nth(index);
        let text = entry.ok_or_else(|| self.refuse("the archive has changed"))?.map_err(failed)?;
        if text.header().entry_type().is_gnu_sparse() {
            return self.read_member(Unpacked { text, archive: self.count.clone(), bytes: 0 }, &selected);
        }
        self.read_member(text, &selected)
    }

    /// Refuses an archive with too many members, or a member with too long a name.
    fn admit(&self, members: usize, name: &str) -> Result<(), HistoryError> {
        if MEMBERS_MAX < members {
            return Err(self.refuse(&format!(
                "the archive has more than {MEMBERS_MAX} members; extract the history first"
            )));
        }
        if NAME_BYTES_MAX < name.len() {
            return Err(self.refuse(&format!("a name in the archive is longer than {NAME_BYTES_MAX} bytes")));
        }
        Ok(())
    }

    pub(super) fn read_zip(&self, file: impl Read + Seek) -> Result<T, HistoryError> {
        let failed = |error: ZipError| {
            self.refuse(&match error {
                ZipError::Io(error) => reason(&error),
                ZipError::InvalidArchive(problem) => format!("the archive is damaged: {problem}"),
                other => {
                    format!(
                        "extract this archive first, because it needs more than this program has: {other}"
                    )
                }
            })
        };
        let mut archive = ZipArchive::new(file).map_err(failed)?;
        let names = archive.file_names().map(|name| name.map(|name| plain(&name)));
        let names = names.collect::<Result<Vec<_>, _>>().map_err(failed)?;
        names.iter().try_for_each(|name| self.admit(names.len(), name))?;
        let (index, selected) = self.select(&names)?;
        if archive.by_index_raw(index).map_err(failed)?.encrypted() {
            return Err(self.refuse("the archive is encrypted; extract it first"));
        }
        let text = archive.by_index(index).map_err(failed)?;
        self.read_member(Unpacked { text, archive: self.count.clone(), bytes: 0 }, &selected)
    }

    /// The index of the history among the files of an archive.
    fn select(&self, names: &[String]) -> Result<(usize, Selected), HistoryError> {
        let member = self.member.unwrap_or_default();
        if let Some(index) = names.iter().rposition(|name| !name.is_empty() && name == member) {
            return Ok((index, Selected { name: member.to_owned(), reason: None }));
        }
        let directory = if member.is_empty() { String::new() } else { format!("{member}/") };
        let inner: Vec<String> =
            names.iter().filter_map(|name| name.strip_prefix(&directory)).map(str::to_owned).collect();
        if inner.is_empty() && !member.is_empty() {
            return Err(self.refuse(&format!("there is no {} in this archive", one_line(member))));
        }
        let found = select(&inner, &format!("{}/{directory}", self.name));
        let Selected { name, reason } = found.map_err(|problem| self.refuse(&problem))?;
        let name = directory + &name;
        let files = names.iter().filter(|name| !name.is_empty() && !name.ends_with('/')).count();
        let reason = reason.or_else(|| (files > 1).then(|| format!("read, of {files} files in the archive")));
        match names.iter().rposition(|other| *other == name) {
            Some(index) => Ok((index, Selected { name, reason })),
            None => Err(self.refuse("the archive has changed")),
        }
    }

    /// Reads a file of an archive, which may be compressed once more.
    fn read_member(&self, text: impl Read, selected: &Selected) -> Result<T, HistoryError> {
        let name = format!("{}/{}", self.name, crate::plain(&selected.name));
        let mut text = BufReader::with_capacity(BUFFER_BYTES, text);
        let head = text.fill_buf().map_err(|error| unreadable(&name, &error))?;
        let mut text = if Packing::of(head) == Packing::Gzip { self.gunzipped(text) } else { Box::new(text) };
        self.choice.set(selected.reason.clone().map(|text| Warning { file: name.clone(), line: 1, text }));
        self.read_text(&mut *text, &name)
    }

    fn gunzipped<'r>(&self, file: impl BufRead + 'r) -> Box<dyn BufRead + 'r> {
        let text = Unpacked { text: MultiGzDecoder::new(file), archive: self.count.clone(), bytes: 0 };
        Box::new(BufReader::with_capacity(BUFFER_BYTES, text))
    }
}

/// The name with slashes, and without `./` in front.
fn plain(name: &str) -> String {
    let name = name.replace('\\', "/");
    name.strip_prefix("./").map(str::to_owned).unwrap_or(name)
}

fn reason(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::NotSeekable => {
            "an archive of several files cannot be read from a pipe; save it first".to_owned()
        }
        ErrorKind::FileTooLarge => error.to_string(),
        _ if error.raw_os_error().is_some() => error.to_string(),
        _ => match error.to_string() {
            text if text.starts_with(DAMAGED) => text,
            text => format!("{DAMAGED}{text}"),
        },
    }
}
