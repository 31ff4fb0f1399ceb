//! Reads a log, and distinguishes a torn tail from damage.
//!
//! A disk writes whole sectors. So of a write that was never finished, either the end is missing, or a sector has none of it and is zero.
//! A last frame that was written as a whole and does not match its checks was damaged later.

use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::log::{LOG_MAGIC, LOG_VERSION, LogError, RECORD_PREFIX, io_error};
use replication::codec::{self, CodecError, FRAME_HEADER_LENGTH, FRAME_PAYLOAD_MAX, Parsed, Position};
use replication::node_id::NodeId;
use tracing::warn;

/// Maximum length of a frame.
const FRAME_LENGTH_MAX: usize = FRAME_HEADER_LENGTH + FRAME_PAYLOAD_MAX;

/// The unit that a disk writes as a whole, in bytes.
const SECTOR_BYTES: usize = 512;

/// This many zeros at the edge of a frame show that their sector was not written. Fewer may be the end of a record.
const ZEROS_MIN: usize = 8;

/// A record that was read from a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    /// Where its frame begins.
    pub(crate) position: Position,
    /// Its bytes.
    pub(crate) record: Vec<u8>,
}

/// Reads a log from its beginning to its end.
pub(super) struct Scan<'a> {
    file: BufReader<&'a File>,
    path: &'a Path,
    /// Where the next frame begins.
    pub(super) position: Position,
    length: u64,
}

/// The data at a position of a log.
enum Found {
    Payload(Vec<u8>),
    End,
    Torn(String),
}

impl<'a> Scan<'a> {
    pub(super) fn begin(file: &'a File, path: &'a Path) -> Result<Self, LogError> {
        let length = file.metadata().map_err(io_error("look at", path))?.len();
        Ok(Self { file: BufReader::new(file), path, position: Position(0), length })
    }

    /// Reads the first frame.
    pub(super) fn check_owner(&mut self, node: NodeId) -> Result<(), LogError> {
        let not_a_log = |why: &str| LogError::NotALog { path: self.path.to_owned(), why: why.to_owned() };
        let Found::Payload(payload) = self.next()? else {
            return Err(not_a_log("it has no header"));
        };
        let rest =
            payload.strip_prefix(&LOG_MAGIC).ok_or_else(|| not_a_log("its header is of something else"))?;
        let (version, rest) =
            rest.split_first_chunk().ok_or_else(|| not_a_log("its header has no version"))?;
        let version = u16::from_le_bytes(*version);
        if version != LOG_VERSION {
            let why = format!("it has version {version}, but this program supports version {LOG_VERSION}");
            return Err(not_a_log(&why));
        }
        let owner = codec::decode(rest).map_err(|error| not_a_log(&error.to_string()))?;
        if owner != node {
            return Err(LogError::OtherNode { path: self.path.to_owned(), owner });
        }
        Ok(())
    }

    /// Reads all following records, and cuts off a torn tail.
    pub(super) fn entries(&mut self) -> Result<Vec<Entry>, LogError> {
        let mut entries = Vec::new();
        let mut last = None;
        loop {
            let position = self.position;
            match self.next()? {
                Found::Payload(payload) => {
                    self.split(&payload, position, &mut entries)?;
                    last = Some((payload, position));
                }
                Found::End => break,
                Found::Torn(why) => {
                    self.cut(&why)?;
                    break;
                }
            }
        }
        last.map_or(Ok(()), |(payload, position)| self.write_again(&payload, position))?;
        Ok(entries)
    }

    /// Writes the last frame once more. If its sync has failed in an earlier process, the operating system considers it written although it
    /// is not, and no sync would write it.
    fn write_again(&self, payload: &[u8], position: Position) -> Result<(), LogError> {
        let frame = codec::frame(payload, position).expect("it was read from a frame");
        self.file.get_ref().write_all_at(&frame, position.0).map_err(io_error("write to", self.path))
    }

