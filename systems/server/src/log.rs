//! The write-ahead file: records that are durable once [`Log::commit`] has returned.
//!
//! The file `log` in the node's data directory is a sequence of frames in the format of [`codec`](replication::codec), each at its own position.
//! The first frame contains the type, the version and the owner of the file. Every other frame contains the records of one commit, each as
//! its length (u32 LE) and its bytes. A commit is one write and one fdatasync, and nothing is written before the last commit is durable. So
//! a crash can damage only the last frame, and no message depended on its content yet. When the log is opened, such a torn tail is cut off
//! with a warning. Any other damage means that the disk lost durable data. Then the log cannot be opened, because a node that continues
//! without these records breaks its own promises.
//!
//! A frame is torn if its end is missing, or if one of its sectors was never written and is zero. So damage to the last frame goes unnoticed
//! only if its records fill a whole sector with zeros themselves.
//!
//! After a write or a sync has failed, the state of the file is unknown, so the node has to stop. What it finds at its next start is made
//! durable before it is used.
//!
//! The file is only appended to. Compaction writes a new file and renames it to replace the old one.

mod scan;
mod tail;

use std::fmt;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use replication::codec::{CodecError, Position};
use replication::node_id::NodeId;
pub(super) use scan::Entry;
use scan::Scan;
use serde::Serialize;
use tail::Tail;

/// The version of the file's format.
const LOG_VERSION: u16 = 1;

/// The bytes before each record in a frame: its length.
const RECORD_PREFIX: usize = 4;

/// The first bytes of the first frame's payload.
const LOG_MAGIC: [u8; 8] = *b"triblog\n";

/// Why a log cannot be used; completes the sentence "failed to ..".
#[derive(Debug)]
pub enum LogError {
    /// The operating system refused.
    Io { action: &'static str, path: PathBuf, source: io::Error },
    /// Another process uses the directory.
    InUse(PathBuf),
    /// The file is not such a log, or has an unknown version.
    NotALog { path: PathBuf, why: String },
    /// The file belongs to another node.
    OtherNode { path: PathBuf, owner: NodeId },
    /// The disk lost durable data.
    Damaged { path: PathBuf, position: Position, why: String },
    /// A record is longer than a frame can be.
    RecordTooLong(CodecError),
}

/// A write-ahead file that is open for appending.
#[derive(Debug)]
pub(super) struct Log {
    directory: PathBuf,
    node: NodeId,
    tail: Tail,
    /// Held as long as the log is open. The operating system releases it when the process ends, in any way.
    _lock: File,
}

impl Log {
    /// Opens the log in `directory`, which is created if it does not exist, and reads all records.
    pub(super) fn open(directory: &Path, node: NodeId) -> Result<(Self, Vec<Entry>), LogError> {
        fs::create_dir_all(directory).map_err(io_error("create", directory))?;
        let lock = lock(directory)?;
        let path = directory.join("log");
        if !path.try_exists().map_err(io_error("look for", &path))? {
            create(directory, node, &[(); 0])?;
            sync_parent(directory)?;
        }
        let file = OpenOptions::new().read(true).write(true).open(&path).map_err(io_error("open", &path))?;
        let mut scan = Scan::begin(&file, &path)?;
        scan.check_owner(node)?;
        let entries = scan.entries()?;
        let end = scan.position;
        // An earlier process may have written these records without syncing them. They must be durable before they are used.
        file.sync_all().map_err(io_error("sync", &path))?;
        sync_directory(directory)?;
        let log =
            Self { directory: directory.to_owned(), node, tail: Tail::new(file, path, end), _lock: lock };
        Ok((log, entries))
    }

    pub(super) fn path(&self) -> &Path {
        self.tail.path()
    }

    /// Size of the records for the next commit, in bytes.
    pub(super) fn staged_bytes(&self) -> usize {
        self.tail.staged_bytes()
    }

    /// Adds `record` to the next commit. If it does not fit into the same frame, first commits the records that were staged before.
    pub(super) fn stage(&mut self, record: &impl Serialize) -> Result<(), LogError> {
        self.tail.stage(record)
    }

    /// Makes the staged records durable.
    ///
    /// # Errors
    /// When that fails. The log cannot be used any more then.
    pub(super) fn commit(&mut self) -> Result<(), LogError> {
        self.tail.commit()
    }

