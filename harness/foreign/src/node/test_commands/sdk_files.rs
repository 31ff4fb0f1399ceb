//! The files and variables through which the programs of a node reach tribunal as they would reach Antithesis.
//!
//! `sdk.jsonl` is a FIFO, because scripts overwrite it with `>`, which would erase unread assertions from a file. Programs can write
//! anything to the directory, so a file is always removed before it is created, and no link is followed.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use contract::test_commands::{CommandId, SDK_FIFO};
use replication::replica::Incarnation;
use rustix::fs::{CWD, FileType, Mode, OFlags, mknodat};

use crate::antithesis::{LIBRARY_RECORDS, OUTPUT_VARIABLE, QUIET_REQUEST, RANDOM_VARIABLE};
use crate::event::Event;
use crate::is_simulated;
use crate::node::assertions::{self, Assertions, COMMAND_PREFIX, DIRECTORY, FIRST_LINE, Filter, SdkFile};

/// The longest quiet period.
const QUIET_PERIOD_MAX: Duration = Duration::from_hours(24);

/// The most that is read from the FIFO at a time, which is all that it holds by default, and its longest line.
const FIFO_READ_BYTES: usize = 64 << 10;
const LINE_BYTES_MAX: usize = 16 << 20;

#[derive(Debug)]
pub(in crate::node) struct SdkFiles {
    /// The directory for this process, and as programs see it.
    directory: PathBuf,
    view: PathBuf,
    fifo_path: PathBuf,
    fifo: File,
    /// What has been read of a line that has no newline yet.
    partial: Vec<u8>,
    /// Whether a request for a quiet period has been logged, and waits for its confirmation.
    is_requesting: bool,
}

impl SdkFiles {
    /// Prepares the directory in `home`, which programs see at `view`.
    pub(in crate::node) fn open(home: &Path, view: PathBuf, incarnation: Incarnation) -> io::Result<Self> {
        let directory = home.join(DIRECTORY);
        // The assertions that earlier commands have left are in the event log by now.
        for entry in fs::read_dir(&directory)? {
            let name = entry?.file_name();
            let is_stale = name.to_string_lossy().starts_with(COMMAND_PREFIX);
            if is_stale || name == LIBRARY_RECORDS || name == QUIET_REQUEST {
                drop(fs::remove_file(directory.join(name)));
            }
        }
        let records = Assertions::path(home, incarnation);
        create(&records, FIRST_LINE, 0o666)?;
        symlink(records.file_name().unwrap_or_default(), directory.join(LIBRARY_RECORDS))?;
        let fifo_path = home.join(SDK_FIFO);
        let fifo = open_fifo(&fifo_path)?;
        let files = Self { directory, view, fifo_path, fifo, partial: Vec::new(), is_requesting: false };
        files.write_library()?;
        Ok(files)
    }

    pub(super) fn prepare_server(&self, server: &mut Command, seed: u64) -> io::Result<()> {
        self.prepare(server, "server", seed)
    }

    /// Returns the file to which an SDK without the library writes. Each command has its own, because some SDKs truncate it.
    pub(super) fn prepare_command(
        &self,
        process: &mut Command,
        id: CommandId,
        seed: u64,
    ) -> io::Result<SdkFile> {
        let name = command_name(id);
        self.prepare(process, &name, seed)?;
        process.env(OUTPUT_VARIABLE, self.view.join(&name).with_extension("jsonl"));
        // Under another name, so that this process does not count as one of its writers.
        let new = self.directory.join(name).with_extension("new");
        create(&new, FIRST_LINE, 0o666)?;
        fs::rename(&new, new.with_extension("jsonl"))?;
        Ok(SdkFile::at(new.with_extension("jsonl"), 0))
    }

    pub(super) fn remove_command(&self, id: CommandId) {
        for extension in ["jsonl", "random"] {
            // Most commands have only one of them.
            drop(fs::remove_file(self.directory.join(command_name(id)).with_extension(extension)));
        }
    }

    pub(super) const fn fifo(&self) -> &File {
        &self.fifo
    }