    fn split(&self, payload: &[u8], position: Position, entries: &mut Vec<Entry>) -> Result<(), LogError> {
        let mut rest = payload;
        while let Some((prefix, tail)) = rest.split_first_chunk::<RECORD_PREFIX>() {
            let length = u32::from_le_bytes(*prefix) as usize;
            let Some((record, tail)) = tail.split_at_checked(length) else {
                break;
            };
            entries.push(Entry { position, record: record.to_vec() });
            rest = tail;
        }
        if rest.is_empty() {
            return Ok(());
        }
        Err(self.damaged(position, "its records do not fill their frame".to_owned()))
    }

    /// Reads the frame at the current position and moves past it.
    fn next(&mut self) -> Result<Found, LogError> {
        let remaining = self.length - self.position.0;
        let mut frame = Vec::new();
        loop {
            match codec::parse(&frame, self.position, FRAME_PAYLOAD_MAX) {
                Ok(Parsed::Whole(payload)) => {
                    self.position.0 += payload.end as u64;
                    return Ok(Found::Payload(frame.split_off(payload.start)));
                }
                Ok(Parsed::Partial(_)) if remaining == 0 => return Ok(Found::End),
                Ok(Parsed::Partial(length)) if remaining < length as u64 => {
                    return Ok(Found::Torn(format!("{remaining} bytes of a frame of {length}")));
                }
                Ok(Parsed::Partial(length)) => self.read_to(&mut frame, length)?,
                Err(CodecError::PayloadDamaged)
                    if frame.len() as u64 == remaining && has_unwritten_sector(&frame, self.position) =>
                {
                    return Ok(Found::Torn(CodecError::PayloadDamaged.to_string()));
                }
                Err(CodecError::HeaderDamaged) => return self.classify_header(),
                Err(error) => return Err(self.damaged(self.position, error.to_string())),
            }
        }
    }

    fn read_to(&mut self, frame: &mut Vec<u8>, length: usize) -> Result<(), LogError> {
        let before = frame.len();
        frame.resize(length, 0);
        self.file.read_exact(&mut frame[before..]).map_err(io_error("read", self.path))
    }

    /// A damaged header does not show where its frame ends. It counts as a torn tail if it was not written as a whole, no complete frame
    /// follows, and the rest is no longer than one frame can be.
    fn classify_header(&mut self) -> Result<Found, LogError> {
        let begin = self.position.0;
        if (FRAME_LENGTH_MAX as u64) < self.length - begin {
            return Err(self.damaged_header("more than one frame follows"));
        }
        self.file.seek(SeekFrom::Start(begin)).map_err(io_error("read", self.path))?;
        let mut tail = Vec::new();
        self.file.read_to_end(&mut tail).map_err(io_error("read", self.path))?;
        let whole = (1..tail.len()).find(|&offset| {
            let position = Position(begin + offset as u64);
            matches!(codec::parse(&tail[offset..], position, FRAME_PAYLOAD_MAX), Ok(Parsed::Whole(_)))
        });
        if let Some(offset) = whole {
            return Err(
                self.damaged_header(&format!("a whole frame follows at byte {}", begin + offset as u64))
            );
        }
        if has_unwritten_sector(&tail, self.position) {
            return Ok(Found::Torn(CodecError::HeaderDamaged.to_string()));
        }
        Err(self.damaged_header("all of it was written"))
    }

    fn cut(&self, why: &str) -> Result<(), LogError> {
        let path = self.path.display();
        let position = self.position.0;
        let lost = self.length - self.position.0;
        warn!(%path, position, lost, why, "cut off the torn tail of the log: its write was never finished");
        self.file.get_ref().set_len(position).map_err(io_error("cut the torn tail off", self.path))
    }

    fn damaged_header(&self, why: &str) -> LogError {
        self.damaged(self.position, format!("{}, and {why}", CodecError::HeaderDamaged))
    }

    fn damaged(&self, position: Position, why: String) -> LogError {
        LogError::Damaged { path: self.path.to_owned(), position, why }
    }
}

