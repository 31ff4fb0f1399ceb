//! Compressed files, archives and directories: the history in them is found and read.

use std::fs::{create_dir_all, write};
use std::io::{Cursor, Write};
use std::os::unix::fs::symlink;
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;
use histories::format::{Format, ReadOptions, history_in, read_file, read_packed};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

const EDN: &str = "{:type :invoke, :f :write, :value 7, :process 3}\n";

pub(crate) fn gzip(text: &[u8]) -> Vec<u8> {
    let mut file = GzEncoder::new(Vec::new(), Compression::default());
    file.write_all(text).expect("memory can be written to");
    file.finish().expect("memory can be written to")
}

pub(crate) fn tar(files: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, text) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        archive.append_data(&mut header, name, text.as_bytes()).expect("memory can be written to");
    }
    archive.into_inner().expect("memory can be written to")
}

pub(crate) fn zip(files: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in files {
        archive.start_file(*name, SimpleFileOptions::default()).expect("memory can be written to");
        archive.write_all(text.as_bytes()).expect("memory can be written to");
    }
    archive.finish().expect("memory can be written to").into_inner()
}

/// The number of operations with the warnings, or the error.
fn render(bytes: &[u8]) -> String {
    match read_packed(Cursor::new(bytes), "file", &ReadOptions::default()) {
        Err(error) => error.to_string(),
        Ok(parsed) => {
            let warnings = parsed.warnings.iter().map(|warning| format!("; {warning}"));
            format!("{} operations{}", parsed.history.operations().len(), warnings.collect::<String>())
        }
    }
}

/// Checks archives of every kind with these files.
fn check(files: &[(&str, &str)], expected: &str) {
    for archive in [tar(files), gzip(&tar(files)), zip(files)] {
        assert_eq!(render(&archive), expected, "{files:?}");
    }
}

#[test]
fn a_packed_history_is_read() {
    assert_eq!(render(&gzip(EDN.as_bytes())), "1 operations");
    let two = [gzip(EDN.as_bytes()), gzip(EDN.replace('3', "4").as_bytes())].concat();
    assert_eq!(render(&two), "2 operations", "gzip files may be joined");
    check(&[("history.edn", EDN)], "1 operations");
    check(&[("history.edn", "{:type :ok}")], "file/history.edn line 1: the field `f` is missing");
    let inner = gzip(EDN.as_bytes());
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    archive.start_file("history.edn.gz", SimpleFileOptions::default()).unwrap();
    archive.write_all(&inner).unwrap();
    assert_eq!(render(&archive.finish().unwrap().into_inner()), "1 operations");
}

#[test]
fn the_history_of_a_run_is_found_in_its_archive() {
    let results = ("etcd/7/results.edn", "{:valid? true}");
    check(
        &[results, ("etcd/7/history.edn", EDN), ("etcd/7/jepsen.log", "")],
        "1 operations; file/etcd/7/history.edn line 1: read, of 3 files in the archive",
    );
    check(
        &[results, ("etcd/7/history.txt", "3 :invoke :write 7\n")],
        "1 operations; file/etcd/7/history.txt line 1: read, because there is no journal.jsonl or history.edn",
    );
    check(
        &[("1/history.edn", EDN), ("2/history.edn", EDN)],
        "file: there are 2 histories, 1/history.edn, 2/history.edn; choose one like file/1/history.edn",
    );
}

#[test]
fn damaged_and_encrypted_archives_are_refused_in_a_sentence() {
    let text: String =
        (0..5_000).map(|number| format!("{{:process :nemesis, :f :a, :value {number}}}\n")).collect();
    let files = [("history.edn", &*text)];
    for whole in [gzip(text.as_bytes()), gzip(&tar(&files)), zip(&files)] {
        let half = render(&whole[..whole.len() / 2]);
        assert!(half.starts_with("file") && half.contains("the archive is damaged: "), "{half}");
        let mut changed = whole.clone();
        changed[whole.len() / 2] ^= 0x55;
        let changed = render(&changed);
        assert!(changed.starts_with("file") && changed.contains("damaged"), "{changed}");
    }
    let mut locked = zip(&files);
    let at = locked.windows(4).position(|bytes| bytes == b"PK\x01\x02").expect("it has a directory");
    locked[at + 8] |= 1;
    assert_eq!(render(&locked), "file: the archive is encrypted; extract it first");
}

#[test]
fn of_members_with_one_name_the_last_counts() {
    let longer = EDN.to_owned() + &EDN.replace('3', "4");
    assert_eq!(render(&tar(&[("history.edn", EDN), ("history.edn", &longer)])), "2 operations");
}