    /// Replaces all records, including staged ones, by `records`, and makes them durable. After a crash during this call, the log has
    /// either the old durable records or the new ones.
    ///
    /// # Errors
    /// When a record is too long, or the operating system refuses. The log cannot be used any more then.
    pub(super) fn replace(&mut self, records: &[impl Serialize]) -> Result<(), LogError> {
        self.tail = create(&self.directory, self.node, records)?;
        Ok(())
    }
}

#[cfg(test)]
impl Log {
    /// Makes every write fail.
    pub(super) fn fail_from_now_on(&mut self) {
        let path = self.path().to_owned();
        let end = self.tail.end();
        self.tail = Tail::new(File::open(&path).expect("the log is there"), path, end);
    }
}

fn lock(directory: &Path) -> Result<File, LogError> {
    let path = directory.join("lock");
    let lock = OpenOptions::new().write(true).create(true).truncate(false).open(&path);
    let lock = lock.map_err(io_error("open", &path))?;
    match lock.try_lock() {
        Ok(()) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(LogError::InUse(directory.to_owned())),
        Err(TryLockError::Error(source)) => Err(io_error("lock", &path)(source)),
    }
}

/// Creates a log with `records` in one atomic step, replacing any existing file. So no log without its header or with only a part of the
/// records can exist.
fn create(directory: &Path, node: NodeId, records: &[impl Serialize]) -> Result<Tail, LogError> {
    let draft = directory.join("log.new");
    let mut header = LOG_MAGIC.to_vec();
    header.extend_from_slice(&LOG_VERSION.to_le_bytes());
    let header = postcard::to_extend(&node, header).expect("a name has a serialized form");
    let mut tail = Tail::create(draft.clone(), header)?;
    for record in records {
        tail.stage(record)?;
    }
    tail.commit()?;
    let path = directory.join("log");
    fs::rename(&draft, &path).map_err(io_error("create", &path))?;
    sync_directory(directory)?;
    Ok(tail.renamed(path))
}

fn sync_parent(directory: &Path) -> Result<(), LogError> {
    match directory.parent() {
        Some(parent) if parent == Path::new("") => sync_directory(Path::new(".")),
        Some(parent) => sync_directory(parent),
        None => Ok(()),
    }
}

/// Syncs the directory: a synced file can still be lost if its name is not durable.
fn sync_directory(directory: &Path) -> Result<(), LogError> {
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(io_error("sync", directory))
}

fn io_error(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> LogError {
    move |source| LogError::Io { action, path: path.to_owned(), source }
}

impl fmt::Display for LogError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io { action, path, source } => write!(f, "{action} {}: {source}", path.display()),
            Self::InUse(directory) => {
                write!(f, "use {}: another process has its log open", directory.display())
            }
            Self::NotALog { path, why } => write!(f, "read {}: {why}", path.display()),
            Self::OtherNode { path, owner } => write!(f, "use {}: it is the log of {owner}", path.display()),
            Self::Damaged { path, position, why } => {
                write!(f, "read {}: it is damaged at byte {}: {why}", path.display(), position.0)
            }
            Self::RecordTooLong(why) => write!(f, "append a record: {why}"),
        }
    }
}

impl std::error::Error for LogError {}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::{Entry, Log, LogError};
    use replication::codec::FRAME_PAYLOAD_MAX;
    use replication::node_id::NodeId;

    fn node() -> NodeId {
        NodeId::replica(1)
    }

    /// A new log in a directory of its own.
    fn fresh() -> (TempDir, Log) {
        let directory = tempfile::tempdir().unwrap();
        let (log, _) = Log::open(directory.path(), node()).unwrap();
        (directory, log)
    }

    #[test]
    fn a_directory_in_use_is_refused_until_its_process_ends() {
        let (directory, first) = fresh();
        assert!(matches!(Log::open(directory.path(), node()), Err(LogError::InUse(_))));
        drop(first);
        assert!(Log::open(directory.path(), node()).is_ok());
    }

    #[test]
    fn the_log_of_another_node_is_refused() {
        let (directory, _) = fresh();
        let error = Log::open(directory.path(), NodeId::replica(2)).unwrap_err();
        assert!(error.to_string().ends_with("log: it is the log of n1"), "{error}");
    }

    #[test]
    fn a_log_of_another_version_is_refused_by_its_number() {
        let directory = tempfile::tempdir().unwrap();
        let frame =
            replication::codec::frame(b"triblog\n\x07\0rest", replication::codec::Position(0)).unwrap();
        fs::write(directory.path().join("log"), frame).unwrap();
        let error = Log::open(directory.path(), node()).unwrap_err();
        assert!(
            error.to_string().ends_with("it has version 7, but this program supports version 1"),
            "{error}"
        );
    }

    #[test]
    fn an_interrupted_creation_is_repeated() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("log.new"), b"torn").unwrap();
        assert!(Log::open(directory.path(), node()).unwrap().1.is_empty());
    }

    /// The records of a log after it was opened again, as bytes.
    fn reopened(directory: &std::path::Path) -> Vec<u8> {
        let (_, entries) = Log::open(directory, node()).unwrap();
        entries.into_iter().flat_map(|Entry { record, .. }| record).collect()
    }

    #[test]
    fn a_replaced_log_has_only_the_new_and_later_records() {
        let (directory, mut log) = fresh();
        log.stage(&1_u8).unwrap();
        log.commit().unwrap();
        log.stage(&2_u8).unwrap();
        log.replace(&[3_u8, 4]).unwrap();
        assert_eq!(log.staged_bytes(), 0);
        log.stage(&5_u8).unwrap();
        log.commit().unwrap();
        drop(log);
        assert_eq!(reopened(directory.path()), [3, 4, 5]);
    }

    #[test]
    fn an_interrupted_replacement_keeps_the_durable_records() {
        let (directory, mut log) = fresh();
        log.stage(&1_u8).unwrap();
        log.commit().unwrap();
        drop(log);
        fs::write(directory.path().join("log.new"), b"torn").unwrap();
        assert_eq!(reopened(directory.path()), [1]);
    }

    #[test]
    #[ignore = "long"]
    fn a_record_that_is_too_long_is_refused_and_the_longest_one_accepted() {
        let (directory, mut log) = fresh();
        assert!(matches!(log.stage(&vec![0_u8; FRAME_PAYLOAD_MAX]), Err(LogError::RecordTooLong(_))));
        // Four bytes for the record's length in the frame, four for the vector's in the record.
        log.stage(&vec![1_u8]).unwrap();
        log.stage(&vec![2_u8; FRAME_PAYLOAD_MAX - 8]).unwrap();
        log.commit().unwrap();
        drop(log);
        let (_, entries) = Log::open(directory.path(), node()).unwrap();
        assert_eq!(
            entries.iter().map(|entry| entry.record.len()).collect::<Vec<_>>(),
            [2, FRAME_PAYLOAD_MAX - 4]
        );
    }

    #[test]
    fn a_failed_write_is_reported() {
        let (_directory, mut log) = fresh();
        log.fail_from_now_on();
        log.stage(&1_u8).unwrap();
        assert!(log.commit().unwrap_err().to_string().starts_with("append to "));
    }
}