/// Whether a sector has nothing of these bytes, which belong at `position`.
fn has_unwritten_sector(bytes: &[u8], position: Position) -> bool {
    let is_zero = |part: &[u8]| part.iter().all(|byte| *byte == 0);
    is_zero(bytes)
        || sectors(bytes.len(), position).any(|part| ZEROS_MIN <= part.len() && is_zero(&bytes[part]))
}

/// The parts of `length` bytes at `position` that lie in different sectors.
fn sectors(length: usize, position: Position) -> impl Iterator<Item = Range<usize>> {
    let before = (position.0 % SECTOR_BYTES as u64) as usize;
    let cut = move |end: usize| end.saturating_sub(before).min(length);
    (0..(before + length).div_ceil(SECTOR_BYTES))
        .map(move |number| cut(number * SECTOR_BYTES)..cut((number + 1) * SECTOR_BYTES))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use proptest::prelude::{ProptestConfig, prop, prop_assert, prop_assert_eq, proptest};
    use tempfile::TempDir;

    use super::super::{Log, LogError};
    use super::SECTOR_BYTES;
    use replication::codec;
    use replication::node_id::NodeId;

    /// Writes `commits`, each with some records. Returns the position in the file after each of them.
    fn write(directory: &Path, commits: &[Vec<Vec<u8>>]) -> Vec<usize> {
        let (mut log, _) = Log::open(directory, NodeId::replica(1)).unwrap();
        let mut ends = vec![log.tail.end().0 as usize];
        for records in commits {
            for record in records {
                log.stage(record).unwrap();
            }
            log.commit().unwrap();
            ends.push(log.tail.end().0 as usize);
        }
        ends
    }

    /// The same in a new directory.
    fn written(commits: &[Vec<Vec<u8>>]) -> (TempDir, Vec<usize>) {
        let directory = tempfile::tempdir().unwrap();
        let ends = write(directory.path(), commits);
        (directory, ends)
    }

    fn read(directory: &Path) -> Result<Vec<Vec<u8>>, LogError> {
        let (_, entries) = Log::open(directory, NodeId::replica(1))?;
        Ok(entries.iter().map(|entry| codec::decode(&entry.record).unwrap()).collect())
    }

    fn records(number: usize) -> Vec<Vec<Vec<u8>>> {
        (0..number).map(|n| vec![vec![n as u8; 10 * n], vec![n as u8]]).collect()
    }

    fn damage(directory: &Path, change: impl FnOnce(&mut Vec<u8>)) {
        let path = directory.join("log");
        let mut bytes = fs::read(&path).unwrap();
        change(&mut bytes);
        fs::write(&path, bytes).unwrap();
    }

    #[test]
    fn committed_records_are_read_in_order() {
        let (directory, _) = written(&records(5));
        write(directory.path(), &[vec![vec![99]]]);
        let expected = [records(5).concat(), vec![vec![99]]].concat();
        assert_eq!(read(directory.path()).unwrap(), expected);
    }

    #[test]
    fn staged_records_without_a_commit_are_not_in_the_log() {
        let directory = tempfile::tempdir().unwrap();
        let (mut log, _) = Log::open(directory.path(), NodeId::replica(1)).unwrap();
        log.stage(&vec![1_u8]).unwrap();
        drop(log);
        assert!(read(directory.path()).unwrap().is_empty());
    }

    #[test]
    fn the_log_continues_where_a_torn_tail_was_cut_off() {
        let (directory, ends) = written(&records(3));
        damage(directory.path(), |bytes| bytes.truncate(ends[3] - 1));
        assert_eq!(write(directory.path(), &[]), [ends[2]]);
        assert_eq!(fs::metadata(directory.path().join("log")).unwrap().len(), ends[2] as u64);
        write(directory.path(), &[vec![vec![99]]]);
        let expected = [records(2).concat(), vec![vec![99]]].concat();
        assert_eq!(read(directory.path()).unwrap(), expected);
    }

    #[test]
    fn damage_before_the_last_commit_is_reported_with_file_and_offset() {
        for in_frame in [0, 5, 9, 12, 17] {
            let (directory, ends) = written(&records(4));
            damage(directory.path(), |bytes| bytes[ends[2] + in_frame] ^= 0x10);
            let error = read(directory.path()).unwrap_err().to_string();
            let begin =
                format!("read {}/log: it is damaged at byte {}: ", directory.path().display(), ends[2]);
            assert!(error.starts_with(&begin), "{error}");
        }
    }

    #[test]
    fn a_frame_inside_a_record_is_not_mistaken_for_the_next_one() {
        let inner = codec::frame(b"looks like a commit", codec::Position::WIRE).unwrap();
        let (directory, ends) = written(&[vec![vec![1]], vec![[vec![2; 600], inner].concat()]]);
        damage(directory.path(), |bytes| bytes[ends[1]..SECTOR_BYTES].fill(0));
        assert_eq!(read(directory.path()).unwrap(), [vec![1]]);
    }

    #[test]
    fn a_last_commit_that_lacks_a_sector_is_cut_off() {
        for sector in 0..4 {
            let (directory, ends) = written(&[vec![vec![1]], vec![vec![2; 1800]]]);
            let begin = (ends[1] / SECTOR_BYTES + sector) * SECTOR_BYTES;
            damage(directory.path(), |bytes| {
                bytes[begin.max(ends[1])..ends[2].min(begin + SECTOR_BYTES)].fill(0)
            });
            assert_eq!(read(directory.path()).unwrap(), [vec![1]], "sector {sector}");
        }
    }

    #[test]
    fn a_log_is_read_as_it_was_written_or_refused_wherever_a_bit_is_wrong() {
        let (directory, ends) = written(&[vec![vec![1]], vec![vec![2; 600], vec![3]]]);
        let path = directory.path().join("log");
        let whole = fs::read(&path).unwrap();
        for at in 0..ends[2] {
            damage(directory.path(), |bytes| bytes[at] ^= 1 << (at % 8));
            assert!(read(directory.path()).is_err(), "byte {at}");
            fs::write(&path, &whole).unwrap();
        }
    }

    #[test]
    fn a_tail_longer_than_any_commit_is_damage_and_not_torn() {
        let (directory, ends) = written(&records(2));
        damage(directory.path(), |bytes| bytes.resize(ends[2] + super::FRAME_LENGTH_MAX + 1, 0));
        assert!(matches!(read(directory.path()), Err(LogError::Damaged { .. })));
    }

    proptest! {
        // Each case syncs several times.
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        #[ignore = "long"]
        fn a_truncated_log_keeps_every_complete_commit(commits: Vec<Vec<Vec<u8>>>, cut: prop::sample::Index) {
            let commits: Vec<_> = commits.into_iter().filter(|records| !records.is_empty()).collect();
            let (directory, ends) = written(&commits);
            let cut = ends[0] + cut.index(ends[ends.len() - 1] - ends[0] + 1);
            damage(directory.path(), |bytes| bytes.truncate(cut));
            let whole = ends[1..].iter().filter(|&&end| end <= cut).count();
            prop_assert_eq!(read(directory.path()).unwrap(), commits[..whole].concat());
        }

        #[test]
        fn a_last_commit_that_was_never_written_is_cut_off(length in 0..2000_usize) {
            let (directory, _) = written(&records(2));
            damage(directory.path(), |bytes| bytes.resize(bytes.len() + length, 0));
            prop_assert_eq!(read(directory.path()).unwrap(), records(2).concat());
        }

        #[test]
        fn no_file_makes_the_reader_panic(bytes: Vec<u8>) {
            let directory = tempfile::tempdir().unwrap();
            fs::write(directory.path().join("log"), bytes).unwrap();
            let refused = matches!(read(directory.path()), Err(LogError::NotALog { .. } | LogError::Damaged { .. }));
            prop_assert!(refused);
        }
    }
}