#[test]
#[ignore = "long"]
fn an_archive_past_the_limits_is_refused() {
    let long = "d/".repeat(2_100) + "history.edn";
    check(&[(&long, EDN)], "file: a name in the archive is longer than 4096 bytes");
    let one = tar(&[("empty", "")]);
    let crowd = one[..512].repeat(100_001);
    assert_eq!(render(&crowd), "file: the archive has more than 100000 members; extract the history first");
}

#[test]
#[ignore = "long"]
fn an_archive_that_explodes_is_refused() {
    let text = EDN.to_owned() + &"\n".repeat(150 << 20);
    let expected = "it expands to more than 250 times its size, so it is not a history";
    for archive in
        [gzip(text.as_bytes()), gzip(&tar(&[("history.edn", &text)])), zip(&[("history.edn", &text)])]
    {
        let actual = render(&archive);
        assert!(actual.ends_with(expected), "{actual}");
    }
}

#[test]
fn the_history_of_a_run_is_found_in_its_directory() {
    let directory = tempfile::tempdir().unwrap();
    let put = |name: &str, text: &[u8]| {
        let path = directory.path().join(name);
        create_dir_all(path.parent().unwrap()).unwrap();
        write(&path, text).unwrap();
    };
    let found = || match history_in(directory.path()) {
        Ok(found) => found.path.strip_prefix(directory.path()).unwrap().display().to_string(),
        Err(error) => error.defect.to_string(),
    };
    assert!(found().starts_with("there is no history, such as journal.jsonl, "), "{}", found());
    put("etcd/7/jepsen.log", b"");
    assert_eq!(found(), "etcd/7/jepsen.log");
    put("etcd/7/history.edn", b"");
    assert_eq!(found(), "etcd/7/history.edn");
    put("etcd/8/history.edn", b"");
    assert!(found().starts_with("there are 2 histories, "), "{}", found());
    put("runs.zip", &zip(&[("1/history.edn", EDN), ("2/history.edn", EDN)]));
    let read = |name: &str| {
        read_file(&directory.path().join(name), Format::Auto).map(|parsed| parsed.history.operations().len())
    };
    assert_eq!(read("runs.zip/2/history.edn"), Ok(1));
    assert_eq!(read("runs.zip/2"), Ok(1), "a directory in an archive");
    let error = read("runs.zip/3/history.edn").unwrap_err().to_string();
    assert!(error.ends_with("runs.zip: there is no 3/history.edn in this archive"), "{error}");
}

#[test]
fn links_and_pipes_in_a_directory_stop_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    symlink("nowhere", at("journal.jsonl")).unwrap();
    symlink(".", at("circle")).unwrap();
    let made = Command::new("mkfifo").arg(at("history.edn")).status().unwrap();
    assert!(made.success());
    write(at("history.txt"), "3 :invoke :write 7\n").unwrap();
    let parsed = read_file(directory.path(), Format::Auto).unwrap();
    assert_eq!(parsed.history.operations().len(), 1);
    let warnings: Vec<_> = parsed.warnings.iter().map(|warning| &*warning.text).collect();
    assert_eq!(warnings, ["read, because there is no journal.jsonl or history.edn"]);
}

#[test]
#[ignore = "long"]
fn a_damaged_archive_gives_the_same_history_or_one_sentence() {
    let files = [("run/history.edn", EDN), ("run/results.edn", "{:valid? true}")];
    for (is_checked, whole) in
        [(true, gzip(EDN.as_bytes())), (false, tar(&files)), (true, gzip(&tar(&files))), (true, zip(&files))]
    {
        for seed in 0..2_000 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut bytes = whole.clone();
            let index = random.usize(..bytes.len());
            match random.u8(..3) {
                0 => bytes.truncate(index),
                1 => bytes[index] ^= 1 << random.u8(..8),
                _ => bytes.insert(index, random.u8(..)),
            }
            let actual = render(&bytes);
            assert!(!actual.contains(char::is_control), "seed {seed}: {actual:?}");
            let is_same = actual.starts_with("1 operations");
            assert!(is_same || !is_checked || actual.starts_with("file"), "seed {seed}: {actual}");
        }
    }
}

#[test]
fn a_word_at_the_place_of_the_mark_of_tar_makes_no_archive() {
    let begin = r#"{:type :invoke, :process 0, :f :write, :value ""#;
    let text = format!("{begin}{}ustard\"}}\n", "m".repeat(257 - begin.len()));
    let parsed = histories::format::read_packed(std::io::Cursor::new(text), "pipe", &ReadOptions::default());
    assert_eq!(parsed.expect("it is a history").history.operations().len(), 1);
}