    /// Adds the events of the records in the FIFO.
    pub(super) fn read_fifo(&mut self, filter: &mut Filter, events: &mut Vec<Event>) {
        let mut bytes = vec![0; FIFO_READ_BYTES];
        let length = self.fifo.read(&mut bytes).unwrap_or(0);
        self.partial.extend_from_slice(&bytes[..length]);
        let end = self.partial.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
        let lines: Vec<u8> = self.partial.drain(..end).collect();
        String::from_utf8_lossy(&lines).lines().for_each(|line| filter.parse(line, events));
        // A script may print a record without a newline.
        let mut records =
            serde_json::Deserializer::from_slice(&self.partial).into_iter::<serde::de::IgnoredAny>();
        if records.all(|record| record.is_ok()) || LINE_BYTES_MAX < self.partial.len() {
            self.end_line(filter, events);
        }
    }

    /// Takes what has been read of a line for all of it.
    pub(super) fn end_line(&mut self, filter: &mut Filter, events: &mut Vec<Event>) {
        filter.parse(&String::from_utf8_lossy(&std::mem::take(&mut self.partial)), events);
    }

    /// Adds the events of a file that a program has put in the place of the FIFO, and of a record that the library could not write.
    pub(super) fn read_files(&mut self, filter: &mut Filter, events: &mut Vec<Event>) {
        if self.fifo_path.symlink_metadata().is_ok_and(|found| !found.file_type().is_fifo()) {
            events.extend(SdkFile::at(self.fifo_path.clone(), 0).drain(filter));
            events.push(Event::UnreadAssertions("a program has replaced the FIFO sdk.jsonl".to_owned()));
        }
        events.extend(assertions::lost(&self.directory));
    }

    /// The event of a new request for a quiet period.
    pub(super) fn take_quiet_request(&mut self) -> Option<Event> {
        if self.is_requesting {
            return None;
        }
        let text = fs::read_link(self.directory.join(QUIET_REQUEST)).ok()?.display().to_string();
        let length = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
        self.is_requesting = true;
        if length.is_none() {
            self.confirm_quiet_request();
        }
        Some(match length {
            Some(length) => Event::QuietPeriod { ms: length.min(QUIET_PERIOD_MAX).as_millis() as u64 },
            None => {
                Event::Warning(format!("faults were not stopped for {text:?}: it is not a number of seconds"))
            }
        })
    }

    /// Lets the program continue that has asked for a quiet period.
    pub(super) fn confirm_quiet_request(&mut self) {
        if std::mem::take(&mut self.is_requesting) {
            // It is gone only if a program has removed it.
            drop(fs::remove_file(self.directory.join(QUIET_REQUEST)));
        }
    }

    fn prepare(&self, process: &mut Command, name: &str, seed: u64) -> io::Result<()> {
        #[cfg(target_arch = "x86_64")]
        process.env(crate::antithesis::STOP_FAULTS_VARIABLE, self.view.join(crate::antithesis::LIBRARY));
        // In a simulation the kernel's random numbers follow the seed, and also that of a branch.
        if !is_simulated() {
            let name = format!("{name}.random");
            create(&self.directory.join(&name), &seed.to_le_bytes(), 0o666)?;
            process.env(RANDOM_VARIABLE, self.view.join(name));
        }
        Ok(())
    }

    #[cfg(target_arch = "x86_64")]
    fn write_library(&self) -> io::Result<()> {
        use crate::antithesis::{LIBRARY, library};
        create(&self.directory.join(LIBRARY), &library::image(&self.view)?, 0o755)
    }

    #[cfg(not(target_arch = "x86_64"))]
    fn write_library(&self) -> io::Result<()> {
        Ok(())
    }
}

fn command_name(CommandId(number): CommandId) -> String {
    format!("{COMMAND_PREFIX}{number}")
}

/// Replaces whatever is at `path` by a file.
fn create(path: &Path, contents: &[u8], mode: u32) -> io::Result<()> {
    drop(fs::remove_file(path));
    let mut file = File::create_new(path)?;
    file.set_permissions(Permissions::from_mode(mode))?;
    file.write_all(contents)
}

/// Opens it for writing too, so that neither a writer's `open` blocks nor its `close` ends the input. An existing one may have records.
fn open_fifo(path: &Path) -> io::Result<File> {
    if !path.symlink_metadata().is_ok_and(|found| found.file_type().is_fifo()) {
        drop(fs::remove_file(path));
        mknodat(CWD, path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0)?;
    }
    let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
    let fifo = OpenOptions::new().read(true).write(true).custom_flags(flags).open(path)?;
    fifo.set_permissions(Permissions::from_mode(0o666))?;
    Ok(fifo)
}
